import { AbortableDeferred } from '../client/abortable-deferred.js';
import { toError } from '../common/errors.js';
import { MAX_OPERATIONS } from './store/check-command.js';
import { isUnknownToServer } from './store-channel.js';
import type { StoreClient } from './store-client.js';

/** How long a server of an earlier release is not asked again for what it does not know. */
const UNSUPPORTED_MS = 10_000;
const ABANDONED = new Error('no consumer waits any more');

/** Says that the consumer has tried to claim the message for which it was woken. */
type Tried = () => void;

/**
 * The consumers of one client that wait for messages. Those of one queue share a long poll, and
 * only as many are woken as there are messages.
 */
export class IdleConsumers {
  readonly #store: Pick<StoreClient, 'read' | 'runtime' | 'watchMs'>;
  readonly #queues = new Map<string, Waiting>();
  #unsupportedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(store: Pick<StoreClient, 'read' | 'runtime' | 'watchMs'>) {
    this.#store = store;
  }

  /** False for a while after a server has rejected a claim or a wait as unknown. */
  get areClaimsSupported(): boolean {
    return this.#store.runtime.clock.nowMs() >= this.#unsupportedUntilMs;
  }

  /** Records the error if it says that the server is of an earlier release; otherwise throws it. */
  expectUnsupported(error: unknown): void {
    if (!isUnknownToServer(error)) throw error;
    this.#unsupportedUntilMs = this.#store.runtime.clock.nowMs() + UNSUPPORTED_MS;
  }

  /** Waits until there is a free message for the caller, which must then call the result. */
  wait(queue: string, signal: AbortSignal): Promise<Tried> {
    const known = this.#queues.get(queue);
    const waiting: Waiting = known ?? { consumers: new Set(), poll: undefined };
    const consumer = new AbortableDeferred<Tried>();
    waiting.consumers.add(consumer);
    consumer.listenTo(signal, () => {
      waiting.consumers.delete(consumer);
      if (waiting.consumers.size === 0) waiting.poll?.abort(ABANDONED);
    });
    if (known === undefined) void this.#run(queue, waiting);
    return consumer.promise;
  }

  async #run(queue: string, waiting: Waiting): Promise<void> {
    const { consumers } = waiting;
    this.#queues.set(queue, waiting);
    while (consumers.size > 0) {
      waiting.poll = new AbortController();
      const count = Math.min(consumers.size, MAX_OPERATIONS);
      const value = { queue, count, waitMs: this.#store.watchMs };
      try {
        const { signal } = waiting.poll;
        const { available } = await this.#store.read({ case: 'awaitMessages', value }, { signal });
        // Until their claims are made, another poll would report the same messages.
        await Promise.all(wake(consumers, available));
      } catch (error) {
        if (error === ABANDONED) continue;
        for (const consumer of consumers) consumer.reject(toError(error));
        consumers.clear();
      }
    }
    this.#queues.delete(queue);
  }
}

interface Waiting {
  /** In order of arrival. */
  readonly consumers: Set<AbortableDeferred<Tried>>;
  poll: AbortController | undefined;
}

function wake(consumers: Waiting['consumers'], count: number): Promise<void>[] {
  const tries: Promise<void>[] = [];
  for (const consumer of consumers) {
    if (tries.length === count) break;
    consumers.delete(consumer);
    tries.push(new Promise((tried) => consumer.resolve(tried)));
  }
  return tries;
}
