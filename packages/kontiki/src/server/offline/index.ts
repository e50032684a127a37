/** Operator tools for the storage directories of stopped servers. */
export { type CopiedStorage, type CopyOptions, copyStorage } from './backup.js';
export { inspectSnapshot, type SnapshotReport } from './inspect-snapshots.js';
export {
  type InspectOptions,
  inspectStorage,
  type SegmentReport,
  type StorageReport,
} from './inspect-storage.js';
export { LOCK_FILE } from './locked.js';
export { type MovedMember, type MovePlan, moveGroup, planMove } from './move-group.js';
export { type ReadSegment, type ReadSegmentOptions, readSegment } from './read-segment.js';
export { type RecoveredGroup, type RecoverOptions, recoverGroup } from './recover-group.js';
