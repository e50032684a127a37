import { InvalidArgumentError } from '../../common/errors.js';
import type { TimeDuration } from '../../config/time-duration.js';
import {
  NO_RETRY_ACTION,
  RETRY_NOW_ACTION,
  type RetryAction,
  type RetryEvent,
  type RetryPolicy,
} from './policy.js';

/** Retries forever, without a delay. */
export const RETRY_FOREVER_NO_SLEEP: RetryPolicy = {
  handle: () => RETRY_NOW_ACTION,
  toString: () => 'RetryForeverNoSleep',
};

/** Never retries. */
export const NO_RETRY: RetryPolicy = {
  handle: () => NO_RETRY_ACTION,
  toString: () => 'NoRetry',
};

function checkSleep(sleepTime: TimeDuration): void {
  if (sleepTime.isNegative()) {
    throw new InvalidArgumentError(`sleepTime = ${sleepTime} is negative.`);
  }
}

/** Throws InvalidArgumentError unless `maxAttempts` is a non-negative integer. */
export function checkMaxAttempts(maxAttempts: number): void {
  if (Number.isInteger(maxAttempts) && maxAttempts >= 0) return;
  throw new InvalidArgumentError(`maxAttempts = ${maxAttempts} is negative or not an integer.`);
}

/** Retries forever, with a fixed delay. */
export class RetryForeverWithSleep implements RetryPolicy {
  readonly sleepTime: TimeDuration;
  readonly #action: RetryAction;

  /** Throws InvalidArgumentError on a negative time. */
  constructor(sleepTime: TimeDuration) {
    checkSleep(sleepTime);
    this.sleepTime = sleepTime;
    this.#action = { shouldRetry: true, sleepMs: sleepTime.toMs() };
  }

  handle(): RetryAction {
    return this.#action;
  }

  toString(): string {
    return `RetryForeverWithSleep(sleepTime = ${this.sleepTime})`;
  }
}

/** Makes at most `maxAttempts` attempts, with a fixed delay between them. */
export class RetryLimited implements RetryPolicy {
  readonly maxAttempts: number;
  readonly sleepTime: TimeDuration;
  readonly #action: RetryAction;

  /** Throws InvalidArgumentError on a negative count or time. */
  constructor(maxAttempts: number, sleepTime: TimeDuration) {
    checkMaxAttempts(maxAttempts);
    checkSleep(sleepTime);
    this.maxAttempts = maxAttempts;
    this.sleepTime = sleepTime;
    this.#action = { shouldRetry: true, sleepMs: sleepTime.toMs() };
  }

  handle(event: Pick<RetryEvent, 'attemptCount'>): RetryAction {
    return event.attemptCount < this.maxAttempts ? this.#action : NO_RETRY_ACTION;
  }

  toString(): string {
    return `RetryLimited(maxAttempts=${this.maxAttempts}, sleepTime=${this.sleepTime})`;
  }
}
