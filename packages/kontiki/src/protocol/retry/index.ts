/** Client retry policies (spec: client 7). */
export { type ExceptionDependent, ExceptionDependentRetry } from './exception-dependent.js';
export { type ExponentialBackoff, ExponentialBackoffRetry } from './exponential-backoff.js';
export { MultipleLinearRandomRetry, type RetryPause } from './multiple-linear-random.js';
export { parseRetryPolicy } from './parse.js';
export type { RetryAction, RetryEvent, RetryPolicy, RetryRequestKind } from './policy.js';
export {
  type RequestTypeDependent,
  RequestTypeDependentRetryPolicy,
} from './request-type-dependent.js';
export {
  NO_RETRY,
  RETRY_FOREVER_NO_SLEEP,
  RetryForeverWithSleep,
  RetryLimited,
} from './simple-policies.js';
