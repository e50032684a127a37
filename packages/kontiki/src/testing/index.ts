/**
 * Tools for tests and benchmarks: in-process and multi-process clusters, certificates, and the
 * components that the benchmarks measure in isolation.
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
export type { StateMachineEntryFields } from '../proto/wire/log-entry.js';
export type {
  AppendEntriesRequestHeader,
  AppendEntriesRequestMessage,
  CommitInfoMessage,
} from '../proto/wire/types.js';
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
export type { OpenLogOptions } from '../storage/log/open-log.js';
export type { OpenOptions, StorageContext } from '../storage/meta/storage-directory.js';
export type {
  LogDataStore,
  OpenedLog,
  OpenStorageOptions,
  RaftLog,
  RaftLogConfig,
  RaftLogListener,
} from '../storage/types.js';
export { createTlsIssuer } from './certificates.js';
export { ClusterAssertionError, MultipleLeadersError } from './cluster/errors.js';
export type { ServersWithRoles } from './cluster/leadership.js';
export {
  Members,
  type PeerChanges,
  type RemovePeersOptions,
  type WaitForMembersOptions,
} from './cluster/members.js';
export type { MachineContext, MachineFactory } from './cluster/options.js';
export type { RestartOptions, ServerSet } from './cluster/server-set.js';
export {
  checkStateMachine,
  type MachineCheckOptions,
  type MachineCheckReport,
  type MachinePromise,
  StateMachineCheckError,
  type StateMachineSubject,
  type SubjectContext,
} from './compliance/index.js';
export { ConditionTimeoutError, eventually } from './eventually.js';
export {
  type CallFilter,
  CrashPoint,
  type CrashPointOptions,
  Disk,
  type DiskFilter,
  type DiskInterceptor,
  type DiskOperation,
  type DiskUse,
  type Disturbance,
  type Interceptor,
  Links,
  type Message,
  type MessageFilter,
  type MessageKind,
  type MessagePhase,
  type MessageVerdict,
  type OneOf,
  together,
} from './faults/index.js';
export { Gate } from './gate.js';
export type { Call as OperationCall } from './linearizability/history.js';
export {
  type AcknowledgedLevel,
  type AnsweredOperation,
  assertLinearizable,
  type CheckOptions,
  type CounterInput,
  checkLinearizability,
  checkWatches,
  counterModel,
  describeOperation,
  describeVerdict,
  type Explanation,
  type FailedOperation,
  type History,
  HistoryRecorder,
  type KeyValueInput,
  type KeyValueOutput,
  keyValueModel,
  type Limit,
  type LogOrderFault,
  type Model,
  NotLinearizableError,
  type Operation,
  type Outcome,
  plantViolation,
  type RandomHistoryOptions,
  type ReadGuarantee,
  type RecordedCall,
  type RegisterInput,
  type ReplicationFact,
  randomHistory,
  registerModel,
  type ServerFact,
  type Step,
  type UnknownOperation,
  type Verdict,
  type VotersFact,
  type WatchFault,
} from './linearizability/index.js';
export type { Value as KeyValueModelValue } from './linearizability/models/key-value.js';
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
export {
  type FoundLeader,
  findFreePorts,
  ProcessCluster,
  type ProcessClusterOptions,
  type ProcessExit,
  type ProcessUsage,
  RestartableServer,
  readProcessUsage,
  ServerProcess,
  ServerProcessError,
  type ServerProcessOptions,
} from './process/index.js';
export { RecordingStateMachine } from './recording-state-machine.js';
export {
  CLIENT_WAYS,
  type ClientHabits,
  type ClientWay,
  type DiskSpeed,
  drawDiagram,
  drawScenario,
  FAULTS,
  type Fault,
  type FaultContext,
  InvariantViolation,
  KeyValueStateMachine,
  keyValueWorkload,
  type PlannedFault,
  type Scenario,
  type SimMachineContext,
  type SimulateOptions,
  type SimulationResult,
  shrinkScenario,
  simulate,
  Timeline,
  type TimelineEntry,
  type Workload,
} from './sim/index.js';
export type { Run as ScenarioRun } from './sim/shrink.js';
export type { SimCluster } from './sim/sim-cluster.js';
export type { SimMember } from './sim/sim-member.js';
export type { EVENT_KINDS, EventKind } from './sim/time/event-loop.js';
export type { ClockFault } from './sim/time/sim-process.js';
export {
  type MachineMethod,
  TestStateMachine,
  type TestStateMachineOptions,
} from './test-state-machine.js';
