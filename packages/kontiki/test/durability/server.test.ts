import assert from 'node:assert/strict';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { NULL_LOGGER } from '#src/common/logger.js';
import type { RaftOptions } from '#src/config/registry.js';
import { FileStoreClient } from '#src/examples/filestore/client.js';
import { FileStoreStateMachine } from '#src/examples/filestore/file-store-state-machine.js';
import { SetAsideFiles } from '#src/examples/filestore/set-aside.js';
import { SideFiles } from '#src/examples/filestore/side-files.js';
import { nodeFileSystem } from '#src/runtime/index.js';
import { replaceFile } from '#src/storage/atomic-file.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { SyncLedger } from './sync-ledger.js';

/**
 * What no reply to a client promises: the lock file, the padding of a segment, the configuration,
 * which the log has too, and the group's identity, which is written in the background.
 */
const HARMLESS = /in_use\.lock$|^truncate .*log_inprogress|raft-meta\.conf|group-identity/;
const CONTENT = new TextEncoder().encode('content');

/** A group of one member on the real file system, which writes nothing unless it is asked to. */
async function start(t: TestContext, options: RaftOptions) {
  const ledger = new SyncLedger(t);
  const cluster = await MiniCluster.start({
    servers: 1,
    stateMachine: (_id, _group, { fileSystem }) => new FileStoreStateMachine({ fs: fileSystem }),
    fileSystem: () => nodeFileSystem(),
    options: {
      'raft.server.storage.dir': [ledger.folder],
      'raft.server.log.log-metadata.enabled': false,
      ...options,
    },
  });
  return { ledger, cluster };
}

for (const isAsync of [false, true]) {
  const mode = isAsync ? 'fsync in the background' : 'fsync after each write';
  test(`${mode}: log, file data and snapshot are synced when a client has its reply`, async (t) => {
    const started = await start(t, { 'raft.server.log.async-flush.enabled': isAsync });
    const { ledger } = started;
    await using cluster = started.cluster;
    await using client = cluster.client();
    const files = new FileStoreClient(client);
    for (let i = 0; i < 12; i++) {
      await files.write(`file-${i % 2}`, (i >> 1) * CONTENT.length, CONTENT);
      assert.deepEqual(ledger.unsynced(HARMLESS), [], `after write ${i}`);
    }
    await client.snapshotManagement('n0').create(10_000, { force: true });
    assert.deepEqual(ledger.unsynced(HARMLESS), []);
    assert.deepEqual(ledger.renamedUnsynced, []);
    assert.ok(cluster.division('n0').inspection?.storage.rootDirectory.startsWith(ledger.folder));
  });
}

test('the file store syncs a write that waits beside its data file', async (t) => {
  const ledger = new SyncLedger(t);
  await new SideFiles(nodeFileSystem(), join(ledger.folder, 'file@1')).write(2, CONTENT);
  assert.deepEqual(ledger.unsynced(), []);
});

test('the file store syncs the files that it keeps while a snapshot is installed', async (t) => {
  const ledger = new SyncLedger(t);
  const fs = nodeFileSystem();
  const root = join(ledger.folder, 'sm', 'files');
  const put = async (name: string, content: Uint8Array) => {
    await fs.mkdir(root, { recursive: true });
    await replaceFile(fs, root, name, content, NULL_LOGGER);
    ledger.forget();
  };
  await put('both@1', CONTENT);
  await put('own@2', CONTENT);
  const files = new SetAsideFiles(fs, root, join(ledger.folder, 'aside'));
  await files.setAside();
  assert.deepEqual(ledger.unsynced(), []);
  await put('both@1', CONTENT.subarray(0, 3));
  await files.takeBack();
  assert.deepEqual(ledger.unsynced(), []);
});
