/**
 * Finds the datanodes that are much slower for one reader or writer than the others (spec: O-173).
 *
 * Nodes are compared with each other. So a caller whose own link is slow, or a cluster that is
 * evenly overloaded, has no slow node.
 */

import type { Clock } from 'kontiki';
import { InFlightList } from 'kontiki/internal';

/** A smaller transfer counts as this size, because most of its time is latency. */
const MIN_WEIGHT_BYTES = 512 * 1024;
/** No transfer lags that takes at most this long for each MiB, which is about 40 Mbit/s. */
const LAGGING_MS_PER_MIB = 200;
/** A slower transfer lags if it takes this many times as long as at the median other node. */
const LAGGING_FACTOR = 4;
/** A node is slow when all its transfers have lagged for this long. */
const SLOW_AFTER_MS = 2000;
/** How long a slow node is avoided until one transfer tries it. Each trial doubles the time. */
const PAUSE_MS = { first: 4000, longest: 32_000 };
const MAX_NODES = 256;
const MIB = 1024 * 1024;

interface NodePace {
  /** The cost of the latest transfer. */
  msPerMib: number;
  /** The time for which transfers have lagged without a break. Concurrent ones count once. */
  laggingMs: number;
  notedAtMs: number;
  pauseMs: number;
}

export class SlowNodes {
  readonly #clock: Clock;
  readonly #nodes = new Map<string, NodePace>();
  /** The reads that wait for a response, oldest first. */
  readonly #waits = new InFlightList<{ readonly id: string; readonly beganAtMs: number }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  has(id: string): boolean {
    this.#noteLongWait(id);
    const node = this.#nodes.get(id);
    if (node === undefined || node.laggingMs < SLOW_AFTER_MS) return false;
    return this.#clock.nowMs() < node.notedAtMs + node.pauseMs && this.#lags(id, node.msPerMib);
  }

  list(): string[] {
    return [...this.#nodes.keys()].filter((id) => this.has(id));
  }

  /**
   * Returns the time at which a transfer begins. The first transfer after a pause is the trial of a
   * slow node, so `has` is true again for all other transfers.
   */
  begin(id: string): number {
    const nowMs = this.#clock.nowMs();
    const node = this.#nodes.get(id);
    if (node === undefined || node.laggingMs < SLOW_AFTER_MS) return nowMs;
    if (nowMs >= node.notedAtMs + node.pauseMs) {
      node.pauseMs = Math.min(PAUSE_MS.longest, 2 * node.pauseMs);
      node.notedAtMs = nowMs;
    }
    return nowMs;
  }

  /** A transfer has succeeded. If it did not lag, its node is no longer slow. */
  ended(id: string, beganAtMs: number, bytes: number): void {
    if (this.waited(id, beganAtMs, bytes)) return;
    const node = this.#recordOf(id);
    node.msPerMib = this.#costOf(beganAtMs, bytes);
    node.laggingMs = 0;
    node.pauseMs = PAUSE_MS.first;
  }

  /** A transfer is still running, or has failed. Returns whether it has lagged so far. */
  waited(id: string, beganAtMs: number, bytes: number): boolean {
    const msPerMib = this.#costOf(beganAtMs, bytes);
    if (msPerMib <= LAGGING_MS_PER_MIB) return false;
    const node = this.#recordOf(id);
    if (!this.#lags(id, msPerMib)) {
      // The other nodes must not seem slow beside an older and faster transfer of this one.
      node.msPerMib = Math.max(node.msPerMib, msPerMib);
      return false;
    }
    const nowMs = this.#clock.nowMs();
    node.laggingMs += nowMs - Math.max(beganAtMs, node.notedAtMs);
    node.msPerMib = msPerMib;
    node.notedAtMs = nowMs;
    return true;
  }

  /**
   * Counts the wait for a response while it lasts, so that other reads avoid a silent node before
   * this one times out. Returns the function that ends the wait.
   */
  watch(id: string, beganAtMs: number): () => void {
    return this.#waits.add({ id, beganAtMs });
  }

  #noteLongWait(id: string): void {
    for (const wait of this.#waits) {
      if (this.#clock.nowMs() - wait.beganAtMs < SLOW_AFTER_MS) return;
      if (wait.id !== id) continue;
      this.waited(id, wait.beganAtMs, 0);
      return;
    }
  }

  #costOf(beganAtMs: number, bytes: number): number {
    return ((this.#clock.nowMs() - beganAtMs) * MIB) / Math.max(bytes, MIN_WEIGHT_BYTES);
  }

  /** While no other node is known, the absolute limit decides, so that another one gets a try. */
  #lags(id: string, msPerMib: number): boolean {
    if (msPerMib <= LAGGING_MS_PER_MIB) return false;
    const others = [...this.#nodes].flatMap(([one, node]) => (one === id ? [] : node.msPerMib));
    const median = others.sort((a, b) => a - b)[(others.length - 1) >> 1] ?? 0;
    return msPerMib > LAGGING_FACTOR * median;
  }

  #recordOf(id: string): NodePace {
    let node = this.#nodes.get(id);
    if (node === undefined) {
      const [oldest = id] = this.#nodes.keys();
      if (this.#nodes.size >= MAX_NODES) this.#nodes.delete(oldest);
      node = { msPerMib: 0, laggingMs: 0, notedAtMs: 0, pauseMs: PAUSE_MS.first };
      this.#nodes.set(id, node);
    }
    return node;
  }
}

/**
 * Yields the bytes that a node sends, and notes how long each response takes. The read ends early,
 * without an error, if the node turns out to be slow and `mayLeave` returns true.
 */
export async function* timedRead(
  slowNodes: SlowNodes,
  id: string,
  source: AsyncIterable<Uint8Array>,
  mayLeave: () => boolean,
): AsyncGenerator<Uint8Array, void> {
  let beganAtMs = slowNodes.begin(id);
  let endWait = slowNodes.watch(id, beganAtMs);
  try {
    for await (const part of source) {
      endWait();
      slowNodes.ended(id, beganAtMs, part.length);
      yield part;
      if (slowNodes.has(id) && mayLeave()) return;
      beganAtMs = slowNodes.begin(id);
      endWait = slowNodes.watch(id, beganAtMs);
    }
  } catch (error) {
    slowNodes.waited(id, beganAtMs, 0);
    throw error;
  } finally {
    endWait();
  }
}
