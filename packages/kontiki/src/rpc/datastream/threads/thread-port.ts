import { messageOf } from '../../../common/errors.js';
import type { Logger } from '../../../common/logger.js';
import type { Timer, Timers } from '../../../common/runtime.js';
import type { PacketServer } from '../types.js';
import type { ThreadListener } from './stream-ends.js';

/** The delay before another thread replaces a dead one; doubles after each failure. */
const FIRST_PAUSE_MS = 100;
const LONGEST_PAUSE_MS = 10_000;

export interface ThreadPortOptions {
  readonly timers: Pick<Timers, 'schedule'>;
  readonly logger: Logger;
  /** Has a new thread bind the port, or listen with a copy of the socket `copyOf`. */
  listen(port: number, copyOf: number | undefined): Promise<ThreadListener>;
}

/** A data stream port that threads serve. One that dies is replaced. */
export class ThreadPort implements PacketServer {
  readonly address: PacketServer['address'];
  readonly #options: ThreadPortOptions;
  readonly #listeners = new Set<ThreadListener>();
  readonly #timers = new Set<Timer>();
  /** Serializes replacements: the first binds the port, and later ones share its socket. */
  #replacing: Promise<void> = Promise.resolve();
  #isClosed = false;

  private constructor(options: ThreadPortOptions, first: ThreadListener) {
    this.#options = options;
    this.address = first.address;
    this.#keep(first);
  }

  /** Rejects with ListenError if no thread can listen. */
  static async open(port: number, count: number, options: ThreadPortOptions): Promise<ThreadPort> {
    const opened = new ThreadPort(options, await options.listen(port, undefined));
    for (let n = 1; n < count; n++) {
      try {
        await opened.#add();
      } catch (error) {
        // Copying a socket needs a child process, which may be forbidden or exceed a limit.
        const text = `only ${n} of ${count} threads serve port ${opened.address.port}`;
        options.logger.log('warn', `${text}: ${messageOf(error)}`);
        break;
      }
    }
    return opened;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    for (const timer of this.#timers) timer.cancel();
    await this.#replacing;
    await Promise.all([...this.#listeners].map((listener) => listener.close()));
  }

  async #add(): Promise<void> {
    const [other] = this.#listeners;
    this.#keep(await this.#options.listen(this.address.port, other?.descriptor));
  }

  #keep(listener: ThreadListener): void {
    this.#listeners.add(listener);
    void listener.ended.then(() => {
      this.#listeners.delete(listener);
      this.#replace(FIRST_PAUSE_MS);
    });
  }

  #replace(pauseMs: number): void {
    if (this.#isClosed) return;
    const timer = this.#options.timers.schedule(pauseMs, () => {
      this.#timers.delete(timer);
      this.#replacing = this.#replacing.then(() => this.#listenAgain(pauseMs));
    });
    this.#timers.add(timer);
  }

  async #listenAgain(pauseMs: number): Promise<void> {
    if (this.#isClosed) return;
    const { logger } = this.#options;
    try {
      await this.#add();
      logger.log('warn', `listening on port ${this.address.port} again`);
    } catch (error) {
      logger.log('error', `cannot listen on port ${this.address.port} again`, { error });
      this.#replace(Math.min(2 * pauseMs, LONGEST_PAUSE_MS));
    }
  }
}
