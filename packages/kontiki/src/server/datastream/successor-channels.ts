import type { RaftPeer } from '../../protocol/peer.js';
import type { ChannelEnvironment, StreamChannel } from '../../rpc/datastream/stream-channel.js';
import { StreamChannels } from '../../rpc/datastream/stream-channels.js';

/** The connections over which a server forwards streams. */
export class SuccessorChannels {
  readonly #channels: StreamChannels;
  readonly #poolSize: number;

  constructor(environment: ChannelEnvironment, poolSize: number) {
    this.#channels = new StreamChannels(environment);
    this.#poolSize = Math.max(1, poolSize);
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
      const channel = this.#channels.channelTo(peer.id, peer.dataStreamAddress, `${depth} ${i}`);
      if (best === undefined || channel.streamCount < best.streamCount) best = channel;
    }
    return best as StreamChannel;
  }

  close(): Promise<void> {
    return this.#channels.close();
  }
}
