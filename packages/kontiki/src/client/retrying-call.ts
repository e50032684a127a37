import { toError } from '../common/errors.js';
import {
  AlreadyClosedException,
  AlreadyExistsException,
  GroupMismatchException,
  IllegalArgumentException,
  LeaderNotReadyException,
  LeaderSteppingDownException,
  NotLeaderException,
  type RaftException,
  ReadIndexException,
  ReconfigurationTimeoutException,
  SetConfigurationException,
  StateMachineException,
  TransferLeadershipException,
  UnsupportedOperationException,
} from '../protocol/exceptions.js';
import type { RaftPeerId } from '../protocol/ids.js';
import type { RaftClientReply, RequestType } from '../protocol/requests.js';
import { isFaultOfRequest, RpcStatusError } from '../rpc/ratis/client/status-error.js';
import { AbortableDeferred } from './abortable-deferred.js';
import type { ClientCore, Outstanding } from './client-core.js';
import { isRejected } from './rejection.js';
import { Attempts } from './retry.js';

/**
 * Exceptions that end a blocking call without a retry (spec: client 5). Ratis retries the first two
 * forever, although no retry can succeed.
 */
const FINAL_WHEN_BLOCKING = [
  IllegalArgumentException,
  UnsupportedOperationException,
  GroupMismatchException,
  StateMachineException,
  TransferLeadershipException,
  LeaderSteppingDownException,
  AlreadyClosedException,
  AlreadyExistsException,
  SetConfigurationException,
  ReconfigurationTimeoutException,
] as const;

/** Receives the result of one attempt: exactly one of the arguments is defined. */
export type AttemptCallback<R> = (error: RaftException | undefined, reply: R | undefined) => void;

/** Describes a request on the unordered or blocking path. */
export interface CallPlan<R extends RaftClientReply> {
  readonly callId: number;
  /** The target server; undefined means the leader. */
  readonly serverId: RaftPeerId | undefined;
  /** The server to try first when the target is the leader. */
  readonly firstServerId?: RaftPeerId | undefined;
  readonly toLeader: boolean;
  /** Used for the size check. */
  readonly content: Uint8Array | undefined;
  /** For the retry policy; admin requests have a nominal one (spec: client 3.1). */
  readonly type: RequestType;
  /** True if the rules of blocking calls apply, false for those of the unordered path. */
  readonly isBlocking: boolean;
  /** If false, the first failed attempt is final. By default the retry policy decides. */
  readonly isRetried?: boolean;
  /** Whether the reply updates the replied call ids and the leader cache. */
  readonly recordsReply: boolean;
  describe(): string;
  /**
   * Starts one attempt and never calls `onResult` synchronously. The returned function cancels the
   * attempt without calling back. With `isAlone` the attempt uses its own stream, so that no other
   * request can cause its failure.
   */
  attempt(
    serverId: RaftPeerId,
    onResult: AttemptCallback<R>,
    isAlone: boolean,
  ): (() => void) | undefined;
}

/**
 * A request that is retried until a reply arrives, the policy gives up, or the caller aborts (spec:
 * client 5 and 8). Attempts of different calls are independent.
 */
export class RetryingCall<R extends RaftClientReply>
  extends AbortableDeferred<R>
  implements Outstanding
{
  readonly #core: ClientCore;
  readonly #plan: CallPlan<R>;
  readonly #attempts: Attempts;
  #cancel: (() => void) | undefined;
  /** The number of the current attempt, from 1. Results of other attempts are stale. */
  #attempt = 0;
  #isAlone: boolean;

  constructor(core: ClientCore, plan: CallPlan<R>) {
    super();
    this.#core = core;
    this.#plan = plan;
    this.#isAlone = plan.isBlocking;
    this.#attempts = new Attempts(core.runtime.clock.nowMs());
  }

  start(signal: AbortSignal | undefined): Promise<R> {
    const refusal = this.#core.refusalOf(this.#plan.type, this.#plan.content);
    if (refusal !== undefined) this.reject(refusal);
    if (signal !== undefined && !this.isSettled) this.listenTo(signal, () => this.#finish());
    if (this.isSettled) return this.promise;
    this.#core.addOutstanding(this);
    this.#run();
    return this.promise;
  }

  onClientClosed(error: AlreadyClosedException): void {
    this.#fail(error);
  }

  #run(): void {
    if (this.isSettled) return;
    const first = this.#attempts.count === 0 ? this.#plan.firstServerId : undefined;
    const serverId = this.#plan.serverId ?? first ?? this.#core.leader.leaderId;
    const attempt = ++this.#attempt;
    const onResult: AttemptCallback<R> = (error, reply) => {
      if (attempt !== this.#attempt || this.isSettled) return;
      this.#cancel = undefined;
      if (reply !== undefined) this.#onReply(serverId, reply);
      else if (error !== undefined) this.#onError(serverId, error);
    };
    try {
      this.#cancel = this.#plan.attempt(serverId, onResult, this.#isAlone);
    } catch (thrown) {
      // An unusable address or TLS slot, or an unknown server.
      this.#fail(toError(thrown));
    }
  }

  #onReply(serverId: RaftPeerId, reply: R): void {
    const { isBlocking } = this.#plan;
    const exception = reply.exception;
    if (this.#plan.serverId === undefined) this.#core.onReplyFrom(serverId, reply);
    if (this.#plan.serverId !== undefined && exception instanceof NotLeaderException) {
      // The named server would reject a retry too.
      this.#fail(exception);
      return;
    }
    if (exception instanceof NotLeaderException || exception instanceof LeaderNotReadyException) {
      this.#core.leader.onFailure(serverId, exception);
      this.#retry(exception, !isBlocking);
      return;
    }
    if (exception === undefined) {
      this.#recordReply(reply);
      this.#finish();
      this.resolve(reply);
    } else if (!isBlocking && !this.#isLeaderless(exception)) {
      this.#recordReply(reply);
      this.#fail(exception);
    } else if (isFinalWhenBlocking(exception)) {
      this.#fail(exception);
    } else {
      if (this.#plan.serverId === undefined) this.#core.onRefused(reply);
      this.#retry(exception);
    }
  }

  /** The presumed leader knows no leader either, so other servers are tried. */
  #isLeaderless(exception: RaftException): boolean {
    return exception instanceof ReadIndexException && this.#plan.serverId === undefined;
  }

  #onError(serverId: RaftPeerId, error: RaftException): void {
    if (isRejected(error)) {
      const { serverId: named } = this.#plan;
      if (named === undefined && this.#core.leader.onRejected(serverId, error)) this.#retry(error);
      else this.#fail(error);
      return;
    }
    if (isFaultOfRequest(error)) {
      if (this.#isAlone) this.#fail(error);
      else {
        this.#isAlone = true;
        this.#core.sleeper.sleep(0, () => this.#run());
      }
      return;
    }
    if (!this.#plan.isBlocking) {
      this.#core.leader.onFailure(serverId, error);
    } else if (isFinalWhenBlocking(error) && !this.#mayHelpElsewhere(error)) {
      this.#fail(error); // the server's decision is final, so keep the leader guess
      return;
    } else {
      this.#core.leader.onRpcFailure(serverId, error);
    }
    this.#retry(error);
  }

  /**
   * True for a locally closed connection, or for a closing server when any other server will do.
   */
  #mayHelpElsewhere(error: RaftException): boolean {
    if (!(error instanceof AlreadyClosedException)) return false;
    return this.#plan.serverId === undefined || !(error.cause instanceof RpcStatusError);
  }

  /**
   * With `isKnown` false the policy does not see the cause, as on the blocking path for leader
   * exceptions in replies.
   */
  #retry(cause: Error, isKnown = true): void {
    if (this.#plan.isRetried === false) {
      this.#fail(cause);
      return;
    }
    const { clock } = this.#core.runtime;
    this.#attempts.learn(cause);
    const decision = this.#attempts.onFailure(
      this.#core.retryPolicy,
      this.#plan.type,
      isKnown ? cause : undefined,
      clock.nowMs(),
      () => this.#plan.describe(),
    );
    if (!decision.retry) {
      this.#fail(decision.error);
      return;
    }
    const next = this.#plan.serverId ?? this.#core.leader.leaderId;
    const delayMs = this.#core.delayBefore(next, decision.delayMs);
    this.#core.sleeper.sleep(delayMs, () => this.#run());
  }

  #recordReply(reply: R): void {
    const { toLeader, recordsReply, type, callId } = this.#plan;
    if (toLeader && recordsReply) this.#core.onReply(type, callId, reply, this.#attempt);
  }

  #fail(error: Error): void {
    this.#finish();
    this.reject(error);
  }

  #finish(): void {
    this.#core.removeOutstanding(this);
    this.#attempt++;
    this.#cancel?.();
    this.#cancel = undefined;
  }
}

function isFinalWhenBlocking(error: RaftException): boolean {
  return FINAL_WHEN_BLOCKING.some((type) => error instanceof type);
}
