/**
 * The control protocol: one gRPC stream from a client to a node carries many concurrent calls. A
 * request is the JSON text `[id, request]`, and a reply is `[id, reply]`.
 */
import * as v from 'valibot';
import { type ErrorRecord, StoreError } from '../../model/errors.js';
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
   * Only within a process. A query calls it as it reads a row, with the prefix of its table and its
   * key, and without a key as it begins a scan.
   */
  readonly onRead?: ((key: string | undefined) => void) | undefined;
  /** Only within a process. Another thread has checked `args` with the `parse` of the method. */
  readonly isParsed?: boolean | undefined;
}

export type ControlReply = { readonly result: unknown } | { readonly error: ErrorRecord };
export type ControlHandler = (request: ControlRequest) => Promise<unknown>;

export const parseRequest = parser<[number, ControlRequest]>(
  v.tuple([
    count,
    v.object({
      clusterId: v.optional(v.string()),
      service: v.picklist(['node', 'om', 'scm']),
      method: v.string(),
      requestId: v.pipe(v.string(), v.regex(/^[ -~]{1,64}$/)),
      args: v.unknown(),
      from: v.optional(v.object({ isNode: v.optional(v.boolean()), user: v.optional(v.string()) })),
    }),
  ]),
);

export const encodeJson = (value: unknown): Buffer => Buffer.from(JSON.stringify(value));

export function decodeJson(bytes: Uint8Array): unknown {
  return JSON.parse(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString());
}

/** Sends the caller elsewhere: to `leader` if it is known, otherwise to one of `members`. */
export function redirect(
  message: string,
  members: readonly string[],
  leader?: string | undefined,
): StoreError {
  const details = { members: members.join(','), ...(leader === undefined ? {} : { leader }) };
  return new StoreError('Unavailable', message, { details });
}
