/** The calls between a node's main thread and each of its gateway threads. */
import type { Socket } from 'node:net';
import type { LogLevel, TlsOptions } from 'kontiki';
import type { Load } from 'kontiki/internal';
import type { TransferSettings } from '../../client/settings.js';
import type { SeenStamps } from '../../db/row-stamps.js';
import type { AuditLine } from '../../model/audit.js';
import type { NodeRef } from '../../model/blocks.js';
import type { ErrorRecord } from '../../model/errors.js';
import type { ClusterDescription } from '../../rpc/api/node-api.js';
import type { ControlRequest } from '../../rpc/control/control-protocol.js';
import type { Empty } from '../../rpc/control/service.js';
import type { DraftFile } from '../../rpc/datanode/drafts.js';
import type { BlockPlace, BlockRange, PlacedBlock } from '../../rpc/datanode/local-blocks.js';
import type { ConnectionSource, RequestRecord, S3Tls } from '../../s3/index.js';
import type { NodeOptions, S3Options } from '../config/options.js';
import type { Moves } from '../recovery/moves.js';
import type { Frame } from './lent-frames.js';

export interface Certificates {
  readonly cluster?: TlsOptions | undefined;
  readonly https?: S3Tls | undefined;
}

/** What a thread is started with. */
export interface ThreadSetup {
  readonly node: NodeRef;
  readonly hasDatanode: boolean;
  /** The memory of its `RowStamps`, if the node has a member of the OM. */
  readonly omStamps: ArrayBufferLike | undefined;
  readonly cluster: ClusterDescription;
  readonly s3: Omit<S3Options, 'accessLog' | 'tls'>;
  readonly hasAccessLog: boolean;
  readonly hasAuditLog: boolean;
  readonly certificates: Certificates;
  readonly transfer: TransferSettings;
  /** The options from which the settings of the pipelines' clients follow. */
  readonly raft: Pick<NodeOptions, 'datanode' | 'properties'>;
  readonly diskTimeoutMs: number;
  readonly packBytes: number;
  readonly logLevels: readonly LogLevel[];
  readonly source: ConnectionSource;
  readonly tally: ArrayBufferLike;
  /** Its row in the tally. */
  readonly row: number;
  readonly conditions: Conditions;
}

/** What may change while a thread runs. */
export interface Conditions {
  /** The number of threads that divide the limits. */
  readonly threads: number;
  /** The depth of `FileThreads`, from which the limits of a thread's queues derive. */
  readonly driveDepth?: number | undefined;
  /** See `FileThreads.mostThreadReads`. */
  readonly mostReads?: number | undefined;
  readonly spoolDirectory: string;
  /** The id of the folder that the main thread holds at that path. */
  readonly spoolFolderId?: string | undefined;
  readonly moves: Moves | undefined;
  readonly promptDisks: readonly string[];
}

/** What a gateway thread serves. */
export interface ThreadApi {
  start(args: { readonly attached: ThreadSetup }): void;
  check(args: Conditions & { readonly shed: number }): Load;
  adopt(args: { readonly attached: Socket }): void;
  updateTls(args: { readonly attached: Certificates }): void;
  /** The main thread no longer uses this frame. */
  takeBack(args: { readonly loanId: number }): void;
  /** It takes no more connections, and closes each of its own after the next response. */
  retire(args: Empty): void;
  close(args: Empty): void;
}

interface Bytes {
  readonly attached: Uint8Array;
}

/** The failure of a file operation. */
export interface FileFailure {
  readonly message: string;
  readonly code: string;
}

export interface OpenDraft extends DraftFile {
  readonly id: number;
}

/** Requests that follow each other in the attached bytes. */
export interface JoinedWrites extends Bytes {
  /** The offset at which each request ends. */
  readonly ends: readonly number[];
  /** The thread computes each `dataCrc`, so that the main thread reads none of those bytes. */
  readonly dataCrcs: readonly number[];
}

/**
 * What has become of a request to a pipeline. A number is the offset at which its response ends. A
 * pair is the state machine's refusal, which is final. A text says why the leader has not decided,
 * and null that this node is not the leader. The writer's Raft client repeats those two.
 */
export type Outcome = number | readonly [causeClass: string, causeMessage: string] | string | null;

/** What the datanode of the main thread serves. Requests and responses are in their wire format. */
export interface DatanodeApi {
  place(args: BlockRange): BlockPlace | undefined;
  read(args: BlockRange): Bytes;
  noteRead(args: { readonly bytes: number }): void;
  /** WriteChunks, each with all of a piece that goes into a pack. */
  writePieces(args: JoinedWrites): { readonly failures: readonly (ErrorRecord | null)[] };
  /** Requests to one pipeline. The bytes of the result are the responses, one after the other. */
  submit(
    args: JoinedWrites & Frame & { readonly group: string },
  ): Bytes & { readonly outcomes: readonly Outcome[] };
  leaderOf(args: { readonly group: string }): { readonly id: string | undefined };
  openStream(args: Bytes & { readonly group: string }): OpenDraft;
  openPiece(args: { readonly containerId: number; readonly localId: number }): OpenDraft;
  account(args: { readonly id: number; readonly bytes: number }): void;
  /** The bytes are a PutBlock, or for a piece a WriteChunk without data. */
  finish(args: Bytes & { readonly id: number }): void;
  abandon(args: { readonly id: number; readonly failure: FileFailure | undefined }): void;
}

export interface LogLine {
  readonly level: LogLevel;
  readonly message: string;
  readonly fields: Readonly<Record<string, string | number | boolean>>;
  readonly error: { readonly message: string; readonly stack: string | undefined } | undefined;
}

export interface ThreadLookup extends Pick<ControlRequest, 'args'> {
  /** Whether the thread wants to use the result again, for which it needs the stamps. */
  readonly isToKeep: boolean;
}

export interface StampedLookup {
  readonly result: unknown;
  /** Undefined if the result must not be used again. */
  readonly seen: SeenStamps | undefined;
  readonly places: readonly PlacedBlock[] | undefined;
}

/** A `RequestRecord` without the names of its fields, which the main thread would have to parse. */
export type PackedRecord = readonly [string, number, number, number, number];

export function packRecord(record: RequestRecord): PackedRecord {
  const { operation, status, durationMs, bytesIn, bytesOut } = record;
  return [operation, status, Math.round(durationMs * 1000), bytesIn, bytesOut];
}

export function unpackRecord([
  operation,
  status,
  us,
  bytesIn,
  bytesOut,
]: PackedRecord): RequestRecord {
  return { operation, status, durationMs: us / 1000, bytesIn, bytesOut };
}

/** What the main thread serves. */
export interface MainApi extends DatanodeApi {
  /** A request whose arguments the thread has parsed has their JSON attached, in their place. */
  control(args: ControlRequest & { readonly attached?: string }): { readonly result: unknown };
  lookUp(args: ThreadLookup): StampedLookup;
  checkReady(args: Empty): void;
  isSafeToStop(args: Empty): { readonly isSafe: boolean };
  served(args: { readonly records: readonly PackedRecord[] }): void;
  accessLog(args: { readonly line: string }): void;
  audit(args: AuditLine): void;
  log(args: LogLine): void;
}
