import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { NULL_LOGGER } from '../../common/logger.js';
import type { FileChunk } from '../../protocol/server-messages.js';
import { nodeFileSystem, type VirtualFileSystem } from '../../runtime/index.js';
import { temporaryFolder } from '../../runtime/vfs/temporary-folder.test-support.js';
import { IncomingSnapshot } from './incoming-snapshot.js';

const REFUSED = { code: 'KONTIKI_SNAPSHOT_TRANSFER' };
const NONE = new Uint8Array(0);

function digestOf(...parts: Uint8Array[]): Uint8Array {
  const hash = createHash('md5');
  for (const part of parts) hash.update(part);
  return new Uint8Array(hash.digest());
}

function bytes(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

function fileChunk(
  filename: string,
  offsetBytes: number,
  data: Uint8Array,
  digest: Uint8Array = NONE,
): FileChunk {
  const done = digest.length > 0;
  return {
    filename,
    totalSizeBytes: 0,
    fileDigest: digest,
    chunkIndex: 0,
    offsetBytes,
    data,
    done,
  };
}

async function incomingIn(
  t: TestContext,
  fs: VirtualFileSystem = nodeFileSystem(),
): Promise<IncomingSnapshot> {
  const folder = await temporaryFolder(t);
  return IncomingSnapshot.create({
    directory: join(folder, 'snapshot-r1'),
    retryCachePath: join(folder, 'retry-cache.1_5'),
    fs,
    logger: NULL_LOGGER,
    wallTimeMs: () => Date.UTC(2026, 0, 2, 3, 4, 5, 6),
  });
}

test('chunked, nested and empty files are received, each with an MD5 file', async (t) => {
  const incoming = await incomingIn(t);
  const [a, b] = [bytes('one'), bytes('two')];
  await incoming.write(fileChunk('sm/snapshot.1_5', 0, a));
  await incoming.write(fileChunk('sm/snapshot.1_5', 3, b, digestOf(a, b)));
  await incoming.write(fileChunk('sm/more/deep/empty', 0, NONE, digestOf()));
  await incoming.complete();
  const at = (...parts: string[]) => readFile(join(incoming.directory, ...parts), 'utf8');
  assert.equal(await at('snapshot.1_5'), 'onetwo');
  assert.equal(await at('more', 'deep', 'empty'), '');
  const hex = Buffer.from(digestOf(a, b)).toString('hex');
  assert.equal(await at('snapshot.1_5.md5'), `${hex} *snapshot.1_5\n`);
});

test('offset 0 starts a file over', async (t) => {
  const incoming = await incomingIn(t);
  await incoming.write(fileChunk('sm/a', 0, bytes('wrong and long')));
  await incoming.write(fileChunk('sm/a', 0, bytes('right'), digestOf(bytes('right'))));
  assert.equal(await readFile(join(incoming.directory, 'a'), 'utf8'), 'right');
});

test('a file with another MD5, or without one, is set aside', async (t) => {
  const incoming = await incomingIn(t);
  await assert.rejects(incoming.write(fileChunk('sm/a', 0, bytes('x'), digestOf())), REFUSED);
  const short = { ...fileChunk('sm/b', 0, bytes('y')), done: true };
  await assert.rejects(incoming.write(short), REFUSED);
  await incoming.abandon();
  // Only the last one is kept.
  assert.deepEqual(await readdir(join(incoming.directory, '..')), [
    'snapshot-r1.corrupt20260102-030405_006',
  ]);
});

test('out-of-order chunks are rejected', async (t) => {
  const incoming = await incomingIn(t);
  await assert.rejects(incoming.write(fileChunk('sm/a', 5, bytes('x'))), REFUSED);
  await incoming.write(fileChunk('sm/a', 0, bytes('abc')));
  await assert.rejects(incoming.write(fileChunk('sm/a', 2, bytes('x'))), REFUSED);
  await assert.rejects(incoming.write(fileChunk('sm/b', 0, bytes('x'))), REFUSED);
  await assert.rejects(incoming.complete(), REFUSED);
  await incoming.abandon();
});

test('names that lead out of the directory are refused', async (t) => {
  const incoming = await incomingIn(t);
  const names = ['a', 'sm/', 'sm/../a', '/sm/a', 'sm//a', 'sm/./a', 'current/raft-meta', 'sm/a\\b'];
  for (const name of names) {
    await assert.rejects(incoming.write(fileChunk(name, 0, bytes('x'))), REFUSED, name);
  }
});

test('the retry cache is moved into place once the snapshot is complete', async (t) => {
  const incoming = await incomingIn(t);
  const [a, retries] = [bytes('one'), bytes('outcomes')];
  const place = join(incoming.directory, '..', 'retry-cache.1_5');
  await incoming.write(fileChunk('sm/snapshot.1_5', 0, a, digestOf(a)));
  await incoming.write(fileChunk('retry-cache', 0, retries, digestOf(retries)));
  await assert.rejects(readFile(place), { code: 'ENOENT' });
  await incoming.complete();
  assert.equal(await readFile(place, 'utf8'), 'outcomes');
  assert.deepEqual(await readdir(incoming.directory), ['snapshot.1_5', 'snapshot.1_5.md5']);
});

test('a corrupt or incomplete retry cache leaves nothing behind', async (t) => {
  const incoming = await incomingIn(t);
  const folder = join(incoming.directory, '..');
  const corrupt = incoming.write(fileChunk('retry-cache', 0, bytes('x'), digestOf(bytes('y'))));
  await assert.rejects(corrupt, REFUSED);
  await incoming.write(fileChunk('retry-cache', 0, bytes('x'), digestOf(bytes('x'))));
  await incoming.abandon();
  const left = (await readdir(folder)).filter((name) => !name.includes('.corrupt'));
  assert.deepEqual(left, []);
});

test('a large file is synced as it arrives, not all at its last chunk', async (t) => {
  const fs = nodeFileSystem();
  const open = fs.open.bind(fs);
  let unsyncedBytes = 0;
  let mostBytes = 0;
  fs.open = async (path, flags) => {
    const file = await open(path, flags);
    file.writev = async ([data]) => {
      unsyncedBytes += data?.length ?? 0;
      mostBytes = Math.max(mostBytes, unsyncedBytes);
    };
    file.datasync = async () => {
      unsyncedBytes = 0;
    };
    return file;
  };
  const incoming = await incomingIn(t, fs);
  const data = new Uint8Array(16 << 20);
  for (let i = 0; i < 10; i++) await incoming.write(fileChunk('sm/a', i * data.length, data));
  assert.equal(mostBytes, 64 << 20);
  await incoming.abandon();
});

test('a retry cache of an unknown version is refused before it is put in place', async (t) => {
  const incoming = await incomingIn(t);
  const content = bytes('kontiki retries\x02');
  await incoming.write(fileChunk('retry-cache', 0, content, digestOf(content)));
  await assert.rejects(incoming.complete(), { code: 'KONTIKI_UNSUPPORTED_FORMAT' });
  await incoming.abandon();
  assert.deepEqual(await readdir(join(incoming.directory, '..')), []);
});

test('a file that would fill the disk is refused before its first byte', async (t) => {
  const MIB = 2 ** 20;
  const fs = nodeFileSystem();
  fs.freeBytes = async () => 116 * MIB;
  const incoming = await incomingIn(t, fs);
  const first = (totalSizeBytes) => ({ ...fileChunk('sm/a', 0, bytes('a')), totalSizeBytes });
  await assert.rejects(incoming.write(first(100 * MIB + 1)), { code: 'KONTIKI_NO_SPACE' });
  assert.deepEqual(await readdir(incoming.directory), []);
  await incoming.write(first(100 * MIB));
  await incoming.abandon();
});
