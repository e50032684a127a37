import type { LogLevel } from 'kontiki';
import type { DiskUse, SimInode } from 'kontiki/internal/simulator';
import type { LogEvent } from '#src/common/log-events.js';
import type { Batch, StoredRows } from '#src/db/engine/types.js';
import type { CommandObserver } from '#src/db/state-machine.js';
import type { ClusterStatus } from '#src/index.js';
import type { DatanodeRequest, DatanodeResponse } from '#src/proto/datanode-types.js';
import type { ControlRequest } from '#src/rpc/control/control-protocol.js';
import type { PeekedQuery, ServiceGroup } from '#src/rpc/transport.js';
import type { Block } from './workload/ledger.js';
import type { Machine } from './world/machine.js';
import type { Volume } from './world/volume.js';

/** A file that is about to be unlinked, replaced or truncated. */
export interface Removal {
  readonly machine: Machine;
  readonly volume: Volume;
  /** Within the volume. */
  readonly path: string;
  readonly file: SimInode;
  readonly keptBytes: number;
  /** The file that takes its name. */
  readonly replacement?: SimInode;
}

export type DatabaseName = 'om' | 'scm' | 'datanode';

/**
 * What an invariant may watch. It reports with `Run.fail`, and never throws or changes anything.
 */
export interface Observer {
  /** An attempt of a control call leaves a node, or with no machine a client. */
  onCall?(from: Machine | undefined, request: ControlRequest, reply: Promise<unknown>): void;
  /** A member of the OM or the SCM applies the command at this index of its log. */
  onApply?(machine: Machine, group: ServiceGroup, index: number): void;
  /** A query has arrived at a member. `answered` is the last entry of the state that answers it. */
  onQuery?(machine: Machine, group: ServiceGroup, answered: Promise<number>): void;
  /** A member starts. `peek` queries its present state. */
  onMember?(
    machine: Machine,
    group: ServiceGroup,
    peek: (request: ControlRequest) => PeekedQuery,
  ): void;
  /** A gateway thread answers a lookup by itself. `answered` resolves that of its `onQuery`. */
  onKeptLookup?(
    machine: Machine,
    request: ControlRequest,
    reply: string,
    answered: (index: number) => void,
  ): void;
  /** A datanode sends a reply on its read port. */
  onServed?(
    machine: Machine,
    request: DatanodeRequest,
    response: DatanodeResponse,
    askedMs: number,
  ): void;
  /** A webhook has confirmed an event to the OM. */
  onDelivery?(body: string): void;
  /** A member is about to apply a command. The function that it returns gets the outcome. */
  onCommand?(
    machine: Machine,
    ...command: Parameters<CommandObserver>
  ): ReturnType<CommandObserver>;
  /** A client is about to commit a block that the datanodes have acknowledged. */
  onAcknowledged?(block: Block): void;
  /** The OM, or with no machine a repair, asks the SCM to delete a block that was still needed. */
  onDeletion?(block: Block, from: Machine | undefined): void;
  /** A database has been opened. The rows stay readable after it is closed. */
  onOpen?(machine: Machine, directory: string, rows: StoredRows): void;
  /** A batch is handed to a database's engine. From now on it may survive a power failure. */
  onBatch?(machine: Machine, database: DatabaseName, batch: Batch): void;
  /** A folder is about to be made, or a file to be written. The path is one within the volume. */
  onGrowth?(owner: Machine, volume: Volume, path: string): void;
  /** An operation is about to take effect on a drive of another store. */
  onForeignUse?(volume: Volume, use: DiskUse): void;
  onRemoval?(removal: Removal): void;
  /** A write is about to change bytes of a container's file. `replacement` has the result. */
  onOverwrite?(removal: Removal): void;
  /** A file is about to get another name. */
  onRename?(machine: Machine, path: string, file: SimInode, to: string): void;
  onRenamed?(machine: Machine, from: string, to: string): void;
  /** A file is about to be opened in a way that creates it if it is missing. */
  onCreate?(machine: Machine, path: string): void;
  /** A gateway thread is about to open a file of a container for writing. */
  onThreadOpen?(machine: Machine, path: string): void;
  /** It has closed that file, or has failed to open it. */
  onThreadClose?(machine: Machine, path: string): void;
  onDirectorySync?(machine: Machine, path: string): void;
  /** An old copy has replaced some volumes of a machine. */
  onRestore?(machine: Machine): void;
  /** The operator runs `restore`, or with the source `member` runs `recover`. */
  onRestoreCommand?(machine: Machine, source: 'backup' | 'member'): void;
  onLog?(
    machine: Machine,
    level: LogLevel,
    message: string,
    error: unknown,
    event: LogEvent | undefined,
  ): void;
  /** A node's process begins. It may be killed before it opens a database. */
  onStart?(machine: Machine): void;
  onReady?(machine: Machine): void;
  /** The service manager asks a node to stop. */
  onStop?(machine: Machine): void;
  /** A node has refused to start, or has stopped by itself. */
  onFailure?(machine: Machine, error: unknown): void;
  /** A request of a client has failed. */
  onClientError?(error: unknown): void;
  /** `status` has answered a call that began at `sinceMs`. */
  onStatus?(status: ClusterStatus, sinceMs: number): void;
  /** `safe-to-stop` has said yes to a call that began at `sinceMs`. */
  onSafeToStop?(machine: Machine, sinceMs: number): void;
  /** A node has written off containers, for a call that began at `sinceMs`. */
  onWrittenOff?(sinceMs: number): void;
  /** A few times in each second. */
  onTick?(): void;
  /** After the recovery, with the real clock available again. */
  atEnd?(): void;
}
