import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { LogEntry } from '../../proto/wire/types.js';
import { entryOf, TestLog } from '../log.test-support.js';
import { MemoryFileSystem, seededRandom } from '../memory-file-system.test-support.js';
import type { LogDataStore, RaftLogConfig } from '../types.js';

const turn = () => new Promise<void>((resolve) => setImmediate(resolve));

/** Some writes are slow, and some finish only when their entry is truncated. */
class SlowDataStore implements LogDataStore {
  readonly #random: () => number;
  readonly #pending = new Map<LogEntry, (error: Error) => void>();
  /** What a restart would find, by index. */
  data = new Map<number, LogEntry>();
  /** The first entry whose write never finishes by itself. */
  stuckIndex = Number.POSITIVE_INFINITY;

  constructor(random: () => number) {
    this.#random = random;
  }

  write(entry: LogEntry): Promise<void> {
    const isStuck = entry.index >= this.stuckIndex;
    return new Promise((resolve, reject) => {
      this.#pending.set(entry, reject);
      if (!isStuck) void this.#finish(entry, Math.floor(this.#random() * 3)).then(resolve);
    });
  }

  async #finish(entry: LogEntry, turns: number): Promise<void> {
    for (let i = 0; i < turns; i++) await turn();
    if (this.#pending.delete(entry)) this.data.set(entry.index, entry);
  }

  async read(entry: LogEntry): Promise<Uint8Array> {
    return this.data.get(entry.index)?.data ?? new Uint8Array(0);
  }

  async link(): Promise<void> {}

  async flush(): Promise<void> {}

  async truncate(index: number): Promise<void> {
    for (const [entry, giveUp] of this.#pending) {
      if (entry.index < index) continue;
      this.#pending.delete(entry);
      giveUp(new Error(`the data of entry ${entry.index} is cut`));
    }
    this.data = new Map([...this.data].filter(([at]) => at < index));
  }
}

/**
 * A log whose tail is replaced repeatedly, and the state that a crash at any moment would leave.
 */
class Run {
  readonly #random: () => number;
  readonly #fs = new MemoryFileSystem();
  readonly #store: SlowDataStore;
  readonly ends: { readonly fs: MemoryFileSystem; readonly data: SlowDataStore['data'] }[] = [];
  #term = 1;
  #generation = 0;

  constructor(seed: number) {
    this.#random = seededRandom(seed);
    this.#store = new SlowDataStore(this.#random);
  }

  async run(config: Partial<RaftLogConfig>): Promise<void> {
    const dataStore = this.#store;
    const test = await TestLog.open('/s', { fs: this.#fs, config, dataStore });
    this.#fs.fault = () => {
      const data = new Map(this.#store.data);
      const end = this.#random();
      if (end < 0.15) this.ends.push({ fs: this.#fs.afterKill(), data });
      else if (end < 0.3) this.ends.push({ fs: this.#fs.afterPowerCut(this.#random), data });
      return undefined;
    };
    for (let step = 0; step < 12; step++) {
      const start = test.log.lastIndex + 1;
      const isStuck = this.#random() < 0.5;
      if (isStuck) this.#store.stuckIndex = start + this.#below(4);
      for (let count = this.#below(8); count >= 0; count--) this.#append(test);
      for (let turns = this.#below(6); turns > 0; turns--) await turn();
      const { lastIndex } = test.log;
      if (isStuck || this.#random() < 0.5) {
        const first = Math.min(lastIndex, isStuck ? this.#store.stuckIndex : lastIndex);
        // The second truncation removes more, while the first may still be pending.
        for (const index of [first, Math.max(0, first - this.#below(5))]) {
          test.log.truncate(index, ++this.#generation);
          this.#term++;
          this.#store.stuckIndex = Number.POSITIVE_INFINITY;
          if (this.#random() < 0.5) this.#append(test);
        }
      }
    }
    await test.log.settled();
    assert.deepEqual(test.failures, []);
    assert.equal(test.log.flushIndex, test.log.lastIndex);
    await test.entries(true);
    await test.log.close();
  }

  #below(count: number): number {
    return Math.floor(this.#random() * count);
  }

  #append({ log }: TestLog): void {
    if (this.#random() < 0.1) this.#term++;
    const data = this.#random() < 0.7 ? new Uint8Array(50).fill(this.#term) : undefined;
    log.append([entryOf(this.#term, log.lastIndex + 1, 20, data)], this.#generation);
  }
}

test('a crash leaves a log that opens, and no entry without its data', async () => {
  let found = 0;
  for (let seed = 1; seed <= 60; seed++) {
    const run = new Run(seed);
    await run.run({ segmentSizeMaxBytes: 400, asyncFlushEnabled: seed % 3 === 0 });
    for (const { fs, data } of run.ends) {
      const { log } = await TestLog.open('/s', { fs });
      for (let index = log.startIndex; index <= log.lastIndex; index++) {
        const [entry] = await log.read(index, index, { maxBytes: 1, maxCount: 1, withData: false });
        if (entry?.hasData !== true) continue;
        found++;
        assert.equal(data.get(index)?.term, entry.term, `seed ${seed}: the data of ${index}`);
      }
    }
  }
  assert.ok(found > 1000, `${found} entries with data`);
});
