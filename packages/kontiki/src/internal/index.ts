/**
 * Parts that this repository's benchmarks measure in isolation. Not covered by the compatibility
 * promise.
 *
 * @module kontiki/internal
 */
export { Histogram, type HistogramSnapshot } from '../metrics/histogram.js';
export {
  createStateMachineEntry,
  decodeAppendEntriesRequest,
  encodeAppendEntriesRequest,
} from '../proto/wire/index.js';
export {
  OK_STATUS,
  type RpcChannel,
  type RpcServer,
  type RpcStream,
  type TransportLimits,
} from '../rpc/transport.js';
export { crc32c } from '../storage/crc32c.js';
export { openLog, openStorage } from '../storage/index.js';
export type { RaftLog, RaftLogConfig } from '../storage/types.js';
