import type { CallId } from '../../protocol/ids.js';
import type { WriteResult } from '../shared/write-result.js';
import { PendingCalls } from './pending-calls.js';
import {
  ANSWER_GONE,
  packResult,
  ResultKind,
  readRecord,
  unpackResult,
} from './retry-record-format.js';
import { RetryRecords } from './retry-records.js';

/** Numbers for metrics. */
export interface RetryCacheStatistics {
  readonly size: number;
  readonly hits: number;
  readonly misses: number;
}

/** What the cache knows of a call: an outcome, a write under way, or nothing. */
export type RetryLookup<P> =
  | { readonly kind: 'absent' }
  | { readonly kind: 'pending'; readonly pending: P }
  | { readonly kind: 'done'; readonly outcome: WriteResult };

const ABSENT = { kind: 'absent' } as const;
/** Old outcomes are looked for so many times in an expiry time at most. */
const SWEEPS = 64;

/**
 * Outcomes of writes by client id and call id, so that a retry is answered and not applied again. A
 * call whose write was not appended, or was cut from the log, is simply forgotten: the next try
 * makes a new entry. An outcome stays for its time, also when its client says that it has the
 * reply: an earlier attempt may still be on its way over another connection. `P` is what stands for
 * a write under way.
 */
export class RetryCache<P extends object> {
  readonly #expiryMs: number;
  readonly #records: RetryRecords;
  readonly #pending = new PendingCalls<P>();
  #nextSweepMs = 0;
  /** Never too late. Looked at with each input of a division, so that it is not made then. */
  #deadlineMs = Number.POSITIVE_INFINITY;
  #hits = 0;
  #misses = 0;

  constructor(expiryMs: number) {
    this.#expiryMs = expiryMs;
    this.#records = new RetryRecords(expiryMs);
  }

  get statistics(): RetryCacheStatistics {
    const size = this.#records.size + this.#pending.size;
    return { size, hits: this.#hits, misses: this.#misses };
  }

  /** Bytes that the outcomes take. */
  get sizeBytes(): number {
    return this.#records.sizeBytes;
  }

  /** When `update` must be called at the latest; Infinity when nothing is there. */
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
    const pending = this.#pending.get(clientId, callId);
    if (pending !== undefined) return { kind: 'pending', pending };
    const outcome = this.#records.read(clientId, callId);
    return outcome === undefined ? ABSENT : { kind: 'done', outcome: unpackResult(outcome) };
  }

  /** A write starts whose call has no outcome. */
  setPending(clientId: Uint8Array, callId: CallId, pending: P): void {
    this.#pending.set(clientId, callId, pending);
  }

  /**
   * The write was not appended, or was cut: a retry makes a new entry. Nothing happens when another
   * one took its place.
   */
  fail(clientId: Uint8Array, callId: CallId, pending: P): void {
    if (this.#pending.get(clientId, callId) === pending) this.#pending.remove(clientId, callId);
  }

  /**
   * The entry was applied; returns the write under way that stood for it. Done already: nothing
   * changes.
   */
  complete(
    clientId: Uint8Array,
    callId: CallId,
    outcome: WriteResult,
    nowMs: number,
  ): P | undefined {
    const found = this.#pending.remove(clientId, callId);
    if (found === undefined && this.#records.has(clientId, callId)) return undefined;
    this.#records.write(clientId, callId, packResult(outcome), nowMs);
    this.#added(nowMs);
    return found;
  }

  /** The entry was applied before this server started, and nobody knows what it was answered. */
  completeUnanswered(clientId: Uint8Array, callId: CallId, logIndex: number, nowMs: number): void {
    if (this.#records.has(clientId, callId)) return;
    const outcome = { logIndex, kind: ResultKind.FAILURE, body: ANSWER_GONE };
    this.#records.write(clientId, callId, outcome, nowMs);
    this.#added(nowMs);
  }

  /**
   * Drops what was completed longer than the expiry time ago, when it is time; outcomes live at
   * most a quarter of it longer.
   */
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
   * Outcomes of entries up to `lastIndex` that are known now, the oldest first, one behind the
   * other in blocks of about so many bytes.
   */
  outcomes(lastIndex: number, blockBytes?: number): Iterable<Uint8Array> {
    return this.#records.blocks(0, lastIndex, blockBytes);
  }

  /** The same from `firstIndex` on; those before it cost next to nothing. */
  outcomesBetween(firstIndex: number, lastIndex: number): Iterable<Uint8Array> {
    return this.#records.blocks(firstIndex, lastIndex);
  }

  /**
   * Takes in outcomes up to `lastIndex` that another cache gave, one behind the other; they count
   * as completed now. An outcome that is known here already stays; a write under way gives way,
   * since its entry is never applied here. Returns their number, or undefined: these bytes are no
   * outcomes.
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
