import assert from 'node:assert/strict';
import { type HeldLock, LeaseLostError, type StoreClient } from '../index.js';
import { pause } from './pause.test-support.js';
import type { Trial } from './trial.test-support.js';

const TTL_MS = 1_500;
const HOLD_MS = 400;

/** A lock has one holder at a time, and each holder a larger token than those before. */
export class LockTrial implements Trial {
  readonly #locks: HeldLock[] = [];

  get count(): number {
    return this.#locks.length;
  }

  async play(store: StoreClient, isOver: () => boolean): Promise<void> {
    while (!isOver()) {
      try {
        const lock = await store.lock('job', { ttlMs: TTL_MS });
        this.#take(lock);
        await pause(store.runtime, HOLD_MS);
        if (lock.isHeld) await lock.release();
      } catch (error) {
        // An outage lasted longer than the TTL.
        if (!(error instanceof LeaseLostError)) throw error;
      }
    }
  }

  async judge(store: StoreClient): Promise<void> {
    const lock = await store.lock('job', { ttlMs: TTL_MS });
    this.#take(lock);
    await lock.release();
  }

  #take(lock: HeldLock): void {
    // After a pause, the lock may already be lost when it is returned.
    if (!lock.isHeld) return;
    const others = this.#locks.filter(({ isHeld }) => isHeld).map(({ token }) => token);
    assert.deepEqual(others, [], `${lock.token} has the lock, and others have it, too`);
    const last = this.#locks.at(-1)?.token ?? 0;
    assert.ok(lock.token > last, `the token ${lock.token} comes after ${last}`);
    this.#locks.push(lock);
  }
}
