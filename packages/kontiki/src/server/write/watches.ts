import type { WatchLevels } from '../../core/types.js';
import {
  NotReplicatedException,
  type RaftException,
  ResourceUnavailableException,
} from '../../protocol/exceptions.js';
import { ReplicationLevel } from '../../protocol/requests.js';
import type { ReplySink } from '../../rpc/ratis/server/handler.js';
import type { Replies, ReplyIds } from '../shared/replies.js';

interface Waiter {
  readonly ids: ReplyIds;
  readonly sink: ReplySink;
}

/** Watches with the same index and deadline, which count as one element (spec: consensus 7.5). */
interface Watch {
  readonly index: number;
  readonly deadlineMs: number;
  readonly waiters: Waiter[];
}

export interface WatchLimits {
  /** Per level. Watches with the same index and deadline count once. */
  readonly elementLimit: number;
  readonly timeoutMs: number;
  /** Arrival times are rounded up to a multiple of this. */
  readonly denominationMs: number;
}

/**
 * The watches of one level, sorted by index and deadline, so that an advance visits only those that
 * it completes.
 */
class WatchQueue {
  readonly level: ReplicationLevel;
  readonly watches: Watch[] = [];
  reached = 0;

  constructor(level: ReplicationLevel) {
    this.level = level;
  }

  /** The position of the first watch at or after (index, deadlineMs). */
  positionOf(index: number, deadlineMs: number): number {
    let low = 0;
    let high = this.watches.length;
    while (low < high) {
      const middle = (low + high) >> 1;
      const watch = this.watches[middle] as Watch;
      const isBefore =
        watch.index < index || (watch.index === index && watch.deadlineMs < deadlineMs);
      if (isBefore) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** True if the queue has watches that wait for followers' commit indices. */
function waitsForCommits({ level, watches }: WatchQueue): boolean {
  const { MAJORITY_COMMITTED, ALL_COMMITTED } = ReplicationLevel;
  return watches.length > 0 && (level === MAJORITY_COMMITTED || level === ALL_COMMITTED);
}

/** Bounds the requests that share elements, as an average per element. */
const REQUESTS_PER_ELEMENT = 16;

/** Counts refused and timed-out watches. */
export interface WatchMeter {
  watchRefused(level: ReplicationLevel): void;
  watchesTimedOut(level: ReplicationLevel, count: number): void;
}

/** Watch requests at the leader (spec: consensus 7.5). */
export class Watches {
  readonly #replies: Replies;
  readonly #limits: WatchLimits;
  readonly #levels: () => WatchLevels | undefined;
  readonly #nowMs: () => number;
  readonly #meter: WatchMeter;
  readonly #queues = ([0, 1, 2, 3] as const).map((level) => new WatchQueue(level));
  #size = 0;
  #nextDeadlineMs = Number.POSITIVE_INFINITY;

  constructor(
    replies: Replies,
    limits: WatchLimits,
    levels: () => WatchLevels | undefined,
    nowMs: () => number,
    meter: WatchMeter,
  ) {
    this.#replies = replies;
    this.#limits = limits;
    this.#levels = levels;
    this.#nowMs = nowMs;
    this.#meter = meter;
  }

  /** True if a watch is waiting for followers' commit indices. */
  get waitForCommit(): boolean {
    return this.#size > 0 && this.#queues.some(waitsForCommits);
  }

  get size(): number {
    return this.#size;
  }

  sizeOf(level: ReplicationLevel): number {
    const watches = this.#queues[level]?.watches ?? [];
    return watches.reduce((sum, { waiters }) => sum + waiters.length, 0);
  }

  /** The deadline for the next `update`. */
  get deadlineMs(): number {
    return this.#size === 0 ? Number.POSITIVE_INFINITY : this.#nextDeadlineMs;
  }

  watch(ids: ReplyIds, index: number, level: ReplicationLevel, sink: ReplySink): void {
    const queue = this.#queues[level];
    if (queue === undefined) {
      sink.onFailure(new ResourceUnavailableException(`unknown replication level ${level}`));
      return;
    }
    this.#raise(this.#levels());
    if (index <= queue.reached) {
      sink.onReply(this.#replies.success(ids, undefined, queue.reached));
      return;
    }
    const { denominationMs, timeoutMs, elementLimit } = this.#limits;
    const arrivalMs = Math.ceil(this.#nowMs() / denominationMs) * denominationMs;
    const deadlineMs = arrivalMs + timeoutMs;
    const position = queue.positionOf(index, deadlineMs);
    const next = queue.watches[position];
    const isShared = next?.index === index && next.deadlineMs === deadlineMs;
    const isFull = isShared
      ? this.#size >= elementLimit * REQUESTS_PER_ELEMENT
      : queue.watches.length >= elementLimit;
    if (isFull) {
      this.#meter.watchRefused(level);
      sink.onFailure(new ResourceUnavailableException('too many pending watch requests'));
      return;
    }
    if (isShared) next.waiters.push({ ids, sink });
    else {
      queue.watches.splice(position, 0, { index, deadlineMs, waiters: [{ ids, sink }] });
    }
    this.#size++;
    this.#nextDeadlineMs = Math.min(this.#nextDeadlineMs, deadlineMs);
  }

  /** Completes the watches whose level has been reached, and expires those that timed out. */
  update(nowMs: number): void {
    if (this.#size === 0) return;
    this.#raise(this.#levels());
    for (const queue of this.#queues) this.#completeReached(queue);
    if (nowMs >= this.#nextDeadlineMs) this.#expire(nowMs);
  }

  /** Fails all watches when the leader steps down (spec: consensus 3.12). */
  failAll(exception: RaftException): void {
    for (const queue of this.#queues) {
      queue.reached = 0;
      for (const { waiters } of queue.watches.splice(0)) {
        this.#size -= waiters.length;
        for (const { ids, sink } of waiters) {
          sink.onReply(this.#replies.exception(ids, exception));
        }
      }
    }
    this.#nextDeadlineMs = Number.POSITIVE_INFINITY;
  }

  #raise(levels: WatchLevels | undefined): void {
    if (levels === undefined) return;
    const values = [levels.majority, levels.all, levels.majorityCommitted, levels.allCommitted];
    this.#queues.forEach((queue, i) => {
      queue.reached = Math.max(queue.reached, values[i] ?? 0);
    });
  }

  #completeReached(queue: WatchQueue): void {
    const { reached } = queue;
    const count = queue.positionOf(reached + 1, Number.NEGATIVE_INFINITY);
    if (count === 0) return;
    for (const { waiters } of queue.watches.splice(0, count)) {
      this.#size -= waiters.length;
      for (const { ids, sink } of waiters) {
        sink.onReply(this.#replies.success(ids, undefined, reached));
      }
    }
  }

  #expire(nowMs: number): void {
    let next = Number.POSITIVE_INFINITY;
    for (const queue of this.#queues) {
      const kept: Watch[] = [];
      for (const watch of queue.watches.splice(0)) {
        if (watch.deadlineMs <= nowMs) this.#timeOut(queue.level, watch);
        else kept.push(watch);
      }
      for (const watch of kept) {
        queue.watches.push(watch);
        next = Math.min(next, watch.deadlineMs);
      }
    }
    this.#nextDeadlineMs = next;
  }

  #timeOut(level: ReplicationLevel, { index, waiters }: Watch): void {
    this.#size -= waiters.length;
    this.#meter.watchesTimedOut(level, waiters.length);
    for (const { ids, sink } of waiters) {
      const exception = new NotReplicatedException(ids.callId, level, index);
      sink.onReply(this.#replies.exception(ids, exception, index));
    }
  }
}
