import assert from 'node:assert/strict';
import { DeliveryLostError, LeaseLostError, type StoreClient } from '../index.js';
import { pause } from './pause.test-support.js';
import type { Trial } from './trial.test-support.js';

const TTL_MS = 1_500;
const WORK_MS = 400;

/** Every sent message is eventually delivered, and acknowledged at most once. */
export class QueueTrial implements Trial {
  readonly #sent = new Set<string>();
  readonly #delivered = new Set<string>();
  readonly #done: string[] = [];

  get count(): number {
    return this.#done.length;
  }

  async play(store: StoreClient, isOver: () => boolean): Promise<void> {
    while (!isOver()) {
      const message = String(store.runtime.random.nextUint32());
      await store.queue('jobs').send(message);
      this.#sent.add(message);
      await this.#work(store);
    }
  }

  async judge(store: StoreClient): Promise<void> {
    while ((await store.list('queues/jobs/messages/', { limit: 1 })).items.length > 0) {
      await this.#work(store);
    }
    assert.equal(new Set(this.#done).size, this.#done.length, 'a message was done twice');
    const lost = [...this.#sent].filter((message) => !this.#delivered.has(message));
    assert.deepEqual(lost, [], 'messages were lost');
  }

  /** Receives one message, and randomly releases or acknowledges it. */
  async #work(store: StoreClient): Promise<void> {
    const consumer = store.queue('jobs').consumer({ ttlMs: TTL_MS });
    try {
      const delivery = await consumer.receive();
      const message = Buffer.from(delivery.value).toString();
      this.#delivered.add(message);
      await pause(store.runtime, WORK_MS);
      if (store.runtime.random.nextUint32() % 4 === 0) await delivery.release();
      else {
        await delivery.acknowledge();
        this.#done.push(message);
      }
      await consumer.close();
    } catch (error) {
      const isLost = error instanceof DeliveryLostError || error instanceof LeaseLostError;
      if (!isLost) throw error;
    }
  }
}
