/**
 * Reads the blocks of this process's datanode from their files (spec: O-19a).
 *
 * A place can be stale, since nothing here keeps the datanode from compacting, moving or deleting a
 * block. Every byte is verified against the checksums that came with the place, so a stale place
 * can only fail. This code draws no conclusion from a failure: it leaves the rest of the range to
 * the datanode's own read, which finds out whether the block has moved or is corrupt.
 *
 * The same holds for a disk that is slow or hangs. Reads here have a queue for each disk, with a
 * short deadline. What misses it goes to the datanode, whose own queue decides the disk's state.
 */
import type { Logger, Runtime, Timer } from 'kontiki';
import { loanOf, MessagePool, unlessAborted } from 'kontiki/internal';
import { MAX_DEPTH, readDepth } from '../../common/file-threads.js';
import { Drive } from '../../drive/drive.js';
import { queuedFileSystem } from '../../drive/file-systems.js';
import { type DepthRange, GrowingDepth } from '../../drive/growing-depth.js';
import { OpenFiles } from '../../drive/open-files.js';
import type { BlockRef } from '../../model/blocks.js';
import { matchesChunk } from '../../model/checksums.js';
import { messageOf } from '../../model/errors.js';
import {
  type BlockPlace,
  type BlockRange,
  fromPlacedSlice,
  type LocalBlocks,
  type PlacedSlice,
} from '../../rpc/datanode/local-blocks.js';
import { END, type Next } from '../../rpc/datanode/read-loop.js';
import type { StoreFileSystem } from '../../rpc/file-system.js';
import { runsOf } from './neighbours.js';

export interface LocalDisks {
  /** Undefined while this process runs no datanode. */
  blocks(): LocalBlocks | undefined;
  readonly fileSystem: StoreFileSystem;
  /** The reads at a time on each disk. Default: the main thread's share of the file threads. */
  readonly readsPerDisk?: (() => DepthRange) | undefined;
}

export interface PlacedReadsDependencies extends LocalDisks {
  readonly runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly logger: Logger;
}

interface DiskReader {
  readonly drive: Drive;
  readonly files: OpenFiles;
}

interface Ahead {
  readonly place: BlockPlace;
  readonly index: number;
  /** Where the slice begins in its block. */
  readonly offset: number;
  readonly data: Promise<Uint8Array | undefined>;
}

/** A read here may take this share of the disk's deadline. */
const DEADLINE_SHARE = 1 / 8;
const OPEN_FILES_PER_DISK = 64;
/** An open file hides that it was removed, keeps its space, and keeps its disk mounted. */
const CLOSE_FILES_MS = 2000;
const POOLED_BYTES = 32 * 1024;
const FALLBACK_BYTES = 1024 * 1024;

/** Never rejects. Undefined if the datanode must read the slice. */
type ReadSlice = (place: BlockPlace, slice: PlacedSlice) => Promise<Uint8Array | undefined>;

/** One range. The next slice is read while the last one is consumed, so two buffers take turns. */
class PlacedRead implements AsyncIterableIterator<Uint8Array, undefined> {
  readonly #blocks: LocalBlocks;
  readonly #readSlice: ReadSlice;
  readonly #range: BlockRange;
  readonly #signal: AbortSignal | undefined;
  #position: number;
  #state: 'placed' | 'left-to-datanode' | 'ended' = 'placed';
  /** The next slice of the current place, which is being read. */
  #ahead: Ahead | undefined;

  constructor(
    blocks: LocalBlocks,
    readSlice: ReadSlice,
    range: BlockRange,
    signal: AbortSignal | undefined,
  ) {
    this.#blocks = blocks;
    this.#readSlice = readSlice;
    this.#range = range;
    this.#signal = signal;
    this.#position = range.start;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async next(): Promise<Next> {
    const { block, end } = this.#range;
    const signal = this.#signal;
    const start = this.#position;
    if (start >= end || this.#state === 'ended') return END;
    signal?.throwIfAborted();
    let current = this.#ahead;
    this.#ahead = undefined;
    if (current === undefined && this.#state === 'placed') {
      const asked = this.#blocks.place({ block, start, end });
      const place = asked instanceof Promise ? await unlessAborted(asked, signal) : asked;
      current = place && this.#begin(place, 0);
    }
    const data = current && (await current.data);
    signal?.throwIfAborted();
    if (current === undefined || data === undefined) return await this.#fromDatanode();
    this.#ahead = this.#begin(current.place, current.index + 1);
    const { offset } = current;
    const isWhole = offset === start && offset + data.length <= end;
    const value = isWhole ? data : data.subarray(start - offset, end - offset);
    this.#position += value.length;
    this.#blocks.noteRead(value.length);
    return { done: false, value };
  }

  async return(): Promise<Next> {
    this.#state = 'ended';
    void this.#ahead?.data.then((unused) => loanOf(unused)?.release());
    this.#ahead = undefined;
    return END;
  }

  #begin(place: BlockPlace, index: number): Ahead | undefined {
    const slice = place.slices[index];
    if (slice === undefined || this.#state === 'ended') return undefined;
    return { place, index, offset: slice[0], data: this.#readSlice(place, slice) };
  }

  async #fromDatanode(): Promise<Next> {
    if (this.#state === 'ended') return END;
    this.#state = 'left-to-datanode';
    const { block } = this.#range;
    const start = this.#position;
    const end = Math.min(this.#range.end, start - (start % FALLBACK_BYTES) + FALLBACK_BYTES);
    const bytes = await unlessAborted(this.#blocks.read({ block, start, end }), this.#signal);
    this.#position = end;
    return { done: false, value: unshared(bytes) };
  }
}

/**
 * A datanode reads into shared memory while its ports have threads. The chunks of a download reach
 * the user's code, where `fetch` and `crypto.subtle` would refuse that memory.
 */
function unshared(bytes: Uint8Array): Uint8Array {
  if (!(bytes.buffer instanceof SharedArrayBuffer)) return bytes;
  const copy = Buffer.from(bytes);
  loanOf(bytes)?.release();
  return copy;
}

export class PlacedReads {
  readonly #deps: PlacedReadsDependencies;
  readonly #buffers: MessagePool;
  /** By path. */
  readonly #disks = new Map<string, DiskReader>();
  #timer: Timer | undefined;
  #isClosed = false;

  constructor(deps: PlacedReadsDependencies) {
    this.#deps = deps;
    this.#buffers = new MessagePool(deps.runtime.timers);
  }

  /** Like `BlockClient.readBlock`. Undefined while this process runs no datanode. */
  read(range: BlockRange, signal: AbortSignal | undefined): AsyncIterable<Uint8Array> | undefined {
    const blocks = this.#deps.blocks();
    return blocks && new PlacedRead(blocks, this.#readSlice, range, signal);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    await this.#closeFiles();
  }

  /** See `SmallReads`. */
  async readSmall(blocks: readonly (BlockRef | undefined)[], signal: AbortSignal) {
    const found: (Uint8Array | undefined)[] = [];
    const local = this.#deps.blocks();
    if (local === undefined) return found;
    for (const { place, start, end, members } of await runsOf(local, blocks, signal)) {
      signal.throwIfAborted();
      const data = Buffer.allocUnsafe(end - start);
      const count = await this.#filesOf(place)
        ?.use(place.path, 'read', (file) => file.read(data, start))
        .catch((error) => this.#reportFailure(place, error));
      if (count !== data.length) continue;
      local.noteRead(count);
      for (const { at, position, chunk } of members) {
        const bytes = data.subarray(position - start, position - start + chunk.length);
        if (matchesChunk(chunk, bytes)) found[at] = bytes;
      }
    }
    return found;
  }

  readonly #readSlice: ReadSlice = async (place, slice) => {
    const files = this.#filesOf(place);
    if (files === undefined) return undefined;
    const chunk = fromPlacedSlice(slice);
    const { length } = chunk;
    // After a failure the read may still write to this buffer, so it is left to the collector.
    const lent = length >= POOLED_BYTES ? this.#buffers.lend(length) : undefined;
    const data = lent ?? Buffer.allocUnsafe(length);
    try {
      const position = place.offset + chunk.offset;
      const count = await files.use(place.path, 'read', (file) => file.read(data, position));
      if (count === length && matchesChunk(chunk, data)) return data;
    } catch (error) {
      this.#reportFailure(place, error);
    }
    // A repair may have put another file there.
    files.forget(place.path);
    return undefined;
  };

  /** Undefined if only the datanode may read from that disk now. */
  #filesOf(place: BlockPlace): OpenFiles | undefined {
    const { drive, files } = this.#diskOf(place);
    if (this.#isClosed || drive.pace !== 'prompt') return undefined;
    const { timers } = this.#deps.runtime;
    this.#timer ??= timers.schedule(CLOSE_FILES_MS, () => void this.#closeFiles(), true);
    return files;
  }

  #reportFailure({ path }: BlockPlace, error: unknown): void {
    this.#deps.logger.log('debug', `${path} is left to the datanode: ${messageOf(error)}`);
  }

  #diskOf({ disk: path, diskTimeoutMs }: BlockPlace): DiskReader {
    const known = this.#disks.get(path);
    if (known !== undefined) return known;
    const { runtime, logger, fileSystem, readsPerDisk } = this.#deps;
    const depth = readsPerDisk
      ? new GrowingDepth(runtime.clock, readsPerDisk)
      : { maxRunning: () => readDepth(fileSystem.fileThreads?.depth() ?? MAX_DEPTH) };
    const timeoutMs = diskTimeoutMs * DEADLINE_SHARE;
    const drive = new Drive({ path, runtime, timeoutMs, ...depth });
    const files = new OpenFiles(queuedFileSystem(drive, fileSystem), OPEN_FILES_PER_DISK, logger);
    const disk = { drive, files };
    this.#disks.set(path, disk);
    return disk;
  }

  /** A file that is in use is closed when its read has ended. */
  async #closeFiles(): Promise<void> {
    this.#timer = undefined;
    await Promise.all([...this.#disks.values()].map(({ files }) => files.close()));
  }
}
