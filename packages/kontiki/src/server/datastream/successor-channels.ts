import type { RaftPeer } from '../../protocol/peer.js';
import { type ChannelEnvironment, StreamChannel } from '../../rpc/datastream/stream-channel.js';
import { NEVER, Watchdog } from '../../runtime/watchdog.js';

/** A connection that no stream has used for so long is closed. */
const IDLE_MS = 60_000;

/** The connections over which a server forwards streams. */
export class SuccessorChannels {
  readonly #environment: ChannelEnvironment;
  readonly #poolSize: number;
  readonly #channels = new Map<string, StreamChannel>();
  readonly #sweeper: Watchdog;
  #sweptAtMs = 0;

  constructor(environment: ChannelEnvironment, poolSize: number) {
    this.#environment = environment;
    this.#poolSize = Math.max(1, poolSize);
    this.#sweeper = new Watchdog(
      environment.runtime,
      () => (this.#channels.size === 0 ? NEVER : this.#sweptAtMs + IDLE_MS),
      () => this.#sweep(),
    );
  }

  /**
   * An idle connection of the pool, or else a new one, or else the least busy.
   *
   * Streams share a connection only with those at the same `depth` of their routes. A server stops
   * reading a connection while its successors are slow, so the chains a→b→c, b→c→a and c→a→b would
   * otherwise wait for each other in a circle.
   */
  channelTo(peer: RaftPeer, depth: number): StreamChannel {
    let best: StreamChannel | undefined;
    for (let i = 0; i < this.#poolSize && best?.streamCount !== 0; i++) {
      const name = `${depth} ${i} ${peer.dataStreamAddress} ${peer.id}`;
      const channel = this.#channels.get(name) ?? this.#create(name, peer);
      if (best === undefined || channel.streamCount < best.streamCount) best = channel;
    }
    return best as StreamChannel;
  }

  async close(): Promise<void> {
    this.#sweeper.cancel();
    await Promise.all([...this.#channels.values()].map((channel) => channel.close()));
  }

  #create(name: string, peer: RaftPeer): StreamChannel {
    const channel = new StreamChannel(peer.id, peer.dataStreamAddress, this.#environment);
    this.#channels.set(name, channel);
    this.#sweeper.arm();
    return channel;
  }

  #sweep(): void {
    this.#sweptAtMs = this.#environment.runtime.clock.nowMs();
    for (const [name, channel] of this.#channels) {
      if (channel.streamCount > 0 || channel.lastUsedMs + IDLE_MS > this.#sweptAtMs) continue;
      this.#channels.delete(name);
      void channel.close();
    }
    this.#sweeper.arm();
  }
}
