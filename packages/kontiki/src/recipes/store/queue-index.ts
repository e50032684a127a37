import type { ItemTree } from './item-tree.js';
import { BTree, compareKeys, firstOf } from './sorted-tree.js';

const QUEUE_KEY = /^(queues\/[^/]+\/)(?:messages|claims)\//;
const QUEUE_PREFIX = /^queues\/[^/]+\/$/;

/** Whether this is the key prefix of one queue. */
export function isQueuePrefix(prefix: string): boolean {
  return QUEUE_PREFIX.test(prefix);
}

/** The key of the item that marks a message of the queue as taken. */
export function claimKeyOf(queue: string, messageKey: string): string {
  return `${queue}claims/${messageKey.slice(`${queue}messages/`.length)}`;
}

/**
 * The messages that nobody has claimed, in send order. It is derived from the items, so it holds
 * whichever client wrote them, and is not part of a snapshot.
 */
export class QueueIndex {
  /** Called with the prefix of a queue when one of its messages becomes free. */
  onFree: ((queue: string) => void) | undefined;
  readonly #items: Pick<ItemTree, 'has'>;
  readonly #free = new BTree<string, undefined>(undefined, compareKeys);
  /** On the leader: the messages whose claims are logged but not applied yet. */
  readonly #reserved = new Set<string>();

  constructor(items: Pick<ItemTree, 'has'>) {
    this.#items = items;
  }

  /** Must be called after the item at `key` was created or deleted. */
  update(key: string): void {
    const match = QUEUE_KEY.exec(key);
    const queue = match?.[1];
    if (match === null || queue === undefined) return;
    const isMessage = key.startsWith('messages/', queue.length);
    const message = isMessage ? key : `${queue}messages/${key.slice(match[0].length)}`;
    const isFree =
      this.#items.has(message) &&
      !this.#items.has(claimKeyOf(queue, message)) &&
      !this.#reserved.has(message);
    if (!isFree) this.#free.delete(message);
    else if (this.#free.set(message, undefined)) this.onFree?.(queue);
  }

  /** The keys of the oldest free messages. */
  oldest(queue: string, limit: number): string[] {
    const messages = `${queue}messages/`;
    return firstOf(this.#free.keys(messages), limit, (key) => key.startsWith(messages));
  }

  reserve(message: string): void {
    this.#reserved.add(message);
    this.#free.delete(message);
  }

  unreserve(message: string): void {
    if (this.#reserved.delete(message)) this.update(message);
  }
}
