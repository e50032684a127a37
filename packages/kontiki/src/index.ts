/**
 * Kontiki: Raft consensus for Node.js, compatible with Apache Ratis on the wire and on disk.
 * Servers are made by `RaftServer.create`, clients by `RaftClient`; an application is a
 * `StateMachine`, most easily a `BaseStateMachine`.
 *
 * @module kontiki
 */
export * from './client/index.js';
export { AssertionFailedError, InvalidArgumentError, KontikiError } from './common/errors.js';
export {
  LOG_LEVELS,
  type Logger,
  type LogLevel,
  NULL_LOGGER,
  withPrefix,
} from './common/logger.js';
export type { Clock, Random, Runtime, Timer, Timers } from './common/runtime.js';
export type { SpanContext, TraceSpan, Tracing } from './common/tracing.js';
export { ConfigurationError, ConfigurationFileError } from './config/errors.js';
export type { Lookups } from './config/expansion.js';
export type { Setting } from './config/file/setting.js';
export { type PropertiesContext, RaftProperties } from './config/raft-properties.js';
export {
  type ChangeResult,
  changeText,
  type PropertyChange,
  type Reconfigurable,
  ReconfigurationException,
  reconfigure,
} from './config/reconfiguration.js';
export type { KeyName, KeyValue, RaftOptions } from './config/registry.js';
export { TimeDuration } from './config/time-duration.js';
export * from './metrics/index.js';
export { MalformedMessageError } from './proto/wire/errors.js';
export type { LogEntry, StateMachineBody } from './proto/wire/types.js';
export * from './protocol/configuration.js';
export * from './protocol/exceptions.js';
export * from './protocol/group.js';
export * from './protocol/ids.js';
export * from './protocol/peer.js';
export * from './protocol/peer-syntax.js';
export * from './protocol/requests.js';
export * from './protocol/retry/index.js';
export * from './protocol/term-index.js';
export { ConnectionError, GrpcTransport, TlsConfigurationError } from './rpc/grpc/index.js';
export { ListenError } from './rpc/listen-error.js';
export { MemoryNetwork, MemoryTransport } from './rpc/memory/index.js';
export { ThreadedTransport, type ThreadedTransportOptions } from './rpc/threads/index.js';
export type {
  PeerIdentity,
  PemSource,
  RpcTransport,
  TlsOptions,
  TlsSourceNames,
} from './rpc/transport.js';
export {
  type ConfigurationFile,
  type ConfigurationFileOptions,
  readConfigurationFile,
} from './runtime/configuration-file.js';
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
export * from './server/index.js';
export * from './statemachine/index.js';
export * from './storage/errors.js';
export type { RaftStorage } from './storage/types.js';
