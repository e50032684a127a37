import type { RpcChannel } from '../../transport.js';

/** A channel that can start over with new connections, which resolves its host name again. */
export class ReplaceableChannel implements RpcChannel {
  readonly #open: () => RpcChannel;
  #channel: RpcChannel;
  #earlierConnects = 0;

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

  get load(): RpcChannel['load'] {
    return this.#channel.load;
  }

  /** Replaces the connections, which aborts open streams and calls. Does nothing after `close`. */
  replace(): void {
    const old = this.#channel;
    if (old.state === 'closed') return;
    this.#earlierConnects = this.connects;
    this.#channel = this.#open();
    old.close(0);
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
    this.#channel.close(graceMs, done);
  }
}
