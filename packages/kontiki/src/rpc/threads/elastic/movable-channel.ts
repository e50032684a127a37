import type { Logger } from '../../../common/logger.js';
import type { GrpcChannel } from '../../grpc/channel.js';
import { BULK_BYTES_PER_SECOND } from '../../grpc/server-connections.js';
import type {
  CallOptions,
  ChannelLoad,
  ChannelOptions,
  ChannelState,
  ClientStream,
  RpcChannel,
  StreamListener,
  TlsOptions,
} from '../../transport.js';
import { ThreadChannel } from '../channel.js';
import type { ThreadLink } from '../thread-link.js';
import type { Flow, MovableContext, PoolMember } from './pool-member.js';

/** The longest timer of Node: a channel that was given up lets its streams finish. */
const NO_LIMIT_MS = 2 ** 31 - 1;

/** The channel that carries streams in one thread. */
interface Carrier {
  readonly channel: GrpcChannel | ThreadChannel;
  /** Undefined for the main thread. */
  readonly thread: ThreadLink | undefined;
}

/**
 * A channel whose streams run on the main thread or on one thread of the pool. A move connects from
 * the new thread first. Only then do new streams go there, and the open ones are asked to follow.
 * Unary calls, such as votes, always stay on the main thread.
 */
export class MovableChannel implements RpcChannel, PoolMember {
  readonly #home: GrpcChannel;
  readonly #context: MovableContext;
  #options: ChannelOptions;
  #current: Carrier;
  /** The carrier that is connecting, and takes over when it is connected. */
  #next: Carrier | undefined;
  /** The carriers in threads that are not closed yet, including those that were given up. */
  readonly #inThreads = new Set<Carrier>();
  /** Makes `connects` continue across a move, which is no reconnection. */
  #connectsOffset = 0;
  #hasOpenedStream = false;
  #isClosed = false;

  constructor(home: GrpcChannel, options: ChannelOptions, context: MovableContext) {
    this.#home = home;
    this.#options = options;
    this.#context = context;
    this.#current = { channel: home, thread: undefined };
  }

  get logger(): Logger {
    return this.#context.logger;
  }

  get target(): string {
    return this.#home.target;
  }

  get state(): ChannelState {
    return this.#current.channel.state;
  }

  get connects(): number {
    return this.#connectsOffset + this.#current.channel.connects;
  }

  get load(): ChannelLoad | undefined {
    const { pool } = this.#context;
    const { thread } = this.#current;
    const isSaturated = thread && pool.isSaturated(thread);
    return isSaturated === undefined ? undefined : { isSaturated, threads: pool.serving.length };
  }

  get threads(): ThreadLink[] {
    return [...this.#inThreads].flatMap(({ thread }) => thread ?? []);
  }

  openStream(path: string, listener: StreamListener, options?: CallOptions): ClientStream {
    if (!this.#hasOpenedStream && !this.#isClosed) this.#begin();
    if (this.#current.thread?.isGone === true) this.#switchTo(this.#carrierIn(undefined));
    return this.#current.channel.openStream(path, listener, options);
  }

  call(...args: Parameters<RpcChannel['call']>): ReturnType<RpcChannel['call']> {
    return this.#home.call(...args);
  }

  updateTls(tls: TlsOptions): void {
    this.#home.updateTls(tls);
    this.#options = { ...this.#options, tls };
    for (const { channel } of this.#inThreads) channel.updateTls(tls);
  }

  resetBackoff(): void {
    this.#home.resetBackoff();
    if (this.#current.channel !== this.#home) this.#current.channel.resetBackoff();
  }

  giveUpStreams(): void {
    this.#current.channel.giveUpStreams();
  }

  close(graceMs: number, done?: () => void): void {
    this.#isClosed = true;
    const channels = [this.#home, ...[...this.#inThreads].map(({ channel }) => channel)];
    let open = channels.length;
    for (const channel of channels) {
      channel.close(graceMs, () => {
        if (--open > 0) return;
        this.#context.leave(this);
        done?.();
      });
    }
  }

  flows(): Flow[] {
    const { channel, thread } = this.#current;
    const bytesPerSecond = channel.bulkBytesPerSecond;
    if (bytesPerSecond < BULK_BYTES_PER_SECOND || this.#isClosed) return [];
    return [{ thread, bytesPerSecond, costsRetry: false, moveTo: (to) => this.#prepare(to) }];
  }

  follow(): void {
    if (this.#isClosed) return;
    const next = this.#next;
    if (next !== undefined) {
      if (!this.#serves(next.thread)) this.#giveUp(next);
      else if (next.channel.isConnected) this.#switchTo(next);
      // A peer that cannot be reached has no streams to protect.
      else if (!this.#current.channel.isConnected) this.#switchTo(next);
      else next.channel.connect();
    }
    if (this.#next !== undefined || this.#serves(this.#current.thread)) return;
    if (this.#current.channel.isConnected) this.#prepare(undefined);
    else this.#switchTo(this.#carrierIn(undefined));
  }

  /** A leader's further connections exist only for bulk traffic, so they begin on a thread. */
  #begin(): void {
    const { pool } = this.#context;
    this.#hasOpenedStream = true;
    this.#context.join(this);
    const thread = this.#options.isBulk === true ? pool.leastBusy() : undefined;
    if (thread !== undefined) this.#current = this.#carrierIn(thread);
  }

  #serves(thread: ThreadLink | undefined): boolean {
    return thread === undefined || this.#context.pool.serving.includes(thread);
  }

  #prepare(thread: ThreadLink | undefined): void {
    if (this.#next !== undefined || thread === this.#current.thread) return;
    this.#next = this.#carrierIn(thread);
    this.#next.channel.connect();
  }

  #carrierIn(thread: ThreadLink | undefined): Carrier {
    if (thread === undefined) return { channel: this.#home, thread };
    const source = { isClosed: false, leastLoaded: () => thread };
    const channel = new ThreadChannel(this.target, this.#options, source, this.#context.runtime);
    const carrier = { channel, thread };
    this.#inThreads.add(carrier);
    return carrier;
  }

  #switchTo(carrier: Carrier): void {
    const old = this.#current;
    const { connects } = this;
    this.#current = carrier;
    this.#connectsOffset = connects - carrier.channel.connects;
    if (this.#next?.channel === carrier.channel) this.#next = undefined;
    this.#giveUp(old);
  }

  #giveUp(carrier: Carrier): void {
    if (this.#next === carrier) this.#next = undefined;
    carrier.channel.giveUpStreams();
    if (carrier.thread === undefined) return;
    carrier.channel.close(NO_LIMIT_MS, () => this.#inThreads.delete(carrier));
  }
}
