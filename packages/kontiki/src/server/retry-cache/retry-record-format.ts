import type { CallId } from '../../protocol/ids.js';
import type { WriteResult } from '../shared/write-result.js';

/** A write result in its stored form. */
export interface PackedResult {
  readonly logIndex: number;
  readonly kind: ResultKind;
  /** The message, or the failure as JSON. */
  readonly body: Uint8Array;
}

export const ResultKind = { NOTHING: 0, MESSAGE: 1, FAILURE: 2 } as const;
export type ResultKind = (typeof ResultKind)[keyof typeof ResultKind];

/** A result in a file, with the call that it belongs to. */
export interface RetryRecord extends PackedResult {
  readonly clientId: Uint8Array;
  readonly callId: CallId;
  readonly sizeBytes: number;
}

const CALL_ID = 16;
const LOG_INDEX = 24;
const LENGTH = 32;
const FLAGS = 36;
const HEAD_BYTES = 37;

const BIG_CALL_ID = 4;
const NO_BYTES = new Uint8Array(0);

const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** A failure body with an empty class and message, which means that the reply is unknown. */
export const REPLY_GONE = encoder.encode('["",""]');

export function packResult({ logIndex, message, failure }: WriteResult): PackedResult {
  if (failure !== undefined) {
    const body = encoder.encode(JSON.stringify([failure.causeClass, failure.causeMessage]));
    return { logIndex, kind: ResultKind.FAILURE, body };
  }
  if (message === undefined) return { logIndex, kind: ResultKind.NOTHING, body: NO_BYTES };
  return { logIndex, kind: ResultKind.MESSAGE, body: message };
}

/** Copies the message. If the reply is gone, returns a failure that says so. */
export function unpackResult({ logIndex, kind, body }: PackedResult): WriteResult {
  if (kind !== ResultKind.FAILURE) {
    const message = kind === ResultKind.MESSAGE ? body.slice() : undefined;
    return { logIndex, message, failure: undefined };
  }
  const failure = failureOf(body);
  const isGone = failure.causeClass === '' && failure.causeMessage === '';
  return { logIndex, message: undefined, failure: isGone ? replyGone(logIndex) : failure };
}

function replyGone(logIndex: number): { causeClass: string; causeMessage: string } {
  const causeMessage =
    `the write was applied as entry ${logIndex}, but its reply is gone: servers keep only ` +
    'the newest 64 MB of replies for retries, and a crash may lose the most recent ones';
  return { causeClass: 'java.io.IOException', causeMessage };
}

/** The size of a record with this body. */
export function recordBytes(body: Uint8Array): number {
  return HEAD_BYTES + body.length;
}

/** A buffer of consecutive records. */
export class RecordBlock {
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  #end = 0;

  constructor(sizeBytes: number) {
    this.#bytes = new Uint8Array(sizeBytes);
    this.#view = new DataView(this.#bytes.buffer);
  }

  /** The bytes written so far. */
  get content(): Uint8Array {
    return this.#bytes.subarray(0, this.#end);
  }

  hasCapacityFor(body: Uint8Array): boolean {
    return this.#end + recordBytes(body) <= this.#bytes.length;
  }

  /**
   * Appends a record: client id (16 bytes), call id (f64 or i64), log index (f64), body length
   * (u32), flags (u8), body.
   */
  add(clientId: Uint8Array, callId: CallId, { logIndex, kind, body }: PackedResult): void {
    const at = this.#end;
    const view = this.#view;
    this.#bytes.set(clientId, at);
    if (typeof callId === 'number') view.setFloat64(at + CALL_ID, callId);
    else view.setBigInt64(at + CALL_ID, callId);
    view.setFloat64(at + LOG_INDEX, logIndex);
    view.setUint32(at + LENGTH, body.length);
    view.setUint8(at + FLAGS, kind | (typeof callId === 'bigint' ? BIG_CALL_ID : 0));
    this.#bytes.set(body, at + HEAD_BYTES);
    this.#end = at + recordBytes(body);
  }
}

/** Parses the record at `at` without copying; undefined if there is no valid record. */
export function readRecord(bytes: Uint8Array, at: number): RetryRecord | undefined {
  if (at + HEAD_BYTES > bytes.length) return undefined;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const end = at + HEAD_BYTES + view.getUint32(at + LENGTH);
  const flags = view.getUint8(at + FLAGS);
  const kind = flags & ~BIG_CALL_ID;
  if (end > bytes.length || !isKind(kind)) return undefined;
  const body = bytes.subarray(at + HEAD_BYTES, end);
  if (kind === ResultKind.FAILURE && !isFailure(body)) return undefined;
  return {
    clientId: bytes.subarray(at, at + CALL_ID),
    callId: flags === kind ? view.getFloat64(at + CALL_ID) : view.getBigInt64(at + CALL_ID),
    logIndex: view.getFloat64(at + LOG_INDEX),
    sizeBytes: end - at,
    kind,
    body,
  };
}

function isKind(value: number): value is ResultKind {
  return value <= ResultKind.FAILURE;
}

function isFailure(body: Uint8Array): boolean {
  try {
    failureOf(body);
    return true;
  } catch {
    return false;
  }
}

function failureOf(body: Uint8Array): { causeClass: string; causeMessage: string } {
  const [causeClass, causeMessage] = JSON.parse(decoder.decode(body)) as [string, string];
  return { causeClass, causeMessage };
}
