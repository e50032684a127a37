import { messageOf } from '../../common/errors.js';
import { type RpcStatus, StatusCode } from '../transport.js';
import { ErrorCode } from './http2/frames.js';
import type { Headers } from './http2/hpack.js';
import { addMetadata, headerListBytes, readMetadata } from './metadata.js';
import { decodeMessage, encodeMessage, truncateMessage } from './percent.js';

/**
 * The limit for all trailers together. A Ratis peer rejects header lists above 8192 bytes (spec:
 * wire-grpc 4.3); the remainder is for the leading fields of a trailers-only response.
 */
export const MAX_TRAILER_BYTES = 8_000;

/** A status that originates at this end. */
export function localStatus(code: StatusCode, message: string, cause?: Error): RpcStatus {
  return cause === undefined
    ? { code, message, metadata: {} }
    : { code, message, metadata: {}, cause };
}

/**
 * The trailers of a status, kept below MAX_TRAILER_BYTES: metadata that does not fit is omitted,
 * then the message is truncated. Metadata that cannot be sent at all turns the status into
 * INTERNAL, so that the peer always learns of the end.
 */
export function encodeTrailers(status: RpcStatus): Record<string, string> {
  const trailers: Record<string, string> = { 'grpc-status': String(status.code) };
  let message = status.message;
  let freeBytes = MAX_TRAILER_BYTES - headerListBytes(trailers);
  const fields: Record<string, string> = {};
  try {
    addMetadata(fields, status.metadata);
  } catch (error) {
    trailers['grpc-status'] = String(StatusCode.INTERNAL);
    message = `${messageOf(error)} (status was ${status.code}: ${message})`;
  }
  for (const [name, value] of Object.entries(fields)) {
    const size = headerListBytes({ [name]: value });
    if (size > freeBytes) delete fields[name];
    else freeBytes -= size;
  }
  if (message !== '') {
    const overhead = headerListBytes({ 'grpc-message': '' });
    trailers['grpc-message'] = truncateMessage(encodeMessage(message), freeBytes - overhead);
    if (freeBytes <= overhead) delete trailers['grpc-message'];
  }
  return { ...fields, ...trailers };
}

/** The status in received trailers; undefined when they hold none. */
export function decodeTrailers(headers: Headers): RpcStatus | undefined {
  const text = headers['grpc-status'];
  if (typeof text !== 'string') return undefined;
  const message = headers['grpc-message'];
  const code = /^\d{1,2}$/.test(text) ? Number(text) : StatusCode.UNKNOWN;
  return {
    code: isStatusCode(code) ? code : StatusCode.UNKNOWN,
    message: typeof message === 'string' ? decodeMessage(message) : '',
    metadata: readMetadata(headers),
  };
}

function isStatusCode(code: number): code is StatusCode {
  return Number.isInteger(code) && code >= StatusCode.OK && code <= StatusCode.UNAUTHENTICATED;
}

/**
 * The status for an HTTP response that is not gRPC, following the table in the gRPC protocol
 * documents.
 */
export function statusOfHttp(httpStatus: number, contentType: string | undefined): RpcStatus {
  const type = contentType === undefined ? 'without content type' : `of type ${contentType}`;
  const text = `peer does not speak gRPC: HTTP status ${httpStatus}, body ${type}`;
  return localStatus(HTTP_CODES[httpStatus] ?? StatusCode.UNKNOWN, text);
}

const HTTP_CODES: Readonly<Record<number, StatusCode>> = {
  400: StatusCode.INTERNAL,
  401: StatusCode.UNAUTHENTICATED,
  403: StatusCode.PERMISSION_DENIED,
  404: StatusCode.UNIMPLEMENTED,
  429: StatusCode.UNAVAILABLE,
  502: StatusCode.UNAVAILABLE,
  503: StatusCode.UNAVAILABLE,
  504: StatusCode.UNAVAILABLE,
};

const RESET_CODES: Readonly<Record<number, StatusCode>> = {
  [ErrorCode.REFUSED_STREAM]: StatusCode.UNAVAILABLE,
  [ErrorCode.CANCEL]: StatusCode.CANCELLED,
  [ErrorCode.ENHANCE_YOUR_CALM]: StatusCode.RESOURCE_EXHAUSTED,
  [ErrorCode.INADEQUATE_SECURITY]: StatusCode.PERMISSION_DENIED,
};

/** The status of a stream that the peer reset with an HTTP/2 error code. */
export function statusOfReset(http2Code: number, cause?: Error): RpcStatus {
  const [name = `code ${http2Code}`] =
    Object.entries(ErrorCode).find(([, value]) => value === http2Code) ?? [];
  const code = RESET_CODES[http2Code] ?? StatusCode.INTERNAL;
  return localStatus(code, `peer reset the stream: ${name}`, cause);
}
