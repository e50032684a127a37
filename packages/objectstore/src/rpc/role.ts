import type { Logger, RaftProperties, RaftServer, TlsOptions } from 'kontiki';
import type { Scheduler } from '../common/scheduler.js';
import type { BlockRef, NodeRef } from '../model/blocks.js';
import type { StoreError } from '../model/errors.js';
import type { Finding } from '../model/findings.js';
import type { Redundancy } from '../model/redundancy.js';
import type { DatanodeRequest } from '../proto/datanode-types.js';
import type { DiskReport } from './api/heartbeat-api.js';
import type { ClusterDescription, ScrubStatus } from './api/node-api.js';
import type { ControlHandler } from './control/control-protocol.js';
import type { Drafts } from './datanode/drafts.js';
import type { LocalBlocks, PlacedBlock } from './datanode/local-blocks.js';
import type { ReadSource } from './datanode/read-connections.js';
import type { WriteTarget } from './datanode/write-target.js';
import type { StoreFileSystem } from './file-system.js';
import type { StoreRuntime } from './transport.js';

/** What a node gives each of its roles. */
export interface RoleContext {
  readonly node: NodeRef;
  /** A UUID. */
  readonly clusterId: string;
  /** The role's own directory. */
  readonly directory: string;
  /** The interface to listen on. */
  readonly bindHost: string;
  /** Mutual TLS for every port. */
  readonly tls: TlsOptions | undefined;
  /** The user's Raft settings for this role. They override the role's defaults. */
  readonly raft: RaftProperties;
  readonly runtime: StoreRuntime;
  readonly fileSystem: StoreFileSystem;
  readonly logger: Logger;
  /** That of the node. A role that runs alone makes its own. */
  readonly scheduler?: Scheduler | undefined;
  /** Reports that the role cannot go on. The node then shuts down. */
  onFailure(error: Error): void;
}

/** A running role. */
export interface Role {
  /** The role registers its own metrics with those of this server. */
  readonly raft: RaftServer;
  /** Renews the certificates of all the role's servers and clients. */
  updateTls(tls: TlsOptions): void;
  close(): Promise<void>;
}

/** A running member of the OM or the SCM. */
export interface ServiceRole extends Role {
  /** Of the SCM: the store's policy, as far as this member has applied the log. */
  readonly policy?: Redundancy | undefined;
  /** Of the OM: what only its leader knows. */
  readonly findings?: readonly Finding[] | undefined;
  readonly handle: ControlHandler;
}

export interface LatestBackup {
  readonly createdMs: number;
  /** See `BackupHeader`. */
  readonly keyGeneration?: number | undefined;
  /** Release 0.4.0 has written it, so it may share its sectors with the live metadata. */
  readonly mayShareFiles?: boolean | undefined;
}

/** The checkpoint of a database in one copy of the node's metadata. */
export interface CheckpointSource {
  /** The names of tables identify them only within it. */
  readonly instance: object;
  readonly fs: StoreFileSystem;
  readonly folder: string;
  readonly files: readonly { name: string; sizeBytes: number; isTable: boolean }[];
  /** The metadata folder that has this copy, and the drive that the folder lies on. */
  readonly copy: { readonly path: string; readonly device: string };
  /** A table may have become corrupt since it was new. Then this rejects, or `check` does. */
  verify(name: string): Promise<void>;
  /** Rejects if the folder may have changed. */
  check(): Promise<void>;
}

/** A database that this node has itself. */
export interface OwnDatabase {
  readonly name: 'om' | 'scm' | 'datanode';
  /** Flushes all that was acknowledged. The result is the same for as long as nothing changes. */
  settle(): Promise<object>;
  /** Of a member: the entry of its log up to which `settle` has last flushed it. */
  readonly appliedIndex: number | undefined;
  /** None if no copy can keep a checkpoint. */
  checkpoint(): Promise<CheckpointSource[]>;
}

export interface BackupRequest {
  readonly header: LatestBackup & {
    readonly cluster: ClusterDescription;
    readonly node?: ClusterDescription['founders'][number];
  };
  /** In the order in which they are taken. Without them, the backup is written row by row. */
  readonly own?: readonly OwnDatabase[] | undefined;
  /** It is left out if nothing has changed since the last one. */
  readonly isOptional?: boolean | undefined;
}

/** Keeps backups on the disks of a datanode. */
export interface BackupStorage {
  /** Grows while a backup makes progress. */
  readonly steps: number;
  storeMetadata(request: BackupRequest, bytes: AsyncIterable<Uint8Array>): Promise<void>;
  storeIndex(request: BackupRequest): Promise<void>;
  /** For a node that is no longer asked for the metadata, so that no later success ends it. */
  forgetMetadataFailure(): void;
  /** The latest backup of the metadata, with the last time at which it was found to be current. */
  latest(): Promise<LatestBackup | undefined>;
  /**
   * Whether every backup is readable and no later than the OM's last entry. `readApplied` is called
   * while no round runs, since a round in between would store a backup that only seems later.
   */
  clearOfLater(readApplied: () => Promise<number>): Promise<boolean>;
  /** Takes later backups out of the rotation, and keeps unreadable ones for another comparison. */
  keepLater(readApplied: () => Promise<number>): Promise<void>;
  /** Begins to read all backups. A damaged one makes the next round write a new one. */
  requestScrub(): void;
  /** The paths of the backups from before a restore. */
  former(): Promise<string[]>;
}

export interface DatanodeRole extends Role {
  readonly backups: BackupStorage;
  readonly scrubber: {
    readonly status: ScrubStatus;
    request(): Promise<void>;
    cancel(): Promise<void>;
  };
  /** The space in its packs that deleted blocks still take. */
  readonly deadBytes: number;
  /** True while the SCM answers its heartbeats. */
  readonly isRegistered: boolean;
  /** The SCM has replied to no heartbeat for 15 seconds, or to none yet. */
  readonly hasLostScm: boolean;
  /** For clients in this process, which need not go through the read port. */
  readonly reads: ReadSource &
    LocalBlocks & {
      /** Of a block or its data pieces, those that a reader would get now. It never fails. */
      placesOf(block: BlockRef): Promise<PlacedBlock[]>;
      /** Resolves to the failure of each piece, if it has one. It has no deadline. */
      writePieces(pieces: readonly DatanodeRequest[]): Promise<(StoreError | undefined)[]>;
    };
  /** The paths of the disks that work, and are not slow. */
  readonly promptDisks: readonly string[];
  readonly writes: WriteTarget;
  /** For clients on its other threads. */
  readonly drafts: Drafts;
  /** From its start until it has the data that it should hold. */
  readonly isCatchingUp: boolean;
  /** The other members of its pipelines. */
  readonly partners: readonly NodeRef[];
  /** Whether the id in a `disk.json` is that of one of its disks, in use or not. */
  ownsDisk(id: string): boolean;
  /** The disks that take new data, or would if they had space. */
  readonly metadataDisks: readonly { readonly path: string; readonly freeBytes: number }[];
  /** How many losses its data survives. Undefined while it has no shard and no partner. */
  readonly parity:
    | {
        /** Of any of its data. */
        readonly most: number;
        /** Of the data that could not be decoded without this node. */
        readonly own: number;
      }
    | undefined;
  /** Starts the heartbeats of a datanode that was started with `registersLater`. */
  register(): void;
  /** The level of the store, as far as the block index has recorded it. */
  readonly level: number;
  raiseLevel(level: number): void;
  findings(): Promise<Finding[]>;
  /** Those of them that need no look at a drive. */
  readonly knownFindings: readonly Finding[];
  /** The files and folders that it keeps, and that its block index does not account for. */
  unaccounted(): Promise<string[]>;
  /** Lets `unaccounted` know of the folders that were put on a large disk since its start. */
  searchDisks(): Promise<void>;
  /** Removes one of those. */
  removeUnaccounted(path: string): Promise<void>;
  /** Restores those unreadable blocks of a container that these files and folders have. */
  restoreBlocks(containerId: number): Promise<void>;
  /** Those of their folders that may have bytes of one of these blocks. */
  findKeptFolders(localIds: readonly number[]): Promise<string[]>;
  /** Stops waiting for the containers that are missing from a disk, and returns their number. */
  writeOffDisk(path: string): Promise<number>;
  describeDisk(path: string): DiskReport;
  /** Begins or ends the moving of a disk's containers to the other disks. */
  setDiskEmptying(path: string, isEmptying: boolean): Promise<void>;
}
