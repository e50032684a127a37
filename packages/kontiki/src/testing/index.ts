/**
 * For tests and measurements: clusters in one process and in processes of their own, certificates,
 * and the parts that the benchmarks measure by themselves.
 *
 * @module kontiki/testing
 */

export { SeededRandom } from '../common/seeded-random.js';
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
export {
  type CertificateAuthority,
  type CertificateRequest,
  type CertificateUsage,
  createCertificateAuthority,
  type IssuedCertificate,
} from '../runtime/certificates.js';
export { crc32c } from '../storage/crc32c.js';
export { openLog, openStorage } from '../storage/index.js';
export type { RaftLog, RaftLogConfig } from '../storage/types.js';
export { ClusterAssertionError, MultipleLeadersError } from './cluster/errors.js';
export {
  Members,
  type PeerChanges,
  type RemovePeersOptions,
  type WaitForMembersOptions,
} from './cluster/members.js';
export type { MachineContext, MachineFactory } from './cluster/options.js';
export type { RestartOptions } from './cluster/server-set.js';
export * from './compliance/index.js';
export { ConditionTimeoutError, eventually } from './eventually.js';
export * from './faults/index.js';
export { Gate } from './gate.js';
export * from './linearizability/index.js';
export {
  assertOnMajority,
  assertSameLog,
  assertWrites,
  type Content,
  countEntries,
  type EntryCounts,
  logContains,
  type WriteEntry,
  writesIn,
} from './log-assertions.js';
export { MiniCluster, type MiniClusterOptions } from './mini-cluster.js';
export * from './process/index.js';
export { RecordingStateMachine } from './recording-state-machine.js';
export * from './sim/index.js';
export {
  type MachineMethod,
  TestStateMachine,
  type TestStateMachineOptions,
} from './test-state-machine.js';
