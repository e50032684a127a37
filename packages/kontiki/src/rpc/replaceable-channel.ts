import type { RpcChannel, TlsOptions } from './transport.js';

/** How long the streams and calls on a retired connection may continue. */
const RETIRED_MS = 3_600_000;

/**
 * A channel that can start over with new connections, which resolves its host name again. An open
 * connection may lead to the wrong server, or a firewall may have forgotten it. Neither ends it.
 */
export class ReplaceableChannel implements RpcChannel {
  readonly #open: () => RpcChannel;
  readonly #retired = new Set<RpcChannel>();
  #channel: RpcChannel;
  #earlierConnects = 0;
  #generation = 0;

  constructor(open: () => RpcChannel) {
    this.#open = open;
    this.#channel = open();
  }

  get target(): string {
    return this.#channel.target;
  }

  get state(): RpcChannel['state'] {
    return this.#channel.state;
  }

  get connects(): number {
    return this.#earlierConnects + (this.#channel.connects ?? 0);
  }

  /** Counts the replacements, so that many failures on one connection cause only one. */
  get generation(): number {
    return this.#generation;
  }

  get load(): RpcChannel['load'] {
    return this.#channel.load;
  }

  /** Replaces the connections, which aborts open streams and calls. Does nothing after `close`. */
  replace(): void {
    if (this.state === 'closed') return;
    for (const channel of this.#retired) channel.close(0);
    this.#startOver(0);
  }

  /** As `replace`, but open streams and calls may finish on their connections. */
  retire(): void {
    this.#startOver(RETIRED_MS);
  }

  giveUpStreams(): void {
    if (this.state !== 'closed') this.#channel.giveUpStreams?.();
  }

  #startOver(graceMs: number): void {
    const old = this.#channel;
    if (old.state === 'closed') return;
    this.#earlierConnects = this.connects;
    this.#generation++;
    this.#channel = this.#open();
    this.#retired.add(old);
    old.close(graceMs, () => this.#retired.delete(old));
  }

  updateTls(tls: TlsOptions): void {
    for (const channel of [this.#channel, ...this.#retired]) channel.updateTls?.(tls);
  }

  openStream(...args: Parameters<RpcChannel['openStream']>): ReturnType<RpcChannel['openStream']> {
    return this.#channel.openStream(...args);
  }

  call(...args: Parameters<RpcChannel['call']>): ReturnType<RpcChannel['call']> {
    return this.#channel.call(...args);
  }

  resetBackoff(): void {
    this.#channel.resetBackoff();
  }

  close(graceMs: number, done?: () => void): void {
    let open = 1 + this.#retired.size;
    const onClosed = (): void => {
      if (--open === 0) done?.();
    };
    for (const channel of [this.#channel, ...this.#retired]) channel.close(graceMs, onClosed);
  }
}
