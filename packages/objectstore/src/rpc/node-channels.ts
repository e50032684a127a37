import type { RpcTransport, TlsOptions, TransportLimits } from 'kontiki';
import { ReplaceableChannel } from 'kontiki/internal';
import { type StoreRuntime, transportOf } from './transport.js';

export interface NodeChannelsOptions {
  readonly tls: TlsOptions | undefined;
  readonly runtime: StoreRuntime;
  /** Default: a transport whose connections stay on the calling thread. */
  readonly transport?: RpcTransport;
}

/**
 * Opens the channels to other nodes, and keeps their certificates current. They are the library's
 * channels between Raft servers: they keep the last good address of a host name, and their user
 * retires a connection that is silent or leads to the wrong node.
 */
export class NodeChannels {
  readonly #transport: RpcTransport;
  readonly #limits: TransportLimits;
  readonly #channels = new Set<ReplaceableChannel>();
  #tls: TlsOptions | undefined;

  constructor({ tls, runtime, transport }: NodeChannelsOptions, limits: TransportLimits) {
    this.#transport = transport ?? transportOf(runtime);
    this.#limits = limits;
    this.#tls = tls;
  }

  open(target: string): ReplaceableChannel {
    const channel = new ReplaceableChannel(() =>
      this.#transport.createChannel(target, { tls: this.#tls, limits: this.#limits }),
    );
    this.#channels.add(channel);
    return channel;
  }

  release(channel: ReplaceableChannel): Promise<void> {
    this.#channels.delete(channel);
    return new Promise((done) => channel.close(0, done));
  }

  updateTls(tls: TlsOptions): void {
    this.#tls = tls;
    for (const channel of this.#channels) channel.updateTls(tls);
  }

  async close(): Promise<void> {
    await Promise.all([...this.#channels].map((channel) => this.release(channel)));
  }
}
