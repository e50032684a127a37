import type { CallId } from '../../protocol/ids.js';
import { type PackedResult, REPLY_GONE, ResultKind } from './retry-record-format.js';

/**
 * A byte buffer of packed results, made of two kinds of record:
 * - Head: a tag byte, the client id, the call id of the first of 64 calls (f64 or i64), and a bit
 *   for each of those calls that has its result in this chunk.
 * - Result: a byte with its kind and its position among the 64, the offset of its head (u16), its
 *   log index delta (i16), the length (u8, or 255 and a u32), and the message or failure.
 */
export interface Chunk {
  readonly id: number;
  readonly bytes: Uint8Array;
  readonly view: DataView;
  used: number;
  results: number;
  /** The bytes of messages and failures; 0 once they have been dropped. */
  replyBytes: number;
  readonly startedMs: number;
  lastWriteMs: number;
  /** Log indices are stored as deltas from this one. */
  readonly firstLogIndex: number;
}

/** A client's calls with consecutive ids share a head. */
const CALLS = 64;

const CLIENT_ID_BYTES = 16;
export const HEAD_BASE = 1 + CLIENT_ID_BYTES;
export const HEAD_CALLS = HEAD_BASE + 8;
export const HEAD_BYTES = HEAD_CALLS + CALLS / 8;

export const RESULT_HEAD = 1;
export const RESULT_LOG_INDEX = 3;
export const RESULT_LENGTH = 5;
export const RESULT_BYTES = 6;
/** A length byte with this value means that a u32 length follows. */
export const LONG = 255;

/** The upper two bits of a record's first byte hold a result kind, or this head tag. */
export const IS_HEAD = 3 << 6;
export const BIG_CALL_ID = 1;

/** The position of a call among those that share its head. */
export function positionOf(callId: CallId): number {
  return typeof callId === 'number' ? callId & (CALLS - 1) : Number(BigInt.asUintN(6, callId));
}

export function firstOf(callId: CallId): CallId {
  const position = positionOf(callId);
  return typeof callId === 'number' ? callId - position : callId - BigInt(position);
}

export function callIdAt({ bytes, view }: Chunk, head: number, position: number): CallId {
  const isBig = ((bytes[head] ?? 0) & BIG_CALL_ID) !== 0;
  return isBig
    ? view.getBigInt64(head + HEAD_BASE) + BigInt(position)
    : view.getFloat64(head + HEAD_BASE) + position;
}

export function isHeadOf(
  chunk: Chunk,
  head: number,
  clientId: Uint8Array,
  callId: CallId,
): boolean {
  const { bytes } = chunk;
  for (let i = 0; i < CLIENT_ID_BYTES; i++) if (bytes[head + 1 + i] !== clientId[i]) return false;
  return callIdAt(chunk, head, positionOf(callId)) === callId;
}

/** Yields the offsets of a chunk's heads. */
export function* headsIn(chunk: Chunk): Generator<number> {
  for (let at = 0; at < chunk.used; at = endOf(chunk, at)) if (isHead(chunk, at)) yield at;
}

/** A result with its position and the offset of its head. */
interface LocatedResult extends PackedResult {
  readonly head: number;
  readonly position: number;
}

/**
 * Returns a copy of the chunk with its reply bodies replaced by `REPLY_GONE` markers. Calls `moved`
 * with the old and new offset of each head.
 */
export function withoutReplies(chunk: Chunk, moved: (from: number, to: number) => void): Chunk {
  const bytes = new Uint8Array(chunk.used);
  const view = new DataView(bytes.buffer);
  const heads = new Map<number, number>();
  let used = 0;
  for (let at = 0, end = 0; at < chunk.used; at = end) {
    end = endOf(chunk, at);
    const start = used;
    const length = isHead(chunk, at) ? 0 : lengthAt(chunk, at);
    const isDropped = length > REPLY_GONE.length;
    const part = chunk.bytes.subarray(at, isDropped ? at + RESULT_BYTES : end);
    bytes.set(part, start);
    used += part.length;
    if (isHead(chunk, at)) {
      heads.set(at, start);
      moved(at, start);
      continue;
    }
    view.setUint16(start + RESULT_HEAD, heads.get(chunk.view.getUint16(at + RESULT_HEAD)) ?? 0);
    if (!isDropped) continue;
    bytes[start] = (ResultKind.FAILURE << 6) | ((chunk.bytes[at] ?? 0) & (CALLS - 1));
    bytes[start + RESULT_LENGTH] = REPLY_GONE.length;
    bytes.set(REPLY_GONE, used);
    used += REPLY_GONE.length;
  }
  const kept = bytes.slice(0, used);
  return { ...chunk, bytes: kept, view: new DataView(kept.buffer), used, replyBytes: 0 };
}

/** Yields a chunk's results from offset `from`, a record boundary. Bodies are views. */
export function* resultsFrom(chunk: Chunk, from: number): Generator<LocatedResult> {
  const { bytes, view, firstLogIndex } = chunk;
  for (let at = from, end = 0; at < chunk.used; at = end) {
    end = endOf(chunk, at);
    if (isHead(chunk, at)) continue;
    const first = bytes[at] ?? 0;
    yield {
      logIndex: firstLogIndex + view.getInt16(at + RESULT_LOG_INDEX),
      kind: (first >> 6) as ResultKind,
      body: bytes.subarray(end - lengthAt(chunk, at), end),
      head: view.getUint16(at + RESULT_HEAD),
      position: first & (CALLS - 1),
    };
  }
}

function isHead({ bytes }: Chunk, at: number): boolean {
  return (bytes[at] ?? 0) >= IS_HEAD;
}

function endOf(chunk: Chunk, at: number): number {
  if (isHead(chunk, at)) return at + HEAD_BYTES;
  const length = lengthAt(chunk, at);
  return at + RESULT_BYTES + (length < LONG ? 0 : 4) + length;
}

function lengthAt({ bytes, view }: Chunk, at: number): number {
  const length = bytes[at + RESULT_LENGTH] ?? 0;
  return length < LONG ? length : view.getUint32(at + RESULT_BYTES);
}
