/** Compares snapshots, differences and restores with whole copies of a bucket's listing. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Entry, Table } from '../../db/types.js';
import { isStoreError } from '../../model/errors.js';
import type { BucketSettings } from '../../model/namespace.js';
import { type SnapshotChange, snapshotPrefix } from '../../model/snapshots.js';
import {
  allBlocks,
  localIds,
  newBucket,
  stillOm,
  type TestBucket,
  written,
} from '../fixture.test-support.js';
import type { LocalOm } from '../local-om.test-support.js';
import { type Compared, differenceOf } from '../plain-model.test-support.js';
import { EPOCHS, PLACES, SAVED, SNAPSHOT_IDS } from '../state/snapshot-tables.js';
import { COUNTED_TABLES, uncountedReferences } from './references.test-support.js';

interface Item {
  readonly id: number;
  /** All that a restore must bring back. */
  readonly facts: string;
  readonly modifiedMs: number;
  readonly blocks: readonly number[];
}
type State = ReadonlyMap<string, Item>;

const DIRECTORY = 'directory';
const NAMES = ['a', 'a.b', 'é'];
const compared = (state: State): Compared[] =>
  [...state].map(([key, item]) => ({ ...item, key, isDirectory: item.facts === DIRECTORY }));
const sorted = (list: readonly unknown[]): string[] =>
  list.map((one) => JSON.stringify(one)).sort();

class Trial {
  readonly #snapshots = new Map<string, State>();
  readonly #om: LocalOm;
  readonly #bucket: TestBucket;
  readonly #isTree: boolean;
  #seed: number;

  constructor(om: LocalOm, bucket: TestBucket, isTree: boolean, seed: number) {
    [this.#om, this.#bucket, this.#isTree, this.#seed] = [om, bucket, isTree, seed];
  }

  #below(bound: number): number {
    this.#seed = (Math.imul(this.#seed, 1664525) + 1013904223) >>> 0;
    return Math.floor((this.#seed / 2 ** 32) * bound);
  }

  #pick<One>(list: readonly One[]): One | undefined {
    return list[this.#below(list.length)];
  }

  #path(): string {
    return Array.from({ length: 1 + this.#below(3) }, () => this.#pick(NAMES)).join('/');
  }

  async step(): Promise<void> {
    const [om, { ref }, draw] = [this.#om, this.#bucket, this.#below(100)];
    const name = this.#pick([...this.#snapshots.keys()]);
    om.advance(1);
    if (draw < 74) await this.#change(name);
    else if (draw < 83 || name === undefined) {
      const state = await this.#read('');
      this.#snapshots.set((await om.call('createSnapshot', ref)).name, state);
    } else if (draw < 91) {
      await om.call('deleteSnapshot', { ...ref, name });
      this.#snapshots.delete(name);
    } else if (draw < 94) await this.#restore(name);
    else if (draw < 97) await om.call('collectGarbage', { budget: 1 + this.#below(30) });
    else await this.check();
  }

  async #change(snapshot: string | undefined): Promise<void> {
    const [om, bucket, key, draw] = [this.#om, this.#bucket, this.#path(), this.#below(20)];
    const { ref } = bucket;
    try {
      if (draw < 7)
        await bucket.put(key, { data: await written(om, ...(draw < 2 ? [1, 2] : [3])) });
      else if (draw < 10) await bucket.delete(key, { recursive: true });
      else if (draw < 15)
        await om.call('renameKey', { ...ref, key, to: this.#path(), overwrite: draw < 13 });
      else if (draw < 16) await om.call('updateKey', { ...ref, key, tags: [['t', this.#path()]] });
      else if (draw < 17) {
        const source = { ...ref, key: (snapshot ? snapshotPrefix(snapshot) : '') + this.#path() };
        await om.call('copyKey', { ...ref, key, source, owner: 'bob' });
      } else if (this.#isTree) await om.call('createDirectory', { ...ref, key, owner: 'ann' });
      else {
        const version = this.#pick(await bucket.versions());
        if (version === undefined) return;
        const { key, versionId } = version;
        if (draw < 19) await bucket.delete(key, { versionId });
        else await om.call('setLock', { ...ref, key, versionId, hasLegalHold: true });
      }
    } catch (error) {
      // Many random operations make no sense, and are refused.
      if (!isStoreError(error) || isStoreError(error, 'Internal', 'Corrupt')) throw error;
    }
  }

  /** Reads with the ordinary listings, in small pages. */
  async #read(prefix: string): Promise<State> {
    const [om, { ref }] = [this.#om, this.#bucket];
    const keys: string[] = [];
    for (let isTruncated = true; isTruncated; ) {
      const page = await om.call('listKeys', {
        ...ref,
        prefix,
        after: keys.at(-1) ?? '',
        limit: 5,
      });
      keys.push(...page.items.map(({ key }) => key));
      ({ isTruncated } = page);
    }
    const directories = this.#isTree ? [prefix] : [];
    for (const key of directories) {
      const { items } = await om.call('listDirectory', {
        ...ref,
        key,
        limit: 99,
        withBlocks: false,
      });
      directories.push(...items.filter((one) => one.isDirectory).map((one) => one.key));
    }
    const state = new Map<string, Item>();
    for (const key of [...keys, ...directories.slice(1)]) {
      const found = await this.#bucket.get(key);
      assert.ok(key.startsWith(prefix) && found.key === key);
      const { objectId: id, modifiedMs, etag, owner, tags } = found;
      const blocks = localIds(found.blocks);
      const facts = found.isDirectory ? DIRECTORY : JSON.stringify([etag, owner, tags, blocks]);
      state.set(key.slice(prefix.length), { id, facts, modifiedMs, blocks });
    }
    return state;
  }

  async #restore(name: string): Promise<void> {
    const [om, { ref }] = [this.#om, this.#bucket];
    const prefix = this.#pick(['', '', 'a', 'a/', 'é/a', 'a/é/']) ?? '';
    const [before, wanted] = [await this.#read(''), this.#snapshots.get(name)!];
    const { versioning } = await om.call('getBucket', ref);
    const versions = versioning ? await this.#bucket.versions() : [];
    const filesAbove = [...before].filter(
      ([key, { facts }]) => this.#isTree && facts !== DIRECTORY && prefix.startsWith(`${key}/`),
    );
    const started = om.call('restoreSnapshot', { ...ref, name, prefix });
    // A file outside the prefix stays, also if it stands where the snapshot has a directory.
    if (filesAbove.some(([key]) => wanted.get(key)?.facts === DIRECTORY)) {
      await assert.rejects(started, { reason: 'NotADirectory' });
      return assert.deepEqual(await this.#read(''), before);
    }
    const { undoSnapshot } = await started;
    this.#snapshots.set(undoSnapshot, before);
    while (!(await om.call('getRestore', ref)).restore?.finishedMs) {
      await om.call('continueRestore', { ...ref, budget: 1 + this.#below(40) });
    }
    const after = await this.#read('');
    const part = (state: State, isInside: boolean) =>
      [...state]
        .filter(([key, { facts }]) => {
          const path = facts === DIRECTORY ? `${key}/` : key;
          const isAbove = facts === DIRECTORY && prefix.startsWith(path);
          return !isAbove && path.startsWith(prefix) === isInside;
        })
        .map(([key, { facts }]) => [key, facts]);
    assert.deepEqual(sorted(part(after, true)), sorted(part(wanted, true)));
    assert.deepEqual(sorted(part(after, false)), sorted(part(before, false)));
    for (const { key, versionId, etag, isDeleteMarker } of versions) {
      if (!isDeleteMarker) assert.equal((await this.#bucket.get(key, versionId)).etag, etag);
    }
  }

  async check(): Promise<void> {
    const [om, { ref }] = [this.#om, this.#bucket];
    const all = [...this.#snapshots];
    const present = await this.#read('');
    for (const [at, [from, state]] of all.entries()) {
      assert.deepEqual(await this.#read(snapshotPrefix(from)), state);
      const [to, newer = present] = all[at + this.#below(all.length - at + 1)] ?? [];
      const changes: SnapshotChange[] = [];
      for (let position = {}; ; ) {
        const args = { ...ref, from, ...(to && { to }), ...position, limit: 2 };
        const { items, next } = await om.call('diffSnapshots', args);
        changes.push(...items);
        if (next === undefined) break;
        position = { token: next };
      }
      const found = changes.map(({ type, key, to }) => (to ? [type, key, to] : [type, key]));
      // A directory also counts as modified for its time, which this model does not follow.
      const isKept = ([type, key = '']: readonly (string | undefined)[]) =>
        type !== 'modify' || newer.get(key)?.facts !== DIRECTORY;
      assert.deepEqual(
        sorted(found.filter(isKept)),
        sorted(differenceOf(compared(state), compared(newer), this.#isTree).filter(isKept)),
      );
    }
  }

  /** After each deletion, exactly the blocks of the other snapshots and the versions are used. */
  async deleteAll(): Promise<void> {
    const [om, bucket] = [this.#om, this.#bucket];
    const own: number[] = [];
    for (const { key, versionId, isDeleteMarker } of await bucket.versions()) {
      if (!isDeleteMarker) own.push(...localIds((await bucket.get(key, versionId)).blocks));
    }
    for (;;) {
      await om.maintain();
      const held = [...this.#snapshots.values()].flatMap((state) => [...state.values()]);
      const wanted = new Set([...own, ...held.flatMap(({ blocks }) => blocks)]);
      const used = (await allBlocks(om)).filter(({ state }) => state === 'used');
      assert.deepEqual(new Set(localIds(used)), wanted);
      const named = await om.call('listKeyBlocks', { ...bucket.ref, limit: 10_000 });
      assert.deepEqual(new Set(localIds(named.items.flatMap(({ blocks }) => blocks))), wanted);
      for (const { key, versionId, blocks } of named.items) {
        assert.deepEqual(localIds((await bucket.get(key, versionId)).blocks), localIds(blocks));
      }
      const tables = new Map<unknown, unknown>();
      for (const table of COUNTED_TABLES) tables.set(table, await rowsOf<unknown>(om, table));
      assert.deepEqual(
        uncountedReferences(<Row>(table: Table<Row>) => tables.get(table) as Entry<Row>[]),
        new Map(),
      );
      const name = this.#pick([...this.#snapshots.keys()]);
      if (name === undefined) break;
      await om.call('deleteSnapshot', { ...bucket.ref, name });
      this.#snapshots.delete(name);
    }
    for (const name of this.#isTree ? NAMES : []) await bucket.delete(name, { recursive: true });
    await om.maintain();
    for (const table of [SAVED, EPOCHS, SNAPSHOT_IDS, ...(this.#isTree ? [PLACES] : [])]) {
      assert.deepEqual(await rowsOf<unknown>(om, table), []);
    }
  }
}

function rowsOf<Row>(om: LocalOm, table: Table<Row>): Promise<Entry<Row>[]> {
  return om.database.read((reader) => reader.scan(table).take(100_000));
}

const SEEDS = process.env['KONTIKI_TEST_LONG'] === '1' ? 12 : 1;
const KINDS: Record<string, BucketSettings> = {
  directories: {},
  flat: {},
  'suspended versioning': { versioning: 'suspended' },
  'object lock': { versioning: 'enabled', objectLock: {} },
};

for (const [kind, settings] of Object.entries(KINDS)) {
  test(`snapshots, differences and restores agree with a model: ${kind} (O-70)`, async () => {
    const isTree = kind === 'directories';
    for (let seed = 1; seed <= SEEDS * (isTree ? 2 : 1); seed++) {
      await using om = await stillOm({ maintenanceStepRows: 20 });
      const bucket = await newBucket(om, isTree ? 'directories' : 'flat', settings);
      const trial = new Trial(om, bucket, isTree, seed * 7919);
      for (let step = 0; step < 300; step++) await trial.step();
      await trial.check();
      await trial.deleteAll();
    }
  });
}
