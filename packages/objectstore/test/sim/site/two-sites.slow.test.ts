/** The guarantees of the copy at another site (spec: O-200 to O-210). */
import '../scenario.js';
import assert from 'node:assert/strict';
import type { DiskFaults } from 'kontiki/internal/simulator';
import { loopSize } from '#src/common/loop-size.js';
import type { Database } from '#src/db/database.js';
import type { Table } from '#src/db/types.js';
import { isStoreError, messageOf } from '#src/model/errors.js';
import { CHANGED, COPIED, FETCHED, STAGED } from '#src/om/state/site-tables.js';
import { ACCESS } from './judge.js';
import { BUCKET, SECRET } from './model.js';
import { TARGET_FAULTS } from './target.js';
import { KEEP_MS, type Site, type TwoSites, twoSites } from './two-sites.js';

const DAY_MS = 86_400_000;

async function fault({ run, target, judge, first, second }: TwoSites): Promise<void> {
  const { random } = run;
  const forMs = random.between(500, 4000);
  const kind = random.below(10);
  judge.mayLack ||= kind < 3;
  target.state = random.chance(70) ? random.pick(TARGET_FAULTS)! : 'well';
  run.note('fault', `the target is ${target.state}`);
  if (kind === 0) await first.losePower([await first.leader()], forMs);
  else if (kind === 1) await first.losePower(first.nodes, forMs);
  else if (kind === 2) await first.cutOffLeader(forMs);
  else if (kind === 3) await second.losePower(second.nodes, forMs);
  else await run.sleep(forMs);
  target.state = 'well';
  await run.sleep(random.below(1500));
}

/** Returns a function that counts the rows of a table in the OM of a site. */
function rowCounter({ run }: TwoSites, { nodes }: Site) {
  let latest: Database | undefined;
  run.observers.push({
    onCommand(machine, service, _command, database) {
      if (service === 'om' && machine === nodes[0]!.machine) latest = database;
      return undefined;
    },
  });
  return async (table: Table<unknown>) => (await latest!.all(table)).length;
}

async function untilLeakless({ cluster }: TwoSites, { store }: Site): Promise<void> {
  await cluster.until('a healthy store', async () => (await store.admin.fsck()).isHealthy);
}

twoSites(
  'through any faults, each point and each reply of a standby is exact',
  { nodes: 3 },
  async (world) => {
    const { model, judge, first, second } = world;
    await second.start();
    const rowsIn = rowCounter(world, second);
    await world.set();
    await first.site.sync();
    await second.site.follow(ACCESS);
    const work = [
      world.keepDoing(120, () => model.step(first.store)),
      world.keepDoing(700, async () => judge.checkStatus((await first.site.status())!)),
      world.keepDoing(15, async () => judge.checkListing(await second.sizes())),
    ];
    for (let n = 0; n < 12; n++) await fault(world);
    for (const stop of work) await stop();
    await world.run.sleep(4000);
    await world.sync(first);
    await world.sync(second);
    await world.assertHolds(second);
    assert.deepEqual([await rowsIn(STAGED), await rowsIn(FETCHED)], [0, 0]);
    await untilLeakless(world, second);
  },
);

twoSites(
  'a former primary deletes nothing, and an empty store frees all packs',
  {},
  async (world) => {
    const { run, model, judge, target, first, second } = world;
    await world.set();
    let stop = world.keepDoing(150, async () => {
      await model.step(first.store);
      assert.ok(!(await first.site.status())?.verification?.damagedFiles, 'a false alarm');
    });
    await run.sleep(2 * KEEP_MS);
    await stop();
    const { history, completeMs } = await first.site.sync();
    judge.left.set(history!, completeMs! + 1);
    await second.start();
    const rowsIn = rowCounter(world, second);
    await second.site.follow(ACCESS);
    await second.site.promote();
    stop = world.keepDoing(150, () => model.step(second.store));
    await run.sleep(3 * KEEP_MS);
    await stop();
    assert.equal((await first.site.status())?.role, 'retired');
    await assert.rejects(first.store.put(BUCKET, 'late', 'x'), /read-only/);

    await first.site.follow({ ...ACCESS, discards: true });
    await second.site.sync({ handsOver: true });
    await first.site.promote();
    await world.assertHolds(first);
    const [former, handed] = target.names('histories/').map((name) => name.split('/')[1]!);
    judge.ended.add(handed!);
    await second.site.follow({ ...ACCESS, discards: true });
    await run.sleep(2 * KEEP_MS);
    assert.notDeepEqual(
      target.names(`points/${former}`),
      [],
      'an abandoned history keeps its last point',
    );
    judge.ended.add(former!);
    for (const name of target.names(`points/${former}`)) target.files.delete(name);
    for (const key of [...model.objects.keys()]) await model.delete(first.store, key);
    await world.cluster.until('the end of all packs', () => target.names('packs/').length === 0);
    assert.deepEqual(target.names(`points/${handed}`), []);
    assert.equal(await rowsIn(COPIED), 0);
  },
);

twoSites(
  'a slow target gets the blocks of a point, although clients delete them',
  {},
  async (world) => {
    const { run, model, target, first } = world;
    await world.set();
    await first.site.sync();
    target.state = 'slow';
    for (let round = 0; round < 3; round++) {
      for (let n = 0; n < 40; n++) await model.put(first.store, `${SECRET}-${n}`);
      const synced = first.site.sync();
      await run.sleep(1000 + 1200 * round);
      for (let n = 0; n < 40; n++) await model.delete(first.store, `${SECRET}-${n}`);
      await synced;
    }
  },
);

twoSites('a target that hangs delays no client, and nothing piles up for it', {}, async (world) => {
  const { run, model, target, first } = world;
  const rowsIn = rowCounter(world, first);
  await world.set();
  await first.site.sync();
  target.state = 'hanging';
  for (let n = 0; n < 450; n++) {
    await model.put(first.store, `${SECRET}-${n}`);
    await model.delete(first.store, `${SECRET}-${n}`);
  }
  await model.put(first.store, SECRET);
  // Each row lists at least two keys.
  assert.ok((await rowsIn(CHANGED)) <= loopSize(4_000_000, 400) / 2);
  await run.sleep(125_000);
  const { site, om } = await first.store.admin.status();
  assert.match(`${site?.failure}`, /has not answered for 2 minutes/);
  assert.equal(om?.pendingDeletions, 0);
  target.state = 'well';
  await world.sync(first);
  assert.deepEqual(world.judge.points.at(-1)?.states, [model.states.length - 1]);
  await world.cluster.until('the end of the notes', async () => (await rowsIn(CHANGED)) === 0);
});

twoSites(
  'what a point needs stays locked, also its oldest packs',
  { isLocked: true },
  async (world) => {
    const { run, model, judge, target, first } = world;
    await world.set();
    await model.put(first.store, 'old');
    await first.site.sync();
    const firstPoints = target.names('points/');
    const stop = world.keepDoing(400, async () => {
      await model.step(first.store);
      judge.checkLocks();
    });
    await run.sleep(5 * KEEP_MS);
    await stop();
    assert.ok(
      firstPoints.every((name) => !target.files.has(name)),
      'points expire after their lock',
    );
  },
);

twoSites(
  'a lost pack is reported and sent again, and a sparse one is replaced',
  {},
  async (world) => {
    const { model, judge, target, cluster, first } = world;
    await first.store.createBucket(BUCKET);
    for (let n = 0; n < 3; n++) await model.put(first.store, `${SECRET}-${n}`);
    await world.set();
    await first.site.sync();
    for (const name of target.names('packs/')) {
      judge.lost.add(name);
      target.files.delete(name);
    }
    const isDamaged = async () => (await first.site.status())?.verification?.damagedFiles;
    await cluster.until('the finding', isDamaged);
    await cluster.until('the end of the finding', async () => !(await isDamaged()));
    assert.notDeepEqual(judge.points.at(-1)?.states, []);
    const sparse = target.names('packs/');
    for (let n = 0; n < 2; n++) await model.delete(first.store, `${SECRET}-${n}`);
    await cluster.until('a compaction', () => sparse.every((name) => !target.files.has(name)));
    assert.equal(target.names('packs/').length, 1);
  },
);

twoSites(
  'nothing expires during a freeze, or while a kept point is unreadable',
  {},
  async (world) => {
    const { run, model, judge, target, cluster, first } = world;
    await world.set();
    await model.put(first.store, SECRET);
    await first.site.sync();
    await first.store.admin.freeze();
    await model.delete(first.store, SECRET);
    const files = target.names('').filter((name) => !name.startsWith('probes/'));
    await run.sleep(3 * KEEP_MS);
    assert.deepEqual(
      files.filter((name) => !target.files.has(name)),
      [],
    );
    // It stands for the last point of an abandoned history, which may need any pack.
    const junk = { bytes: Buffer.alloc(40), listedMs: 0, lockedUntilMs: 0 };
    const point = 'points/0000-000000000000/0000000001-0-1-1';
    target.files.set('histories/0000-000000000000', junk).set(point, junk);
    await first.store.admin.unfreeze();
    await run.sleep(2 * KEEP_MS);
    assert.notDeepEqual(target.names('packs/'), []);
    target.files.delete(point);
    await cluster.until('the expiry', () => target.names('packs/').length === 0);
    assert.deepEqual([...judge.lost], []);
  },
);

twoSites('an object that cannot be read is named, and holds up no other', {}, async (world) => {
  const { model, judge, first } = world;
  const [node] = first.nodes;
  judge.mayLack = true;
  await first.store.createBucket(BUCKET);
  await model.put(first.store, 'broken', true);
  const [path] = node!.blockFiles;
  node!.files.flipBit(path!, 1000);
  await world.set();
  await model.put(first.store, 'sound');
  const stop = world.keepDoing(200, async () => judge.checkStatus((await first.site.status())!));
  await assert.rejects(first.site.sync(), /lacks the bytes of data\/broken, which/);
  await assert.rejects(first.site.sync(), /lacks the bytes of data\/broken, which/);
  const { findings, site } = await first.store.admin.status();
  assert.equal(site?.completeMs, undefined);
  assert.ok(
    findings.some(({ code, severity }) => code === 'SiteLacksObjects' && severity === 'error'),
  );
  await world.second.start();
  assert.deepEqual((await world.second.site.follow(ACCESS)).lacking?.keys, ['data/broken']);
  assert.deepEqual(await world.second.store.getBytes(BUCKET, 'sound'), model.objects.get('sound'));
  await model.put(first.store, 'broken');
  await world.sync(first);
  await stop();
  await world.sync(world.second);
  await world.assertHolds(world.second);
});

twoSites(
  'an earlier state of the primary stops sending, until it takes over',
  {},
  async (world) => {
    const { run, model, target, first } = world;
    const [node] = first.nodes;
    await world.set({ keepMs: 600_000 });
    await model.put(first.store, SECRET);
    await first.site.sync();
    await first.store.admin.backUpToDisks();
    await first.site.sync();
    node!.loseDirectory();
    await node!.restore();
    await first.start();
    const files = target.names('');
    await assert.rejects(first.site.sync(), /restored from a backup.*--yes/);
    await assert.rejects(first.site.set(ACCESS), /--yes/);
    await run.sleep(3000);
    assert.deepEqual(target.names(''), files);
    await first.site.set({ ...ACCESS, takesOver: true });
    assert.match(`${(await first.site.sync()).history}`, /^0002-/);
    assert.deepEqual(
      target.names('packs/'),
      files.filter((name) => name.startsWith('packs/')),
    );
  },
);

twoSites(
  'the rate is kept, and an idle store and a small round make few requests',
  {},
  async (world) => {
    const { run, model, target, first } = world;
    await first.store.createBucket(BUCKET);
    for (let n = 0; n < 4; n++) await model.put(first.store, `${SECRET}-${n}`, true);
    const startedMs = run.nowMs;
    await world.set({ keepMs: 86_400_000, everyMs: 60_000, bytesPerSecond: 100_000 });
    await first.site.sync();
    assert.ok(run.nowMs - startedMs > 21_000, 'two megabytes take their time');
    await run.sleep(2000);
    const before = target.requests;
    await run.sleep(130_000);
    assert.equal(target.requests, before);
    await model.put(first.store, SECRET);
    await first.site.sync();
    assert.equal(target.requests - before, 5);
  },
);

twoSites(
  'an object that leaves a left-out bucket is sent, also if its pack has expired',
  {},
  async (world) => {
    const { model, judge, target, cluster, first } = world;
    await world.set();
    await first.store.createBucket('cache');
    const bytes = Buffer.alloc(540_000, SECRET);
    await first.store.put('cache', 'large', bytes);
    await first.site.sync();
    await world.set({ except: ['cache'] });
    await cluster.until('the expiry', () => target.names('packs/').length === 0);
    await model.copy(first.store, 'cache', 'large', bytes);
    await first.site.sync();
    assert.deepEqual(judge.points.at(-1)?.states, [model.states.length - 1]);
  },
);

twoSites(
  'a sparse pack stays while it has the last readable copy of a block',
  {},
  async (world) => {
    const { run, model, judge, first } = world;
    const [node] = first.nodes;
    await first.store.createBucket(BUCKET);
    for (const key of ['a', 'b', 'c']) await model.put(first.store, key);
    await run.sleep(6000);
    await world.set();
    await first.site.sync();
    for (const key of ['a', 'b']) await model.delete(first.store, key);
    const fails: DiskFaults = ({ operation, path }) =>
      operation === 'read' && path.includes('.pack') ? 'EACCES' : undefined;
    for (const volume of node!.machine.blockVolumes) volume.faults.add(fails);
    await run.sleep(8 * KEEP_MS);
    assert.equal((await first.site.sync()).lacking, undefined);
    assert.deepEqual(judge.points.at(-1)?.states, [model.states.length - 1]);
    await assert.rejects(first.store.getBytes(BUCKET, 'c'));
  },
);

twoSites('the read-back finds a pack that has rotted, and it is sent again', {}, async (world) => {
  const { run, model, judge, target, first } = world;
  await world.set();
  for (let n = 0; n < 40; n++) {
    await model.put(first.store, `${SECRET}-${n}`, n % 20 === 0);
    await run.sleep(300);
    await first.site.sync();
  }
  await run.sleep(KEEP_MS);
  const rotten = target.names('packs/');
  for (const name of rotten) {
    judge.lost.add(name);
    target.files.get(name)!.bytes[20]! ^= 1;
  }
  const before = new Set(target.names(''));
  // Each read-back takes a hundredth of the files.
  while (!(await first.site.status())?.verification?.damagedFiles) await run.sleep(1000);
  await world.sync(first);
  assert.ok(target.names('packs/').some((name) => !before.has(name)));
});

twoSites("nothing expires while the store's time is in doubt", {}, async (world) => {
  const { run, model, target, cluster, first } = world;
  const { machine } = first.nodes[0]!;
  const shiftClock = (days: number): void => {
    machine.wallShiftMs = days * DAY_MS;
    machine.process!.wallShiftMs = days * DAY_MS;
  };
  const verifiedMs = async () => (await first.site.status())?.verification?.timeMs ?? 0;
  const assertKeptInDoubt = async (days: number): Promise<void> => {
    await model.put(first.store, SECRET);
    await first.site.sync();
    await model.delete(first.store, SECRET);
    await first.site.sync();
    shiftClock(days);
    // A deletion that has begun before the jump ends meanwhile.
    await run.sleep(200);
    const files = target.names('').filter((name) => !name.startsWith('probes/'));
    await run.sleep(2 * KEEP_MS);
    const earlierMs = await verifiedMs();
    await run.sleep(KEEP_MS);
    assert.ok((await verifiedMs()) > earlierMs, 'the audits continue');
    assert.deepEqual(
      files.filter((name) => !target.files.has(name)),
      [],
    );
    assert.notDeepEqual(target.names('packs/'), []);
  };
  await world.set();
  await assertKeptInDoubt(-30);
  shiftClock(0);
  await cluster.until('the expiry', () => target.names('packs/').length === 0);
  // By this clock, every earlier point has expired long ago.
  await assertKeptInDoubt(30);
});

const DELAY_MS = 30_000;

/** The standby has the object `early`. Its delay holds back the points with the object `late`. */
async function followWithDelay(world: TwoSites): Promise<void> {
  const { run, model, first, second } = world;
  await second.start();
  await world.set({ keepMs: DAY_MS });
  await model.put(first.store, 'early');
  await first.site.sync();
  await run.sleep(DELAY_MS + 1000);
  await model.put(first.store, 'late');
  await first.site.sync();
  await second.site.follow({ ...ACCESS, delayMs: DELAY_MS });
}

const keysAt = async (site: Site) => [...(await site.sizes()).keys()];

twoSites('a delayed standby applies a point only when it is old enough', {}, async (world) => {
  const { run, second } = world;
  await followWithDelay(world);
  await run.sleep(DELAY_MS - 5000);
  await second.site.sync();
  assert.deepEqual(await keysAt(second), ['early']);
  await run.sleep(8000);
  await world.assertHolds(second);
  // The delay holds back no point now.
  await second.site.promote();
  await world.assertHolds(second);
});

twoSites('a delayed standby is promoted only after it has caught up', {}, async (world) => {
  const { judge, run, model, first, second } = world;
  await followWithDelay(world);
  await first.site.sync({ handsOver: true });
  await run.sleep(1000);
  const lateState = model.states.length - 1;
  const held = judge.points.filter(({ states }) => states.includes(lateState));
  const applied = judge.points.at(-held.length - 1)!;
  for (const detaches of [false, true]) {
    await assert.rejects(second.site.promote({ detaches }), (error) => {
      assert.ok(isStoreError(error, 'PreconditionFailed'));
      const { heldBackPoints, heldBackMs } = error.details;
      assert.deepEqual(
        [heldBackPoints, heldBackMs],
        [held.length, held.at(-1)!.atMs - applied.atMs],
      );
      assert.match(
        error.message,
        /holds back \d newer points.* 3\d seconds.*without --delay.*--at 2/,
      );
      return true;
    });
  }
  assert.equal((await second.site.status())?.role, 'standby');
  await second.site.follow({ ...ACCESS, discards: true });
  assert.equal((await second.site.promote()).isFrozen, false);
  await world.assertHolds(second);
});

twoSites('a delayed standby is promoted at the time that its refusal names', {}, async (world) => {
  const { second } = world;
  await followWithDelay(world);
  const refusal = await second.site.promote().then(() => 'no refusal', messageOf);
  assert.match(refusal, /--at \S+Z/);
  const atMs = Date.parse(/--at (\S+Z)/.exec(refusal)![1]!);
  await second.site.follow({ ...ACCESS, atMs, discards: true });
  assert.equal((await second.site.promote({ detaches: true })).isFrozen, true);
  assert.deepEqual(await keysAt(second), ['early']);
});

twoSites('a delayed standby is promoted as it is while the target is down', {}, async (world) => {
  const { target, second } = world;
  await followWithDelay(world);
  target.state = 'down';
  assert.equal((await second.site.promote({ isAsIs: true, detaches: true })).isFrozen, true);
  assert.deepEqual(await keysAt(second), ['early']);
});

twoSites('the copy of one node is restored into three nodes', { nodes: 3 }, async (world) => {
  const { model, judge, first: three, second: one } = world;
  await one.start();
  await one.store.createBucket(BUCKET);
  for (let n = 0; n < 8; n++) await model.put(one.store, `${SECRET}-${n}`, n % 4 === 0);
  await one.site.set({ ...ACCESS, ...judge.settings });
  await one.site.sync({ handsOver: true });
  await three.site.follow(ACCESS);
  await three.site.promote();
  await untilLeakless(world, three);
  assert.equal((await three.store.admin.fsck()).replicas, 3);
  (await three.leader()).machine.losePower();
  await world.assertHolds(three);
});
