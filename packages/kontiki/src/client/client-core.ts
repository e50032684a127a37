import { InvalidArgumentError, toError } from '../common/errors.js';
import type { Logger } from '../common/logger.js';
import type { Runtime } from '../common/runtime.js';
import type { Tracing } from '../common/tracing.js';
import {
  AlreadyClosedException,
  IllegalArgumentException,
  ReadException,
  ReadIndexException,
} from '../protocol/exceptions.js';
import type { ClientId, RaftGroupId, RaftPeerId } from '../protocol/ids.js';
import {
  isReadOnly,
  type RaftClientReply,
  ReplicationLevel,
  type RequestType,
} from '../protocol/requests.js';
import type { RetryPolicy } from '../protocol/retry/policy.js';
import type { Connections } from '../rpc/ratis/client/connections.js';
import type { RequestEncoder } from '../rpc/ratis/client/request-encoder.js';
import type { CallIds } from './call-ids.js';
import type { LeaderTracker } from './leader-tracker.js';
import { RepliedCallIds } from './replied-call-ids.js';
import { problemOf, problemOfContent } from './request-types.js';
import { Sleeper } from './sleeper.js';

/**
 * Space reserved in a request for everything except its content and replied call ids, and for one
 * replied call id.
 */
const REQUEST_HEAD_BYTES = 256;
const CALL_ID_BYTES = 8;
/** Retry cache entries expire anyway, so a request need not list all replied call ids. */
const REPLIED_MAX = 10_000;

/** The limits and timeouts of a client, from its properties. */
export interface ClientSettings {
  /** The timeout for one attempt of any request except a watch. */
  readonly requestTimeoutMs: number;
  readonly watchRequestTimeoutMs: number;
  /** The maximum number of ordered requests that await a reply. */
  readonly maxOutstandingRequests: number;
  readonly sendDummyRequest: boolean;
  readonly maxMessageBytes: number;
  /** The size of one part of a message stream. */
  readonly submessageBytes: number;
}

/** An operation that awaits a reply and must be notified when the client closes. */
export interface Outstanding {
  onClientClosed(error: AlreadyClosedException): void;
}

export interface ClientCoreOptions {
  readonly clientId: ClientId;
  readonly groupId: RaftGroupId;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly settings: ClientSettings;
  readonly retryPolicy: RetryPolicy;
  readonly connections: Connections;
  readonly leader: LeaderTracker;
  readonly callIds: CallIds;
  readonly encoder: RequestEncoder;
  readonly tracing: Tracing | undefined;
}

/** State shared by the ordered, unordered and blocking paths of one client. */
export class ClientCore {
  readonly clientId: ClientId;
  readonly groupId: RaftGroupId;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly settings: ClientSettings;
  readonly retryPolicy: RetryPolicy;
  readonly connections: Connections;
  readonly leader: LeaderTracker;
  readonly callIds: CallIds;
  readonly encoder: RequestEncoder;
  readonly tracing: Tracing | undefined;
  readonly replied = new RepliedCallIds();
  readonly sleeper: Sleeper;
  readonly #outstanding = new Set<Outstanding>();
  #closed = false;

  constructor(options: ClientCoreOptions) {
    this.clientId = options.clientId;
    this.groupId = options.groupId;
    this.runtime = options.runtime;
    this.logger = options.logger;
    this.settings = options.settings;
    this.retryPolicy = options.retryPolicy;
    this.connections = options.connections;
    this.leader = options.leader;
    this.callIds = options.callIds;
    this.encoder = options.encoder;
    this.tracing = options.tracing;
    this.sleeper = new Sleeper(options.runtime);
  }

  get isClosed(): boolean {
    return this.#closed;
  }

  closedError(): AlreadyClosedException {
    return new AlreadyClosedException(`${this.clientId} is closed`);
  }

  /**
   * The reason why a request with `content` cannot be sent at all, if any. A request that is too
   * large or cannot be encoded is rejected before it is sent: on the ordered path it would fail the
   * whole window.
   */
  refusalOf(type: RequestType, content: Uint8Array | undefined): Error | undefined {
    if (this.#closed) return this.closedError();
    const problem = problemOf(type) ?? problemOfContent(content);
    if (problem !== undefined) return new InvalidArgumentError(problem);
    const limit = this.settings.maxMessageBytes;
    const size = content?.length ?? 0;
    const repliedBytes = CALL_ID_BYTES * this.#repliedMax();
    if (size + REQUEST_HEAD_BYTES + repliedBytes <= limit) return undefined;
    const text = `a message of ${size} bytes does not fit into a request of at most ${limit} bytes`;
    return new IllegalArgumentException(text);
  }

  addOutstanding(item: Outstanding): void {
    this.#outstanding.add(item);
  }

  removeOutstanding(item: Outstanding): void {
    this.#outstanding.delete(item);
  }

  /** Call ids to send with a new request (spec: client 3.2). */
  takeReplied(toLeader: boolean): readonly number[] {
    return toLeader ? this.replied.take(this.#repliedMax()) : [];
  }

  #repliedMax(): number {
    return Math.min(this.settings.maxOutstandingRequests, REPLIED_MAX);
  }

  /**
   * Records the reply to a leader-bound request that was sent `attemptCount` times (spec: client 6,
   * handleReply). Servers drop the retry cache entries of calls reported as replied, and would then
   * execute a delayed earlier attempt again. Only calls that were sent once are therefore reported.
   */
  onReply(
    type: RequestType,
    callId: number,
    reply: RaftClientReply,
    attemptCount: number,
    nowMs?: number,
  ): void {
    if (attemptCount === 1 && !isReadOnly(type)) this.replied.add(callId);
    if (reply.exception === undefined) this.#learn(() => this.leader.onSuccess(reply, nowMs));
    else this.onRefused(reply);
  }

  /** Handles a reply to a leader-bound request whose exception is not about leadership. */
  onRefused(reply: RaftClientReply): void {
    const { exception } = reply;
    const isLeaderless =
      exception instanceof ReadIndexException || exception instanceof ReadException;
    if (isLeaderless) this.#learn(() => this.leader.onLeaderless(reply));
  }

  /** Handles any reply to a leader-bound request that was sent to `askedId`. */
  onReplyFrom(askedId: RaftPeerId, reply: RaftClientReply): void {
    if (reply.serverId !== askedId) this.#identify(askedId, reply);
  }

  #identify(askedId: RaftPeerId, reply: RaftClientReply): void {
    this.#learn(() => this.leader.identify(askedId, reply));
  }

  #learn(learn: () => void): void {
    try {
      learn();
    } catch (thrown) {
      const error = toError(thrown);
      this.logger.log('warn', 'cannot decode the peers in a reply', { error });
    }
  }

  /**
   * The delay before the next attempt at `serverId`: at least `delayMs`, and longer while the
   * server is unreachable.
   */
  delayBefore(serverId: RaftPeerId, delayMs: number): number {
    return Math.max(delayMs, this.connections.backoffMs(serverId));
  }

  /**
   * The timeout for one attempt. A watch, or a write that waits for replication, gets enough time
   * to receive the server's reply after the server's own timeout.
   */
  timeoutOf(type: RequestType): number {
    const { requestTimeoutMs, watchRequestTimeoutMs } = this.settings;
    const waits =
      type.kind === 'watch' ||
      (type.kind === 'write' && type.replication !== ReplicationLevel.MAJORITY);
    return waits ? watchRequestTimeoutMs + requestTimeoutMs : requestTimeoutMs;
  }

  /** Rejects all outstanding calls. */
  close(): void {
    this.#closed = true;
    this.sleeper.close();
    const error = this.closedError();
    const outstanding = [...this.#outstanding];
    this.#outstanding.clear();
    for (const item of outstanding) item.onClientClosed(error);
  }
}
