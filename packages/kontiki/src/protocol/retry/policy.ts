import type { Random } from '../../common/runtime.js';

/** The kinds of request that a policy can distinguish. */
export type RetryRequestKind =
  | 'WRITE'
  | 'READ'
  | 'STALE_READ'
  | 'WATCH'
  | 'MESSAGE_STREAM'
  | 'DATA_STREAM'
  | 'FORWARD';

/** A failed attempt, as passed to a retry policy. */
export interface RetryEvent {
  /** Attempts made so far, at least 1. */
  readonly attemptCount: number;
  /** Failures of this request with exactly the class of `cause`; 0 without a cause. */
  readonly causeCount: number;
  readonly cause: Error | undefined;
  readonly requestKind: RetryRequestKind | undefined;
  /** Time since the request was made. */
  readonly elapsedMs: number;
}

export interface RetryAction {
  readonly shouldRetry: boolean;
  /** How long to wait before the next attempt; 0 when there is none. */
  readonly sleepMs: number;
}

/** Decides whether and when to retry after a failed attempt. */
export interface RetryPolicy {
  handle(event: RetryEvent): RetryAction;
  /** Describes the policy for logs. */
  toString(): string;
}

export const NO_RETRY_ACTION: RetryAction = Object.freeze({ shouldRetry: false, sleepMs: 0 });
export const RETRY_NOW_ACTION: RetryAction = Object.freeze({ shouldRetry: true, sleepMs: 0 });

/** A factor that is uniform in [0.5, 1.5) (spec: client 7). */
export function jitter(random: Random): number {
  return 0.5 + random.nextUint32() / 0x1_0000_0000;
}
