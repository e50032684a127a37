import { InvalidArgumentError, toError } from '../common/errors.js';
import {
  LeaderNotReadyException,
  NotLeaderException,
  RaftRetryFailureException,
} from '../protocol/exceptions.js';
import type { RequestType } from '../protocol/requests.js';
import type { RetryAction, RetryPolicy, RetryRequestKind } from '../protocol/retry/policy.js';
import { isConnectionLoss, RpcStatusError } from '../rpc/ratis/client/status-error.js';

/**
 * The number of consecutive failures that are retried without delay, and the cap on later delays:
 * 1, 2, 4 ... 50 ms.
 */
const UNPACED_ATTEMPTS = 3;
const MAX_PACE_MS = 50;

const KINDS: Readonly<Record<RequestType['kind'], RetryRequestKind>> = {
  write: 'WRITE',
  read: 'READ',
  staleRead: 'STALE_READ',
  watch: 'WATCH',
  messageStream: 'MESSAGE_STREAM',
  dataStream: 'DATA_STREAM',
  forward: 'FORWARD',
};

/** The decision after a failed attempt. */
export type RetryDecision =
  | { readonly retry: true; readonly delayMs: number }
  | { readonly retry: false; readonly error: Error };

/**
 * The minimum delay after `attemptCount` attempts without progress. Without it, policies without
 * sleep (the default) would spin while no server is ready, for example in a group that has lost its
 * majority.
 */
function paceMs(attemptCount: number): number {
  const beyond = attemptCount - UNPACED_ATTEMPTS;
  return beyond <= 0 ? 0 : Math.min(MAX_PACE_MS, 2 ** Math.min(beyond - 1, 16));
}

/** A single non-numeric delay would stop the timer that all delays share. */
function requireUsable({ shouldRetry, sleepMs }: RetryAction): void {
  if (!shouldRetry || (typeof sleepMs === 'number' && sleepMs >= 0)) return;
  throw new InvalidArgumentError(`the retry policy gave ${sleepMs} as sleepMs`);
}

/** Tracks how often a request was attempted and why it failed (spec: client 7). */
export class Attempts {
  readonly #createdMs: number;
  readonly #causes = new Map<unknown, number>();
  /** The leaders suggested so far. */
  readonly #leaders = new Set<string>();
  #count = 0;
  /** Failures since the last one that helped to find the leader. */
  #fruitless = 0;

  constructor(createdMs: number) {
    this.#createdMs = createdMs;
  }

  get count(): number {
    return this.#count;
  }

  /**
   * Records why an attempt failed; call it before `onFailure`. A newly suggested leader is tried
   * immediately, so that a request that waited for an election waits no longer. An unreachable
   * server adds no delay either, since its connection has its own back-off.
   */
  learn(failure: Error): void {
    const leader = namedLeader(failure);
    if (leader !== undefined && !this.#leaders.has(leader)) {
      this.#leaders.add(leader);
      this.#fruitless = Math.min(this.#fruitless, UNPACED_ATTEMPTS);
    } else if (!isUnreachable(failure)) {
      this.#fruitless++;
    }
  }

  /**
   * Counts a failed attempt and consults the policy. `cause` is undefined where the path hides it
   * (spec: client 5). `describe` formats the request for the final error.
   */
  onFailure(
    policy: RetryPolicy,
    type: RequestType,
    cause: Error | undefined,
    nowMs: number,
    describe: () => string,
  ): RetryDecision {
    this.#count++;
    let action: RetryAction;
    try {
      action = policy.handle({
        attemptCount: this.#count,
        causeCount: this.#countCause(cause),
        cause,
        requestKind: KINDS[type.kind],
        elapsedMs: nowMs - this.#createdMs,
      });
      requireUsable(action);
    } catch (thrown) {
      return { retry: false, error: toError(thrown) };
    }
    if (!action.shouldRetry)
      return { retry: false, error: this.#finalError(policy, cause, describe) };
    const hinted = cause instanceof NotLeaderException && cause.suggestedLeader !== undefined;
    return { retry: true, delayMs: Math.max(hinted ? 0 : action.sleepMs, paceMs(this.#fruitless)) };
  }

  #countCause(cause: Error | undefined): number {
    if (cause === undefined) return 0;
    const count = (this.#causes.get(cause.constructor) ?? 0) + 1;
    this.#causes.set(cause.constructor, count);
    return count;
  }

  #finalError(policy: RetryPolicy, cause: Error | undefined, describe: () => string): Error {
    if (this.#count === 1 && cause !== undefined) return cause;
    return new RaftRetryFailureException(
      `Failed ${describe()} for ${this.#count} attempts with ${policy}`,
      this.#count,
      cause === undefined ? undefined : { cause },
    );
  }
}

/**
 * The leader that a server suggests. A leader that is not ready yet counts as a separate
 * suggestion.
 */
function namedLeader(failure: Error): string | undefined {
  if (failure instanceof NotLeaderException) return failure.suggestedLeader?.id;
  return failure instanceof LeaderNotReadyException ? `${failure.peerId}, not ready` : undefined;
}

function isUnreachable({ cause }: Error): boolean {
  return cause instanceof RpcStatusError && isConnectionLoss(cause.status);
}
