import { SATURATED } from '../../../common/demand.js';
import type { Counter } from '../../../metrics/counter.js';
import type { ReplaceableChannel } from '../../replaceable-channel.js';
import type { ChannelLoad } from '../../transport.js';
import {
  type AppendSender,
  AppendStream,
  type AppendStreamListener,
} from './append-entries-sender.js';

/** The traffic counters of an append connection. */
export interface AppendTraffic {
  readonly messages: Counter;
  readonly bytes: Counter;
  /** How often a sender hit back-pressure because the peer's window or the socket was full. */
  readonly stalls: Counter;
}

export type TrafficOf = (connection: AppendConnection) => AppendTraffic;

/** A connection with this many unwritten bytes has a backlog. */
const BACKLOG_BYTES = 256 * 1_024;
/** Fewer samples cannot tell a lasting backlog from a single large entry. */
const SAMPLES_MIN = 4;

/** One of the connections that carry entries to a peer. */
export class AppendConnection {
  readonly index: number;
  readonly channel: ReplaceableChannel;
  /** The number of groups assigned to this connection. */
  groups = 0;
  /** As of the latest `judgeLoad`. Undefined for a connection on the main thread. */
  load: ChannelLoad | undefined;
  readonly #traffic: AppendTraffic;
  readonly #streams = new Set<AppendStream>();
  #isUsed = false;
  #samples = 0;
  #backlogs = 0;

  constructor(index: number, channel: ReplaceableChannel, trafficOf: TrafficOf) {
    this.index = index;
    this.channel = channel;
    this.#traffic = trafficOf(this);
  }

  get sentBytes(): number {
    return this.#traffic.bytes.value;
  }

  /** Bytes that wait to be sent, over all streams. */
  get queuedBytes(): number {
    let total = 0;
    for (const stream of this.#streams) total += stream.bufferedBytes;
    return total;
  }

  sampleBacklog(): void {
    if (this.channel.load === undefined) return;
    this.#samples++;
    if (this.queuedBytes >= BACKLOG_BYTES) this.#backlogs++;
  }

  /**
   * A lasting backlog counts as saturation too, because the peer's thread may be saturated long
   * before ours. That happens with a peer that has slower cores, for example.
   */
  judgeLoad(): void {
    const { load } = this.channel;
    const hasBacklog = this.#samples >= SAMPLES_MIN && this.#backlogs >= SATURATED * this.#samples;
    this.load = load && { threads: load.threads, isSaturated: load.isSaturated || hasBacklog };
    this.#samples = 0;
    this.#backlogs = 0;
  }

  /** Opens a stream for a group, and adds what it sends to that group's `sentBytes`. */
  open(listener: AppendStreamListener, group: { sentBytes: number }): AppendSender {
    const stream = new AppendStream(this.channel, listener, {
      sent: (bytes, hasCapacity) => {
        group.sentBytes += bytes;
        this.#count(bytes, hasCapacity);
      },
      ended: (ended) => this.#streams.delete(ended),
    });
    this.#streams.add(stream);
    this.#isUsed = true;
    return stream;
  }

  /** Closes the socket if no group needs it. The next stream connects again. */
  disconnectIfUnused(): void {
    if (!this.#isUsed || this.groups > 0 || this.#streams.size > 0) return;
    this.#isUsed = false;
    this.channel.replace();
  }

  #count(bytes: number, hasCapacity: boolean): void {
    const { messages, bytes: total, stalls } = this.#traffic;
    messages.increment();
    total.increment(bytes);
    if (!hasCapacity) stalls.increment();
  }
}
