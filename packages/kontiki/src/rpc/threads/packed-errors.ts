import { InvalidArgumentError } from '../../common/errors.js';
import { ConnectionError, TlsConfigurationError } from '../grpc/errors.js';
import type { RpcStatus } from '../transport.js';

/** An error in transit between threads. Structured cloning would lose its class and its `code`. */
export interface PackedError {
  readonly name: string;
  readonly message: string;
  readonly stack: string | undefined;
  /**
   * Own properties that can be cloned: `code`, `errno`, `syscall`, `address`, `port` and the like.
   */
  readonly fields: Readonly<Record<string, string | number | boolean>>;
  readonly cause: PackedError | undefined;
}

/** A status whose cause can be cloned. */
export interface PackedStatus extends Omit<RpcStatus, 'cause'> {
  readonly cause?: PackedError;
}

type ErrorClass = new (message: string, options?: { cause?: unknown }) => Error;

/** Classes that the transport throws, and that programs may test. */
const CLASSES: readonly ErrorClass[] = [
  ConnectionError,
  TlsConfigurationError,
  InvalidArgumentError,
  TypeError,
  RangeError,
];

/** The maximum depth of a cause chain; a longer or circular chain is truncated. */
const CAUSES_MAX = 8;

export function packError(error: Error, depth = 0): PackedError {
  const fields: Record<string, string | number | boolean> = {};
  for (const [name, value] of Object.entries(error)) {
    const type = typeof value;
    if (type === 'string' || type === 'number' || type === 'boolean') fields[name] = value;
  }
  const { cause } = error;
  return {
    name: error.name,
    message: error.message,
    stack: error.stack,
    fields,
    cause: cause instanceof Error && depth < CAUSES_MAX ? packError(cause, depth + 1) : undefined,
  };
}

export function unpackError(packed: PackedError): Error {
  const { name, message, stack, fields, cause } = packed;
  const options = cause === undefined ? undefined : { cause: unpackError(cause) };
  const known = CLASSES.find((type) => type.name === name);
  const error = known === undefined ? new Error(message, options) : new known(message, options);
  if (known === undefined && name !== 'Error') {
    Object.defineProperty(error, 'name', { value: name, configurable: true, writable: true });
  }
  Object.assign(error, fields);
  if (stack !== undefined) error.stack = stack;
  return error;
}

export function packStatus(status: RpcStatus): PackedStatus {
  const { cause, ...rest } = status;
  return cause === undefined ? rest : { ...rest, cause: packError(cause) };
}

export function unpackStatus(packed: PackedStatus): RpcStatus {
  const { cause, ...rest } = packed;
  return cause === undefined ? rest : { ...rest, cause: unpackError(cause) };
}
