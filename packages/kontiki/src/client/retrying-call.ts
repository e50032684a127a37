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
import { Attempts } from './retry.js';
import { isRejected } from './turned-away.js';

/**
 * Exceptions that end a blocking call without another attempt (spec: client 5). Ratis repeats the
 * first two for ever, though no attempt can mend them.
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

/** Takes the outcome of one attempt: exactly one of the arguments is defined. */
export type AttemptOutcome<R> = (error: RaftException | undefined, reply: R | undefined) => void;

/** One kind of request on a path without order. */
export interface CallPlan<R extends RaftClientReply> {
  readonly callId: number;
  /** Undefined: the leader. */
  readonly serverId: RaftPeerId | undefined;
  /** Of a request to the leader: who is asked first. */
  readonly firstServerId?: RaftPeerId | undefined;
  readonly toLeader: boolean;
  /** For the check of its size. */
  readonly content: Uint8Array | undefined;
  /** For the retry policy; admin requests have a nominal one (spec: client 3.1). */
  readonly type: RequestType;
  /** Whether the rules of blocking calls hold, or those of the unordered path. */
  readonly isBlocking: boolean;
  /** False: the first failure of an attempt is final. Default: the retry policy decides. */
  readonly isRetried?: boolean;
  /** Whether replied call ids and the leader cache are kept from the answer. */
  readonly booksReply: boolean;
  describe(): string;
  /**
   * Starts one attempt; the outcome is never given before this returns. The result ends it without
   * an outcome. `isAlone`: no other request may be at fault when it fails.
   */
  attempt(
    serverId: RaftPeerId,
    outcome: AttemptOutcome<R>,
    isAlone: boolean,
  ): (() => void) | undefined;
}

/**
 * A request that is tried until it is answered, the policy ends it, or the caller gives up (spec:
 * client 5 and 8). Attempts of different calls know nothing of one another.
 */
export class RetryingCall<R extends RaftClientReply>
  extends AbortableDeferred<R>
  implements Outstanding
{
  readonly #core: ClientCore;
  readonly #plan: CallPlan<R>;
  readonly #attempts: Attempts;
  #cancel: (() => void) | undefined;
  /** Number of the running attempt, from 1; outcomes of others are stale. */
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
    const outcome: AttemptOutcome<R> = (error, reply) => {
      if (attempt !== this.#attempt || this.isSettled) return;
      this.#cancel = undefined;
      if (reply !== undefined) this.#onReply(serverId, reply);
      else if (error !== undefined) this.#onError(serverId, error);
    };
    try {
      this.#cancel = this.#plan.attempt(serverId, outcome, this.#isAlone);
    } catch (thrown) {
      // an address or TLS slot that cannot be used, a server that is not known
      this.#fail(toError(thrown));
    }
  }

  #onReply(serverId: RaftPeerId, reply: R): void {
    const { isBlocking } = this.#plan;
    const exception = reply.exception;
    if (this.#plan.serverId !== undefined && exception instanceof NotLeaderException) {
      // It will not serve the request another time either.
      this.#fail(exception);
      return;
    }
    if (exception instanceof NotLeaderException || exception instanceof LeaderNotReadyException) {
      this.#core.leader.onFailure(serverId, exception);
      this.#retry(exception, !isBlocking);
      return;
    }
    if (exception === undefined) {
      this.#book(reply);
      this.#finish();
      this.resolve(reply);
    } else if (!isBlocking && !this.#isLeaderless(exception)) {
      this.#book(reply);
      this.#fail(exception);
    } else if (isFinalWhenBlocking(exception)) {
      this.#fail(exception);
    } else {
      if (this.#plan.serverId === undefined) this.#core.onRefused(reply);
      this.#retry(exception);
    }
  }

  /** Whoever was taken for the leader knows none either: others are asked. */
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
      this.#fail(error); // the server has decided: no reason to think of another leader
      return;
    } else {
      this.#core.leader.onRpcFailure(serverId, error);
    }
    this.#retry(error);
  }

  /**
   * A connection that was closed at this end, or a server that is closing when any other will do.
   */
  #mayHelpElsewhere(error: RaftException): boolean {
    if (!(error instanceof AlreadyClosedException)) return false;
    return this.#plan.serverId === undefined || !(error.cause instanceof RpcStatusError);
  }

  /**
   * `isKnown` false hides the cause from the policy, as the blocking path does with leader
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

  #book(reply: R): void {
    const { toLeader, booksReply, type, callId } = this.#plan;
    if (toLeader && booksReply) this.#core.onReply(type, callId, reply, this.#attempt);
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
