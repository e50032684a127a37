/**
 * Kontiki: Raft consensus for Node.js, compatible with Apache Ratis on the wire and on disk.
 * Start with `defineStateMachine`, `startNode` and `connect`. Beneath them are `BaseStateMachine`,
 * `RaftServer` and `RaftClient`, which work with bytes.
 *
 * @module kontiki
 */
export {
  type Addresses,
  AdminApi,
  AsyncApi,
  BlockingApi,
  type CallOptions,
  type ClientTls,
  type ConnectAttempt,
  type ConnectClientOptions,
  ConnectError,
  connectClient,
  DataStreamApi,
  type DataStreamOptions,
  DataStreamOutput,
  type GroupAddOptions,
  GroupManagementApi,
  type GroupRemoveOptions,
  LeaderElectionManagementApi,
  type MessageInput,
  MessageOutputStream,
  MessageStreamApi,
  type OutputStreamClient,
  type PacketOptions,
  type PacketReply,
  RaftClient,
  type RaftClientOptions,
  RaftOutputStream,
  type ReadOptions,
  type ReadStreamOptions,
  type SetConfigurationArguments,
  SnapshotManagementApi,
  type SnapshotOptions,
  type TransferOptions,
  type WriteOptions,
} from './client/index.js';
export { AssertionFailedError, InvalidArgumentError, KontikiError } from './common/errors.js';
export {
  type Loan,
  /** @deprecated Only Kontiki's own packages need it. */
  loanOf,
} from './common/loans.js';
export {
  LOG_LEVELS,
  type Logger,
  type LogLevel,
  NULL_LOGGER,
  withPrefix,
} from './common/logger.js';
export {
  /** @deprecated Only Kontiki's own packages need it. */
  printable,
  printableLines,
} from './common/printable.js';
export type { Clock, Random, Runtime, Timer, Timers } from './common/runtime.js';
export type { SpanContext, TraceSpan, Tracing } from './common/tracing.js';
export { ConfigurationError, ConfigurationFileError } from './config/errors.js';
export type { Lookups } from './config/expansion.js';
export type { Setting } from './config/file/setting.js';
export type {
  DefinedValue,
  Fallback as KeyFallback,
  KeyDefinition,
  KeyType,
} from './config/key-definition.js';
export {
  type PropertiesContext,
  RaftProperties,
  type SourcedValue,
  type UnknownKey,
  type ValueSource,
} from './config/raft-properties.js';
export {
  type ChangeResult,
  changeText,
  type PropertyChange,
  type Reconfigurable,
  ReconfigurationException,
  reconfigure,
} from './config/reconfiguration.js';
export type { KEYS, KeyName, KeyValue, RaftOptions } from './config/registry.js';
export { TimeDuration } from './config/time-duration.js';
export type { TIME_UNITS, TimeUnit } from './config/time-unit.js';
export type { Extras as MetricExtras } from './metrics/definition.js';
export {
  Counter,
  counter,
  defineMetrics,
  type Gauge,
  gauge,
  Histogram,
  type HistogramSnapshot,
  type Instruments,
  type Labels,
  METRIC_SETS,
  type MetricDefinition,
  type MetricOf,
  type MetricReader,
  MetricRegistries,
  MetricRegistry,
  type MetricSample,
  type MetricSet,
  MetricTimer,
  type MetricUnit,
  PROMETHEUS_CONTENT_TYPE,
  prometheusText,
  type Readers,
  type Reading,
  type RegistryHook,
  type RegistryInfo,
  timer,
} from './metrics/index.js';
export type { SampleName } from './metrics/metric-registry.js';
export { MalformedMessageError } from './proto/wire/errors.js';
export type { LogEntry, StateMachineBody } from './proto/wire/types.js';
export { EntryKind } from './proto/wire/types.js';
export {
  allPeers,
  createConfiguration,
  initialConfiguration,
  type PeerSet,
  type RaftConfiguration,
  sameConfiguration,
} from './protocol/configuration.js';
export {
  AccessDeniedException,
  AlreadyClosedException,
  AlreadyExistsException,
  DataStreamException,
  GroupMismatchException,
  IllegalArgumentException,
  IllegalStateException,
  LeaderNotReadyException,
  LeaderSteppingDownException,
  NotLeaderException,
  NotReplicatedException,
  NumberOutOfRangeException,
  RaftException,
  RaftIOException,
  RaftRetryFailureException,
  ReadException,
  ReadIndexException,
  ReconfigurationInProgressException,
  ReconfigurationTimeoutException,
  ResourceUnavailableException,
  ServerNotReadyException,
  SetConfigurationException,
  StaleReadException,
  StateMachineException,
  StreamException,
  TimeoutIOException,
  TransferLeadershipException,
  UnsupportedOperationException,
} from './protocol/exceptions.js';
export { createGroup, findPeer, type RaftGroup } from './protocol/group.js';
export {
  type CallId,
  ClientId,
  memberIdText,
  RaftGroupId,
  type RaftPeerId,
  type Uuid16,
} from './protocol/ids.js';
export {
  adminAddressOf,
  clientAddressOf,
  createPeer,
  peerText,
  type RaftPeer,
  RaftPeerRole,
  roleName,
  type StartupRole,
  samePeer,
} from './protocol/peer.js';
export { parsePeer, parsePeers } from './protocol/peer-syntax.js';
export {
  type AdminOperation,
  type AdminRequest,
  type CommitInfo,
  DUMMY_CONTENT,
  type GroupInfoReply,
  type GroupListReply,
  isDummy,
  isReadOnly,
  type LogInfo,
  type MemberDiagnostics,
  type RaftClientReply,
  type RaftClientRequest,
  ReplicationLevel,
  type RequestType,
  type RoleInfo,
  type ServerRpcInfo,
  type SetConfigurationMode,
  type SlidingWindowEntry,
} from './protocol/requests.js';
export type { ErrorClass } from './protocol/retry/exception-dependent.js';
export {
  type ExceptionDependent,
  ExceptionDependentRetry,
  type ExponentialBackoff,
  ExponentialBackoffRetry,
  MultipleLinearRandomRetry,
  NO_RETRY,
  parseRetryPolicy,
  RETRY_FOREVER_NO_SLEEP,
  type RequestTypeDependent,
  RequestTypeDependentRetryPolicy,
  type RetryAction,
  type RetryEvent,
  RetryForeverWithSleep,
  RetryLimited,
  type RetryPause,
  type RetryPolicy,
  type RetryRequestKind,
} from './protocol/retry/index.js';
export { RoutingTable } from './protocol/routing-table.js';
export {
  compareTermIndex,
  equalTermIndex,
  formatTermIndex,
  INITIAL_TERM_INDEX,
  INVALID_INDEX,
  LEAST_VALID_INDEX,
  type TermIndex,
} from './protocol/term-index.js';
export type { GrpcChannel } from './rpc/grpc/channel.js';
export { ConnectionError, GrpcTransport, TlsConfigurationError } from './rpc/grpc/index.js';
export type { GrpcServer } from './rpc/grpc/server.js';
export type { GrpcTransportOptions } from './rpc/grpc/transport.js';
export { ListenError } from './rpc/listen-error.js';
export type { MemoryChannel } from './rpc/memory/channel.js';
export { MemoryNetwork, MemoryTransport } from './rpc/memory/index.js';
export type { MemoryServer } from './rpc/memory/server.js';
export type { MemoryTransportOptions } from './rpc/memory/transport.js';
export {
  /** @deprecated Only Kontiki's own packages need it. */
  MessagePool,
} from './rpc/message-pool.js';
export type { Accepting as AcceptMode } from './rpc/threads/accepting.js';
export { ThreadedTransport, type ThreadedTransportOptions } from './rpc/threads/index.js';
export type {
  PeerIdentity,
  PemSource,
  RpcTransport,
  TlsOptions,
  TlsSourceNames,
} from './rpc/transport.js';
export {
  type CallOptions as RpcCallOptions,
  type ChannelOptions as RpcChannelOptions,
  type ChannelState,
  type ClientStream,
  type Metadata as RpcMetadata,
  type OutgoingMessage,
  type PendingCall,
  type RpcChannel,
  type RpcServer,
  type RpcStatus,
  type RpcStream,
  type ServerCall,
  type ServerOptions as RpcServerOptions,
  type ServerStream,
  type ServiceDefinition,
  type StandIn as StandInMessage,
  StatusCode,
  type StreamHandler,
  type StreamListener,
  type TransportLimits,
  type UnaryHandler,
} from './rpc/transport.js';
export {
  type ConfigurationFile,
  type ConfigurationFileOptions,
  readConfigurationFile,
} from './runtime/configuration-file.js';
export { groupIdOf } from './runtime/group-name.js';
export {
  type ConsoleLoggerOptions,
  createConsoleLogger,
  type LevelledLogger,
  type MetricReporterOptions,
  nodeFileSystem,
  nodeRuntime,
  PROCESS_LOOKUPS,
  reportMetrics,
  type VirtualFileSystem,
} from './runtime/index.js';
export type { LogStream } from './runtime/node-logger.js';
export type { DirectoryEntry, FileLock, VirtualFile } from './runtime/vfs/types.js';
export {
  type AccessRole,
  type Authorize,
  type BoundAddress,
  type DataStreamResolver,
  Division,
  type FollowerIndices,
  type LifeCycleState,
  NodeRemovedError,
  ProcessPausedError,
  RaftServer,
  type RaftServerOptions,
  type ReconfigurationStatus,
  ReconfigurationTask,
  type ServerReconfiguration,
  type TlsSlots,
} from './server/index.js';
export {
  readStoredLog,
  type StoredEntry,
  type StoredLog,
} from './server/offline/read-stored-log.js';
export type { RetryCacheStatistics } from './server/retry-cache/retry-cache.js';
export {
  BaseStateMachine,
  type BaseStateMachineOptions,
  type CodeInfo,
  type DataStreamSink,
  type DataStreamSource,
  DurableStateMachine,
  type DurableStateMachineOptions,
  logDataOf,
  type MultiFileSnapshot,
  MultiFileSnapshotStorage,
  MultiFileStateMachine,
  type NamedSnapshotFile,
  parseSnapshotFileName,
  SimpleSnapshotStorage,
  type SnapshotContent,
  type SnapshotFile,
  type SnapshotFileSource,
  type SnapshotFileSources,
  type SnapshotInfo,
  SnapshotNotSupportedError,
  type StateMachine,
  type StateMachineDataApi,
  type StateMachineDigestApi,
  type StateMachineDurableApi,
  type StateMachineEvents,
  StateMachineFailedError,
  StateMachineNotInitializedError,
  type StateMachineRegistry,
  type StateMachineServer,
  type StateMachineStreamApi,
  StateMachineUnresponsiveError,
  type StoredReply,
  snapshotFileName,
  type TransactionContext,
} from './statemachine/index.js';
export {
  isCorruption,
  isDamage,
  isOfProcess,
  isOutOfSpace,
  NoSpaceError,
  OtherHistoryError,
  RaftLogIOException,
  SnapshotTransferError,
  StateMachineDataTimeoutError,
  StorageCorruptedError,
  StorageExistsError,
  StorageLockedError,
  StorageNotFormattedError,
  StorageUnavailableError,
  StorageVolumeError,
  toStorageError,
  UnsupportedFormatError,
} from './storage/errors.js';
export type {
  RaftMetadata,
  RaftStorage,
  StartupOption,
  StoredConfiguration,
} from './storage/types.js';
export {
  type Call,
  type CallInput,
  type CallsOf,
  CallTimeoutError,
  type ClientHandle,
  type ClientOf,
  type Codec,
  type CommandContext,
  CommandError,
  type Commands,
  type ConnectOptions,
  connect,
  defineStateMachine,
  type ErrorClasses,
  type InputOf,
  InputTooLargeError,
  InvalidInputError,
  jsonCodec,
  type NodeOptions,
  type Queries,
  QueryInterruptedError,
  type RaftNode,
  ResultTooLargeError,
  type SchemaResult,
  type Schemas,
  type StandardSchema,
  type StateMachineDefinition,
  type StateMachineSpec,
  StateVersionError,
  startNode,
  type TypedCallOptions,
  type TypedMachineOptions,
  type TypedQueryOptions,
  UnknownCommandError,
  UnsupportedValueError,
} from './typed/index.js';
