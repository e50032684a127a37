export { BaseStateMachine, type BaseStateMachineOptions } from './base-state-machine.js';
export {
  SnapshotNotSupportedError,
  StateMachineFailedError,
  StateMachineNotInitializedError,
  StateMachineUnresponsiveError,
} from './errors.js';
export {
  parseSnapshotFileName,
  SimpleSnapshotStorage,
  snapshotFileName,
} from './simple-snapshot-storage.js';
export type { SnapshotContent } from './snapshot-content.js';
export type {
  DataStreamSink,
  DataStreamSource,
  StateMachineStreamApi,
} from './stream-api.js';
export type * from './types.js';
