import { deepEqual, equal } from 'node:assert/strict';
import { cpSync, renameSync, rmSync } from 'node:fs';
import { test } from 'node:test';
import { nodeRuntime } from 'kontiki';
import { Database } from '../../db/database.js';
import { storageOf } from '../../db/storage.js';
import { Datanodes, KIB, until } from '../datanodes.test-support.js';
import { BLOCKS, fromBlockRow, INDEX_FORMAT, INDEX_RESIDENT, keyOf } from '../storage/rows.js';
import { reconcileIndex } from './index-restore.js';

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

  const [storage, runtime] = [storageOf(), nodeRuntime()];
  const options = {
    directory,
    format: INDEX_FORMAT,
    resident: INDEX_RESIDENT,
    storage,
    runtime,
    onFailure() {},
  };
  const index = await Database.open(options);
  try {
    await reconcileIndex({ index, fs: storage.fileSystem, disks: node.disks, onProgress() {} });
    equal(await index.load(BLOCKS, keyOf(1, 1)), undefined);
    deepEqual(fromBlockRow(4, (await index.load(BLOCKS, keyOf(1, 4))) as never).record, [2, 0]);
  } finally {
    await index.close();
  }
  await node.start();
  deepEqual(await cluster.read(node, blocks[3]!), cluster.bytesOf(blocks[3]!));
});
