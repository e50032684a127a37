import { InvalidArgumentError } from '../../common/errors.js';
import { RaftException, RaftIOException, wireMessageOf } from '../../protocol/exceptions.js';
import type { CallId } from '../../protocol/ids.js';
import { exceptionOfClass, travelsByClass } from './exception-class.js';
import { toCallId } from './numbers.js';

/** Names of the trailers that describe an exception (spec: wire-grpc 4.1). */
export const EXCEPTION_TYPE_TRAILER = 'exception-type';
export const CALL_ID_TRAILER = 'call-id';
export const HEARTBEAT_TRAILER = 'heartbeat';

/**
 * Ratis rejects trailers above 8192 bytes in total; this leaves space for the other trailers (spec:
 * wire-grpc 4.3).
 */
const MAX_ENCODED_MESSAGE_BYTES = 6000;
const IO_EXCEPTION = 'java.io.IOException';

/** The request that failed, on appendEntries and installSnapshot. */
export interface FailedCall {
  readonly callId: CallId;
  /** Undefined where the method has no heartbeats. */
  readonly heartbeat: boolean | undefined;
}

function javaClassOf(error: unknown): string {
  if (error instanceof RaftException) {
    return travelsByClass(error.javaClass) ? error.javaClass : IO_EXCEPTION;
  }
  if (error instanceof InvalidArgumentError) return 'java.lang.IllegalArgumentException';
  return IO_EXCEPTION;
}

/** Bytes of one character, percent-encoded. */
function encodedSize(character: string): number {
  const code = character.codePointAt(0) ?? 0;
  if (code < 0x80) return code < 0x20 || code > 0x7e || code === 0x25 ? 3 : 1;
  if (code < 0x800) return 6;
  return code < 0x1_0000 ? 9 : 12;
}

function truncated(message: string): string {
  let size = 0;
  let length = 0;
  for (const character of message) {
    size += encodedSize(character);
    if (size > MAX_ENCODED_MESSAGE_BYTES) return `${message.slice(0, length)}...`;
    length += character.length;
  }
  return message;
}

/**
 * Encodes an error as the `grpc-message` text and trailers that end a call (spec: wire-grpc 4.3).
 * The status code is INTERNAL. Errors that Ratis cannot construct from a message are sent as
 * IOException.
 */
export function trailersOfException(
  error: unknown,
  failed?: FailedCall,
): { message: string; metadata: Record<string, string> } {
  const metadata: Record<string, string> = { [EXCEPTION_TYPE_TRAILER]: javaClassOf(error) };
  if (failed !== undefined) {
    if (failed.callId > 0) metadata[CALL_ID_TRAILER] = String(failed.callId);
    if (failed.heartbeat !== undefined) metadata[HEARTBEAT_TRAILER] = String(failed.heartbeat);
  }
  return { message: truncated(wireMessageOf(error)), metadata };
}

/**
 * The exception that the trailers describe, if any. An unknown class becomes a RaftIOException
 * (spec: wire-grpc 4.2). `cause` is the transport's own error.
 */
export function exceptionOfTrailers(
  metadata: Readonly<Record<string, string | Uint8Array>>,
  message: string,
  cause?: unknown,
): RaftException | undefined {
  const javaClass = metadata[EXCEPTION_TYPE_TRAILER];
  if (typeof javaClass !== 'string') return undefined;
  const known = exceptionOfClass(javaClass, message, cause);
  if (known !== undefined) return known;
  const text = message === '' ? javaClass : `${javaClass}: ${message}`;
  return new RaftIOException(text, cause === undefined ? undefined : { cause });
}

/** The failed request that the trailers name, if any (spec: wire-grpc 4.1, 4.2). */
export function failedCallOfTrailers(
  metadata: Readonly<Record<string, string | Uint8Array>>,
): FailedCall | undefined {
  const callId = metadata[CALL_ID_TRAILER];
  if (typeof callId !== 'string' || !/^[0-9]{1,20}$/.test(callId)) return undefined;
  const heartbeat = metadata[HEARTBEAT_TRAILER];
  return {
    callId: toCallId(BigInt(callId)),
    heartbeat: typeof heartbeat === 'string' ? heartbeat.toLowerCase() === 'true' : undefined,
  };
}
