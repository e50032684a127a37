export { BaseStateMachine, type BaseStateMachineOptions } from './base-state-machine.js';
export { DurableStateMachine, type DurableStateMachineOptions } from './durable-state-machine.js';
export {
  SnapshotNotSupportedError,
  StateMachineFailedError,
  StateMachineNotInitializedError,
  StateMachineUnresponsiveError,
} from './errors.js';
export { logDataOf } from './log-data.js';
export { type MultiFileSnapshot, MultiFileSnapshotStorage } from './multi-file-snapshot-storage.js';
export { MultiFileStateMachine } from './multi-file-state-machine.js';
export {
  parseSnapshotFileName,
  SimpleSnapshotStorage,
  snapshotFileName,
} from './simple-snapshot-storage.js';
export type { SnapshotContent } from './snapshot-content.js';
export type {
  NamedSnapshotFile,
  SnapshotFileSource,
  SnapshotFileSources,
} from './snapshot-directory.js';
export type {
  DataStreamSink,
  DataStreamSource,
  StateMachineStreamApi,
} from './stream-api.js';
export type * from './types.js';
