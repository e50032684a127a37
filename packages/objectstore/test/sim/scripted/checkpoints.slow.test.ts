import assert from 'node:assert/strict';
import { restoredRows } from '../invariants/restored-rows.js';
import { HOME } from '../world/machine.js';
import { scripted } from './scripted.js';

const BACKUPS = '/mnt/a/backups';
const settings = { backupIntervalMs: 2000, clockJumpMs: 15_000 };

scripted(
  'an idle store writes no backup, and one that changes or loses its backup does (O-136b)',
  { nodes: 1, options: { om: { settings } } },
  async (cluster, node) => {
    const newest = () => node.files.list(BACKUPS).findLast((name) => name.includes('metadata'));
    const timeOf = async () => (await node.store.admin.status()).backupMs;
    await node.start();
    await cluster.objects.fill('key', 2);
    await cluster.run.sleep(60_000);
    const [names, timeMs, before] = [node.files.list(BACKUPS), await timeOf(), newest()];
    await cluster.run.sleep(30_000);
    assert.deepEqual(node.files.list(BACKUPS), names);
    assert.ok((await timeOf()) > timeMs + 20_000);
    await node.store.createBucket('later');
    await cluster.run.sleep(10_000);
    assert.notEqual(newest(), before);
    node.files.remove(BACKUPS);
    await cluster.run.sleep(10_000);
    const damaged = newest();
    node.files.remove(`${BACKUPS}/${damaged}/om`);
    await cluster.run.sleep(10_000);
    assert.notEqual(newest(), damaged);
    node.loseDirectory();
    await node.restore();
    await node.start();
    await cluster.objects.verify();
    await assert.rejects(node.store.createBucket('later'), /exists/);
  },
);

scripted(
  'the checkpoint of a follower that is behind has every acknowledged write (O-136a)',
  { nodes: 3 },
  async (cluster, ...nodes) => {
    const peers = nodes.map(({ address }) => address);
    await Promise.all(nodes.map((node) => node.start({ peers })));
    await cluster.objects.fill('key', 1);
    const leads = ({
      running: {
        raftServers: { om },
      },
    }) => om.findDivision(om.groupIds[0]).isLeaderReady;
    const [leader, behind] = [nodes.find(leads), nodes.find((node) => !leads(node))];
    const { machine, files, address } = behind;
    const slow = machine.home.drawUs.bind(machine.home);
    machine.home.drawUs = (use) => slow(use) + (use.path.startsWith('/om/raft') ? 1_000_000 : 0);
    for (const name of ['first', 'second', 'latest']) await leader.store.createBucket(name);
    assert.ok((await leader.store.admin.backUpToDisks()).metadata.includes(address));
    const stored = files.find(BACKUPS, /\.backup\/om\/rows/).map((path) => files.read(path));
    assert.ok(stored.join().includes('latest'));
  },
);

scripted(
  'the scrub finds a damaged backup, and the next one shares no damaged table (O-136c)',
  { nodes: 1, options: { om: { settings }, datanode: { settings: { scrubIntervalMs: 90_000 } } } },
  async (cluster, node) => {
    const { files } = node;
    const tables = () => files.find(BACKUPS, /metadata.*\/om\/.*\.table$/);
    await node.start();
    await cluster.objects.fill('key', 1);
    await node.store.admin.backUpToDisks();
    for (let n = 0; tables().length === 0; n++) await node.store.createBucket(`bucket-${n}`);
    for (const scrub of [() => node.store.admin.scrub(), () => cluster.run.sleep(90_000)]) {
      await cluster.run.sleep(10_000);
      const damaged = tables().at(-1);
      const intact = files.read(damaged);
      files.flipBit(damaged, 100);
      await scrub();
      await cluster.run.sleep(10_000);
      assert.notEqual(tables().at(-1), damaged);
      assert.ok(!files.read(tables().at(-1)).equals(files.read(damaged)));
      assert.equal(files.read(tables().at(-1))[100], intact[100]);
    }
  },
);

scripted(
  'a backup that has come further than the metadata is never replaced (O-30d)',
  // That invariant expects the rows of the newest backup, and the script goes back to another.
  { nodes: 1, without: [restoredRows] },
  async (cluster, node) => {
    const names = () => node.files.list(BACKUPS).filter((name) => name.includes('metadata'));
    await node.start();
    await cluster.objects.fill('early', 1);
    await node.store.admin.backUpToDisks();
    await node.stop();
    const [old, copiedAtMs] = [node.files.copy(HOME), cluster.run.nowMs];
    await node.start();
    for (let n = 0; n < 50; n++) await node.store.createBucket(`later-${n}`);
    await cluster.objects.fill('late', 1);
    await node.store.admin.backUpToDisks();
    const later = `${names().at(-1)}.later`;
    cluster.run.tolerance.damage(node.machine);
    cluster.run.tolerance.rollBack(copiedAtMs);
    node.loseDirectory(old);
    await node.start();
    // The new history overtakes the backup before the first round.
    for (let n = 0; n < 100; n++) await node.store.createBucket(`other-${n}`);
    for (let round = 0; round < 4; round++) await node.store.admin.backUpToDisks();
    assert.deepEqual([names().length, names()[0]], [4, later]);
    await node.stop();
    await node.restore({ from: `${BACKUPS}/${later}` });
    await node.start();
    await assert.rejects(node.store.createBucket('later-49'), /exists/);
    await cluster.objects.verify();
  },
);
