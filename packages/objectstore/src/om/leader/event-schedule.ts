/**
 * Decides which of a webhook's events is sent next (spec: O-33c, O-33d).
 *
 * Each key has a queue of its own, of which only the first event is ever in flight. A key whose
 * event has failed rests, for longer after each failure, and the other keys pass it. First attempts
 * are not limited by failures: each event gets one in any case. Retries are, so that a receiver
 * that is down is not asked for its whole backlog every few seconds.
 *
 * A receiver may hang on the events that it cannot take. So retries have slots of their own, and
 * first attempts that have all stalled give up theirs. A receiver that is only slow keeps
 * answering, and so is not sent more at once.
 */
import { hash } from 'node:crypto';
import type { BucketEvent } from '../../model/events.js';
import type { EventFailure } from '../../rpc/api/protection-api.js';

const FIRST_ATTEMPT_SLOTS = 8;
/** When all slots have been taken for this long, their attempts count as stalled. */
const STALL_MS = 2000;
/** With those that have stalled. A POST ends after 10 seconds, so more would be of no use. */
const MAX_FIRST_ATTEMPTS = 40;
const PARALLEL_RETRIES = 4;
export const FAILED_RETRIES_PER_SECOND = 32;
/** By the number of failures before. */
const PAUSES_MS = [250, 500, 1000, 2000, 4000, 8000, 16_000, 30_000];

type KeyName = Pick<BucketEvent, 'volume' | 'bucket' | 'key'>;

interface KeyQueue {
  readonly id: string;
  readonly sequences: number[];
  /** Of its first event. */
  failure: EventFailure | undefined;
  dueMs: number;
}

/** An event in flight. Its sender calls one of the two methods, once. */
export interface Attempt {
  readonly sequence: number;
  /** The webhook has taken the event, or it is no longer queued. */
  finish(): void;
  fail(reason: string, nowMs: number): void;
}

/** A name can have 4 KiB, and the schedule holds many. */
const idOf = ({ volume, bucket, key }: KeyName): string =>
  hash('sha256', `${volume}/${bucket}/${key}`, 'base64');

export class EventSchedule {
  readonly #keys = new Map<string, KeyQueue>();
  /** The keys whose first event has not been tried. */
  readonly #fresh = new Set<KeyQueue>();
  /** A set for each pause, which is therefore in the order in which its keys become due. */
  readonly #resting = PAUSES_MS.map((pauseMs) => ({ pauseMs, keys: new Set<KeyQueue>() }));
  /** The keys whose first attempt is in flight and has not stalled. */
  readonly #slots = new Set<KeyQueue>();
  #slotTakenMs = 0;
  #size = 0;
  #failingKeys = 0;
  #posts = 0;
  #retries = 0;
  #turn = 0;
  #second = { startMs: Number.NEGATIVE_INFINITY, failedRetries: 0 };

  /** The events that it holds. */
  get size(): number {
    return this.#size;
  }

  get freshKeys(): number {
    return this.#fresh.size;
  }

  get failingKeys(): number {
    return this.#failingKeys;
  }

  /** Events must be added in the order of their sequences. */
  add(event: KeyName & Pick<BucketEvent, 'sequence'>): void {
    const id = idOf(event);
    const known = this.#keys.get(id);
    this.#size++;
    if (known !== undefined) {
      known.sequences.push(event.sequence);
      return;
    }
    const queue = { id, sequences: [event.sequence], failure: undefined, dueMs: 0 };
    this.#keys.set(id, queue);
    this.#fresh.add(queue);
  }

  /** Why the events of this key wait, if its first one has failed. */
  failureOf(name: KeyName): EventFailure | undefined {
    return this.#keys.get(idOf(name))?.failure;
  }

  /** Undefined if nothing may be sent now. */
  next(nowMs: number): Attempt | undefined {
    const queue = this.#takeRetry(nowMs) ?? this.#takeFresh(nowMs);
    if (queue === undefined) return undefined;
    const retries = queue.failure === undefined ? 0 : 1;
    this.#posts++;
    this.#retries += retries;
    const end = (): void => {
      this.#slots.delete(queue);
      this.#posts--;
      this.#retries -= retries;
    };
    return {
      sequence: queue.sequences[0] as number,
      finish: () => {
        end();
        this.#advance(queue);
      },
      fail: (reason, failedMs) => {
        end();
        this.#second.failedRetries += retries;
        this.#rest(queue, reason, failedMs);
      },
    };
  }

  #takeFresh(nowMs: number): KeyQueue | undefined {
    const [first] = this.#fresh;
    if (first === undefined || this.#posts - this.#retries >= MAX_FIRST_ATTEMPTS) return undefined;
    if (this.#slots.size >= FIRST_ATTEMPT_SLOTS) {
      if (nowMs - this.#slotTakenMs < STALL_MS) return undefined;
      this.#slots.clear();
    }
    this.#fresh.delete(first);
    this.#slots.add(first);
    this.#slotTakenMs = nowMs;
    return first;
  }

  /** The pauses take turns, so that a key that has failed once need not wait for hopeless ones. */
  #takeRetry(nowMs: number): KeyQueue | undefined {
    if (nowMs - this.#second.startMs >= 1000) this.#second = { startMs: nowMs, failedRetries: 0 };
    const mayFail = this.#second.failedRetries + this.#retries < FAILED_RETRIES_PER_SECOND;
    if (!mayFail || this.#retries >= PARALLEL_RETRIES) return undefined;
    for (let left = this.#resting.length; left > 0; left--) {
      this.#turn = (this.#turn + 1) % this.#resting.length;
      const keys = this.#resting[this.#turn]?.keys;
      const [first] = keys ?? [];
      if (first === undefined || first.dueMs > nowMs) continue;
      keys?.delete(first);
      return first;
    }
    return undefined;
  }

  #advance(queue: KeyQueue): void {
    if (queue.failure !== undefined) this.#failingKeys--;
    queue.failure = undefined;
    queue.sequences.shift();
    this.#size--;
    if (queue.sequences.length > 0) this.#fresh.add(queue);
    else this.#keys.delete(queue.id);
  }

  #rest(queue: KeyQueue, reason: string, nowMs: number): void {
    const before = queue.failure?.attempts ?? 0;
    const resting = this.#resting[Math.min(before, this.#resting.length - 1)];
    if (before === 0) this.#failingKeys++;
    queue.failure = { attempts: before + 1, reason };
    queue.dueMs = nowMs + (resting?.pauseMs ?? 0);
    resting?.keys.add(queue);
  }
}
