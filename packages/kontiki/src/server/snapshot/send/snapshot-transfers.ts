import type { Runtime, Timer } from '../../../common/runtime.js';
import type { RaftPeerId } from '../../../protocol/ids.js';

/** Two, so that one uses the network while the follower syncs or loads the other. */
const AT_ONCE = 2;
/** Longer than the default reply timeout. */
const STUCK_MS = 30_000;

/** A transfer's ticket in the queue for its peer. */
export interface TransferTicket {
  /** Reports that the follower acknowledged a chunk. */
  progressed(): void;
  /** Leaves the queue when the transfer has ended or is no longer needed. Idempotent. */
  leave(): void;
}

/**
 * Limits how many of a server's groups send snapshots to one peer at a time. When a member returns
 * empty, every group needs one, and together they would use gigabytes and time out. A stalled
 * transfer continues, but stops counting against the limit.
 */
export class SnapshotTransfers {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #queues = new Map<RaftPeerId, TransferQueue>();

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>) {
    this.#runtime = runtime;
  }

  /** Queues a transfer. Calls `begin` when it may start, never synchronously. */
  enter(peerId: RaftPeerId, begin: () => void): TransferTicket {
    const queue = this.#queues.get(peerId) ?? new TransferQueue(this.#runtime);
    this.#queues.set(peerId, queue);
    return queue.enter(begin);
  }
}

/** The FIFO queue of transfers to one peer. */
class TransferQueue {
  readonly #runtime: Pick<Runtime, 'clock' | 'timers'>;
  readonly #waiting = new Map<TransferTicket, () => void>();
  /** The running transfers, with the time of their last progress. */
  readonly #running = new Map<TransferTicket, number>();
  #timer: Timer | undefined;

  constructor(runtime: Pick<Runtime, 'clock' | 'timers'>) {
    this.#runtime = runtime;
  }

  enter(begin: () => void): TransferTicket {
    let hasLeft = false;
    const ticket: TransferTicket = {
      progressed: () => {
        if (this.#running.has(ticket)) this.#running.set(ticket, this.#runtime.clock.nowMs());
      },
      leave: () => {
        hasLeft = true;
        if (this.#waiting.delete(ticket) || this.#running.delete(ticket)) this.#advance();
      },
    };
    // After a pause of the process a transfer may count as stalled before it has begun.
    this.#waiting.set(ticket, () => {
      if (!hasLeft) begin();
    });
    this.#advance();
    return ticket;
  }

  #advance(): void {
    const { clock, timers } = this.#runtime;
    const nowMs = clock.nowMs();
    for (const [ticket, atMs] of this.#running) {
      if (nowMs - atMs >= STUCK_MS) this.#running.delete(ticket);
    }
    for (const [ticket, begin] of this.#waiting) {
      if (this.#running.size >= AT_ONCE) break;
      this.#waiting.delete(ticket);
      this.#running.set(ticket, nowMs);
      timers.defer(begin);
    }
    this.#timer?.cancel();
    this.#timer = undefined;
    if (this.#waiting.size === 0) return;
    const stuckAtMs = Math.min(...this.#running.values()) + STUCK_MS;
    this.#timer = timers.schedule(Math.max(1, stuckAtMs - nowMs), () => this.#advance());
  }
}
