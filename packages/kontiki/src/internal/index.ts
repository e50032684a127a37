/**
 * Parts that only this repository's other packages and benchmarks use. Not covered by the
 * compatibility promise.
 *
 * @module kontiki/internal
 */
export { UNEVEN } from '../common/balance.js';
export { Demand, type Load, SATURATED, threadsFor } from '../common/demand.js';
export { InFlightList, InFlightMap } from '../common/in-flight.js';
export { Loan, loanOf } from '../common/loans.js';
export { eventOf, type RaftLogEvent, withEvent } from '../common/log-events.js';
export { printable } from '../common/printable.js';
export type { LeaderAdvice } from '../core/leader-advice.js';
export { Histogram, type HistogramSnapshot } from '../metrics/histogram.js';
export {
  createStateMachineEntry,
  decodeAppendEntriesRequest,
  encodeAppendEntriesRequest,
} from '../proto/wire/index.js';
export { isMisrouted, misroutedError } from '../protocol/misrouting.js';
export { dial, learnName } from '../rpc/dial.js';
export { MessagePool } from '../rpc/message-pool.js';
export { ReplaceableChannel } from '../rpc/replaceable-channel.js';
export { canShareSockets, copySocketHandle, type SocketHandle } from '../rpc/threads/accepting.js';
export {
  declineSharedPool,
  replaceSharedPool,
  sharedPool,
} from '../rpc/threads/elastic/elastic-pool.js';
export { canHandOver, postSocket } from '../rpc/threads/hand-over.js';
export { ThreadedTransport } from '../rpc/threads/index.js';
export { isRetainedBy } from '../rpc/threads/server-stream.js';
export { isAnyThreadStuck, Supervisor, startWorker } from '../rpc/threads/supervisor.js';
export { loadHttpsIdentity } from '../rpc/tls/https.js';
export {
  OK_STATUS,
  type RpcChannel,
  type RpcServer,
  type RpcStream,
  type TransportLimits,
} from '../rpc/transport.js';
export { unlessAborted } from '../runtime/abort.js';
export { copyInto } from '../runtime/copy-into.js';
export { FreedMemory } from '../runtime/freed-memory.js';
export { busyMeter, type Means, machineMeans, spareCoresMeter } from '../runtime/machine.js';
export { openFilesMax } from '../runtime/open-files.js';
export { ALIGNMENT_BYTES, isPageAligned } from '../runtime/page-aligned.js';
export { Semaphore } from '../runtime/semaphore.js';
export { readDiskSpace } from '../runtime/vfs/disk-space.js';
export { fileThreadCount, fileThreadWarning } from '../runtime/vfs/file-threads.js';
export { nonBlockingFileSystem } from '../runtime/vfs/node-file-system.js';
export { retryOnExhaustion } from '../runtime/vfs/retries.js';
export { NEVER, Watchdog } from '../runtime/watchdog.js';
export { inspectStorage } from '../server/offline/inspect-storage.js';
export { salvageSegment } from '../server/offline/salvage-segment.js';
export { PREVIEW } from '../statemachine/preview.js';
export { installCopy, recoverCopy, stageCopy } from '../statemachine/state-directory.js';
export { crc32c, nativeCrc } from '../storage/crc32c.js';
export { openLog, openStorage } from '../storage/index.js';
export {
  basename,
  dirname,
  extname,
  isWithin,
  joinWithSlashes as join,
  resolveWithSlashes as resolve,
  usePathsOf,
} from '../storage/paths.js';
export { syncAncestors } from '../storage/sync-ancestors.js';
export type { RaftLog, RaftLogConfig } from '../storage/types.js';
export { type HelpGroup, showExamples, showInGroups, wrapExample } from './help.js';
