import type { Counter } from '../../../metrics/counter.js';
import type { RpcChannel } from '../../transport.js';
import {
  type AppendSender,
  AppendStream,
  type AppendStreamListener,
  type AppendStreamMeter,
} from './append-entries-sender.js';

/** The traffic counters of an append connection. */
export interface AppendTraffic {
  readonly messages: Counter;
  readonly bytes: Counter;
  /** How often a sender hit back-pressure because the peer's window or the socket was full. */
  readonly stalls: Counter;
}

/** One of the connections that carry entries to a peer. */
export class AppendConnection implements AppendStreamMeter {
  readonly index: number;
  readonly channel: RpcChannel;
  /** The number of groups assigned to this connection. */
  groups = 0;
  readonly #traffic: AppendTraffic;
  readonly #streams = new Set<AppendStream>();

  constructor(index: number, channel: RpcChannel, traffic: AppendTraffic) {
    this.index = index;
    this.channel = channel;
    this.#traffic = traffic;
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

  open(listener: AppendStreamListener): AppendSender {
    const stream = new AppendStream(this.channel, listener, this);
    this.#streams.add(stream);
    return stream;
  }

  sent(bytes: number, hasCapacity: boolean): void {
    const { messages, bytes: total, stalls } = this.#traffic;
    messages.increment();
    total.increment(bytes);
    if (!hasCapacity) stalls.increment();
  }

  ended(stream: AppendStream): void {
    this.#streams.delete(stream);
  }
}
