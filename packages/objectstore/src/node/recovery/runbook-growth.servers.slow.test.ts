/** The procedures of `docs/objectstore/growing.md`, and those for planned work. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { eventually } from 'kontiki/testing';
import type { ClusterStatus } from '../../client/status/status.js';
import { WAIT_MS } from '../test/cluster.test-support.js';
import { runbook } from './runbook.test-support.js';

type Runbook = Awaited<ReturnType<typeof runbook>>;

const set = (...settings: string[]) => settings.flatMap((setting) => ['--set', setting]);
const containersOn = (disk: string) => readdir(join(disk, 'containers'));

function untilStatus(book: Runbook, what: string, holds: (status: ClusterStatus) => unknown) {
  return book.withStore(0, ({ admin }) =>
    eventually(what, async () => Boolean(holds(await admin.status())), WAIT_MS),
  );
}

test('a disk is added, another is emptied and taken out, and a scrub finds a bad bit', async () => {
  await using book = await runbook(1, set('scm.containerBlocks=4', 'datanode.diskCheckMs=100'));
  const node = book.nodes[0]!;
  const [old, added] = [book.diskOf(0), book.diskOf(1)];
  await node.start();
  await book.fill(0, 'key', 12);
  assert.match(await book.on(0, 2, 'disk', 'empty', node.address, old), /another --disk first/);
  await node.stop();
  await node.start(['--disk', added]);
  assert.match(await book.on(0, 0, 'disk', 'empty', node.address, old, '--wait'), /is empty/);
  await book.on(0, 0, 'backup');
  await eventually('no folders', async () => (await containersOn(old)).length === 0, WAIT_MS);
  await node.stop();
  await rm(old, { recursive: true });
  await (await book.place(0, added)).start();
  await book.fill(0, 'later', 4);
  await book.verify(0);
  await book.untilNoProblem(0, 1);

  assert.match(await book.on(0, 0, 'scrub', '--wait'), /ended at .* found 0 corrupt containers/);
  const files = await readdir(added, { recursive: true });
  const path = join(added, files.find((name) => name.endsWith('.block'))!);
  await writeFile(path, (await readFile(path)).fill(0, 0, 64));
  const { nodes } = JSON.parse(await book.on(0, 1, 'scrub', '--wait', '--json'));
  assert.equal(nodes[0].last.corrupt, 1);
});

test('a full cluster gets a node and zones, and a node is paused for maintenance', async () => {
  const timers = set('scm.deadAfterMs=8000');
  const sizes = set('scm.containerBytes=500000', 'scm.minFreeBytes=1000000');
  await using book = await runbook(3, [...timers, ...sizes]);
  await book.startAll([...book.peers(), ...set('datanode.diskCapacityBytes=3500000')]);
  await book.fill(0, 'key', 4);
  const put = (key: string) =>
    book.withStore(0, async (store) => {
      const body = randomBytes(300_000);
      await store.put('data', key, body);
      book.objects.set(key, body);
    });
  await assert.rejects(async () => {
    for (let n = 0; n < 100; n++) {
      await put(`large${n}`);
      // Uploads that outrun the heartbeats overfill the nodes by more than one node can relieve.
      const bytes = [...book.objects.values()].reduce((sum, { length }) => sum + length, 0);
      await untilStatus(book, 'the report of the upload', ({ storage }) =>
        storage?.nodes.some(({ disks }) => disks[0]!.usedBytes >= bytes),
      );
    }
  }, /too few datanodes have free space/);

  await (await book.place(3)).start(['--join', book.nodes[0]!.address]);
  await untilStatus(book, 'space on all nodes', ({ storage }) =>
    storage?.nodes.every(({ takesWrites }) => takesWrites),
  );
  await put('later');
  await book.verify(3);

  await Promise.all(book.nodes.map((node) => node.stop()));
  await Promise.all(book.nodes.map((node, n) => node.start(['--zone', 'abcc'[n]!])));
  const twiceInZoneC = async () => {
    const [third, fourth] = await Promise.all([2, 3].map((n) => containersOn(book.diskOf(n))));
    return third!.filter((id) => fourth!.includes(id));
  };
  // No finding tells of a container that is still to be closed, or of a replica that is to go.
  await eventually('the moves', async () => (await twiceInZoneC()).length === 0, WAIT_MS);
  await book.untilNoProblem(0, 3);
  const losses = (await book.on(0, 0, 'status')).match(/^Loss of .*/gm);
  const names = ['any one node', 'the zone a', 'the zone b', 'the zone c'];
  assert.deepEqual(
    losses,
    names.map((name) => `Loss of ${name}: survived`),
  );

  const paused = book.nodes[1]!;
  assert.match(await book.on(0, 2, 'node', 'pause', paused.address, '--for', '8d'), /1s to 7d/);
  assert.match(await book.on(0, 0, 'node', 'pause', paused.address, '--for', '1h'), /until 20/);
  await book.on(0, 0, 'safe-to-stop', paused.address, '--wait', '30');
  await paused.stop();
  await untilStatus(book, 'its absence', ({ storage }) =>
    storage?.nodes.some(({ health }) => health === 'dead'),
  );
  await book.verify(0);
  const text = await book.on(0, 0, 'status');
  assert.match(text, /during its maintenance they are not replaced/);
  assert.match(text, /Loss of the zone a: no block is lost, but service stops/);
  assert.deepEqual(await twiceInZoneC(), []);
  await paused.start();
  await book.on(0, 0, 'node', 'resume', paused.address);
  await book.untilNoProblem(0, 3);
  await book.verify(1);
});
