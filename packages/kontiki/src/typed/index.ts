export { type ClientHandle, type ClientOf, type ConnectOptions, connect } from './client.js';
export { type Codec, jsonCodec } from './codec.js';
export { defineStateMachine } from './define.js';
export {
  CallTimeoutError,
  CommandError,
  InputTooLargeError,
  InvalidInputError,
  QueryInterruptedError,
  ResultTooLargeError,
  StateVersionError,
  UnknownCommandError,
  UnsupportedValueError,
} from './errors.js';
export { type NodeOptions, type RaftNode, startNode } from './node.js';
export type {
  Call,
  CallInput,
  CallsOf,
  CommandContext,
  Commands,
  ErrorClasses,
  InputOf,
  Queries,
  SchemaResult,
  Schemas,
  StandardSchema,
  StateMachineDefinition,
  StateMachineSpec,
  TypedCallOptions,
  TypedMachineOptions,
  TypedQueryOptions,
} from './types.js';
