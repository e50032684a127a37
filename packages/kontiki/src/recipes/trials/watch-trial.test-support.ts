import assert from 'node:assert/strict';
import type { StoreClient } from '../index.js';
import { pause } from './pause.test-support.js';
import type { Trial } from './trial.test-support.js';

const PREFIX = 'watched/';
const END = `${PREFIX}end`;
const KEYS = 5;
const PAUSE_MS = 200;

/** All changes up to the end marker, one line each. */
async function readAll(store: StoreClient): Promise<string[]> {
  const lines: string[] = [];
  for await (const { kind, key, revision, item } of store.watch(PREFIX, {
    prefix: true,
    after: 0,
  })) {
    if (key === END) break;
    lines.push(`${revision} ${kind} ${key} ${item?.text() ?? ''}`);
  }
  return lines;
}

/** A watch reports every acknowledged write once and in order, whatever happens to the servers. */
export class WatchTrial implements Trial {
  readonly #written: string[] = [];
  readonly #watching: Promise<string[]>;

  /** `watcher` watches throughout the trial. */
  constructor(watcher: StoreClient) {
    this.#watching = readAll(watcher);
  }

  get count(): number {
    return this.#written.length;
  }

  async play(store: StoreClient, isOver: () => boolean): Promise<void> {
    const { random } = store.runtime;
    while (!isOver()) {
      const key = `${PREFIX}${random.nextUint32() % KEYS}`;
      const value = String(random.nextUint32());
      const { revision } = await store.put(key, value);
      this.#written.push(`${revision} put ${key} ${value}`);
      if (random.nextUint32() % 4 === 0) await store.delete(key);
      await pause(store.runtime, PAUSE_MS);
    }
  }

  async judge(store: StoreClient): Promise<void> {
    await store.put(END, '');
    const seen = await this.#watching;
    assert.deepEqual(seen, await readAll(store), 'not what the store remembers');
    const known = new Set(seen);
    assert.equal(known.size, seen.length, 'a change was reported twice');
    const missed = this.#written.filter((line) => !known.has(line));
    assert.deepEqual(missed, [], 'the watch missed some');
  }
}
