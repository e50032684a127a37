import type { CallId } from '../../protocol/ids.js';
import { ANSWER_GONE, type PackedResult, ResultKind } from './retry-record-format.js';

/**
 * Outcomes in a row of bytes, made of heads and outcomes. Head: first byte, client id, call id of
 * the first of 64 calls (f64 or i64), and a bit for each of them that has its outcome in this
 * chunk. Outcome: first byte with its kind and its place among the 64, where its head is (u16),
 * distance of its log index (i16), length (u8, or 255 and u32), and the message or failure.
 */
export interface Chunk {
  readonly id: number;
  readonly bytes: Uint8Array;
  readonly view: DataView;
  used: number;
  outcomes: number;
  /** Bytes of messages and failures; 0 once they were dropped. */
  answerBytes: number;
  readonly startedMs: number;
  lastWriteMs: number;
  /** Log indices are kept as distances from here. */
  readonly firstLogIndex: number;
}

/** Calls of a client with neighbouring ids share a head. */
const CALLS = 64;

const CLIENT_ID_BYTES = 16;
export const HEAD_BASE = 1 + CLIENT_ID_BYTES;
export const HEAD_CALLS = HEAD_BASE + 8;
export const HEAD_BYTES = HEAD_CALLS + CALLS / 8;

export const OUTCOME_HEAD = 1;
export const OUTCOME_LOG_INDEX = 3;
export const OUTCOME_LENGTH = 5;
export const OUTCOME_BYTES = 6;
/** In the place of a length: the length stands behind it. */
export const LONG = 255;

/** The upper two bits of a first byte: a kind of outcome, or this. */
export const IS_HEAD = 3 << 6;
export const BIG_CALL_ID = 1;

/** Place of a call among those that share its head. */
export function placeOf(callId: CallId): number {
  return typeof callId === 'number' ? callId & (CALLS - 1) : Number(BigInt.asUintN(6, callId));
}

export function firstOf(callId: CallId): CallId {
  const place = placeOf(callId);
  return typeof callId === 'number' ? callId - place : callId - BigInt(place);
}

export function callIdAt({ bytes, view }: Chunk, head: number, place: number): CallId {
  const isBig = ((bytes[head] ?? 0) & BIG_CALL_ID) !== 0;
  return isBig
    ? view.getBigInt64(head + HEAD_BASE) + BigInt(place)
    : view.getFloat64(head + HEAD_BASE) + place;
}

export function isHeadOf(
  chunk: Chunk,
  head: number,
  clientId: Uint8Array,
  callId: CallId,
): boolean {
  const { bytes } = chunk;
  for (let i = 0; i < CLIENT_ID_BYTES; i++) if (bytes[head + 1 + i] !== clientId[i]) return false;
  return callIdAt(chunk, head, placeOf(callId)) === callId;
}

/** Where the heads of a chunk are. */
export function* headsIn(chunk: Chunk): Generator<number> {
  for (let at = 0; at < chunk.used; at = endOf(chunk, at)) if (isHead(chunk, at)) yield at;
}

/** An outcome, its place, and where its head is. */
interface PlacedOutcome extends PackedResult {
  readonly head: number;
  readonly place: number;
}

/**
 * The chunk with notes in the place of its answers, which say that they are gone. `moved` is told
 * where each head was and is.
 */
export function withoutAnswers(chunk: Chunk, moved: (from: number, to: number) => void): Chunk {
  const bytes = new Uint8Array(chunk.used);
  const view = new DataView(bytes.buffer);
  const heads = new Map<number, number>();
  let used = 0;
  for (let at = 0, end = 0; at < chunk.used; at = end) {
    end = endOf(chunk, at);
    const start = used;
    const length = isHead(chunk, at) ? 0 : lengthAt(chunk, at);
    const isDropped = length > ANSWER_GONE.length;
    const part = chunk.bytes.subarray(at, isDropped ? at + OUTCOME_BYTES : end);
    bytes.set(part, start);
    used += part.length;
    if (isHead(chunk, at)) {
      heads.set(at, start);
      moved(at, start);
      continue;
    }
    view.setUint16(start + OUTCOME_HEAD, heads.get(chunk.view.getUint16(at + OUTCOME_HEAD)) ?? 0);
    if (!isDropped) continue;
    bytes[start] = (ResultKind.FAILURE << 6) | ((chunk.bytes[at] ?? 0) & (CALLS - 1));
    bytes[start + OUTCOME_LENGTH] = ANSWER_GONE.length;
    bytes.set(ANSWER_GONE, used);
    used += ANSWER_GONE.length;
  }
  const kept = bytes.slice(0, used);
  return { ...chunk, bytes: kept, view: new DataView(kept.buffer), used, answerBytes: 0 };
}

/** The outcomes of a chunk behind `from`, where one of its parts begins; bodies are views. */
export function* outcomesFrom(chunk: Chunk, from: number): Generator<PlacedOutcome> {
  const { bytes, view, firstLogIndex } = chunk;
  for (let at = from, end = 0; at < chunk.used; at = end) {
    end = endOf(chunk, at);
    if (isHead(chunk, at)) continue;
    const first = bytes[at] ?? 0;
    yield {
      logIndex: firstLogIndex + view.getInt16(at + OUTCOME_LOG_INDEX),
      kind: (first >> 6) as ResultKind,
      body: bytes.subarray(end - lengthAt(chunk, at), end),
      head: view.getUint16(at + OUTCOME_HEAD),
      place: first & (CALLS - 1),
    };
  }
}

function isHead({ bytes }: Chunk, at: number): boolean {
  return (bytes[at] ?? 0) >= IS_HEAD;
}

function endOf(chunk: Chunk, at: number): number {
  if (isHead(chunk, at)) return at + HEAD_BYTES;
  const length = lengthAt(chunk, at);
  return at + OUTCOME_BYTES + (length < LONG ? 0 : 4) + length;
}

function lengthAt({ bytes, view }: Chunk, at: number): number {
  const length = bytes[at + OUTCOME_LENGTH] ?? 0;
  return length < LONG ? length : view.getUint32(at + OUTCOME_BYTES);
}
