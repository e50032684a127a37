import { deepEqual, match } from 'node:assert/strict';
import { copyFileSync, cpSync, renameSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { nodeRuntime, type VirtualFileSystem } from 'kontiki';
import { Database } from '../../db/database.js';
import { storageOf } from '../../db/storage.js';
import { Datanodes, KIB, until } from '../datanodes.test-support.js';
import { LossyFileSystem } from '../lossy-file-system.test-support.js';
import { BLOCKS, fromBlockRow, INDEX_FORMAT, INDEX_RESIDENT, keyOf } from '../storage/rows.js';
import { reconcileIndex } from './index-restore.js';

/** Reconciles the index of a stopped node, and returns the record of each block of container 1. */
async function restore(
  node: { directory: string; disks: readonly string[] },
  fs: VirtualFileSystem = storageOf().fileSystem,
) {
  const index = await Database.open({
    directory: `${node.directory}/index`,
    format: INDEX_FORMAT,
    resident: INDEX_RESIDENT,
    storage: storageOf(),
    runtime: nodeRuntime(),
    onFailure() {},
  });
  try {
    const { damaged } = await reconcileIndex({ index, fs, disks: node.disks, onProgress() {} });
    const rows = await Promise.all([1, 2, 3, 4].map((id) => index.load(BLOCKS, keyOf(1, id))));
    const records = rows.map((row, n) => row && fromBlockRow(n + 1, row as never).record);
    return { records, damaged: [...damaged.values()] };
  } finally {
    await index.close();
  }
}

test('a restored index names the pack to which a block has moved since', async () => {
  await using cluster = await Datanodes.start(1);
  const [node, pipeline] = [cluster.node(0), await cluster.pipeline()];
  const blocks = [];
  for (let n = 0; n < 4; n++) blocks.push(await cluster.write(pipeline, 1, 4 * KIB));
  await cluster.closeContainer(pipeline, 1);
  const [directory, earlier] = [`${node.directory}/index`, `${node.directory}/earlier`];
  await node.stop();
  cpSync(directory, earlier, { recursive: true });
  await node.start();
  await node.deleteBlocks(1, [1, 2, 3]);
  await until('compaction', () => `${node.filesOf(1)}` === '2.pack');
  await node.stop();
  rmSync(directory, { recursive: true });
  renameSync(earlier, directory);

  deepEqual((await restore(node)).records, [undefined, undefined, undefined, [2, 0]]);
  await node.start();
  deepEqual(await cluster.read(node, blocks[3]!), cluster.bytesOf(blocks[3]!));
});

test('a restore writes a second record again before a row names it (O-3c)', async () => {
  await using cluster = await Datanodes.start(1);
  const [node, pipeline] = [cluster.node(0), await cluster.pipeline()];
  for (let n = 0; n < 2; n++) await cluster.write(pipeline, 1, 4 * KIB);
  await cluster.closeContainer(pipeline, 1);
  await node.stop();
  const folder = `${node.disks[0]}/containers/1`;
  copyFileSync(`${folder}/1.pack`, `${folder}/2.pack`);
  const disk = new LossyFileSystem();
  const operations: string[] = [];
  disk.intercept = (operation, path) => void operations.push(`${operation} ${path.slice(-6)}`);
  deepEqual((await restore(node, disk.fs)).records[0], [2, 0]);
  deepEqual(operations, ['write 2.pack', 'write 2.pack', 'sync 2.pack']);

  const failWith = (code: string) => () => Promise.reject(Object.assign(new Error(code), { code }));
  disk.intercept = failWith('EROFS');
  deepEqual((await restore(node, disk.fs)).damaged, []);
  disk.intercept = failWith('EIO');
  match(`${(await restore(node, disk.fs)).damaged}`, /^cannot be written/);
});
