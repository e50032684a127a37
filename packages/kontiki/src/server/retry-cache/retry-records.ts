import type { CallId } from '../../protocol/ids.js';
import { hashOfCall } from './call-hash.js';
import { CallTable } from './call-table.js';
import {
  BIG_CALL_ID,
  type Chunk,
  callIdAt,
  firstOf,
  HEAD_BASE,
  HEAD_BYTES,
  HEAD_CALLS,
  headsIn,
  IS_HEAD,
  isHeadOf,
  LONG,
  OUTCOME_BYTES,
  OUTCOME_HEAD,
  OUTCOME_LENGTH,
  OUTCOME_LOG_INDEX,
  outcomesFrom,
  placeOf,
  withoutAnswers,
} from './retry-chunk.js';
import { type PackedResult, RecordBlock, recordBytes } from './retry-record-format.js';

/**
 * Chunk ids and places of heads in a chunk make one number, which must stay exact for as long as a
 * server runs: more than 2^36 chunks, at least a hundred years.
 */
const ADDRESS_BASE = 2 ** 16;
const FIRST_CHUNK_BYTES = 1024;
/** Places are two bytes. Only a chunk with a single large outcome is longer. */
const LARGEST_CHUNK_BYTES = 64 * 1024;
const FILE_BLOCK_BYTES = 256 * 1024;
/** All of it is written before each snapshot. */
const ANSWERS_MAX_BYTES = 64 * 1024 * 1024;
/** Between log indices in a chunk, which has room for a third as many outcomes. */
const MAX_DISTANCE = 2 ** 15 - 1;

/**
 * Outcomes of writes, packed into chunks of bytes, because each server keeps one for each entry of
 * the last minute. Chunks are dropped whole when all that is in them is old.
 * When the answers in them take too much, the oldest go before their time: what stays says that the
 * write was carried out.
 */
export class RetryRecords {
  readonly #chunks = new Map<number, Chunk>();
  /** By hash of the first call and the client: address of a head plus one. */
  readonly #heads = new CallTable();
  readonly #generationMs: number;
  #current: Chunk | undefined;
  #nextId: number;
  /** Of all chunks together. */
  #answerBytes = 0;
  /** No chunk before this one has answers. */
  #firstWithAnswers: number;
  #size = 0;

  /** `firstId`: as if it had had so many chunks already. */
  constructor(expiryMs: number, firstId = 0) {
    this.#generationMs = Math.max(1, expiryMs / 8);
    this.#nextId = firstId;
    this.#firstWithAnswers = firstId;
  }

  get size(): number {
    return this.#size;
  }

  /** Bytes that all of it takes. */
  get sizeBytes(): number {
    let sum = this.#heads.sizeBytes;
    for (const chunk of this.#chunks.values()) sum += chunk.bytes.length;
    return sum;
  }

  /** When the oldest chunk was last written; undefined when there is none. */
  get oldestMs(): number | undefined {
    for (const chunk of this.#chunks.values()) return chunk.lastWriteMs;
    return undefined;
  }

  has(clientId: Uint8Array, callId: CallId): boolean {
    return this.#chunkWith(clientId, callId) !== undefined;
  }

  /** The body is a view. */
  read(clientId: Uint8Array, callId: CallId): PackedResult | undefined {
    const address = this.#chunkWith(clientId, callId);
    if (address === undefined) return undefined;
    const chunk = this.#chunks.get(Math.floor(address / ADDRESS_BASE)) as Chunk;
    const head = address % ADDRESS_BASE;
    const place = placeOf(callId);
    for (const outcome of outcomesFrom(chunk, head)) {
      if (outcome.head === head && outcome.place === place) return outcome;
    }
    return undefined;
  }

  /** Keeps the outcome of a call that has none here. */
  write(clientId: Uint8Array, callId: CallId, outcome: PackedResult, nowMs: number): void {
    const { logIndex, kind, body } = outcome;
    const lengthBytes = body.length < LONG ? 0 : 4;
    const sizeBytes = OUTCOME_BYTES + lengthBytes + body.length;
    const chunk = this.#chunkFor(HEAD_BYTES + sizeBytes, logIndex, nowMs);
    const head = this.#headIn(chunk, clientId, callId);
    const place = placeOf(callId);
    const { bytes, view, used } = chunk;
    const bits = head + HEAD_CALLS + (place >> 3);
    bytes[bits] = (bytes[bits] ?? 0) | (1 << (place & 7));
    bytes[used] = (kind << 6) | place;
    view.setUint16(used + OUTCOME_HEAD, head);
    view.setInt16(used + OUTCOME_LOG_INDEX, logIndex - chunk.firstLogIndex);
    bytes[used + OUTCOME_LENGTH] = lengthBytes === 0 ? body.length : LONG;
    if (lengthBytes > 0) view.setUint32(used + OUTCOME_BYTES, body.length);
    bytes.set(body, used + OUTCOME_BYTES + lengthBytes);
    chunk.used += sizeBytes;
    chunk.outcomes++;
    chunk.lastWriteMs = nowMs;
    chunk.answerBytes += body.length;
    this.#answerBytes += body.length;
    this.#size++;
    if (this.#answerBytes > ANSWERS_MAX_BYTES) this.#dropAnswers();
  }

  /**
   * Outcomes of entries `firstIndex` to `lastIndex` in the form that files have, from the oldest
   * on, about so many bytes at a time and at least one; what is written meanwhile may be left out.
   */
  *blocks(
    firstIndex: number,
    lastIndex: number,
    blockBytes = FILE_BLOCK_BYTES,
  ): Generator<Uint8Array> {
    let block = new RecordBlock(blockBytes);
    for (const chunk of this.#chunks.values()) {
      if (chunk.firstLogIndex + MAX_DISTANCE < firstIndex) continue;
      for (const outcome of outcomesFrom(chunk, 0)) {
        if (outcome.logIndex < firstIndex || outcome.logIndex > lastIndex) continue;
        const { head, place, body } = outcome;
        if (!block.hasCapacityFor(body)) {
          if (block.content.length > 0) yield block.content;
          block = new RecordBlock(Math.max(blockBytes, recordBytes(body)));
        }
        const clientId = chunk.bytes.subarray(head + 1, head + HEAD_BASE);
        block.add(clientId, callIdAt(chunk, head, place), outcome);
      }
    }
    if (block.content.length > 0) yield block.content;
  }

  /** Drops the chunks last written before `beforeMs`. */
  expire(beforeMs: number): void {
    for (const chunk of this.#chunks.values()) {
      if (chunk.lastWriteMs >= beforeMs) break;
      for (const head of headsIn(chunk)) this.#removeHead(chunk, head);
      this.#chunks.delete(chunk.id);
      this.#answerBytes -= chunk.answerBytes;
      this.#firstWithAnswers = Math.max(this.#firstWithAnswers, chunk.id + 1);
      this.#size -= chunk.outcomes;
      if (chunk === this.#current) this.#current = undefined;
    }
  }

  /** The oldest first; the newest is the one that is asked for again, if any, and stays. */
  #dropAnswers(): void {
    while (this.#answerBytes > ANSWERS_MAX_BYTES && this.#firstWithAnswers + 1 < this.#nextId) {
      const chunk = this.#chunks.get(this.#firstWithAnswers++);
      if (chunk === undefined) continue;
      this.#answerBytes -= chunk.answerBytes;
      const start = chunk.id * ADDRESS_BASE;
      // All are looked up first: a new place may be the old one of another head.
      const moves: [slot: number, value: number][] = [];
      const smaller = withoutAnswers(chunk, (from, to) => {
        moves.push([this.#slotOf(chunk, from), start + to + 1]);
      });
      for (const [slot, value] of moves) this.#heads.replaceAt(slot, value);
      this.#chunks.set(chunk.id, smaller);
    }
  }

  #removeHead(chunk: Chunk, head: number): void {
    const slot = this.#slotOf(chunk, head);
    if (slot >= 0) this.#heads.removeAt(slot);
  }

  /** Where the address of a head is; -1 when it is nowhere. */
  #slotOf(chunk: Chunk, head: number): number {
    const hash = hashOfCall(chunk.bytes, callIdAt(chunk, head, 0), head + 1);
    const value = chunk.id * ADDRESS_BASE + head + 1;
    let slot = this.#heads.first(hash);
    while (slot >= 0 && this.#heads.valueAt(slot) !== value) slot = this.#heads.next(slot, hash);
    return slot;
  }

  /** Address of the head whose chunk holds the outcome of the call. */
  #chunkWith(clientId: Uint8Array, callId: CallId): number | undefined {
    const place = placeOf(callId);
    const hash = hashOfCall(clientId, firstOf(callId));
    for (let slot = this.#heads.first(hash); slot >= 0; slot = this.#heads.next(slot, hash)) {
      const address = this.#heads.valueAt(slot) - 1;
      const chunk = this.#chunks.get(Math.floor(address / ADDRESS_BASE));
      const head = address % ADDRESS_BASE;
      if (chunk === undefined || !isHeadOf(chunk, head, clientId, callId)) continue;
      const bits = chunk.bytes[head + HEAD_CALLS + (place >> 3)] ?? 0;
      if ((bits & (1 << (place & 7))) !== 0) return address;
    }
    return undefined;
  }

  /** The head for the call in this chunk, which has room for one. */
  #headIn(chunk: Chunk, clientId: Uint8Array, callId: CallId): number {
    const first = firstOf(callId);
    const hash = hashOfCall(clientId, first);
    const start = chunk.id * ADDRESS_BASE;
    for (let slot = this.#heads.first(hash); slot >= 0; slot = this.#heads.next(slot, hash)) {
      const head = this.#heads.valueAt(slot) - 1 - start;
      if (head >= 0 && head < chunk.used && isHeadOf(chunk, head, clientId, callId)) return head;
    }
    const { bytes, view, used } = chunk;
    bytes[used] = IS_HEAD | (typeof first === 'bigint' ? BIG_CALL_ID : 0);
    bytes.set(clientId, used + 1);
    if (typeof first === 'number') view.setFloat64(used + HEAD_BASE, first);
    else view.setBigInt64(used + HEAD_BASE, first);
    chunk.used += HEAD_BYTES;
    this.#heads.insert(hash, start + used + 1);
    return used;
  }

  #chunkFor(sizeBytes: number, logIndex: number, nowMs: number): Chunk {
    const current = this.#current;
    if (
      current !== undefined &&
      current.used + sizeBytes <= current.bytes.length &&
      current.used < LARGEST_CHUNK_BYTES &&
      Math.abs(logIndex - current.firstLogIndex) <= MAX_DISTANCE &&
      nowMs - current.startedMs < this.#generationMs
    ) {
      return current;
    }
    // As large as the last one got, and twice that: few writes take little, many few chunks.
    const wanted = Math.max(FIRST_CHUNK_BYTES, (current?.used ?? 0) * 2);
    const bytes = new Uint8Array(Math.max(sizeBytes, Math.min(LARGEST_CHUNK_BYTES, wanted)));
    const chunk: Chunk = {
      id: this.#nextId++,
      bytes,
      view: new DataView(bytes.buffer),
      used: 0,
      outcomes: 0,
      answerBytes: 0,
      startedMs: nowMs,
      lastWriteMs: nowMs,
      firstLogIndex: logIndex,
    };
    this.#chunks.set(chunk.id, chunk);
    this.#current = chunk;
    return chunk;
  }
}
