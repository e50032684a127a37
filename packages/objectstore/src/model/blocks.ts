/**
 * Blocks, containers and pipelines. All numeric ids are safe integers that start at 1; node and
 * pipeline ids are UUIDs in lower case.
 */
import type { LocatedShardSet, ShardSet } from './pieces.js';

export const MAX_BLOCK_BYTES = 256 * 1024 * 1024;
export const CHUNK_BYTES = 4 * 1024 * 1024;
export const BYTES_PER_CHECKSUM = 16 * 1024;
/** A block up to this size is read in one request, and any pipeline stores it in a pack file. */
export const SMALL_BLOCK_BYTES = 256 * 1024;
/** The largest block that a pipeline of level 2 takes in one request, for a pack file. */
export const MAX_PACKED_BYTES = CHUNK_BYTES;

/** A node. Its id is also its Raft peer id in every role. */
export interface NodeRef {
  /** Identifies the node, and stays the same when its address changes. */
  readonly id: string;
  /** `HOST:PORT` of the first of its six cluster ports. */
  readonly address: string;
}

/** A Raft group of datanodes. Its id is the group id, and its members never change. */
export interface Pipeline {
  /** The UUID of the pipeline, which is also that of its Raft group. */
  readonly id: string;
  /** The datanodes that store what is written through it. */
  readonly members: readonly NodeRef[];
  /** The last known leader. */
  readonly leaderId?: string;
  /** The level that all its members are known to have. Absent for 1. @internal */
  readonly level?: number;
  /** Present if it is no Raft group: `members` then hold the shards, in order. @internal */
  readonly layout?: ShardSet;
}

/** Identifies a block, the unit in which datanodes store the bytes of keys. */
export interface BlockId {
  /** The container that holds the block. */
  readonly containerId: number;
  /** Unique in the cluster, and never reused. */
  readonly localId: number;
}

/** An empty block that one writer may fill. */
export interface AllocatedBlock extends BlockId {
  readonly pipeline: Pipeline;
}

/** The `commitSequenceId` of a block that was restored from a copy which lacked its bytes. */
export const NEVER_WRITTEN = Number.MAX_SAFE_INTEGER;

/** A committed block, of which a key uses the first `length` bytes. */
export interface BlockRef extends BlockId {
  /** In bytes. */
  readonly length: number;
  /** The index of the log entry that committed these bytes. */
  readonly commitSequenceId: number;
  /**
   * A digest of its checksums, by which a read proves that it gets these bytes. Absent in blocks
   * that Ozone's clients or 0.1.0 wrote.
   */
  readonly digest?: number;
  /** In place of a block: the bytes of a new object that are still in the OM. @internal */
  readonly inline?: { readonly base64: string; readonly digest: number };
}

/** What a writer has failed on, and does not want again. */
export interface Exclusions {
  readonly containerIds?: readonly number[];
  readonly pipelineIds?: readonly string[];
  /** A preference only: with three nodes, every pipeline may have this member. */
  readonly nodeIds?: readonly string[];
}

/** Where a container can be read, best replica first. */
export interface ContainerLocation {
  readonly containerId: number;
  /** Empty if no replica is known at the moment. */
  readonly replicas: readonly NodeRef[];
  /**
   * Present if it has shards. Their holders are then among `replicas`, since they decode for
   * readers that cannot, and `wholeCount` says how many of those have a replica. @internal
   */
  readonly coded?: { readonly wholeCount: number; readonly layouts: readonly LocatedShardSet[] };
}

/** A term of `idSum`. Ids are consecutive, so their plain sums would often be equal. */
export function idHashOf(localId: number): number {
  const mixed = Math.imul((localId >>> 0) ^ Math.floor(localId / 2 ** 32), 0x9e3779b1);
  return Math.imul(mixed ^ (mixed >>> 15), 0x85ebca6b) >>> 0;
}
