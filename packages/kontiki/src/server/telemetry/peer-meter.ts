import type { Counter } from '../../metrics/counter.js';
import type { MetricRegistry } from '../../metrics/metric-registry.js';
import type { Timer } from '../../metrics/timer.js';
import { AppendResult } from '../../proto/wire/types.js';
import type { CallId, RaftPeerId } from '../../protocol/ids.js';

/**
 * Exceeded only if some requests never get a reply, such as heartbeats for a group that the peer
 * does not serve, on a stream that other groups keep open.
 */
const OPEN_MAX = 1_024;

/** One kind of request to one follower: with entries, or heartbeats. */
class Requests {
  /** The send time of each request in flight, by call id. */
  readonly open = new Map<CallId, number>();
  readonly #sent: Counter;
  readonly #timeoutMs: number;
  readonly #latency: Timer;
  readonly #success: Counter;
  readonly #late: () => Counter;

  constructor(
    registry: MetricRegistry,
    peer: RaftPeerId,
    suffix: '' | '_heartbeat',
    timeoutMs: number,
  ) {
    const labels = { peer };
    this.#timeoutMs = timeoutMs;
    this.#sent = registry.counter(`num_requests${suffix}`);
    this.#latency = registry.timer(`<peer>_latency${suffix}`, labels);
    this.#success = registry.counter(`<peer>_success_reply_count${suffix}`, labels);
    this.#late = () => registry.counter(`<peer>_append_entry_timeout_count${suffix}`, labels);
  }

  sent(callId: CallId, nowMs: number): void {
    this.#sent.increment();
    this.open.set(callId, nowMs);
    if (this.open.size > OPEN_MAX) this.#forgetOldest(nowMs);
  }

  replied(callId: CallId, result: number, nowMs: number): void {
    if (result === AppendResult.SUCCESS) this.#success.increment();
    const sentMs = this.open.get(callId);
    if (sentMs === undefined) return;
    this.open.delete(callId);
    this.#latency.record(nowMs - sentMs);
    if (nowMs - sentMs > this.#timeoutMs) this.#late().increment();
  }

  /** Discards the requests in flight, which will get no reply. */
  ended(nowMs: number): void {
    for (const sentMs of this.open.values()) this.#recordNoReply(sentMs, nowMs);
    this.open.clear();
  }

  #forgetOldest(nowMs: number): void {
    for (const [callId, sentMs] of this.open) {
      this.open.delete(callId);
      this.#recordNoReply(sentMs, nowMs);
      return;
    }
  }

  #recordNoReply(sentMs: number, nowMs: number): void {
    if (nowMs - sentMs > this.#timeoutMs) this.#late().increment();
  }
}

/** Measures the append requests to one follower. */
export class PeerMeter {
  readonly #registry: MetricRegistry;
  readonly #peer: RaftPeerId;
  readonly #entries: Requests;
  readonly #heartbeats: Requests;

  /** A reply after `timeoutMs` counts as timed out. */
  constructor(registry: MetricRegistry, peer: RaftPeerId, timeoutMs: number) {
    this.#registry = registry;
    this.#peer = peer;
    this.#entries = new Requests(registry, peer, '', timeoutMs);
    this.#heartbeats = new Requests(registry, peer, '_heartbeat', timeoutMs);
  }

  /** The number of requests with entries in flight. */
  get pending(): number {
    return this.#entries.open.size;
  }

  sent(callId: CallId, isHeartbeat: boolean, nowMs: number): void {
    (isHeartbeat ? this.#heartbeats : this.#entries).sent(callId, nowMs);
  }

  /** Records a reply. An unknown call id belongs to a heartbeat that another thread sent. */
  replied(callId: CallId, result: number, nowMs: number): void {
    const isOfEntries = this.#entries.open.has(callId);
    (isOfEntries ? this.#entries : this.#heartbeats).replied(callId, result, nowMs);
    const labels = { peer: this.#peer };
    if (result === AppendResult.NOT_LEADER) {
      this.#registry.counter('<peer>_not_leader_reply_count', labels).increment();
    } else if (result === AppendResult.INCONSISTENCY) {
      this.#registry.counter('<peer>_inconsistency_reply_count', labels).increment();
    }
  }

  /** Records that the streams to the follower ended. */
  ended(isBroken: boolean, nowMs: number): void {
    this.#entries.ended(nowMs);
    this.#heartbeats.ended(nowMs);
    if (isBroken) this.#registry.counter('num_retries').increment();
  }
}
