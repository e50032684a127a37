import { InvalidArgumentError, toError } from '../../common/errors.js';
import {
  type CallOptions,
  type ChannelOptions,
  type ChannelState,
  type ClientStream,
  type OutgoingMessage,
  type PendingCall,
  type RpcChannel,
  type RpcServer,
  type RpcStatus,
  type RpcTransport,
  type ServerOptions,
  type ServiceDefinition,
  StatusCode,
  type StreamListener,
} from '../transport.js';
import { UnaryCallListener } from '../unary.js';
import { parseAddress } from './address.js';
import { refuseTls } from './no-tls.js';
import type { NettyTransportOptions } from './transport.js';

/** A channel whose operations wait, in order, until the transport is loaded. */
class EarlyChannel implements RpcChannel {
  readonly target: string;
  readonly #opening: Promise<RpcChannel>;
  #channel: RpcChannel | undefined;
  #waitingCount = 0;
  #isClosed = false;

  constructor(target: string, opening: Promise<RpcChannel>) {
    this.target = target;
    this.#opening = opening;
    this.#whenOpen(
      (channel) => {
        this.#channel = channel;
      },
      () => undefined, // each stream reports it
    );
  }

  get state(): ChannelState {
    return this.#isClosed ? 'closed' : (this.#channel?.state ?? 'idle');
  }

  get connects(): number {
    return this.#channel?.connects ?? 0;
  }

  openStream(path: string, listener: StreamListener, options?: CallOptions): ClientStream {
    const open = this.#waitingCount === 0 ? this.#channel : undefined;
    if (open !== undefined) return open.openStream(path, listener, options);
    let stream: ClientStream | undefined;
    const early: ((stream: ClientStream) => void)[] = [];
    const run = (action: (stream: ClientStream) => void) =>
      void (stream === undefined ? early.push(action) : action(stream));
    this.#whenOpen(
      (channel) => {
        stream = channel.openStream(path, listener, options);
        for (const action of early.splice(0)) action(stream);
      },
      (cause) => {
        const message = `Netty RPC cannot be loaded: ${cause.message}`;
        listener.onEnd({ code: StatusCode.INTERNAL, message, metadata: {}, cause });
      },
    );
    return {
      get bufferedBytes() {
        return stream?.bufferedBytes ?? 0;
      },
      send: (message) => {
        if (stream !== undefined) return stream.send(message);
        run((loaded) => loaded.send(message));
        return true;
      },
      halfClose: () => run((loaded) => loaded.halfClose()),
      cancel: () => run((loaded) => loaded.cancel()),
      pause: () => run((loaded) => loaded.pause()),
      resume: () => run((loaded) => loaded.resume()),
    };
  }

  call(
    path: string,
    request: OutgoingMessage,
    options: CallOptions,
    callback: (status: RpcStatus, reply: Uint8Array | undefined) => void,
  ): PendingCall {
    const call = new UnaryCallListener(callback);
    call.start(this.openStream(path, call, options), request);
    return call;
  }

  resetBackoff(): void {
    this.#channel?.resetBackoff();
  }

  close(graceMs: number, done?: () => void): void {
    this.#isClosed = true;
    this.#whenOpen(
      (channel) => channel.close(graceMs, done),
      () => done?.(),
    );
  }

  #whenOpen(action: (channel: RpcChannel) => void, onFailure: (error: Error) => void): void {
    this.#waitingCount++;
    this.#opening.then(
      (channel) => {
        this.#waitingCount--;
        action(channel);
      },
      (error) => onFailure(toError(error)),
    );
  }
}

/** A server that is created when it starts to listen. */
class EarlyServer implements RpcServer {
  readonly #create: () => Promise<RpcServer>;
  readonly #services: ServiceDefinition[] = [];
  #creating: Promise<RpcServer> | undefined;
  #server: RpcServer | undefined;

  constructor(create: () => Promise<RpcServer>) {
    this.#create = create;
  }

  get address(): RpcServer['address'] {
    if (this.#server === undefined) throw new InvalidArgumentError('the server is not listening');
    return this.#server.address;
  }

  addService(service: ServiceDefinition): void {
    if (this.#server === undefined) this.#services.push(service);
    else this.#server.addService(service);
  }

  async listen(): Promise<void> {
    this.#creating ??= this.#create();
    this.#server = await this.#creating;
    for (const service of this.#services.splice(0)) this.#server.addService(service);
    await this.#server.listen();
  }

  async close(graceMs: number): Promise<void> {
    this.#creating ??= this.#create();
    // A failure to load is reported to the caller of `listen`.
    const [created] = await Promise.allSettled([this.#creating]);
    if (created.status === 'fulfilled') await created.value.close(graceMs);
  }
}

/** Netty RPC, whose code is loaded on first use so that programs on gRPC do not pay for it. */
export class LazyNettyTransport implements RpcTransport {
  readonly #options: NettyTransportOptions;
  #loading: Promise<RpcTransport> | undefined;
  #transport: RpcTransport | undefined;

  constructor(options: NettyTransportOptions) {
    this.#options = options;
  }

  createChannel(target: string, options: ChannelOptions): RpcChannel {
    if (this.#transport !== undefined) return this.#transport.createChannel(target, options);
    refuseTls(options.tls);
    parseAddress(target);
    const opening = this.#load().then((transport) => transport.createChannel(target, options));
    return new EarlyChannel(target, opening);
  }

  createServer(options: ServerOptions): RpcServer {
    refuseTls(options.tls);
    return new EarlyServer(async () => (await this.#load()).createServer(options));
  }

  #load(): Promise<RpcTransport> {
    this.#loading ??= import('./transport.js').then(({ NettyTransport }) => {
      this.#transport = new NettyTransport(this.#options);
      return this.#transport;
    });
    return this.#loading;
  }
}
