/**
 * How a client reads from the datanode in its own process. The client reads the files itself, so
 * that the datanode's thread moves no bytes (spec: O-19a). Arguments, places and errors are plain
 * data that survive JSON, so the two may be on different threads.
 */
import type { BlockRef } from '../../model/blocks.js';
import type { ChecksumType, Chunk } from '../../model/checksums.js';
import { pieceBytesOf, placeOf, type ShardSet, shardIndexOf } from '../../model/pieces.js';

/** A block, or with the last two fields a piece of one (spec: O-51). */
export interface StoredRef extends BlockRef {
  readonly wholeLength?: number;
  readonly shardPlace?: number;
}

/** It is never empty. */
export interface BlockRange {
  readonly block: StoredRef;
  readonly start: number;
  /** Exclusive. */
  readonly end: number;
}

/** A `Chunk` of about 1 MiB at most, with its checksums in base64. */
export type PlacedSlice = readonly [
  offset: number,
  length: number,
  checksumType: ChecksumType,
  bytesPerChecksum: number,
  checksums: string,
];

/** Where the bytes of a block were when it was asked for. They may have moved since. */
export interface BlockPlace {
  /** The path of the disk. */
  readonly disk: string;
  /** The deadline of that disk's operations. */
  readonly diskTimeoutMs: number;
  readonly path: string;
  /** Where the block begins in that file. */
  readonly offset: number;
  /** Without gaps, and all with checksums. They cover the start of the range, and may end early. */
  readonly slices: readonly PlacedSlice[];
}

/** A block or a piece, and the place of all of it. */
export type PlacedBlock = readonly [block: StoredRef, place: BlockPlace];

/** Both requests fail with the `StoreError` that a read through the read port would give. */
export interface LocalBlocks {
  /**
   * Undefined if only `read` can serve the range: the block has no checksums, it must be decoded,
   * or its disk is slow.
   */
  place(range: BlockRange): BlockPlace | Promise<BlockPlace | undefined>;
  /**
   * The datanode's own, verified read of at most 1 MiB. It alone follows a block that has moved,
   * and marks corruption. The bytes may be lent: see `loanOf`.
   */
  read(range: BlockRange): Promise<Uint8Array>;
  /** Counts bytes that were read at a place. Several calls may be added up into one. */
  noteRead(bytes: number): void;
}

/** How a read names one piece of a block. `block.length` is the whole length. */
export function pieceRefOf(layout: ShardSet, block: BlockRef, piece: number): StoredRef {
  const containerId = layout.firstId + shardIndexOf(layout, block.localId, piece);
  return Object.assign({}, block, {
    containerId,
    length: pieceBytesOf(layout, block.length, piece),
    wholeLength: block.length,
    shardPlace: placeOf(layout, containerId),
  });
}

export function toPlacedSlice(slice: Chunk): PlacedSlice {
  const { offset, length, checksumType, bytesPerChecksum, checksums } = slice;
  return [offset, length, checksumType, bytesPerChecksum, checksums.toString('base64')];
}

export function fromPlacedSlice(slice: PlacedSlice): Chunk {
  const [offset, length, checksumType, bytesPerChecksum, text] = slice;
  return { offset, length, checksumType, bytesPerChecksum, checksums: Buffer.from(text, 'base64') };
}
