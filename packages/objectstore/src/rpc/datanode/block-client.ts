import type { TlsOptions } from 'kontiki';
import type { AllocatedBlock, BlockId, BlockRef, NodeRef } from '../../model/blocks.js';
import type { ShardSet, WholeBlock } from '../../model/pieces.js';
import type { ReadSource } from './read-connections.js';
import type { SlowShardPolicy } from './shard-watch.js';

/** How the bytes of a block reach the datanodes. */
export type WritePath = 'raft' | 'stream';

export interface StoredBlock {
  readonly localId: number;
  readonly length: number;
  /** Why the block cannot be read, if verification was asked for and failed. */
  readonly corruption?: string;
  /** Present if this is a piece. */
  readonly whole?: WholeBlock;
}

/** Writes and reads single blocks, with Ozone's datanode messages. */
export interface BlockClient {
  /**
   * Writes and commits a whole block, durably on a majority, or as pieces on all shards. `data` is
   * not modified, and is in use until the promise settles. After a failure the caller takes another
   * block: `ContainerClosed` means in another container, `Unavailable` on another pipeline if there
   * is one. It fails within seconds when the pipeline makes no progress.
   */
  writeBlock(
    block: AllocatedBlock,
    data: readonly Uint8Array[],
    options?: {
      /** Default: the faster one for the size. */
      readonly path?: WritePath | undefined;
      /** Up to this size it goes into a pack, if the pipeline's level allows. Default: 256 KiB. */
      readonly packedBytes?: number | undefined;
      /** Default: a coded write waits for every node that makes progress. */
      readonly slowShards?: SlowShardPolicy | undefined;
      readonly signal?: AbortSignal | undefined;
    },
  ): Promise<BlockRef>;

  /**
   * Like `writeBlock` on the path `stream`, for bytes that still arrive. Each iteration of `data`
   * must yield all of them, within seconds. Undefined if the pipeline takes no stream now: the
   * caller then writes another block. A coded block is split by its length, so it is written only
   * if `data` has exactly `expectedBytes`.
   */
  streamBlock(
    block: AllocatedBlock,
    data: AsyncIterable<Uint8Array>,
    signal: AbortSignal,
    expectedBytes?: number,
    slowShards?: SlowShardPolicy,
  ): Promise<BlockRef | undefined>;

  /**
   * Yields the bytes from `start` to `end` (exclusive) of one replica, each verified before it is
   * yielded, with back-pressure. Fails with `NoSuchBlock` (also if the replica is behind),
   * `Corrupt` or `Unavailable`; the caller continues at another replica.
   */
  readBlock(
    node: NodeRef,
    block: BlockRef,
    range: { readonly start: number; readonly end: number },
    signal?: AbortSignal,
  ): AsyncIterable<Uint8Array>;

  /** For `fsck`: a page of a replica's blocks, by local id. `verify` reads and checks each. */
  listBlocks(
    node: NodeRef,
    from: BlockId,
    options: { readonly limit: number; readonly verify: boolean; readonly isBrief?: boolean },
  ): Promise<readonly StoredBlock[]>;

  /** A node's own word on which shards of a container it has. */
  listShards(node: NodeRef, containerId: number): Promise<readonly (ShardSet & { id: number })[]>;

  /** For reads of pieces; see `coded-reads.ts`. */
  connect(node: NodeRef): ReadSource;

  /** Renews the certificates for new connections. */
  updateTls(tls: TlsOptions): void;

  close(): Promise<void>;
}
