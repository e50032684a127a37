/**
 * How a block is split into pieces, and which shard has each (spec: O-50). Each block is coded by
 * itself, so a deletion needs no parity update, and keys do not change when their blocks are coded.
 */
import type { NodeRef } from './blocks.js';
import type { Chunk } from './checksums.js';
import { type Code, sameCode, widthOf } from './redundancy.js';

/** One shard set of a container. Its shards have the container ids from `firstId` on. */
export interface ShardSet extends Code {
  readonly firstId: number;
}

/** What a shard knows of itself. Its index is its id less `firstId`. */
export interface ShardOf extends ShardSet {
  /** The container whose blocks it has pieces of. */
  readonly ownerId: number;
}

export interface LocatedShardSet extends ShardSet {
  /** The nodes that hold each shard, best first. */
  readonly holders: readonly (readonly NodeRef[])[];
}

/** What the row of a piece says about its block. */
export interface WholeBlock {
  readonly length: number;
  /** Of the writer's checksums; see `digestOf`. */
  readonly digest: number;
  /** The writer's checksums. Piece 0 and the parity pieces have them, so any `k` pieces do. */
  readonly chunks?: readonly Chunk[] | undefined;
}

/** The commit sequence id of each block that is coded as it is written. No log orders those. */
export const CODED_COMMIT = 1;
/** A cluster replicates smaller blocks first, and codes them when their container is closed. */
export const MIN_CODED_WRITE_BYTES = 1024 * 1024;

const MIN_CELL_BYTES = 64 * 1024;
export const CELL_UNIT_BYTES = 16 * 1024;

export function cellBytesOf({ k }: Code, blockBytes: number): number {
  return Math.max(MIN_CELL_BYTES, Math.ceil(blockBytes / k / CELL_UNIT_BYTES) * CELL_UNIT_BYTES);
}

/** A data piece may be empty. A parity piece is as long as piece 0. */
export function pieceBytesOf(code: Code, blockBytes: number, piece: number): number {
  const cell = cellBytesOf(code, blockBytes);
  return Math.max(0, Math.min(cell, blockBytes - (piece < code.k ? piece * cell : 0)));
}

/** The pieces rotate with the block's id, which spreads parity and small blocks evenly. */
export const shardIndexOf = (code: Code, localId: number, piece: number): number =>
  (piece + (localId % widthOf(code))) % widthOf(code);

export const pieceAt = (code: Code, localId: number, shardIndex: number): number =>
  (shardIndex + widthOf(code) - (localId % widthOf(code))) % widthOf(code);

export const keepsChunks = ({ k }: Code, piece: number): boolean => piece === 0 || piece >= k;

/** 0 to `k + m - 1`: the numbers of the pieces, or the indexes of the shards. */
export function indexesOf(code: Code): number[] {
  const indexes: number[] = [];
  while (indexes.length < widthOf(code)) indexes.push(indexes.length);
  return indexes;
}

export const shardIdsOf = (layout: ShardSet): number[] =>
  indexesOf(layout).map((index) => layout.firstId + index);

/** After a restore, two histories may have given the same ids to different shard sets. */
export const sameShardSet = (a: ShardSet | undefined, b: ShardSet | undefined): boolean =>
  a?.firstId === b?.firstId && sameCode(a, b);

/** All that decides which bytes of a block the shard `id` has, as one number. It is never 0. */
export const placeOf = ({ k, m, firstId }: ShardSet, id: number): number =>
  (k << 16) | (m << 8) | (id - firstId);

export const shardSetOf = ({ k, m, firstId }: ShardSet): ShardSet => ({ k, m, firstId });

/** Whether the pieces in these shards give a block back. Empty data pieces are known zeros. */
export function isDecodable(
  code: Code,
  { localId, length }: { readonly localId: number; readonly length: number },
  hasShard: (shardIndex: number) => boolean,
): boolean {
  const isKnown = (piece: number): boolean =>
    hasShard(shardIndexOf(code, localId, piece)) ||
    (piece < code.k && pieceBytesOf(code, length, piece) === 0);
  return indexesOf(code).filter(isKnown).length >= code.k;
}
