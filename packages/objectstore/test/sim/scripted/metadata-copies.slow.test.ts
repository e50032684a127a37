/** The copies of a single node's metadata on its drives. */

import assert from 'node:assert/strict';
import type { ClusterStatus } from '#src/index.js';
import { declareLost } from '#src/node/recovery/declare-lost.js';
import { restoreRequest } from '../operator.js';
import { ALL_DISK_PATHS, HOME } from '../world/machine.js';
import { CHANGES } from '../world/volume.js';
import type { ScriptedNode } from './node.js';
import { BUCKET } from './objects.js';
import { scripted } from './scripted.js';

const ONLY_DISKS = { nodes: 1, disks: 4, hasOnlyDisks: true, redundancy: 'rs-3-1' } as const;
const HANG_MS = 30_000;

/** The mount points of the drives that have a current copy. */
const copiesIn = ({ nodes }: ClusterStatus): string[] =>
  nodes?.[0]?.metadata?.paths.map((path) => path.replace(/\/metadata$/, '')) ?? [];

/** Takes drives away from a stopped node, together with their mount points. */
function takeAway({ machine }: ScriptedNode, points: readonly string[]): void {
  for (const point of points) {
    machine.mounts.delete(point);
    machine.delete(point);
  }
}

scripted(
  'a drive that hangs is not used, and returns when it answers',
  ONLY_DISKS,
  async (cluster, node) => {
    const { objects, run } = cluster;
    await node.start();
    await objects.fill('before');
    const hung = copiesIn(await cluster.status())[0]!;
    const untilState = (wanted: string) =>
      cluster.untilStorage(
        `a ${wanted} disk`,
        ({ nodes }) => nodes[0]?.disks.find(({ path }) => path === hung)?.state === wanted,
      );
    const [volume] = node.machine.locate(hung);
    volume.hungUntilMs = run.nowMs + HANG_MS;
    volume.isHarmed = true;
    run.isCalm = false;
    await untilState('hung');
    await objects.fill('during');
    await objects.verify();
    await cluster.untilStatus(
      'a new copy',
      (status) => copiesIn(status).length === 2 && !copiesIn(status).includes(hung),
    );
    assert.ok(run.nowMs < volume.hungUntilMs, 'the node has waited for the drive');

    await run.sleep(volume.hungUntilMs - run.nowMs);
    await untilState('healthy');
    await cluster.untilNoProblem(1);
    await objects.verify();
  },
);

scripted(
  'an outdated copy does not start the node while the current ones are away',
  { nodes: 1, disks: 4, options: { redundancy: 'rs-3-1' } },
  async (cluster, node) => {
    await node.start();
    await node.stop();
    takeAway(node, [HOME]);
    await node.start({ directory: undefined });
    await cluster.objects.fill('key');
    const current = copiesIn(await cluster.status());
    await node.stop();
    node.machine.mountAll();

    for (const away of [current, ALL_DISK_PATHS]) {
      takeAway(node, away);
      await assert.rejects(node.start(), {
        reason: 'Unavailable',
        message: /too many drives .* missing/,
      });
    }
    node.machine.mountAll();
    await node.start();
    await cluster.objects.verify();
  },
);

scripted(
  'a node without --dir names the copies that it lacks, and can be restored',
  ONLY_DISKS,
  async (cluster, node) => {
    await node.start();
    await cluster.store.createBucket(BUCKET);
    await cluster.backUp();
    const copies = copiesIn(await cluster.status());
    await node.stop();
    for (const point of copies) node.files.remove(`${point}/metadata`);
    await assert.rejects(node.start(), /too many drives .* missing .*metadata.*restore/);
    assert.equal((await node.restore()).action, 'new-cluster');
    await node.start();
    await cluster.store.getBucket(BUCKET);
  },
);

for (const [disks, redundancy] of [
  [2, 'mirror-2'],
  [4, 'rs-2-2'],
] as const) {
  const setup = { ...ONLY_DISKS, disks, redundancy };
  const [first, second] = [
    ALL_DISK_PATHS.slice(0, disks / 2),
    ALL_DISK_PATHS.slice(disks / 2, disks),
  ];

  scripted(`a stale half of ${disks} drives waits for the other`, setup, async (cluster, node) => {
    const { objects, run } = cluster;
    const { machine } = node;
    await node.start();
    await objects.fill('before');
    await node.stop();
    takeAway(node, first);
    for (const isConfirmed of [false, true]) {
      await assert.rejects(node.start(), /too many drives .*\/mnt\/a.*declare-lost/);
      const { lost } = await node.command((one) =>
        declareLost(one, restoreRequest(machine), isConfirmed),
      );
      assert.equal(lost.length, first.length);
    }
    await node.start();
    await objects.fill('later');
    await node.stop();

    machine.mountAll();
    takeAway(node, second);
    const changes = [];
    const watch = (use) => CHANGES.test(use.operation) && changes.push(use);
    for (const { watchers } of machine.volumes) watchers.add(watch);
    const starting = node.start();
    await run.sleep(900);
    assert.deepEqual(changes, []);
    machine.mountAll();
    await starting;
    await objects.verify();
  });

  scripted(`${disks} drives that pause together lose no copy`, setup, async (cluster, node) => {
    const { objects, run } = cluster;
    const running = await node.start();
    await objects.fill('before');
    const { copies, disks: volumes } = node.machine;
    for (const volume of volumes)
      Object.assign(volume, { hungUntilMs: run.nowMs + HANG_MS, isHarmed: true });
    run.isCalm = false;
    await run.sleep(HANG_MS);
    await cluster.untilNoProblem(1);
    await objects.fill('later');
    await objects.verify();
    assert.ok(node.running === running && node.machine.copies === copies);
  });
}

scripted(
  'a clean status after the return of a drive means that another may fail',
  { nodes: 1, disks: 3, hasOnlyDisks: true, redundancy: 'rs-2-1' },
  async (cluster, node) => {
    await node.start();
    await cluster.objects.fill('key', 2);
    const [first, , third] = node.machine.disks;
    const codes = async () => (await node.store.admin.status()).findings.map(({ code }) => code);
    third.faults.add(({ path }) => (path.startsWith('/metadata') ? 'EIO' : undefined));
    await cluster.run.sleep(10_000);
    third.faults.clear();
    assert.deepEqual(await codes(), ['DriveOutsideQuorum']);
    while ((await codes()).length > 0) await cluster.run.sleep(100);
    first.faults.add(() => 'EIO');
    await cluster.run.sleep(3000);
    await cluster.objects.fill('later', 2);
    await cluster.objects.verify();
  },
);
