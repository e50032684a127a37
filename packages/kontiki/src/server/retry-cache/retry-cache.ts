import type { CallId } from '../../protocol/ids.js';
import type { StateMachineDurableApi } from '../../statemachine/types.js';
import type { WriteResult } from '../shared/write-result.js';
import { PendingCalls } from './pending-calls.js';
import {
  packResult,
  REPLY_GONE,
  ResultKind,
  readRecord,
  unpackResult,
} from './retry-record-format.js';
import { RetryRecords } from './retry-records.js';

/** The retry cache's size and lookup counts, for metrics. */
export interface RetryCacheStatistics {
  readonly size: number;
  readonly hits: number;
  readonly misses: number;
}

/** The result of a lookup: completed, pending or unknown. */
export type RetryLookup<P> =
  | { readonly kind: 'absent' }
  | { readonly kind: 'pending'; readonly pending: P }
  | { readonly kind: 'done'; readonly outcome: WriteResult };

const ABSENT = { kind: 'absent' } as const;
/** The maximum number of expiry sweeps per expiry period. */
const SWEEPS = 64;

/**
 * Write results by client id and call id, so that a retry gets the same reply and is not applied
 * again. A call whose write was not appended, or was truncated, is forgotten, and its retry creates
 * a new entry. A result is kept until it expires even if the client acknowledges the reply, since
 * an earlier attempt may still be in flight on another connection. `P` represents a pending write.
 */
export class RetryCache<P extends object> {
  readonly #expiryMs: number;
  readonly #findReply: StateMachineDurableApi['findReply'];
  readonly #records: RetryRecords;
  readonly #pending = new PendingCalls<P>();
  #nextSweepMs = 0;
  /** May be early but never late. Cached because it is checked on every input of the division. */
  #deadlineMs = Number.POSITIVE_INFINITY;
  #hits = 0;
  #misses = 0;

  /** With `findReply` the state machine keeps the results, and this only the pending writes. */
  constructor(expiryMs: number, findReply?: StateMachineDurableApi['findReply']) {
    this.#findReply = findReply;
    this.#expiryMs = expiryMs;
    this.#records = new RetryRecords(expiryMs);
  }

  get keepsResults(): boolean {
    return this.#findReply === undefined;
  }

  /** False if results expire within a second: such a server relies on no stored ones. */
  get outlastsRestart(): boolean {
    return this.#expiryMs > 1000;
  }

  get statistics(): RetryCacheStatistics {
    const size = this.#records.size + this.#pending.size;
    return { size, hits: this.#hits, misses: this.#misses };
  }

  /** The memory used by the results, in bytes. */
  get sizeBytes(): number {
    return this.#records.sizeBytes;
  }

  /** The deadline for the next `update`; Infinity if nothing can expire. */
  get deadlineMs(): number {
    return this.#deadlineMs;
  }

  query(clientId: Uint8Array, callId: CallId): RetryLookup<P> {
    const found = this.#lookUp(clientId, callId);
    if (found.kind === 'absent') this.#misses++;
    else this.#hits++;
    return found;
  }

  #lookUp(clientId: Uint8Array, callId: CallId): RetryLookup<P> {
    // First, because a copy of the state may hold the result of a write that is pending here.
    const stored = this.#findReply?.(clientId, callId);
    if (stored !== undefined) return { kind: 'done', outcome: { ...stored, failure: undefined } };
    const pending = this.#pending.get(clientId, callId);
    if (pending !== undefined) return { kind: 'pending', pending };
    const result = this.#records.read(clientId, callId);
    return result === undefined ? ABSENT : { kind: 'done', outcome: unpackResult(result) };
  }

  /** Registers a write whose call has no result yet. */
  setPending(clientId: Uint8Array, callId: CallId, pending: P): void {
    this.#pending.set(clientId, callId, pending);
  }

  /**
   * Forgets a write that was not appended or was truncated, so that a retry creates a new entry.
   * Does nothing if another write has replaced it.
   */
  fail(clientId: Uint8Array, callId: CallId, pending: P): void {
    if (this.#pending.get(clientId, callId) === pending) this.#pending.remove(clientId, callId);
  }

  /** Records an applied entry's result, unless it is known. Returns the pending write, if any. */
  complete(
    clientId: Uint8Array,
    callId: CallId,
    result: WriteResult,
    nowMs: number,
  ): P | undefined {
    const found = this.#pending.remove(clientId, callId);
    if (!this.keepsResults && result.failure === undefined) return found;
    if (found === undefined && this.#records.has(clientId, callId)) return undefined;
    this.#records.write(clientId, callId, packResult(result), nowMs);
    this.#added(nowMs);
    return found;
  }

  /** Records an entry that was applied before this server started and whose reply is unknown. */
  completeUnanswered(clientId: Uint8Array, callId: CallId, logIndex: number, nowMs: number): void {
    if (this.#records.has(clientId, callId)) return;
    const result = { logIndex, kind: ResultKind.FAILURE, body: REPLY_GONE };
    this.#records.write(clientId, callId, result, nowMs);
    this.#added(nowMs);
  }

  /** Drops expired results when a sweep is due. Results live at most 1.25 expiry periods. */
  update(nowMs: number): void {
    if (nowMs < this.#deadlineMs) return;
    this.#deadlineMs = this.#sweepAtMs();
    if (nowMs < this.#deadlineMs) return;
    this.#nextSweepMs = nowMs + this.#expiryMs / SWEEPS;
    this.#records.expire(nowMs - this.#expiryMs);
    this.#deadlineMs = this.#sweepAtMs();
  }

  #sweepAtMs(): number {
    const { oldestMs } = this.#records;
    if (oldestMs === undefined) return Number.POSITIVE_INFINITY;
    return Math.max(this.#nextSweepMs, oldestMs + this.#expiryMs + 1);
  }

  #added(nowMs: number): void {
    this.#deadlineMs = Math.min(this.#deadlineMs, nowMs + this.#expiryMs + 1);
  }

  /**
   * Serializes the known results up to `lastIndex`, oldest first, in blocks of about `blockBytes`.
   */
  outcomes(lastIndex: number, blockBytes?: number): Iterable<Uint8Array> {
    return this.#records.blocks(0, lastIndex, blockBytes);
  }

  /** The same from `firstIndex` on. Skipping earlier results is nearly free. */
  outcomesBetween(firstIndex: number, lastIndex: number): Iterable<Uint8Array> {
    return this.#records.blocks(firstIndex, lastIndex);
  }

  /**
   * Loads another cache's serialized results up to `lastIndex`, as if completed now. Known results
   * are kept; a pending write is replaced, since its entry will never be applied here. Returns the
   * number of records, or undefined if the bytes are malformed.
   */
  restore(bytes: Uint8Array, lastIndex: number, nowMs: number): number | undefined {
    let count = 0;
    this.#added(nowMs);
    for (let at = 0; at < bytes.length; count++) {
      const record = readRecord(bytes, at);
      if (record === undefined) return undefined;
      at += record.sizeBytes;
      const { clientId, callId } = record;
      if (record.logIndex > lastIndex || this.#records.has(clientId, callId)) continue;
      this.#pending.remove(clientId, callId);
      this.#records.write(clientId, callId, record, nowMs);
    }
    return count;
  }
}
