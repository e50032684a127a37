import type { BlockRef } from '../../model/blocks.js';
import type { Redundancy } from '../../model/redundancy.js';
import type { WrittenData } from '../../rpc/api/om-api.js';

/** The bytes of an upload: one buffer, or chunks such as those of a readable stream. */
export type ByteSource = Uint8Array | AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

export interface WriteDataOptions {
  readonly signal?: AbortSignal | undefined;
  /** Splits blocks of this size, and writes each before it takes more from the source. */
  readonly blockBytes?: number | undefined;
  /**
   * The source has no more than this. With it, a single block is written while it still arrives.
   */
  readonly expectedBytes?: number | undefined;
  /** The policy of the bucket, if it has its own. */
  readonly redundancy?: Redundancy | undefined;
  /** Called with the number of bytes that are durable so far. */
  readonly onProgress?: ((bytes: number) => void) | undefined;
}

export interface ReadDataOptions {
  /** Default: 0. */
  readonly start?: number | undefined;
  /** Exclusive. Default: the end of the last block. */
  readonly end?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

/**
 * The places and queues of a node's transfers. A fast client streams while a place is free. Any
 * other takes its turn for each piece, and holds no place while the node waits for it.
 */
export interface TransferQueue {
  /** Calls `write` once. `storedBytesOf` says how much `write` stores for so many of its bytes. */
  upload(
    body: AsyncIterable<Uint8Array>,
    how: { readonly signal: AbortSignal; storedBytesOf(bytes: number): number },
    write: (source: AsyncIterable<Uint8Array>, options: WriteDataOptions) => Promise<WrittenData>,
  ): Promise<WrittenData>;
  /** The bytes from `start` to `end`, which is exclusive. */
  download(
    start: number,
    end: number,
    read: (start: number, end: number) => AsyncIterable<Uint8Array>,
  ): AsyncIterable<Uint8Array>;
}

/** Reads many small blocks with few reads of files, if they are neighbours on this node's disks. */
export interface SmallReads {
  /** The verified bytes of each block, or undefined for a block that only `read` can fetch. */
  readSmall(blocks: readonly BlockRef[], signal: AbortSignal): Promise<(Uint8Array | undefined)[]>;
}

/** The bytes of keys, without their names. It moves on from failed pipelines and replicas. */
export interface DataAccess {
  /**
   * Stores the bytes, with back-pressure and bounded memory. The chunks of `source` must not be
   * modified afterwards; lent ones are retained for as long as they are needed.
   * If `source` throws, so does this, and the blocks are freed. Pass the
   * result to `commitKey` or `commitPart` at once, or to `discard`.
   */
  write(source: ByteSource, options?: WriteDataOptions): Promise<WrittenData>;
  /** Frees the blocks in the background, unless they were committed. */
  discard(data: WrittenData): void;
  /**
   * Yields exactly the bytes of the range, verified, or throws. It reads ahead. A caller that is
   * done with a chunk may release its `loanOf`, so that the buffer is reused.
   */
  read(blocks: readonly BlockRef[], options?: ReadDataOptions): AsyncIterable<Uint8Array>;
}
