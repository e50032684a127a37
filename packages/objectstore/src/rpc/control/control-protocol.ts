/**
 * The control protocol: one gRPC stream from a client to a node carries many concurrent calls. A
 * request is the JSON text `[id, request, address]`, and a reply is `[id, reply]`. The address is
 * the one that the caller has dialled. Release 0.4.0 neither sends nor checks it.
 */
import * as v from 'valibot';
import { type ErrorRecord, isStoreError, StoreError } from '../../model/errors.js';
import { count, parser } from './parse.js';

export const CONTROL_PATH = '/kontiki.objectstore.v1.Control/calls';

export type ServiceName = 'node' | 'om' | 'scm';

export interface ControlCaller {
  readonly isNode?: boolean | undefined;
  readonly user?: string | undefined;
}

export interface ControlRequest {
  /** The cluster that the caller means; absent while it does not know it yet. */
  readonly clusterId?: string | undefined;
  /** The node that the caller means, if it knows the id. Any other node refuses the call. */
  readonly nodeId?: string | undefined;
  readonly service: ServiceName;
  readonly method: string;
  readonly requestId: string;
  readonly args: unknown;
  /**
   * Only in the first request of a stream: who calls, for the audit log. A node has recorded the
   * action for which it calls, so its calls have no records.
   */
  readonly from?: ControlCaller | undefined;
  /**
   * The caller cannot reach the leader at `to`. A member that follows that leader passes the call
   * on. Release 0.4.0 redirects the caller instead.
   */
  readonly forward?: { readonly to: string; readonly timeoutMs: number } | undefined;
  /**
   * Only within a process. A query calls it as it reads a row, with the prefix of its table and its
   * key, and without a key as it begins a scan.
   */
  readonly onRead?: ((key: string | undefined) => void) | undefined;
  /** Only within a process. Another thread has checked `args` with the `parse` of the method. */
  readonly isParsed?: boolean | undefined;
  /**
   * Only with `isParsed`. `args` were decoded from this JSON, which a log entry can take as is. The
   * result goes back as JSON too, so it need not be a copy.
   */
  readonly argsText?: string | undefined;
}

export type ControlReply = { readonly result: unknown } | { readonly error: ErrorRecord };
export type ControlHandler = (request: ControlRequest) => Promise<unknown>;

const MAX_FORWARD_MS = 60_000;

/** Any reply to it shows that a connection works. Its arguments are ignored. */
export const PING: ControlRequest = { service: 'node', method: 'ping', requestId: '-', args: {} };
/** Fills a jumbo frame, and still fits into the first window of a TCP connection. */
export const PADDING = '.'.repeat(9500);

export const parseRequest = parser<[number, ControlRequest, string | undefined]>(
  v.tuple([
    count,
    v.object({
      clusterId: v.optional(v.string()),
      nodeId: v.optional(v.string()),
      service: v.picklist(['node', 'om', 'scm']),
      method: v.string(),
      requestId: v.pipe(v.string(), v.regex(/^[ -~]{1,64}$/)),
      args: v.unknown(),
      from: v.optional(v.object({ isNode: v.optional(v.boolean()), user: v.optional(v.string()) })),
      forward: v.optional(
        v.object({ to: v.string(), timeoutMs: v.pipe(count, v.maxValue(MAX_FORWARD_MS)) }),
      ),
    }),
    v.optional(v.string()),
  ]),
);

export const encodeJson = (value: unknown): Buffer => Buffer.from(JSON.stringify(value));

export function decodeJson(bytes: Uint8Array): unknown {
  return JSON.parse(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString());
}

/** See `Connections.send`. With `isMisrouted`, the address has led to another node. */
export function unreachable(
  address: string,
  why: string,
  { cause, ...more }: { cause?: Error | undefined; isLate?: boolean; isMisrouted?: true } = {},
): StoreError {
  const details = { isUnreachable: true, why, ...more };
  return new StoreError('Unavailable', `cannot reach ${address}: ${why}`, { cause, details });
}

/** Whether a call has reached a node that it was not meant for, of this cluster or of another. */
export const isMisdirected = (error: unknown): boolean =>
  isStoreError(error) && (error.details['isMisrouted'] === true || error.reason === 'WrongCluster');

/** Sends the caller elsewhere: to `leader` if it is known, otherwise to one of `members`. */
export function redirect(
  message: string,
  members: readonly string[],
  leader?: string | undefined,
): StoreError {
  const details = { members: members.join(','), ...(leader === undefined ? {} : { leader }) };
  return new StoreError('Unavailable', message, { details });
}
