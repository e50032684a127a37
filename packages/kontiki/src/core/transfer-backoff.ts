import type { RaftPeerId } from '../protocol/ids.js';

const LONGEST_MS = 600_000;

interface Pause {
  readonly untilMs: number;
  readonly lengthMs: number;
}

/**
 * Exponential back-off for each transfer target, until it leads. A target whose requests reach
 * nobody cannot win, but its higher term deposes the leader, so this state outlives the leadership.
 */
export class TransferBackoff {
  readonly #pauses = new Map<RaftPeerId, Pause>();

  isOver(peerId: RaftPeerId, nowMs: number): boolean {
    return nowMs >= (this.#pauses.get(peerId)?.untilMs ?? Number.NEGATIVE_INFINITY);
  }

  begin(peerId: RaftPeerId, nowMs: number, shortestMs: number): void {
    const lastMs = this.#pauses.get(peerId)?.lengthMs ?? 0;
    const lengthMs = Math.max(shortestMs, Math.min(2 * lastMs, LONGEST_MS));
    this.#pauses.set(peerId, { untilMs: nowMs + lengthMs, lengthMs });
  }

  end(peerId: RaftPeerId): void {
    this.#pauses.delete(peerId);
  }
}
