import { KontikiError, withoutStack } from '../../../common/errors.js';
import { exceptionOfTrailers } from '../../../proto/convert/index.js';
import {
  AccessDeniedException,
  AlreadyClosedException,
  IllegalArgumentException,
  type RaftException,
  RaftIOException,
  TimeoutIOException,
  UnsupportedOperationException,
} from '../../../protocol/exceptions.js';
import { type RpcStatus, StatusCode } from '../../transport.js';

/**
 * A call ended with a gRPC status other than OK. Usually the cause of another error.
 *
 * What to do: see the code and message in `status`.
 */
export class RpcStatusError extends KontikiError {
  readonly code = 'KONTIKI_RPC_STATUS';
  readonly status: RpcStatus;

  constructor(status: RpcStatus, target: string) {
    const name = Object.entries(StatusCode).find(([, code]) => code === status.code)?.[0];
    // A local connection error already names the address, and its status code adds nothing.
    const isOwn = isConnectionLoss(status) && status.message.startsWith(`${target}: `);
    const text = status.message === '' ? '' : `: ${status.message}`;
    super(
      isOwn ? status.message : `${target}: ${name ?? status.code}${text}`,
      status.cause === undefined ? undefined : { cause: status.cause },
    );
    this.status = status;
  }
}

/** Matches the size-limit errors of Kontiki servers, Ratis servers and this client. */
const TOO_LARGE = /^message of \d+ bytes is larger than|exceeds maximum size|message too large/;

/** The exception that a status other than OK stands for (spec: wire-grpc 4.2, client 4.1). */
export function failureOf(status: RpcStatus, target: string): RaftException {
  return withoutStack(() => exceptionOf(status, target));
}

function exceptionOf(status: RpcStatus, target: string): RaftException {
  const statusError = new RpcStatusError(status, target);
  if (status.code === StatusCode.DEADLINE_EXCEEDED) {
    return new TimeoutIOException(statusError.message, { cause: statusError });
  }
  if (status.code === StatusCode.PERMISSION_DENIED) {
    return new AccessDeniedException(status.message, { cause: statusError });
  }
  if (status.code === StatusCode.RESOURCE_EXHAUSTED && TOO_LARGE.test(status.message)) {
    return new IllegalArgumentException(statusError.message, { cause: statusError });
  }
  return (
    exceptionOfTrailers(status.metadata, status.message, statusError) ??
    new RaftIOException(statusError.message, { cause: statusError })
  );
}

/**
 * Whether a request caused the status, so that a retry cannot help: the request or its reply
 * exceeds a size limit at either end, or a state machine rejected it, which Ratis servers report
 * this way. On a stream with several requests, any of them may be the cause.
 */
export function isFaultOfRequest(error: Error): boolean {
  const isRefused =
    error instanceof IllegalArgumentException || error instanceof UnsupportedOperationException;
  return isRefused && error.cause instanceof RpcStatusError;
}

/** An I/O failure detected locally. */
export function streamFailure(message: string, cause: Error): RaftException {
  return new RaftIOException(`${message}: ${cause.message}`, { cause });
}

/**
 * Whether the connection should be replaced after `error` (spec: client 4.1): the status reports a
 * transport failure, or the cause chain contains a lost or closed connection or a timeout. An
 * exception in the server's trailers arrived over a working connection.
 */
export function shouldReconnect(error: Error): boolean {
  const status = error.cause instanceof RpcStatusError ? error.cause.status : undefined;
  if (status !== undefined && status.metadata['exception-type'] === undefined) return true;
  let current: unknown = error;
  for (let depth = 0; current instanceof Error && depth < 16; depth++) {
    if (current instanceof AlreadyClosedException || current instanceof TimeoutIOException) {
      return true;
    }
    current = current.cause;
  }
  return false;
}

/** Whether the status was created locally because the connection failed or was lost. */
export function isConnectionLoss(status: RpcStatus): boolean {
  return status.code === StatusCode.UNAVAILABLE && status.cause !== undefined;
}
