import type {
  ChannelState,
  ClientStream,
  RpcChannel,
  RpcChannelOptions,
  RpcServer,
  RpcServerOptions,
  RpcTransport,
  TlsOptions,
} from 'kontiki';
import { type StoreRuntime, transportOf } from '../transport.js';

interface Shared {
  readonly channel: RpcChannel;
  users: number;
}

/** One user's share of a channel. Closing it ends only that user's streams. */
class ChannelShare implements RpcChannel {
  readonly target: string;
  readonly call: RpcChannel['call'];
  readonly #channel: RpcChannel;
  readonly #release: (done: () => void) => void;
  readonly #streams = new Set<ClientStream>();
  #isClosed = false;

  constructor(channel: RpcChannel, release: (done: () => void) => void) {
    this.target = channel.target;
    this.call = channel.call.bind(channel);
    this.#channel = channel;
    this.#release = release;
  }

  get state(): ChannelState {
    return this.#isClosed ? 'closed' : this.#channel.state;
  }

  readonly openStream: RpcChannel['openStream'] = (path, listener, options) => {
    const stream: ClientStream = this.#channel.openStream(
      path,
      {
        onMessage: (message) => listener.onMessage(message),
        onDrain: () => listener.onDrain?.(),
        onMoveRequested: () => listener.onMoveRequested?.(),
        onEnd: (status) => {
          this.#streams.delete(stream);
          listener.onEnd(status);
        },
      },
      options,
    );
    this.#streams.add(stream);
    return stream;
  };

  updateTls(tls: TlsOptions): void {
    this.#channel.updateTls?.(tls);
  }

  resetBackoff(): void {
    this.#channel.resetBackoff();
  }

  close(_graceMs: number, done: () => void = () => undefined): void {
    if (this.#isClosed) {
      done();
      return;
    }
    this.#isClosed = true;
    for (const stream of [...this.#streams]) stream.cancel();
    this.#release(done);
  }
}

/**
 * Lets the Raft clients of all pipelines use one connection to each datanode. A client closes its
 * channel when the connection is silent or leads to the wrong node, so a connection that any client
 * has closed gets no further users.
 */
export class SharedTransport implements RpcTransport {
  readonly usesNodeTls = true;
  readonly #transport: RpcTransport;
  readonly #channels = new Map<string, Shared>();

  constructor(runtime: StoreRuntime) {
    this.#transport = transportOf(runtime);
    // A simulated network also carries data streams, in a member that the library keeps internal.
    Object.assign(this, { dataStreams: Reflect.get(this.#transport, 'dataStreams') });
  }

  /** The options of the first user hold for all. */
  createChannel(target: string, options: RpcChannelOptions): RpcChannel {
    const shared = this.#channels.get(target) ?? {
      channel: this.#transport.createChannel(target, options),
      users: 0,
    };
    this.#channels.set(target, shared);
    shared.users++;
    return new ChannelShare(shared.channel, (done) => {
      if (this.#channels.get(target) === shared) this.#channels.delete(target);
      if (--shared.users > 0) {
        done();
        return;
      }
      shared.channel.close(0, done);
    });
  }

  createServer(options: RpcServerOptions): RpcServer {
    return this.#transport.createServer(options);
  }
}
