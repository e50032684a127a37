import type { Runtime, Timer } from '../../../common/runtime.js';
import type { RaftPeerId } from '../../../protocol/ids.js';

/** The second uses the network while the follower syncs or loads the first. */
const AT_ONCE = 2;
/** Longer than a follower may take for an answer by default. */
const STUCK_MS = 30_000;

/** Place of a transfer in the queue for its peer. */
export interface TransferPlace {
  /** The follower took something of it. */
  progressed(): void;
  /** It is over, or not wanted any more; nothing happens when that was told before. */
  leave(): void;
}

/**
 * Has the groups of a server send snapshots to a peer in their turn, a few at a time. When a member
 * comes back empty all of them need one, and together they would take gigabytes and time out. A
 * transfer without progress does not hold up the others for ever: it goes on beside them.
 */
export class SnapshotTransfers {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #queues = new Map<RaftPeerId, TransferQueue>();

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>) {
    this.#runtime = runtime;
  }

  /** Calls `begin` when it is the transfer's turn, never at once. */
  enter(peerId: RaftPeerId, begin: () => void): TransferPlace {
    const queue = this.#queues.get(peerId) ?? new TransferQueue(this.#runtime);
    this.#queues.set(peerId, queue);
    return queue.enter(begin);
  }
}

/** Those to one peer, first come, first served. */
class TransferQueue {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #waiting = new Map<TransferPlace, () => void>();
  /** With the time of their last progress. */
  readonly #running = new Map<TransferPlace, number>();
  #timer: Timer | undefined;

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>) {
    this.#runtime = runtime;
  }

  enter(begin: () => void): TransferPlace {
    const place: TransferPlace = {
      progressed: () => {
        if (this.#running.has(place)) this.#running.set(place, this.#runtime.clock.nowMs());
      },
      leave: () => {
        if (this.#waiting.delete(place) || this.#running.delete(place)) this.#advance();
      },
    };
    this.#waiting.set(place, begin);
    this.#advance();
    return place;
  }

  #advance(): void {
    const { clock, timers } = this.#runtime;
    const nowMs = clock.nowMs();
    for (const [place, atMs] of this.#running) {
      if (nowMs - atMs >= STUCK_MS) this.#running.delete(place);
    }
    for (const [place, begin] of this.#waiting) {
      if (this.#running.size >= AT_ONCE) break;
      this.#waiting.delete(place);
      this.#running.set(place, nowMs);
      timers.defer(() => {
        if (this.#running.has(place)) begin();
      });
    }
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.#waiting.size === 0) return;
    const stuckAtMs = Math.min(...this.#running.values()) + STUCK_MS;
    this.#timer = timers.schedule(Math.max(1, stuckAtMs - nowMs), () => this.#advance());
  }
}
