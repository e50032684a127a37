/** Upgrades a coded cluster of 0.3.0, whose pieces have no trailers (O-50c, O-94b). */
import assert from 'node:assert/strict';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { nodeRuntime } from 'kontiki';
import { ObjectStore } from '../../client/object-store.js';
import { INDEX_FORMAT } from '../../datanode/storage/rows.js';
import { NodeProcess } from '../../testing/index.js';
import { reservePorts } from '../ports.js';
import { untilStorage } from './redundancy.test-support.js';
import { buildRelease, unlessKnown } from './releases.test-support.js';
import { assertWhole, deleteFiles, fill, QUICK } from './upgrade-coded.test-support.js';

const RELEASE = '19d43122';
const skip = unlessKnown(RELEASE);

function hasTrailers(disk: string): boolean {
  return readdirSync(disk, { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.block'))
    .some((name) => readFileSync(join(disk, name)).includes(',2,16384,"'));
}

async function openIndexWith(release: string, node: string): Promise<void> {
  const load = (name: string) =>
    import(pathToFileURL(join(release, `packages/objectstore/dist/db/${name}.js`)).href);
  const index = await (await load('database')).Database.open({
    directory: join(node, 'datanode/index'),
    format: INDEX_FORMAT,
    storage: (await load('storage')).storageOf(),
    runtime: nodeRuntime(),
    onFailure: assert.fail,
  });
  await index.close();
}

test('trailers begin when the upgrade is final, also beside 0.3.0', { skip }, async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-upgrade-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const release = await buildRelease(RELEASE, folder);
  await using cluster = await release.StoreCluster.start({ args: [...QUICK, '--bucket', 'data'] });
  await using store = await ObjectStore.connect(cluster.addresses);
  const ports = await reservePorts();
  const role = ['--roles', 'datanode', '--join', cluster.addresses.join()];
  const places = [
    ...cluster.nodes.map(({ directory, port }) => ({ directory, port, args: QUICK })),
    { directory: join(folder, 'datanode'), port: ports.port, args: [...QUICK, ...role] },
  ];
  const diskOf = (index: number): string => join(places[index].directory, 'blocks');
  const nodes = [...cluster.nodes];
  const run = async (index: number, Release: typeof NodeProcess, meanwhile?) => {
    await nodes[index]?.stop();
    meanwhile?.(diskOf(index));
    nodes[index] = new Release(places[index]);
    await nodes[index].start();
  };
  const bodies = new Map<string, Buffer>();
  let codedBytes = 0;
  // Only the largest object fills its container.
  const fillCoded = async () => {
    await fill(store, bodies);
    codedBytes += Math.max(...[...bodies.values()].map(({ length }) => length));
    await untilStorage(
      store,
      'it is coded',
      ({ redundancy }) => redundancy?.codedBytes >= codedBytes,
    );
  };
  try {
    await run(3, release.NodeProcess);
    await store.admin.setRedundancy('rs-3-1');
    await run(0, NodeProcess);
    await fillCoded();
    await run(0, release.NodeProcess, (disk) => assert.equal(hasTrailers(disk), false));
    await assertWhole(store, bodies);
    for (const index of [0, 1, 2]) await run(index, NodeProcess);
    await fillCoded();
    // The datanode of 0.3.0 comes last, and is rebuilt from pieces with trailers.
    for (const index of [0, 1, 3]) {
      await assertWhole(store, bodies);
      await run(index, index === 3 ? release.NodeProcess : NodeProcess, deleteFiles);
    }
    await assertWhole(store, bodies);
    await nodes[1].stop();
    assert.ok(hasTrailers(diskOf(1)));
    await assert.rejects(openIndexWith(folder, places[1].directory), /data of version 5/);
  } finally {
    await Promise.all(nodes.map((node) => node.kill()));
    await ports.release();
  }
});
