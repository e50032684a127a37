export { StoreVersionError } from './newer-version.js';
export { StoreSnapshotError } from './snapshot.js';
export { StoreStateMachine, type StoreStateMachineOptions } from './store-state-machine.js';
