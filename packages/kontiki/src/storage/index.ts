/**
 * A server's on-disk state (spec: storage): for each group, a storage root with its lock, term and
 * vote, configuration, and segmented log. Byte-compatible with Ratis in both directions.
 *
 * - `openStorage` chooses the volume, takes the lock, and formats or recovers. `discoverGroups`
 *   finds groups on disk, `removeGroupStorage` removes one, and `finishRemovals` completes removals
 *   interrupted by a crash.
 * - `openLog` loads the segments, repairs crash leftovers and returns a `RaftLog`; `MemoryRaftLog`
 *   is the in-memory variant.
 * - All errors in `errors.ts` have stable codes. A failed log stays failed until it is reopened.
 *
 * Write path: `RaftLog.append` -> headers in `Segment`, bodies in `SegmentCache`, records encoded
 * into a `WriteBatch` -> `LogWriter`, the only writer of the files, takes one batch at a time:
 * state machine data first, then one write and one fsync through `SegmentWriter` ->
 * `RaftLogListener.onFlushed`.
 */
export * from './errors.js';
export { type MemoryLogOptions, MemoryRaftLog, openMemoryLog } from './log/memory-log.js';
export { type OpenLogOptions, openLog } from './log/open-log.js';
export { recordSize } from './log/segment-format.js';
export {
  finishRemovals,
  type RemovalContext,
  type RemoveGroupOptions,
  removeGroupStorage,
  removeHalfMadeGroup,
} from './meta/group-removal.js';
export {
  discoverGroups,
  isNewStorage,
  openStorage,
  type StorageContext,
} from './meta/storage-directory.js';
export { namedError } from './name-error.js';
export {
  type IncomingOptions,
  IncomingSnapshot,
  RETRY_CACHE_NAME,
} from './snapshot/incoming-snapshot.js';
export {
  type PrewrittenRetryCache,
  RetryCacheFiles,
  type RetryCacheFilesOptions,
} from './snapshot/retry-cache-files.js';
export {
  discardIncoming,
  incomingDirectory,
  repairSnapshotSwap,
  type SwapOptions,
  swapSnapshot,
} from './snapshot/snapshot-swap.js';
export type * from './types.js';
