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
import { Drive } from '../../drive/drive.js';
import { queuedFileSystem } from '../../drive/file-systems.js';
import { OpenFiles } from '../../drive/open-files.js';
import { matchesChunk } from '../../model/checksums.js';
import { messageOf } from '../../model/errors.js';
import {
  type BlockPlace,
  type BlockRange,
  fromPlacedSlice,
  type LocalBlocks,
  type PlacedSlice,
} from '../../rpc/datanode/local-blocks.js';
import type { StoreFileSystem } from '../../rpc/file-system.js';

export interface LocalDisks {
  /** Undefined while this process runs no datanode. */
  blocks(): LocalBlocks | undefined;
  readonly fileSystem: StoreFileSystem;
  /**
   * The reads at a time on each disk. A disk that hangs keeps as many of the process's file
   * threads, so several readers should divide the default of 8 among them.
   */
  readonly readsPerDisk?: (() => number) | undefined;
}

export interface PlacedReadsDependencies extends LocalDisks {
  readonly runtime: Pick<Runtime, 'timers'>;
  readonly logger: Logger;
}

interface DiskReader {
  readonly drive: Drive;
  readonly files: OpenFiles;
}

/** A read here may take this share of the disk's deadline. */
const DEADLINE_SHARE = 1 / 8;
const READS_PER_DISK = 8;
const OPEN_FILES_PER_DISK = 64;
/** An open file hides that it was removed, keeps its space, and keeps its disk mounted. */
const CLOSE_FILES_MS = 2000;
const POOLED_BYTES = 32 * 1024;
const FALLBACK_BYTES = 1024 * 1024;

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
    return blocks && this.#read(blocks, range, signal);
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#timer?.cancel();
    await this.#closeFiles();
  }

  /** The next slice is read while the last one is consumed, so two buffers take turns. */
  async *#read(
    blocks: LocalBlocks,
    { block, start, end }: BlockRange,
    signal: AbortSignal | undefined,
  ): AsyncGenerator<Uint8Array, void> {
    let position = start;
    let ahead: Promise<Uint8Array | undefined> | undefined;
    try {
      for (let isFailed = false; position < end && !isFailed; ) {
        signal?.throwIfAborted();
        const asked = blocks.place({ block, start: position, end });
        const place = asked instanceof Promise ? await unlessAborted(asked, signal) : asked;
        if (place === undefined) break;
        for (const [index, slice] of place.slices.entries()) {
          const reading = ahead ?? this.#readSlice(place, slice);
          ahead = undefined;
          const data = await reading;
          signal?.throwIfAborted();
          isFailed = data === undefined;
          if (data === undefined) break;
          const next = place.slices[index + 1];
          ahead = next && this.#readSlice(place, next);
          const [offset] = slice;
          const isWhole = offset === position && offset + data.length <= end;
          const bytes = isWhole ? data : data.subarray(position - offset, end - offset);
          position += bytes.length;
          blocks.noteRead(bytes.length);
          yield bytes;
        }
      }
    } finally {
      void ahead?.then((unused) => loanOf(unused)?.release());
    }
    while (position < end) {
      const stop = Math.min(end, position - (position % FALLBACK_BYTES) + FALLBACK_BYTES);
      yield await unlessAborted(blocks.read({ block, start: position, end: stop }), signal);
      position = stop;
    }
  }

  /** Never rejects. Undefined if the datanode must read the slice. */
  async #readSlice(place: BlockPlace, slice: PlacedSlice): Promise<Uint8Array | undefined> {
    const { runtime, logger } = this.#deps;
    const { drive, files } = this.#diskOf(place);
    if (this.#isClosed || drive.pace !== 'prompt') return undefined;
    this.#timer ??= runtime.timers.schedule(CLOSE_FILES_MS, () => void this.#closeFiles(), true);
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
      logger.log('debug', `${place.path} is left to the datanode: ${messageOf(error)}`);
    }
    // A repair may have put another file there.
    files.forget(place.path);
    return undefined;
  }

  #diskOf({ disk: path, diskTimeoutMs }: BlockPlace): DiskReader {
    const known = this.#disks.get(path);
    if (known !== undefined) return known;
    const { runtime, logger, fileSystem, readsPerDisk } = this.#deps;
    const maxRunning = readsPerDisk ?? (() => READS_PER_DISK);
    const timeoutMs = diskTimeoutMs * DEADLINE_SHARE;
    const drive = new Drive({ path, runtime, timeoutMs, maxRunning });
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
