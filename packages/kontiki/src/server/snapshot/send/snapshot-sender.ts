import { createHash } from 'node:crypto';
import { toError } from '../../../common/errors.js';
import type { Timer, Timers } from '../../../common/runtime.js';
import { RaftIOException, TimeoutIOException } from '../../../protocol/exceptions.js';
import {
  type InstallSnapshotReply,
  InstallSnapshotResult,
  type SnapshotChunk,
} from '../../../protocol/server-messages.js';
import type {
  InstallStream,
  InstallStreamListener,
} from '../../../rpc/ratis/server/install-snapshot-sender.js';
import type { VirtualFile, VirtualFileSystem } from '../../../runtime/index.js';
import { systemCodeOf } from '../../../runtime/vfs/errors.js';
import type { SnapshotFile, SnapshotInfo } from '../../../statemachine/types.js';
import { RETRY_CACHE_NAME, StorageCorruptedError } from '../../../storage/index.js';
import { relative } from '../../../storage/paths.js';
import type { SnapshotInstallConfig } from '../../shared/server-config.js';

/** A file to send, and its name on the wire. */
interface Source {
  readonly file: SnapshotFile;
  readonly name: string;
  readonly opened: VirtualFile;
}

/** How many files are opened up front, since a newer snapshot may cause their deletion. */
export const OPEN_FILES_MAX = 256;

export interface SnapshotSenderOptions {
  readonly snapshot: SnapshotInfo;
  readonly requestId: string;
  readonly stateMachineDirectory: string;
  /** The path of the snapshot's retry cache file, if the follower accepts one. */
  readonly retryCacheFile: string | undefined;
  /**
   * True after a failed transfer: files are then verified against their digests as they are read.
   * Otherwise only the follower verifies them, since hashing is slow.
   */
  readonly isSuspect: boolean;
  readonly config: SnapshotInstallConfig;
  readonly fs: VirtualFileSystem;
  readonly timers: Timers;
  open(listener: InstallStreamListener): InstallStream;
  /** Sends a chunk. Returns false if the stream is full. */
  send(stream: InstallStream, chunk: SnapshotChunk): boolean;
  onReply(reply: InstallSnapshotReply): void;
  /**
   * Called once unless the sender was stopped; without an error if the follower has the snapshot.
   * The error is a StorageCorruptedError if the snapshot itself is corrupt.
   */
  onEnd(error: Error | undefined): void;
}

/**
 * Sends the files of one snapshot in chunks (spec: consensus 5.3, wire-grpc 7.5). Each chunk in
 * flight has a buffer, which is used again after its reply.
 */
export class SnapshotSender implements InstallStreamListener {
  readonly #options: SnapshotSenderOptions;
  readonly #stream: InstallStream;
  readonly #buffersInFlight: Uint8Array[] = [];
  readonly #spareBuffers: Uint8Array[] = [];
  #sent = 0;
  #acked = 0;
  #allSent = false;
  #full = false;
  #ended = false;
  #wake: (() => void) | undefined;
  #timer: Timer | undefined;

  constructor(options: SnapshotSenderOptions) {
    this.#options = options;
    this.#stream = options.open(this);
    this.#run().catch((error) => this.#end(toError(error)));
  }

  /** Aborts the transfer without further callbacks. */
  stop(): void {
    if (this.#ended) return;
    this.#close();
    this.#stream.cancel();
  }

  onReply(reply: InstallSnapshotReply): void {
    if (this.#ended) return;
    const { body, result } = reply;
    const { SUCCESS, ALREADY_INSTALLED } = InstallSnapshotResult;
    if (result !== SUCCESS && result !== ALREADY_INSTALLED) {
      this.#options.onReply(reply);
      this.#end(new RaftIOException(`the follower replied ${resultName(result)}`));
      return;
    }
    const expected = this.#acked;
    if (body?.kind !== 'requestIndex' || body.requestIndex !== expected || expected >= this.#sent) {
      this.#end(new RaftIOException(`expected the reply to chunk ${expected}`));
      return;
    }
    this.#acked++;
    this.#spareBuffers.push(...this.#buffersInFlight.splice(0, 1));
    this.#resetTimeout();
    this.#options.onReply(reply);
    // The follower needs no more of this snapshot, and ending the stream early is harmless.
    if (result === ALREADY_INSTALLED) this.#end(undefined);
    else this.#wakeUp();
    this.#finishIfDone();
  }

  onDrain(): void {
    this.#full = false;
    this.#wakeUp();
  }

  onEnd(error: Error | undefined): void {
    if (this.#ended) return;
    this.#end(error ?? new RaftIOException('the follower hung up'));
  }

  /** Once every chunk is acknowledged, the follower ends the stream itself. */
  #finishIfDone(): void {
    if (this.#ended || !this.#allSent || this.#acked < this.#sent) return;
    this.#close();
    this.#options.onEnd(undefined);
  }

  async #run(): Promise<void> {
    const { snapshot, fs, config } = this.#options;
    const open = new Set<VirtualFile>();
    try {
      const retries = await this.#openRetryCache(open);
      const largest = Math.max(sizeOf(snapshot), retries?.file.sizeBytes ?? 0);
      const chunkBytes = Math.max(1, Math.min(config.chunkSizeMaxBytes, largest));
      const ahead: VirtualFile[] = [];
      for (const { path } of snapshot.files.slice(0, OPEN_FILES_MAX)) {
        const opened = await openSnapshotFile(fs, path);
        open.add(opened);
        ahead.push(opened);
      }
      for (const [i, file] of snapshot.files.entries()) {
        const opened = ahead.shift() ?? (await openSnapshotFile(fs, file.path));
        open.add(opened);
        const isLast = i === snapshot.files.length - 1 && retries === undefined;
        await this.#sendFile({ file, name: this.#nameOf(file), opened }, chunkBytes, isLast);
        if (this.#ended) return;
        // Close each file promptly: there may be thousands.
        open.delete(opened);
        await opened.close();
      }
      if (retries !== undefined) {
        await this.#sendFile(retries, chunkBytes, true);
        if (this.#ended) return;
      }
    } finally {
      await Promise.all([...open].map((file) => file.close()));
    }
    this.#allSent = true;
    this.#stream.halfClose();
    this.#finishIfDone();
  }

  /** Opens the retry cache file, if there is one. */
  async #openRetryCache(open: Set<VirtualFile>): Promise<Source | undefined> {
    const path = this.#options.retryCacheFile;
    if (path === undefined) return undefined;
    const opened = await this.#options.fs.open(path, 'r');
    open.add(opened);
    const file = { path, sizeBytes: await opened.size(), digest: undefined };
    return { file, name: RETRY_CACHE_NAME, opened };
  }

  async #sendFile(source: Source, chunkBytes: number, isLast: boolean): Promise<void> {
    const { file, name: filename, opened } = source;
    const isHashed = file.digest === undefined || this.#options.isSuspect;
    const hash = isHashed ? createHash('md5') : undefined;
    for (let offset = 0, chunkIndex = 0; ; chunkIndex++) {
      await this.#waitForCapacity();
      if (this.#ended) return;
      const buffer = this.#spareBuffers.pop() ?? new Uint8Array(chunkBytes);
      this.#buffersInFlight.push(buffer);
      const wanted = Math.min(buffer.length, file.sizeBytes - offset);
      const data = buffer.subarray(0, wanted);
      await readFully(opened, data, offset, file.path);
      hash?.update(data);
      const done = offset + wanted >= file.sizeBytes;
      const late = done && hash !== undefined ? new Uint8Array(hash.digest()) : undefined;
      const fileDigest = file.digest ?? late ?? new Uint8Array(0);
      if (late !== undefined && Buffer.compare(late, fileDigest) !== 0) {
        throw new StorageCorruptedError(file.path, undefined, 'its MD5 is another one');
      }
      if (this.#ended) return;
      this.#sendChunk(
        { filename, totalSizeBytes: 0, fileDigest, chunkIndex, offsetBytes: offset, data, done },
        done && isLast,
      );
      offset += wanted;
      if (done) return;
    }
  }

  #sendChunk(fileChunk: SnapshotChunk['fileChunks'][number], done: boolean): void {
    const { snapshot, requestId } = this.#options;
    const hasCapacity = this.#options.send(this.#stream, {
      kind: 'chunk',
      requestId,
      requestIndex: this.#sent++,
      termIndex: snapshot.termIndex,
      fileChunks: [fileChunk],
      totalSizeBytes: sizeOf(snapshot),
      done,
    });
    this.#full = !hasCapacity;
    if (this.#sent === this.#acked + 1) this.#resetTimeout();
  }

  /** Waits until another chunk may be sent. */
  async #waitForCapacity(): Promise<void> {
    const limit = Math.max(1, this.#options.config.requestElementLimit);
    while (!this.#ended && (this.#full || this.#sent - this.#acked >= limit)) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }

  #wakeUp(): void {
    const wake = this.#wake;
    this.#wake = undefined;
    wake?.();
  }

  /** Restarts the reply timeout (spec: wire-grpc 7.5). */
  #resetTimeout(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.#ended || this.#acked === this.#sent) return;
    const { config, timers } = this.#options;
    const limitMs = Math.max(1, config.requestElementLimit) * config.requestTimeoutMs;
    this.#timer = timers.schedule(limitMs, () => {
      this.#end(new TimeoutIOException(`no reply to chunk ${this.#acked} in ${limitMs} ms`));
    });
  }

  /** The wire name: `sm/` plus the path within the state machine's directory, on any platform. */
  #nameOf(file: SnapshotFile): string {
    const inside = relative(this.#options.stateMachineDirectory, file.path).split('/');
    return ['sm', ...inside].join('/');
  }

  #end(error: Error | undefined): void {
    if (this.#ended) return;
    this.#close();
    this.#stream.cancel();
    this.#options.onEnd(error);
  }

  #close(): void {
    this.#ended = true;
    this.#timer?.cancel();
    this.#wakeUp();
  }
}

function sizeOf(snapshot: SnapshotInfo): number {
  return snapshot.files.reduce((sum, file) => sum + file.sizeBytes, 0);
}

/** Opens a snapshot file. A missing file means that the snapshot is corrupt. */
async function openSnapshotFile(fs: VirtualFileSystem, path: string): Promise<VirtualFile> {
  try {
    return await fs.open(path, 'r');
  } catch (error) {
    if (systemCodeOf(error) !== 'ENOENT') throw error;
    throw new StorageCorruptedError(path, undefined, 'it is missing');
  }
}

async function readFully(
  file: VirtualFile,
  buffer: Uint8Array,
  offset: number,
  path: string,
): Promise<void> {
  for (let at = 0; at < buffer.length; ) {
    const count = await file.read(buffer.subarray(at), offset + at);
    if (count === 0) throw new StorageCorruptedError(path, offset + at, 'it ends here');
    at += count;
  }
}

export function resultName(result: number): string {
  const found = Object.entries(InstallSnapshotResult).find(([, value]) => value === result);
  return found?.[0] ?? String(result);
}
