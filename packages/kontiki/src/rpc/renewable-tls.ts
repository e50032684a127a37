import { InvalidArgumentError } from '../common/errors.js';
import type { NamedSlots } from './tls/slots.js';
import type {
  ChannelOptions,
  RpcChannel,
  RpcServer,
  RpcTransport,
  ServerOptions,
  TlsOptions,
} from './transport.js';

/** The channels and servers created with one TLS slot, and their current certificates. */
interface Slot {
  current: TlsOptions;
  readonly channels: Set<RpcChannel>;
  readonly servers: Set<RpcServer>;
}

/** A transport whose channels and servers can get new certificates while they are open. */
export class RenewableTls implements RpcTransport {
  readonly #transport: RpcTransport;
  readonly #slots = new Map<TlsOptions, Slot>();

  constructor(transport: RpcTransport) {
    this.#transport = transport;
  }

  createChannel(target: string, options: ChannelOptions): RpcChannel {
    const slot = this.#slotOf(options.tls);
    const channel = this.#transport.createChannel(target, { ...options, tls: slot?.current });
    if (slot === undefined) return channel;
    slot.channels.add(channel);
    // A closed channel keeps its connections for the grace period, and revocations must reach them.
    const close = channel.close.bind(channel);
    channel.close = (graceMs, done) =>
      close(graceMs, () => {
        slot.channels.delete(channel);
        done?.();
      });
    return channel;
  }

  createServer(options: ServerOptions): RpcServer {
    const slot = this.#slotOf(options.tls);
    const server = this.#transport.createServer({ ...options, tls: slot?.current });
    slot?.servers.add(server);
    return server;
  }

  /**
   * Switches all current and future users of each slot in `initial` to the same slot in `next`, for
   * new connections. A slot missing from `next` is unchanged. Throws InvalidArgumentError for a
   * slot missing from `initial`, and TlsConfigurationError for an unusable slot, which is not
   * applied.
   */
  update(initial: NamedSlots, next: NamedSlots): void {
    for (const name of ['default', 'server', 'client', 'admin'] as const) {
      const tls = next[name];
      if (tls === undefined) continue;
      const slot = this.#slotOf(initial[name]);
      if (slot === undefined) throw new InvalidArgumentError(`there is no TLS slot ${name}`);
      const ends = [...slot.channels, ...slot.servers];
      try {
        for (const end of ends) end.updateTls?.(tls);
      } catch (error) {
        // Roll back: a server has stricter requirements for a slot than a channel has.
        for (const end of ends) end.updateTls?.(slot.current);
        throw error;
      }
      slot.current = tls;
    }
  }

  #slotOf(tls: TlsOptions | undefined): Slot | undefined {
    if (tls === undefined) return undefined;
    let slot = this.#slots.get(tls);
    if (slot === undefined) {
      slot = { current: tls, channels: new Set(), servers: new Set() };
      this.#slots.set(tls, slot);
    }
    return slot;
  }
}
