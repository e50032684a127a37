/** What the SCM, the datanodes and clients send each other about erasure coding. */
import type { NodeRef } from '../../model/blocks.js';
import type { LocatedShardSet, ShardOf, ShardSet } from '../../model/pieces.js';
import type { Redundancy } from '../../model/redundancy.js';

/** What a writer asks for. Without it, blocks are replicated, and follow the cluster's policy. */
export interface WriteWish {
  /** The policy of the bucket, if it has its own. */
  readonly redundancy?: Redundancy | undefined;
  /** Present if the writer can encode: whether its blocks reach `MIN_CODED_WRITE_BYTES`. */
  readonly size?: 'small' | 'large' | undefined;
}

/** A replica, or with `shardId` a shard, on a node. */
export interface Holding {
  readonly node: NodeRef;
  readonly shardId?: number;
}

/** Everything that holds blocks of one container, in any encoding. */
export interface Sources {
  readonly replicas: readonly NodeRef[];
  readonly layouts: readonly LocatedShardSet[];
}

export type CodingCommand =
  /** Creates an empty shard that takes writes. Never sent once the shard has been reported. */
  | { kind: 'openShard'; containerId: number; origin: string; shard: ShardOf }
  /** Ends the writes to a shard. */
  | { kind: 'closeShard'; containerId: number }
  /**
   * Gives a shard, or without `shard` a replica, its part of each block that the sources can
   * supply. Local blocks are kept.
   */
  | {
      kind: 'buildContainer';
      containerId: number;
      origin: string;
      shard?: ShardOf;
      sources: Sources;
      /**
       * The source fingerprint: it names what the sources had, and is reported back; see
       * `ReplicaReport.stamp`.
       */
      stamp: number;
    };

/** How many further losses all data survives right now. */
export interface Tolerance {
  /** How many more datanodes may be lost, each with all its disks. */
  readonly nodes: number;
  /** Disks that are folders on one drive count once. */
  readonly disks: number;
}

/** The cluster's redundancy policy, and how far the stored data follows it. */
export interface RedundancyStatus {
  /** That of the cluster. */
  readonly policy: Redundancy;
  /** What the pieces of the cluster's policy are spread over. */
  readonly domain: 'node' | 'disk';
  /** The erasure-coded containers that hold data. */
  readonly codedContainers: number;
  /**
   * Closed containers that do not have the encoding of their policy yet, with those in conversion.
   */
  readonly unconverted: number;
  /** The containers that are being converted now. */
  readonly converting: number;
  /** The size of the data in coded containers. */
  readonly codedBytes: number;
  /** The size of their shards. */
  readonly storedBytes: number;
  /** What the cluster's number of replicas would take, less `storedBytes`. It may be negative. */
  readonly savedBytes: number;
  /** Absent while some data cannot be read, and until all containers are reviewed. */
  readonly survives?: Tolerance;
}

/** Of a container that has shards. */
export interface ContainerCoding {
  /** The policy that it was opened for, unless that is the cluster's. */
  readonly policy?: Redundancy;
  /** Absent while its replicas are its present encoding. */
  readonly layout?: ShardSet;
  /** The encoding that it is being converted to. */
  readonly becoming?: Redundancy;
}
