/** Failures whose repair is watched step by step. */
import assert from 'node:assert/strict';
import { isStoreError } from '#src/model/errors.js';
import type { StorageStatus } from '#src/rpc/api/scm-api.js';
import { VOLUME_BYTES } from '../world/volume.js';
import { BUCKET, SMALL } from './objects.js';
import { scripted } from './scripted.js';

const allOpenWith =
  (size: number) =>
  ({ pipelines }: StorageStatus) =>
    pipelines.length > 0 &&
    pipelines.every(({ state, members }) => state === 'open' && members.length === size);

const hasDeadNode = ({ nodes }: StorageStatus) => nodes.some(({ health }) => health === 'dead');

scripted(
  'with one of three down, writes go to two members, and later to three',
  { nodes: 3 },
  async (cluster, first, _second, third) => {
    const { objects, peers } = cluster;
    await cluster.startAll();
    // This client must find out about the changes by itself.
    const { store } = cluster;
    await objects.fill('before');
    await objects.fill('deleted');
    await cluster.untilHealthy(3);

    await third.stop();
    await objects.fill('at once');
    await cluster.untilStorage('pipelines of two', allOpenWith(2));
    await cluster.untilStorage('a dead node', hasDeadNode);
    await objects.fill('on two');
    await objects.delete('deleted');
    await objects.verify();
    const { counts } = await cluster.admin.fsck();
    assert.deepEqual([counts.lost, counts.underReplicated], [0, 6]);

    await third.start({ peers });
    await cluster.untilStorage('pipelines of three', allOpenWith(3));
    await objects.fill('after');
    assert.equal((await cluster.untilHealthy(3)).blocks, 8);
    await cluster.until('the deletion that it missed', () => third.blockFiles.length === 4);
    await first.stop();
    await objects.verify(store);
  },
);

scripted(
  'the containers of a node that is permanently lost are copied to a fourth',
  { nodes: 3 },
  async (cluster, first) => {
    const { objects } = cluster;
    await cluster.startAll();
    await objects.fill('on three');
    await cluster.addNode().start({ join: [first.address] });
    await objects.fill('on four');
    await cluster.untilHealthy(3);

    await first.stop();
    await objects.fill('after');
    await cluster.untilStorage('a dead node', hasDeadNode);
    assert.equal((await cluster.untilHealthy(3)).blocks, 6);
    await cluster.admin.removeNode(first.address);
    assert.equal((await cluster.untilHealthy(3)).blocks, 6);
    await objects.verify();
  },
);

scripted(
  'a full cluster refuses uploads by name, reads, deletes, and then takes uploads',
  {
    nodes: 3,
    // Eight objects fit even if no upload outruns a heartbeat.
    options: {
      datanode: { settings: { diskCapacityBytes: 1_500_000 } },
      scm: { settings: { minFreeBytes: 500_000 } },
    },
  },
  async (cluster, _first, second) => {
    const { objects, peers } = cluster;
    await cluster.startAll();
    await assert.rejects(objects.fill('fill', 100), { reason: 'ClusterFull' });
    const { findings } = await cluster.status();
    assert.ok(findings.some(({ what }) => what.startsWith('The cluster is full')));
    assert.ok(objects.bodies.size >= 8, `only ${objects.bodies.size} objects fit`);
    await objects.verify();

    await second.stop();
    await second.start({ peers });
    await objects.delete('fill');
    await cluster.untilStorage('free space', ({ nodes }) =>
      nodes.every(({ disks }) => (disks[0]?.freeBytes ?? 0) > 1_300_000),
    );
    await cluster.until('an upload', () =>
      objects.fill('again').then(
        () => true,
        (error) => (isStoreError(error, 'ClusterFull') ? false : Promise.reject(error)),
      ),
    );
    await objects.verify();
    await cluster.untilHealthy(3);
  },
);

scripted(
  'nodes with 30 pipelines each spread the writes, and survive a restart of one',
  {
    nodes: 3,
    // No container fills up, so only the pipelines can spread the blocks.
    options: {
      scm: {
        settings: {
          pipelinesPerNode: 30,
          containerBytes: 100_000_000,
          idleCloseMs: 600_000,
          silentAfterMs: 30_000,
          staleAfterMs: 60_000,
          deadAfterMs: 120_000,
        },
      },
    },
  },
  async (cluster, _first, second) => {
    const { objects, peers } = cluster;
    const allLed = (storage: StorageStatus) =>
      storage.pipelines.length === 30 &&
      allOpenWith(3)(storage) &&
      storage.pipelines.every(({ leaderId }) => leaderId !== undefined);
    const fillMany = (name: string) =>
      Promise.all(Array.from({ length: 12 }, (_, n) => objects.fill(`${name} ${n}/`)));
    await cluster.startAll();
    await cluster.untilStorage('30 pipelines', allLed);
    await fillMany('first');

    await second.stop();
    await fillMany('during');
    const { raftServers } = await second.start({ peers });
    await cluster.untilStorage('30 pipelines again', allLed);
    await cluster.until('all its groups', () => raftServers.datanode?.groupIds.length === 30);
    await objects.verify();
    assert.equal((await cluster.untilHealthy(3)).blocks, 48);
    const containers = new Set<number>();
    for (const key of objects.bodies.keys()) {
      const { blocks } = await cluster.store.read(BUCKET, key, () => undefined);
      for (const { containerId } of blocks) containers.add(containerId);
    }
    assert.ok(containers.size > 2, `the blocks are in ${containers.size} containers`);
  },
);

scripted(
  'a cluster refuses uploads while most of its metadata is short of space, and deletes (O-88c)',
  { nodes: 3 },
  async (cluster, ...nodes) => {
    const { objects } = cluster;
    await cluster.startAll();
    await objects.fill('old');
    const homes = nodes.map(({ machine }) => machine.home);
    const isTaken = () =>
      objects.put('new', SMALL).then(
        () => true,
        (error) => (isStoreError(error, 'ClusterFull') ? false : Promise.reject(error)),
      );
    // Each node is once the one that has space, so the leader is too.
    for (const sound of homes) {
      const [first, second] = homes.filter((home) => home !== sound);
      first.availableBytes = 600_000;
      await cluster.run.sleep(5000);
      assert.ok(await isTaken());
      second.availableBytes = 600_000;
      await cluster.run.sleep(5000);
      const reason = /too little space is left for the metadata in \S+ on \S+ and in \S+ on /;
      await assert.rejects(cluster.store.put(BUCKET, 'empty', ''), reason);
      const { findings } = await cluster.status();
      const full = findings.filter(({ code }) => code === 'ClusterFull');
      assert.match(
        full.map(({ severity, what }) => `${severity} ${what}`).join(),
        /^error Uploads/,
      );
      await objects.delete('new');
      for (const home of homes) home.availableBytes = VOLUME_BYTES;
      await cluster.until('an upload', isTaken);
    }
    await objects.verify();
  },
);
