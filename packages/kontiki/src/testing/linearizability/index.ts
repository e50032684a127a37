/** Records client histories and checks them for linearizability. */
export { assertLinearizable, NotLinearizableError } from './assert-linearizable.js';
export type { Limit } from './budget.js';
export { type CheckOptions, checkLinearizability } from './check.js';
export { describeOperation, describeVerdict } from './describe.js';
export type {
  AnsweredOperation,
  FailedOperation,
  History,
  Operation,
  ReadGuarantee,
  UnknownOperation,
} from './history.js';
export type { LogOrderFault } from './log-order.js';
export type { Model, Outcome, Step } from './model.js';
export { type CounterInput, counterModel } from './models/counter.js';
export { type KeyValueInput, type KeyValueOutput, keyValueModel } from './models/key-value.js';
export { type RegisterInput, registerModel } from './models/register.js';
export {
  plantViolation,
  type RandomHistoryOptions,
  randomHistory,
} from './random-history.js';
export { HistoryRecorder, type RecordedCall } from './recorder.js';
export type { Explanation, Verdict } from './verdict.js';
export {
  type AcknowledgedLevel,
  checkWatches,
  type ReplicationFact,
  type ServerFact,
  type VotersFact,
  type WatchFault,
} from './watches.js';
