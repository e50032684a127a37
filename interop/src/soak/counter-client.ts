import { setTimeout as sleep } from 'node:timers/promises';
import type { LabClient } from '../clients.js';
import type { CounterOperation } from './counter-history.js';

const READS = 0.4;
const PAUSE_MS = 20;

/** Increments and reads the counter sequentially, and records the history. */
export class CounterClient {
  readonly history: CounterOperation[] = [];
  readonly #client: LabClient;
  readonly #name: string;
  readonly #servers: () => readonly string[];
  readonly #random: () => number;
  readonly #done: Promise<void>;
  #stopped = false;

  /** `servers` may be asked for reads, besides the leader. */
  constructor(
    client: LabClient,
    name: string,
    servers: () => readonly string[],
    random: () => number,
  ) {
    this.#client = client;
    this.#name = name;
    this.#servers = servers;
    this.#random = random;
    this.#done = this.#run();
  }

  stop(): Promise<void> {
    this.#stopped = true;
    return this.#done;
  }

  async #run(): Promise<void> {
    while (!this.#stopped) {
      const kind = this.#random() < READS ? 'read' : 'increment';
      const invokedMs = performance.now();
      const value = await this.#call(kind);
      const returnedMs = value === undefined ? Number.POSITIVE_INFINITY : performance.now();
      this.history.push({ kind, client: this.#name, invokedMs, returnedMs, value });
      await sleep(PAUSE_MS);
    }
  }

  /** Undefined when the outcome is unknown. */
  async #call(kind: CounterOperation['kind']): Promise<number | undefined> {
    try {
      if (kind === 'increment') {
        return Number((await this.#client.call('send', { text: 'INCREMENT' })).text);
      }
      const servers = this.#servers();
      const server = servers[Math.floor(this.#random() * 2 * servers.length)];
      const where = server === undefined ? {} : { server };
      return Number((await this.#client.call('read', { text: 'GET', ...where })).text);
    } catch {
      // The member was killed, paused or deposed, so the call's result is unknown.
      return undefined;
    }
  }
}
