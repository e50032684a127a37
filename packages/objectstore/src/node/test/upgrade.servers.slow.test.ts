/** Builds 0.1.0 from this repository's history, and upgrades three of its nodes. */

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { open } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from 'kontiki/testing';
import { ObjectStore } from '../../client/object-store.js';
import { NodeProcess } from '../../testing/index.js';
import { untilHealthy, WAIT_MS } from './cluster.test-support.js';
import { untilCoded } from './redundancy.test-support.js';
import { buildRelease, unlessKnown } from './releases.test-support.js';
import {
  assertRefused,
  assertWorking,
  FEATURE_ARGS,
  openFile,
  writeOldData,
} from './upgrade-features.test-support.js';
import { assertMembersAgree } from './upgrade-members.test-support.js';

const RELEASE = 'b2b68f0e';
const skip = unlessKnown(RELEASE);

/** The logs are so short that a member which was away needs a copy of the database. */
const args = [
  'raft.server.snapshot.auto.trigger.threshold=20',
  'raft.server.log.purge.gap=1',
  'raft.server.log.segment.size.max=4KB',
  'raft.server.log.preallocated.size=4KB',
  'raft.server.log.purge.preservation.log.num=0',
]
  .flatMap((setting) => [`ozone.om.ha.${setting}`, `ozone.scm.ha.${setting}`])
  .concat('om.deletionGraceMs=1000', 'om.leaseMs=20000', 'scm.containerBytes=4000000')
  .flatMap((setting) => ['--set', setting]);
const upgradedArgs = [...args, ...FEATURE_ARGS, '--set', 'scm.trimDelayMs=1000'];

/** Writes and deletes keys until it is stopped. No request may fail. */
function startLoad(store: ObjectStore) {
  const bodies = new Map<string, Buffer>();
  let [count, isRunning] = [0, true];
  let pause: Promise<unknown> | undefined;
  const done = (async () => {
    for (; isRunning; count++) {
      const body = randomBytes(count % 10 === 0 ? 600_000 : 2000);
      await store.put('data', `key${count}`, body);
      bodies.set(`key${count}`, body);
      if (count % 3 === 2 && bodies.delete(`key${count - 1}`)) {
        await store.delete('data', `key${count - 1}`);
      }
      await Promise.allSettled([sleep(20), pause]);
    }
  })();
  return {
    /** Waits for enough writes to purge the logs. */
    goOn(goal = count + 60) {
      return Promise.race([done, eventually('more writes', async () => count >= goal, WAIT_MS)]);
    },
    /** No further write begins until `work` has ended. */
    pauseFor(work: Promise<void>) {
      pause = work;
      return work;
    },
    async stop() {
      isRunning = false;
      await done;
      return bodies;
    },
  };
}

test('three nodes of 0.1.0 are upgraded one by one under load, and then coded', {
  skip,
}, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-upgrade-'));
  t.after(() => rmSync(folder, { recursive: true }));
  await using cluster = await (await buildRelease(RELEASE, folder)).StoreCluster.start({ args });
  await using store = await ObjectStore.connect(cluster.addresses);
  await store.createBucket('data');
  await writeOldData(store);
  const early = await openFile(cluster.addresses[0]!, 'early');
  const load = startLoad(store);
  const nodes = [...cluster.nodes];
  const restart = async (index: number, next: NodeProcess) => {
    const node = next.address;
    const mayStop = async () => (await store.admin.checkStop({ node })).isSafe;
    await eventually(`${node} may stop`, mayStop, WAIT_MS);
    await nodes[index]!.stop();
    const database = join(next.directory, 'om/db');
    // A slow member needs a second copy, which could reuse the inode of a folder that is not open.
    await using held = await open(database);
    const inodeOf = () => statSync(database, { throwIfNoEntry: false })?.ino;
    const before = (await held.stat()).ino;
    await load.goOn();
    nodes[index] = next;
    await next.start();
    await eventually('a copy of the database', async () => inodeOf() !== before, WAIT_MS);
    await load.goOn();
  };
  try {
    await load.goOn();
    for (const [index, { directory, port }] of cluster.nodes.entries()) {
      // Now only members of this release can supply the copy.
      if (index === 2) await restart(index, nodes[index]!);
      if (index > 0) {
        // The node that was restarted last follows: first an upgraded one, and then the old one.
        await assertRefused(store, cluster.addresses, nodes[index - 1]!);
        await load.goOn();
        await load.pauseFor(assertMembersAgree(cluster.addresses));
      }
      await restart(index, new NodeProcess({ directory, port, args: upgradedArgs }));
    }
    await assertWorking(store, nodes[2]!, early);
    const bodies = await load.stop();
    await assertMembersAgree(cluster.addresses);
    await untilHealthy(store, 3);
    for (const [key, body] of bodies)
      assert.ok(body.equals(await store.getBytes('data', key)), key);
    const listed = [];
    for await (const { key } of store.list('data')) listed.push(key);
    assert.deepEqual(listed, [...bodies.keys()].sort());
    const isFine = async () => (await store.admin.status()).findings.length === 0;
    await eventually('status finds no problem', isFine, WAIT_MS);

    await store.admin.setRedundancy('rs-2-1');
    const bytes = [...bodies.values()].reduce((sum, { length }) => sum + length, 0);
    await untilCoded(store, bytes, 1.7);
    await untilHealthy(store, 3);
    await nodes[0]!.kill();
    for (const [key, body] of bodies)
      assert.ok(body.equals(await store.getBytes('data', key)), key);
  } finally {
    await Promise.allSettled([load.stop()]);
    await Promise.all(nodes.map((node) => node.kill()));
  }
});
