import { toError } from '../../common/errors.js';

interface Waiting {
  ready: boolean;
  error: Error | undefined;
  readonly next: (error: Error | undefined) => void;
}

/**
 * Keeps each client's writes in order when `startTransaction` is asynchronous: starts may overlap,
 * but the subsequent steps run in submission order.
 */
export class StartOrder {
  readonly #queues = new Map<string, Waiting[]>();

  /** True if the client has no waiting write. */
  isFree(client: string): boolean {
    return !this.#queues.has(client);
  }

  /** Calls `next` once `started` has settled and the client's earlier callbacks have run. */
  add(client: string, started: Promise<void>, next: (error: Error | undefined) => void): void {
    const waiting: Waiting = { ready: false, error: undefined, next };
    const queue = this.#queues.get(client);
    if (queue === undefined) this.#queues.set(client, [waiting]);
    else queue.push(waiting);
    const settled = (error: Error | undefined) => {
      waiting.ready = true;
      waiting.error = error;
      this.#release(client);
    };
    started.then(
      () => settled(undefined),
      (error) => settled(toError(error)),
    );
  }

  #release(client: string): void {
    const queue = this.#queues.get(client);
    while (queue?.[0]?.ready) {
      const first = queue.shift();
      if (queue.length === 0) this.#queues.delete(client);
      first?.next(first.error);
    }
  }
}
