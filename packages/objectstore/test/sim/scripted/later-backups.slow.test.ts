/** A backup that has come further than the metadata keeps its keys within reach (O-30d). */
import assert from 'node:assert/strict';
import type { DiskFaults } from 'kontiki/internal/simulator';
import { restoredRows } from '../invariants/restored-rows.js';
import { HOME } from '../world/machine.js';
import type { ScriptedCluster } from './cluster.js';
import type { ScriptedNode } from './node.js';
import { scripted } from './scripted.js';

const BACKUPS = '/mnt/a/backups';
// That invariant expects the rows of the newest backup, and the scripts go back to another.
const SETUP = { nodes: 1, without: [restoredRows] };

const namesOn = (node: ScriptedNode): string[] =>
  node.files.list(BACKUPS).filter((name) => name.includes('metadata'));

async function reported(node: ScriptedNode): Promise<unknown[]> {
  const { findings } = await node.store.admin.status();
  return findings.filter(({ code }) => code === 'LaterBackup').map(({ fields }) => fields?.path);
}

/** Leaves the node stopped, with an old `--dir`. Resolves to the path of the later backup. */
async function putBackOldDirectory(cluster: ScriptedCluster, node: ScriptedNode): Promise<string> {
  await node.start();
  await cluster.objects.fill('early', 1);
  await node.store.admin.backUpToDisks();
  await node.stop();
  const [old, copiedAtMs] = [node.files.copy(HOME), cluster.run.nowMs];
  await node.start();
  for (let n = 0; n < 50; n++) await node.store.createBucket(`later-${n}`);
  await cluster.objects.fill('late', 1);
  await node.store.admin.backUpToDisks();
  cluster.run.tolerance.damage(node.machine);
  cluster.run.tolerance.rollBack(copiedAtMs);
  node.loseDirectory(old);
  return `${BACKUPS}/${namesOn(node).at(-1)}`;
}

/** Fails each read of this path with EIO, until the result is called. */
function failReads({ machine }: ScriptedNode, given: string): () => void {
  const [volume, failing] = machine.locate(given);
  const rule: DiskFaults = ({ operation, path }) =>
    path === failing && ['open', 'read', 'list'].includes(operation) ? 'EIO' : undefined;
  volume.faults.add(rule);
  return () => void volume.faults.delete(rule);
}

async function overtake(node: ScriptedNode, prefix: string, rounds: number): Promise<void> {
  for (let n = 0; n < 100; n++) await node.store.createBucket(`${prefix}-${n}`);
  for (let round = 0; round < rounds; round++) await node.store.admin.backUpToDisks();
}

scripted('a later backup blocks a repair until it is deleted', SETUP, async (cluster, node) => {
  const later = `${await putBackOldDirectory(cluster, node)}.later`;
  await node.start();
  await cluster.run.sleep(10_000);
  const repair = () => node.store.admin.repair({ confirm: () => false });
  await assert.rejects(repair(), /a repair must wait.*\.later.*restore --from/);
  assert.deepEqual(await reported(node), [later]);
  node.files.remove(later);
  assert.deepEqual(await reported(node), []);
});

scripted('an unreadable backup is compared once it can be read', SETUP, async (cluster, node) => {
  const path = await putBackOldDirectory(cluster, node);
  const heal = failReads(node, `${path}/header`);
  for (const prefix of ['first', 'second', 'third']) {
    await node.start();
    await overtake(node, prefix, 4);
    assert.deepEqual([`${BACKUPS}/${namesOn(node)[0]}`, namesOn(node).length], [path, 4]);
    assert.equal(node.files.list(BACKUPS).length, 8);
    assert.deepEqual(await reported(node), [path]);
    await node.stop();
  }
  heal();
  await node.start();
  assert.deepEqual(await reported(node), [`${path}.later`]);
  await node.stop();
  await node.restore({ from: `${path}.later` });
  await node.start();
  await assert.rejects(node.store.createBucket('later-49'), /exists/);
  await cluster.objects.verify();
});

scripted('backups that cannot be listed are compared later', SETUP, async (cluster, node) => {
  const path = await putBackOldDirectory(cluster, node);
  const heal = failReads(node, BACKUPS);
  await node.start();
  await overtake(node, 'first', 0);
  await node.stop();
  heal();
  await node.start();
  await overtake(node, 'second', 4);
  assert.equal(`${BACKUPS}/${namesOn(node)[0]}`, `${path}.later`);
});
