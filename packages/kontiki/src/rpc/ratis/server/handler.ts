import type { VoteReply, VoteRequest } from '../../../core/messages.js';
import type {
  AppendEntriesReplyMessage,
  AppendEntriesRequestMessage,
} from '../../../proto/wire/types.js';
import type { RaftGroupId, RaftPeerId } from '../../../protocol/ids.js';
import type {
  AdminRequest,
  RaftClientReply,
  RaftClientRequest,
} from '../../../protocol/requests.js';
import type {
  InstallSnapshotReply,
  InstallSnapshotRequest,
  ReadIndexRequest,
} from '../../../protocol/server-messages.js';
import type { TermIndex } from '../../../protocol/term-index.js';
import type { RequestCheck } from './identity-check.js';

/** Receives the result of one client request: exactly one of the two methods is called, once. */
export interface ReplySink {
  /**
   * True if an earlier request of the same ordered stream was rejected for a retry, or the server
   * ended the stream. A request that is not yet in the log must then not be appended, because it
   * would overtake.
   */
  readonly isAbandoned?: boolean;
  /** True if the stream has ended, so that nobody receives the result. */
  readonly isOver?: boolean;
  /**
   * A reply, successful or with an exception that replies can carry. Its message may be a buffer
   * that the state machine reuses: to keep the reply, copy it with `lastingReply`.
   */
  onReply(reply: RaftClientReply): void;
  /** An error that ends the RPC. */
  onFailure(error: Error): void;
}

/** Buffer's own `slice` does not copy. */
const { slice } = Uint8Array.prototype;

/** The reply with its own copy of the message. */
export function lastingReply(reply: RaftClientReply): RaftClientReply {
  const { message } = reply;
  return message === undefined ? reply : { ...reply, message: slice.call(message) };
}

/** Receives the result of one append request. */
export interface AppendSink {
  onReply(reply: AppendEntriesReplyMessage): void;
  onFailure(error: Error): void;
  /** The log's queue is full: read no more from this leader until `resume`. */
  pause(): void;
  resume(): void;
}

/** A reply without its header, which repeats the request's. */
export type InstallSnapshotAnswer = Pick<
  InstallSnapshotReply,
  'success' | 'term' | 'result' | 'body' | 'acceptsRetryCache'
>;

/** Receives the result of a call between servers: an error or a value. */
export type Outcome<T> = (error: Error | undefined, value: T | undefined) => void;

/**
 * The interface that the Ratis services need from the server that hosts the divisions. Routing
 * errors also go to the sinks.
 */
export interface RaftServerHandler {
  readonly id: RaftPeerId;
  /** A request that `from` meant for another server was refused with `error`. */
  onMisrouted?(from: RaftPeerId, error: Error): void;
  /** A request from the server at `address` was refused, because it could not be decoded. */
  onMalformed?(address: string, error: Error): void;
  /** The identity check of a group; undefined unless the group runs here. */
  identityCheckOf?(groupId: RaftGroupId): RequestCheck | undefined;
  /** Whether a group's state machine keeps no views of the data that it is given. */
  borrowsData?(groupId: RaftGroupId): boolean;
  submitClientRequest(request: RaftClientRequest, sink: ReplySink): void;
  submitAdminRequest(request: AdminRequest, sink: ReplySink): void;
  requestVote(groupId: RaftGroupId, request: VoteRequest, done: Outcome<VoteReply>): void;
  appendEntries(groupId: RaftGroupId, request: AppendEntriesRequestMessage, sink: AppendSink): void;
  /**
   * The read index for a request that another server received and forwards without its message
   * (spec: consensus 7.4).
   */
  readIndex(request: ReadIndexRequest, done: Outcome<number>): void;
  /** A snapshot chunk, or a notification to install a snapshot (spec: wire-grpc 7.5). */
  installSnapshot(request: InstallSnapshotRequest, done: Outcome<InstallSnapshotAnswer>): void;
  /** The result is true if this server starts an election (spec: consensus 2.9). */
  startLeaderElection(
    groupId: RaftGroupId,
    leaderId: RaftPeerId,
    leaderLastEntry: TermIndex | undefined,
    done: Outcome<boolean>,
  ): void;
}
