import type { RaftPeerId } from '../../protocol/ids.js';
import { NEVER, Watchdog } from '../../runtime/watchdog.js';
import { type ChannelEnvironment, StreamChannel } from './stream-channel.js';

/** A connection that no stream has used for so long is closed, so that its threads can end. */
const IDLE_MS = 60_000;
/** The same for a connection that must move. It is also the interval of the checks. */
const MOVED_IDLE_MS = 5_000;

/** How concurrent streams to one server are spread over connections, and so over its threads. */
export interface Spreading {
  readonly countMax: number;
  /** Further connections are opened only after the first one has carried so much data. */
  readonly afterBytes: number;
}

/**
 * The channels of a client or server, by name. A channel that must move is replaced, and its
 * streams finish on it. It stays open until it is idle, since a closed stream may still be aborted.
 */
export class StreamChannels {
  readonly #environment: ChannelEnvironment;
  readonly #spreading: Spreading;
  readonly #current = new Map<string, StreamChannel>();
  /** The names of all open channels, including the replaced ones. */
  readonly #names = new Map<StreamChannel, string>();
  readonly #sweeper: Watchdog;
  #sweptAtMs = 0;

  constructor(environment: ChannelEnvironment, spreading: Spreading) {
    this.#spreading = spreading;
    this.#environment = environment;
    this.#sweeper = new Watchdog(
      environment.runtime,
      () => (this.#names.size === 0 ? NEVER : this.#sweptAtMs + MOVED_IDLE_MS),
      () => this.#sweep(),
    );
  }

  /**
   * The channel for a new stream: an idle one, or else a new one, or else the least busy. Different
   * values of `lane` share no connection.
   */
  channelTo(serverId: RaftPeerId, address: string, lane = 0): StreamChannel {
    const { countMax, afterBytes } = this.#spreading;
    const nameAt = (at: number): string => `${lane} ${at} ${address} ${serverId}`;
    let best = this.#channelNamed(nameAt(0), serverId, address);
    const mayOpen = best.sentBytes >= afterBytes;
    for (let at = 1; at < countMax && best.streamCount > 0; at++) {
      if (!mayOpen && !this.#current.has(nameAt(at))) continue;
      const channel = this.#channelNamed(nameAt(at), serverId, address);
      if (channel.streamCount < best.streamCount) best = channel;
    }
    return best;
  }

  async close(): Promise<void> {
    this.#sweeper.cancel();
    await Promise.all([...this.#names.keys()].map((channel) => channel.close()));
  }

  #channelNamed(name: string, serverId: RaftPeerId, address: string): StreamChannel {
    const known = this.#current.get(name);
    if (known?.mustMove === false) return known;
    const channel = new StreamChannel(serverId, address, this.#environment);
    this.#current.set(name, channel);
    this.#names.set(channel, name);
    this.#sweeper.arm();
    return channel;
  }

  #sweep(): void {
    this.#sweptAtMs = this.#environment.runtime.clock.nowMs();
    for (const [channel, name] of this.#names) {
      const idleMs = channel.mustMove ? MOVED_IDLE_MS : IDLE_MS;
      if (channel.streamCount > 0 || channel.lastUsedMs + idleMs > this.#sweptAtMs) continue;
      this.#names.delete(channel);
      if (this.#current.get(name) === channel) this.#current.delete(name);
      void channel.close();
    }
    this.#sweeper.arm();
  }
}
