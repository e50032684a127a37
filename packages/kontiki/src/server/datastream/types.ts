import type { Logger } from '../../common/logger.js';
import type { Runtime } from '../../common/runtime.js';
import type { DataStreamInstruments } from '../../metrics/sets/data-stream-metrics.js';
import type { LogEntry } from '../../proto/wire/types.js';
import type { RaftConfiguration } from '../../protocol/configuration.js';
import type { RaftGroupId, RaftPeerId } from '../../protocol/ids.js';
import type { RaftPeer } from '../../protocol/peer.js';
import type { CommitInfo, RaftClientReply, RaftClientRequest } from '../../protocol/requests.js';
import type { DataStreamSource } from '../../statemachine/stream-api.js';
import type { GroupStreams } from './group-streams.js';

/**
 * May claim a read-only stream before any group is looked up, and without a check of leadership:
 * for data that a server can serve by itself. Undefined leaves the request to the state machine.
 */
export type DataStreamResolver = (request: RaftClientRequest) => DataStreamSource | undefined;

/** What data streams need of a division. */
export interface StreamGroup {
  readonly groupId: RaftGroupId;
  /** Undefined before the start, and when the state machine takes no streams. */
  readonly dataStreams: GroupStreams | undefined;
  readonly stateMachine: { readonly streamApi?: unknown };
  readonly configuration: RaftConfiguration | undefined;
  readonly leaderId: RaftPeerId | undefined;
  readonly commitInfos: readonly CommitInfo[];
  /** Tells the group from others with its id, once the members have agreed on it. */
  readonly identity: string | undefined;
  /** Servers that may have the data of an entry; the last address of each is the newest. */
  peersAround(index: number): readonly RaftPeer[];
  /** Gives up an entry whose stream cannot be fetched, unless the stream is known to exist. */
  dropUnflushed(entry: LogEntry): void;
  submitClientRequest(request: RaftClientRequest): Promise<RaftClientReply>;
}

/** Runs a job once one of a limited number of permits is free. */
export type Limiter = <T>(job: () => Promise<T>) => Promise<T>;

/** What all streams of a server share. */
export interface StreamEnvironment {
  readonly selfId: RaftPeerId;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly metrics: DataStreamInstruments;
  readonly limitRequests: Limiter;
  readonly limitWrites: Limiter;
}
