/** Runs the chores of a real datanode by hand, and counts how often they look at a container. */
import { deepEqual, equal, ok } from 'node:assert/strict';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { nodeRuntime, prometheusText } from 'kontiki';
import { Tasks } from '../common/tasks.js';
import { Database } from '../db/database.js';
import { numberKey } from '../db/keys.js';
import { storageOf } from '../db/storage.js';
import { Datanodes, KIB, MIB, type TestNode, until } from './datanodes.test-support.js';
import { ContainerState } from './storage/container-state.js';
import { CONTAINERS, type ContainerRow, INDEX_FORMAT, INDEX_RESIDENT } from './storage/rows.js';

const BALANCE = 'even out the disks';
const SIZES = [100, 300];
const settings = { diskCapacityBytes: 100 * MIB, packBytes: 4 * KIB };

/** The disks of the three shards of a set, and what is special about their rows. */
type SetPlan = { readonly disks: readonly number[] } & Partial<ContainerRow>;

/** Gives a stopped node closed shard sets. Those on the first disk fill half of it. */
async function addSets(node: TestNode, sets: readonly SetPlan[]): Promise<void> {
  const index = await Database.open({
    ...{
      directory: `${node.directory}/index`,
      format: INDEX_FORMAT,
      resident: INDEX_RESIDENT,
      storage: storageOf(),
    },
    runtime: nodeRuntime(),
    onFailure: (error) => ok(false, error),
  });
  for (const [n, { disks, ...own }] of sets.entries()) {
    const shard = { k: 2, m: 1, ownerId: 4 * n + 1, firstId: 4 * n + 2 };
    for (const [at, disk] of disks.entries()) {
      const { id: diskId, path } = node.last!.disks[disk]!;
      const row: ContainerRow = {
        ...{ state: 'closed', shard, diskId, scrubbedAtMs: Date.now(), blockCount: 0 },
        ...{ commitSequenceId: 0, deletionSequence: 0 },
        usedBytes: disk === 0 ? Math.floor((50 * MIB) / sets.length) : 0,
        ...own,
      };
      index.write((tx) => tx.put(CONTAINERS, numberKey(shard.firstId + at), row));
      mkdirSync(`${path}/containers/${shard.firstId + at}`);
    }
  }
  await index.close();
}

async function startWith(t: TestContext, sets: readonly SetPlan[], disks = 3) {
  const chores = new Map<string, () => Promise<unknown>>();
  const every: Tasks['every'] = (_intervalMs, what, task) => void chores.set(what, task);
  const timers = t.mock.method(Tasks.prototype, 'every', every);
  const cluster = await Datanodes.start(1, { disks, settings, isReal: true });
  const node = cluster.node(0);
  await node.stop();
  await addSets(node, sets);
  await node.start();
  timers.mock.restore();
  await until('the check of the files', async () =>
    (await node.role!.findings()).every(({ code }) => code === 'ScrubLate'),
  );
  const beats = node.heartbeats.length;
  await until('the full report', () => node.heartbeats.length > beats + 2);
  return { node, chores, [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose]() };
}

/** The container of each read of a row or a disk while `task` runs. */
async function readsOf(task: () => unknown): Promise<unknown[]> {
  const touched: unknown[] = [];
  const { row, disk, presence } = Object.getOwnPropertyDescriptors(ContainerState.prototype);
  for (const [name, { get }] of Object.entries({ row, disk, presence })) {
    Object.defineProperty(ContainerState.prototype, name, {
      get() {
        touched.push(this);
        return get!.call(this);
      },
    });
  }
  try {
    await task();
  } finally {
    Object.defineProperties(ContainerState.prototype, { row, disk, presence });
  }
  return touched;
}

const countTouched = async (task: () => unknown) => new Set(await readsOf(task)).size;
const spread = (count: number): SetPlan[] => Array(count).fill({ disks: [0, 1, 2] });
const countOn = (node: TestNode, disk: number): number =>
  readdirSync(`${node.disks[disk]}/containers`).length;

test('no chore looks at more containers in a larger store with uneven disks', async (t) => {
  const counts: Record<string, number>[] = [];
  for (const size of SIZES) {
    await using started = await startWith(t, spread(size));
    const touched: Record<string, number> = {};
    for (const [what, chore] of started.chores) touched[what] = (await readsOf(chore)).length;
    ok(touched[BALANCE]! > 0);
    counts.push(touched);
  }
  deepEqual(counts[1], counts[0]);
});

test('a disk that is being emptied is reported and examined without a walk', async (t) => {
  await using started = await startWith(t, spread(300), 4);
  const { node, chores } = started;
  await node.role!.setDiskEmptying(node.disks[0]!, true);
  const report = () => equal(node.role!.describeDisk(node.disks[0]!).containersLeft, 300);
  equal(await countTouched(report), 0);
  equal(await countTouched(chores.get('examine a disk that is being emptied')!), 0);
});

test('bounded searches reach the one container that can even out the disks', async (t) => {
  await using started = await startWith(t, [...spread(500), { disks: [0, 1] }]);
  const { node, chores } = started;
  for (let round = 0; countOn(node, 2) === 500; round++) {
    ok(round < 20, 'it was not found');
    ok((await countTouched(chores.get(BALANCE)!)) < 1200);
  }
  deepEqual([countOn(node, 0), countOn(node, 2)], [500, 501]);
});

test('bounded searches reach the one shard set that can be spread', async (t) => {
  await using started = await startWith(t, [...spread(300), { disks: [0, 1, 1], usedBytes: 0 }]);
  const { node, chores } = started;
  for (let round = 0; round < 5; round++) await chores.get(BALANCE)!();
  deepEqual([countOn(node, 0), countOn(node, 1), countOn(node, 2)], [301, 301, 301]);
});

test('a round takes the containers that are half due, or verified in the future', async (t) => {
  const after = (days: number) => ({ disks: [0], scrubbedAtMs: Date.now() + days * 86_400_000 });
  await using started = await startWith(t, [...spread(20), ...[-3, -4, -8, 8].map(after)]);
  equal(await countTouched(started.chores.get('scrub')!), 3);
  equal(await countTouched(started.chores.get('scrub')!), 0);
});

test('no round begins before a container is due, and a late one is a finding', async (t) => {
  for (const [days, codes, count] of [
    [6, [], 0],
    [27, [], 1],
    [29, ['ScrubLate'], 1],
  ] as const) {
    const scrubbedAtMs = Date.now() - days * 86_400_000;
    await using started = await startWith(t, [{ disks: [0], scrubbedAtMs }]);
    const found = async () => (await started.node.role!.findings()).map(({ code }) => code);
    deepEqual(await found(), codes);
    equal(started.node.role!.scrubber.status.verifiedSinceMs, scrubbedAtMs);
    equal(await countTouched(started.chores.get('scrub')!), count);
    deepEqual(await found(), []);
  }
});

test('the gauges and the state of the scrub are known without a walk', async (t) => {
  await using started = await startWith(t, spread(300));
  const read = () => {
    const text = prometheusText(started.node.role!.raft.metrics.list());
    ok(/^objectstore_datanode_containers\S* 900$/m.test(text));
    ok(started.node.role!.scrubber.status.verifiedSinceMs);
  };
  ok((await countTouched(read)) <= 256);
});

test('the parity of the shards is known without a walk over their sets', async (t) => {
  const steps: number[] = [];
  for (const size of [2, 20]) {
    await using started = await startWith(t, spread(size));
    const next = t.mock.method(Object.getPrototypeOf(new Map().values()), 'next');
    const { parity } = started.node.role!;
    steps.push(next.mock.callCount());
    next.mock.restore();
    deepEqual(parity, { most: 1, own: 1 });
  }
  equal(steps[1], steps[0]);
});

test('`status` lists no large disk, and a search finds a folder that was put there', async (t) => {
  await using started = await startWith(t, spread(300));
  const { role, disks } = started.node;
  const folder = `${disks[0]}/containers/9999`;
  mkdirSync(folder);
  writeFileSync(`${folder}/1.block`, 'bytes');
  equal(await countTouched(() => role!.unaccounted()), 0);
  await role!.searchDisks();
  deepEqual(await role!.unaccounted(), [folder]);
});
