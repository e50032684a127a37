import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Updater } from '../apply/updater.js';
import type { SnapshotsDependencies } from './take.js';
import { Snapshots } from './take.js';

/** A division with automatic snapshots, whose state machine may produce none. */
class Fixture {
  applied = 0;
  taken = 0;
  /** The number of purge calls. */
  purges = 0;
  /** Index of the newest snapshot. */
  latest = -1;
  takeSnapshot: () => unknown = () => -1;
  cleanup: () => void = () => undefined;
  /** The indices of the persisted configurations. */
  kept: number[] = [];
  persist: (index: number) => Promise<void> = async (index) => void this.kept.push(index);
  readonly snapshots: Snapshots;

  constructor(threshold: number) {
    const applied = () => ({ term: 1, index: this.applied });
    const parts = {
      config: { snapshot: { autoTrigger: true, autoTriggerThreshold: threshold } },
      stateMachine: {
        get lastAppliedTermIndex() {
          return applied();
        },
        takeSnapshot: () => {
          this.taken++;
          return this.takeSnapshot();
        },
        getLatestSnapshot: () => ({ termIndex: { term: 1, index: this.latest } }),
        cleanupOldSnapshots: () => this.cleanup(),
      },
      calls: { run: async (_what: string, call: () => unknown) => call() },
      engine: {
        termAt: () => 1,
        lastIndex: 1_000_000,
        configuration: { index: 0 },
        configurationUpTo: (index: number) => ({ index: Math.min(index, 7) }),
      },
      storage: { persistConfiguration: (kept: { index: number }) => this.persist(kept.index) },
      retryCacheStore: { save: async () => undefined, saved: async () => undefined },
      meter: { stateMachine: { takeSnapshot: { record: () => undefined } } },
      logger: { log: () => undefined },
      nowMs: () => 0,
      submit: () => ++this.purges > 0,
    };
    const updater = {
      appliedIndex: 1_000_000,
      exclusive: (job: () => Promise<void>) => void job(),
    };
    this.snapshots = new Snapshots(
      parts as unknown as SnapshotsDependencies,
      updater as unknown as Updater,
      -1,
      () => false,
    );
  }

  /** Makes every later snapshot attempt succeed. */
  takeAll(): void {
    this.takeSnapshot = () => {
      this.latest = this.applied;
      return this.latest;
    };
  }

  /** Applies entries one by one. Returns the number of snapshot attempts. */
  async applyTo(index: number): Promise<number> {
    const before = this.taken;
    while (this.applied < index) {
      this.applied++;
      await this.look();
    }
    return this.taken - before;
  }

  /** Runs a few steps, each of which may start a snapshot. */
  async look(): Promise<void> {
    for (let turn = 0; turn < 3; turn++) {
      this.snapshots.update(0);
      await this.snapshots.settled();
    }
  }
}

test('a state machine that produces no snapshot is not asked constantly', async () => {
  const f = new Fixture(800);
  assert.equal(await f.applyTo(798), 0);
  assert.equal(await f.applyTo(799), 1);
  f.takeSnapshot = () => {
    throw new Error('no space left');
  };
  assert.equal(await f.applyTo(898), 0);
  assert.equal(await f.applyTo(1_098), 2, 'it is tried again from time to time');
  f.takeAll();
  assert.equal(await f.applyTo(1_099), 1);
  assert.equal(await f.applyTo(1_898), 0);
  assert.equal(await f.applyTo(1_899), 1);
});

test('a failure to delete old snapshots does not prevent the purge', async () => {
  const f = new Fixture(10);
  f.takeAll();
  f.cleanup = () => {
    throw new Error('EIO');
  };
  await f.applyTo(9);
  assert.equal(f.purges, 1);
});

test('the log is purged only after the covered configuration is persisted', async () => {
  const f = new Fixture(10);
  f.takeAll();
  f.persist = () => Promise.reject(new Error('no space left'));
  await f.applyTo(9);
  assert.deepEqual([f.taken, f.purges], [1, 0]);
  f.persist = async (index) => void f.kept.push(index);
  await f.applyTo(19);
  assert.deepEqual([f.kept, f.purges], [[7], 1]);
});

test('an index without a snapshot does not purge the log', async () => {
  const f = new Fixture(10);
  for (const answer of [undefined, Number.NaN, 9.5, 9]) {
    f.takeSnapshot = () => answer;
    await f.applyTo(f.applied + 10);
  }
  assert.ok(f.taken >= 4);
  assert.equal(f.purges, 0);
});
