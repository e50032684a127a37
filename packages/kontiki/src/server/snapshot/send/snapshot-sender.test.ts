import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { InstallSnapshotResult, type SnapshotChunk } from '../../../protocol/server-messages.js';
import type { InstallStream } from '../../../rpc/ratis/server/install-snapshot-sender.js';
import { nodeFileSystem, nodeRuntime, type VirtualFileSystem } from '../../../runtime/index.js';
import { StorageCorruptedError } from '../../../storage/index.js';
import { SnapshotSender } from './snapshot-sender.js';

const CHUNK_BYTES = 1000;

const STREAM = {
  send: () => true,
  halfClose: () => undefined,
  cancel: () => undefined,
} as unknown as InstallStream;

interface Given {
  readonly state: number;
  readonly outcomes?: number;
  readonly digest?: Uint8Array;
  readonly isSuspect?: boolean;
  /** The expected size of the file. */
  readonly sizeBytes?: number;
  readonly isMissing?: boolean;
  /** The number of additional one-byte files. */
  readonly smallFiles?: number;
  readonly fs?: VirtualFileSystem;
}

/** Sends a one-file snapshot and a retry cache file. Resolves to the chunks. */
async function send(t: TestContext, sizes: Given): Promise<SnapshotChunk[]> {
  const directory = await mkdtemp(join(tmpdir(), 'kontiki-sender-'));
  t.after(() => rm(directory, { recursive: true }));
  const state = join(directory, 'snapshot.1_9');
  const outcomes = join(directory, 'retry-cache.1_9');
  if (sizes.isMissing !== true) await writeFile(state, new Uint8Array(sizes.state).fill(1));
  await writeFile(outcomes, new Uint8Array(sizes.outcomes ?? 0).fill(2));
  const small = Array.from({ length: sizes.smallFiles ?? 0 }, (_, i) => join(directory, `f${i}`));
  await Promise.all(small.map((path) => writeFile(path, 'x')));
  const chunks: SnapshotChunk[] = [];
  await new Promise<void>((resolve, reject) => {
    const sender = new SnapshotSender({
      snapshot: {
        termIndex: { term: 1, index: 9 },
        files: [
          { path: state, sizeBytes: sizes.sizeBytes ?? sizes.state, digest: sizes.digest },
          ...small.map((path) => ({ path, sizeBytes: 1, digest: undefined })),
        ],
      },
      isSuspect: sizes.isSuspect ?? false,
      requestId: 'r1',
      stateMachineDirectory: directory,
      retryCacheFile: sizes.outcomes === undefined ? undefined : outcomes,
      config: {
        chunksEnabled: true,
        chunkSizeMaxBytes: CHUNK_BYTES,
        requestElementLimit: 8,
        requestTimeoutMs: 5000,
      },
      fs: sizes.fs ?? nodeFileSystem(),
      timers: nodeRuntime().timers,
      open: () => STREAM,
      send: (_stream, chunk) => {
        // The sender reuses its buffer.
        chunks.push({
          ...chunk,
          fileChunks: chunk.fileChunks.map((one) => ({ ...one, data: one.data.slice() })),
        });
        setImmediate(() => {
          sender.onReply({
            result: InstallSnapshotResult.SUCCESS,
            success: true,
            term: 1,
            body: { kind: 'requestIndex', requestIndex: chunk.requestIndex },
            acceptsRetryCache: false,
          } as Parameters<SnapshotSender['onReply']>[0]);
        });
        return true;
      },
      onReply: () => undefined,
      onEnd: (error) => (error === undefined ? resolve() : reject(error)),
    });
  });
  return chunks;
}

/** `name at offset + size`, with `!` at the end of a file and of the transfer. */
function traceOf(chunks: readonly SnapshotChunk[]): string[] {
  return chunks.map(({ fileChunks: [piece], done }) => {
    const end = (piece?.done ? '!' : '') + (done ? '!' : '');
    return `${piece?.filename} ${piece?.offsetBytes}+${piece?.data.length}${end}`;
  });
}

test('the retry cache file follows the snapshot files, in full-size chunks', async (t) => {
  assert.deepEqual(traceOf(await send(t, { state: 4, outcomes: 2500 })), [
    'sm/snapshot.1_9 0+4!',
    'retry-cache 0+1000',
    'retry-cache 1000+1000',
    'retry-cache 2000+500!!',
  ]);
});

test('without a retry cache file the last chunk is that of the last file', async (t) => {
  assert.deepEqual(traceOf(await send(t, { state: 1500 })), [
    'sm/snapshot.1_9 0+1000',
    'sm/snapshot.1_9 1000+500!!',
  ]);
});

test('an empty state is sent with its retry cache file', async (t) => {
  assert.deepEqual(traceOf(await send(t, { state: 0, outcomes: 10 })), [
    'sm/snapshot.1_9 0+0!',
    'retry-cache 0+10!!',
  ]);
});

test('a snapshot is corrupt when its MD5 differs or a part is missing', async (t) => {
  const digest = createHash('md5').update(new Uint8Array(1500).fill(1)).digest();
  await send(t, { state: 1500, digest, isSuspect: true });
  const other = new Uint8Array(16);
  // The follower detects the mismatch.
  await send(t, { state: 1500, digest: other });
  await assert.rejects(
    send(t, { state: 1500, digest: other, isSuspect: true }),
    StorageCorruptedError,
  );
  await assert.rejects(send(t, { state: 1500, sizeBytes: 1501 }), StorageCorruptedError);
  await assert.rejects(send(t, { state: 1500, isMissing: true }), StorageCorruptedError);
});

test('only a bounded number of thousands of files is open at a time', async (t) => {
  const fs = nodeFileSystem();
  const open = fs.open.bind(fs);
  const paths = new Set<string>();
  let most = 0;
  fs.open = async (path, flags) => {
    const file = await open(path, flags);
    const close = file.close.bind(file);
    file.close = () => {
      paths.delete(path);
      return close();
    };
    most = Math.max(most, paths.add(path).size);
    return file;
  };
  const chunks = await send(t, { state: 1, smallFiles: 1000, fs });
  assert.equal(chunks.length, 1001);
  assert.ok(most <= 256, `${most} files were open`);
  assert.equal(paths.size, 0);
});
