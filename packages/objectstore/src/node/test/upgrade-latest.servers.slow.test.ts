/** The short trial of an upgrade: it builds the latest release from this repository's history. */
import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { ObjectStore } from '../../client/object-store.js';
import { NodeProcess } from '../../testing/index.js';
import { untilHealthy } from './cluster.test-support.js';
import { buildRelease, unlessKnown } from './releases.test-support.js';
import { assertMembersAgree } from './upgrade-members.test-support.js';

const RELEASE = '2457c0bb';
const skip = unlessKnown(RELEASE);
/** An empty object, one in a pack, one in a file of its own, and one in shards. */
const SIZES = [0, 2000, 600_000, 3_000_000];

test('three nodes of the latest release are upgraded one by one', { skip }, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-upgrade-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const release = await buildRelease(RELEASE, folder);
  await using cluster = await release.StoreCluster.start({ redundancy: 'rs-2-1' });
  await using store = await ObjectStore.connect(cluster.addresses);
  await store.createBucket('data');
  const bodies = new Map<string, Buffer>();
  const writeAndReadAll = async () => {
    for (const size of SIZES) {
      const [key, body] = [`key${bodies.size}`, randomBytes(size)];
      await store.put('data', key, body);
      bodies.set(key, body);
    }
    for (const [key, body] of bodies) {
      assert.ok(body.equals(await store.getBytes('data', key)), key);
    }
  };
  const upgraded = cluster.nodes.map(({ directory, port }) => new NodeProcess({ directory, port }));
  try {
    await writeAndReadAll();
    for (const [index, node] of upgraded.entries()) {
      assert.equal(await cluster.nodes[index]!.stop(), 0);
      await node.start();
      await untilHealthy(store, 3);
      await writeAndReadAll();
    }
    await assertMembersAgree(cluster.addresses);
  } finally {
    await Promise.all(upgraded.map((node) => node.kill()));
  }
});
