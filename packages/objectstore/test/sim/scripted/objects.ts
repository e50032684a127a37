import assert from 'node:assert/strict';
import type { ObjectStore } from '#src/index.js';
import type { Run } from '../run.js';

export const BUCKET = 'data';
/** With the sizes of `settings.ts`, one block in a pack. */
export const SMALL = 2000;
/** With the sizes of `settings.ts`, one block in a file of its own. */
export const LARGE = 265_000;

/** What the store must hold. The invariants know the bytes of these objects. */
export class Objects {
  readonly bodies = new Map<string, Buffer>();
  readonly #run: Run;
  readonly #store: () => ObjectStore;

  constructor(run: Run, store: () => ObjectStore) {
    this.#run = run;
    this.#store = store;
  }

  get totalBytes(): number {
    return [...this.bodies.values()].reduce((sum, { length }) => sum + length, 0);
  }

  /** The object may get a few more bytes, because the ledger tells objects by their sizes. */
  async put(key: string, sizeBytes: number): Promise<void> {
    const { bytes } = this.#run.ledger.newContent([sizeBytes]);
    await this.#store().put(BUCKET, key, bytes);
    this.bodies.set(key, bytes);
  }

  /** Writes small and large objects in turn, as `prefix0`, `prefix1` and so on. */
  async fill(prefix: string, count = 2): Promise<void> {
    await this.#store().createBucket(BUCKET, { ifMissing: true });
    for (let n = 0; n < count; n++) await this.put(prefix + n, n % 2 === 0 ? SMALL : LARGE);
  }

  /** No longer expects the keys with this prefix, and returns them. */
  forget(prefix: string): string[] {
    const keys = [...this.bodies.keys()].filter((key) => key.startsWith(prefix));
    for (const key of keys) this.bodies.delete(key);
    return keys;
  }

  async delete(prefix: string): Promise<void> {
    for (const key of this.forget(prefix)) {
      assert.equal(await this.#store().delete(BUCKET, key), true, key);
    }
  }

  async list(store = this.#store()): Promise<string[]> {
    const keys: string[] = [];
    for await (const { key } of store.list(BUCKET)) keys.push(key);
    return keys;
  }

  /** The bucket has exactly these objects. The default client is the operator's. */
  async verify(store = this.#store()): Promise<void> {
    assert.deepEqual(await this.list(store), [...this.bodies.keys()].sort());
    for (const [key, body] of this.bodies) {
      assert.ok(body.equals(await store.getBytes(BUCKET, key)), key);
    }
  }
}
