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
  positionOf,
  RESULT_BYTES,
  RESULT_HEAD,
  RESULT_LENGTH,
  RESULT_LOG_INDEX,
  resultsFrom,
  withoutReplies,
} from './retry-chunk.js';
import { type PackedResult, RecordBlock, recordBytes } from './retry-record-format.js';

/**
 * A chunk id and a head offset combine into one address, which must stay an exact integer for the
 * life of a server. That allows more than 2^36 chunks, or at least a hundred years.
 */
const ADDRESS_BASE = 2 ** 16;
const FIRST_CHUNK_BYTES = 1024;
/** Offsets are 16 bits. Only a chunk with a single large result is longer. */
const LARGEST_CHUNK_BYTES = 64 * 1024;
const FILE_BLOCK_BYTES = 256 * 1024;
/** Bounded because all of it is written before each snapshot. */
const REPLIES_MAX_BYTES = 64 * 1024 * 1024;
/** The maximum log index delta within a chunk, which can hold a third as many results. */
const MAX_DISTANCE = 2 ** 15 - 1;

/**
 * Write results packed into byte chunks, because each server keeps one for every entry of the last
 * minute. A chunk is dropped once everything in it has expired. If the reply bodies exceed the
 * limit, the oldest are dropped early, leaving only a record that the write was applied.
 */
export class RetryRecords {
  readonly #chunks = new Map<number, Chunk>();
  /** Maps the hash of a head's client and first call to the head's address plus one. */
  readonly #heads = new CallTable();
  readonly #generationMs: number;
  #current: Chunk | undefined;
  #nextId: number;
  /** The total over all chunks. */
  #replyBytes = 0;
  /** The id of the first chunk that may still have reply bodies. */
  #firstWithReplies: number;
  #size = 0;

  /** `firstId` is the id of the first chunk. */
  constructor(expiryMs: number, firstId = 0) {
    this.#generationMs = Math.max(1, expiryMs / 8);
    this.#nextId = firstId;
    this.#firstWithReplies = firstId;
  }

  get size(): number {
    return this.#size;
  }

  /** The total memory use in bytes. */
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

  /** Returns a call's result. The body is a view. */
  read(clientId: Uint8Array, callId: CallId): PackedResult | undefined {
    const address = this.#chunkWith(clientId, callId);
    if (address === undefined) return undefined;
    const chunk = this.#chunks.get(Math.floor(address / ADDRESS_BASE)) as Chunk;
    const head = address % ADDRESS_BASE;
    const position = positionOf(callId);
    for (const result of resultsFrom(chunk, head)) {
      if (result.head === head && result.position === position) return result;
    }
    return undefined;
  }

  /** Stores the result of a call that has none yet. */
  write(clientId: Uint8Array, callId: CallId, result: PackedResult, nowMs: number): void {
    const { logIndex, kind, body } = result;
    const lengthBytes = body.length < LONG ? 0 : 4;
    const sizeBytes = RESULT_BYTES + lengthBytes + body.length;
    const chunk = this.#chunkFor(HEAD_BYTES + sizeBytes, logIndex, nowMs);
    const head = this.#headIn(chunk, clientId, callId);
    const position = positionOf(callId);
    const { bytes, view, used } = chunk;
    const bits = head + HEAD_CALLS + (position >> 3);
    bytes[bits] = (bytes[bits] ?? 0) | (1 << (position & 7));
    bytes[used] = (kind << 6) | position;
    view.setUint16(used + RESULT_HEAD, head);
    view.setInt16(used + RESULT_LOG_INDEX, logIndex - chunk.firstLogIndex);
    bytes[used + RESULT_LENGTH] = lengthBytes === 0 ? body.length : LONG;
    if (lengthBytes > 0) view.setUint32(used + RESULT_BYTES, body.length);
    bytes.set(body, used + RESULT_BYTES + lengthBytes);
    chunk.used += sizeBytes;
    chunk.results++;
    chunk.lastWriteMs = nowMs;
    chunk.replyBytes += body.length;
    this.#replyBytes += body.length;
    this.#size++;
    if (this.#replyBytes > REPLIES_MAX_BYTES) this.#dropReplies();
  }

  /**
   * Yields the results from `firstIndex` to `lastIndex` in file format, oldest first, in blocks of
   * about `blockBytes` and at least one record. Results added meanwhile may be omitted.
   */
  *blocks(
    firstIndex: number,
    lastIndex: number,
    blockBytes = FILE_BLOCK_BYTES,
  ): Generator<Uint8Array> {
    let block = new RecordBlock(blockBytes);
    for (const chunk of this.#chunks.values()) {
      if (chunk.firstLogIndex + MAX_DISTANCE < firstIndex) continue;
      for (const result of resultsFrom(chunk, 0)) {
        if (result.logIndex < firstIndex || result.logIndex > lastIndex) continue;
        const { head, position, body } = result;
        if (!block.hasCapacityFor(body)) {
          if (block.content.length > 0) yield block.content;
          block = new RecordBlock(Math.max(blockBytes, recordBytes(body)));
        }
        const clientId = chunk.bytes.subarray(head + 1, head + HEAD_BASE);
        block.add(clientId, callIdAt(chunk, head, position), result);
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
      this.#replyBytes -= chunk.replyBytes;
      this.#firstWithReplies = Math.max(this.#firstWithReplies, chunk.id + 1);
      this.#size -= chunk.results;
      if (chunk === this.#current) this.#current = undefined;
    }
  }

  /**
   * Drops reply bodies, oldest first. The newest chunk is kept: it is the likeliest to be retried.
   */
  #dropReplies(): void {
    while (this.#replyBytes > REPLIES_MAX_BYTES && this.#firstWithReplies + 1 < this.#nextId) {
      const chunk = this.#chunks.get(this.#firstWithReplies++);
      if (chunk === undefined) continue;
      this.#replyBytes -= chunk.replyBytes;
      const start = chunk.id * ADDRESS_BASE;
      // Look up all slots first: one head's new offset may be another's old one.
      const moves: [slot: number, value: number][] = [];
      const smaller = withoutReplies(chunk, (from, to) => {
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

  /** The table slot that holds a head's address, or -1. */
  #slotOf(chunk: Chunk, head: number): number {
    const hash = hashOfCall(chunk.bytes, callIdAt(chunk, head, 0), head + 1);
    const value = chunk.id * ADDRESS_BASE + head + 1;
    let slot = this.#heads.first(hash);
    while (slot >= 0 && this.#heads.valueAt(slot) !== value) slot = this.#heads.next(slot, hash);
    return slot;
  }

  /** The address of the head whose chunk holds the call's result. */
  #chunkWith(clientId: Uint8Array, callId: CallId): number | undefined {
    const position = positionOf(callId);
    const hash = hashOfCall(clientId, firstOf(callId));
    for (let slot = this.#heads.first(hash); slot >= 0; slot = this.#heads.next(slot, hash)) {
      const address = this.#heads.valueAt(slot) - 1;
      const chunk = this.#chunks.get(Math.floor(address / ADDRESS_BASE));
      const head = address % ADDRESS_BASE;
      if (chunk === undefined || !isHeadOf(chunk, head, clientId, callId)) continue;
      const bits = chunk.bytes[head + HEAD_CALLS + (position >> 3)] ?? 0;
      if ((bits & (1 << (position & 7))) !== 0) return address;
    }
    return undefined;
  }

  /** Finds or adds the call's head in a chunk, which must have space for one. */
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
    // Twice the previous chunk's use: small chunks under light load, few under heavy load.
    const wanted = Math.max(FIRST_CHUNK_BYTES, (current?.used ?? 0) * 2);
    const bytes = new Uint8Array(Math.max(sizeBytes, Math.min(LARGEST_CHUNK_BYTES, wanted)));
    const chunk: Chunk = {
      id: this.#nextId++,
      bytes,
      view: new DataView(bytes.buffer),
      used: 0,
      results: 0,
      replyBytes: 0,
      startedMs: nowMs,
      lastWriteMs: nowMs,
      firstLogIndex: logIndex,
    };
    this.#chunks.set(chunk.id, chunk);
    this.#current = chunk;
    return chunk;
  }
}
