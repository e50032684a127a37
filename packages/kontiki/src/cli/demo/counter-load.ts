import type { RaftClient } from '../../client/index.js';
import { decodeCounterValue, INCREMENT } from '../../examples/counter/index.js';
import { CliError } from '../cli-error.js';

/**
 * Increments a counter with ordered, pipelined requests until stopped. As the only writer, it must
 * get n in reply to the n-th increment; anything else means a lost or duplicated write.
 */
export class CounterLoad {
  readonly #client: RaftClient;
  readonly #inFlight: number;
  #sent = 0;
  #acknowledged = 0;
  #isStopping = false;
  #running: Promise<void> | undefined;
  /** Called for every reply, with the id of the server that sent it. */
  onAcknowledged: (serverId: string) => void = () => undefined;

  constructor(client: RaftClient, inFlight: number) {
    this.#client = client;
    this.#inFlight = inFlight;
  }

  get acknowledged(): number {
    return this.#acknowledged;
  }

  start(): void {
    const workers = Array.from({ length: this.#inFlight }, () => this.#worker());
    this.#running = Promise.all(workers).then(() => undefined);
    this.#running.catch(() => undefined);
  }

  /** Stops sending and waits for the pending replies. Rejects with the first failure. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    await this.#running;
  }

  /** Rejects with the first failure; otherwise stays pending until `stop`. */
  get failed(): Promise<void> {
    return this.#running ?? Promise.resolve();
  }

  async #worker(): Promise<void> {
    while (!this.#isStopping) {
      const expected = ++this.#sent;
      const reply = await this.#client.async().send(INCREMENT);
      const value = decodeCounterValue(reply.message);
      if (value !== expected) {
        throw new CliError(`increment ${expected} returned ${value}`);
      }
      this.#acknowledged++;
      this.onAcknowledged(reply.serverId);
    }
  }
}
