import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { NULL_LOGGER } from '#src/common/logger.js';
import type { RaftConfiguration } from '#src/protocol/configuration.js';
import { createPeer } from '#src/protocol/peer.js';
import { nodeFileSystem, nodeRuntime } from '#src/runtime/index.js';
import { copyStorage } from '#src/server/offline/backup.js';
import { MultiFileSnapshotStorage } from '#src/statemachine/multi-file-snapshot-storage.js';
import { SimpleSnapshotStorage } from '#src/statemachine/simple-snapshot-storage.js';
import {
  IncomingSnapshot,
  incomingDirectory,
  openStorage,
  RETRY_CACHE_NAME,
  RetryCacheFiles,
  removeGroupStorage,
  swapSnapshot,
} from '#src/storage/index.js';
import { SyncLedger } from './sync-ledger.js';

const GROUP = '00000000-0000-0000-0000-000000000001';
const LOCK = /in_use\.lock$/;
const CONTENT = new TextEncoder().encode('content');
const CONFIGURATION: RaftConfiguration = {
  index: 3,
  cur: { voters: [createPeer({ id: 'n0', address: '127.0.0.1:1' })], listeners: [] },
  old: undefined,
};
const context = { fs: nodeFileSystem(), runtime: nodeRuntime(), logger: NULL_LOGGER };

/** A new storage root on the real file system, with its first term stored. */
async function open(t: TestContext) {
  const ledger = new SyncLedger(t);
  const storage = await openStorage({
    ...context,
    volumes: [join(ledger.folder, 'some', 'volume')],
    groupUuid: GROUP,
    startupOption: 'FORMAT',
    freeSpaceMinBytes: 0,
  });
  t.after(() => storage.close());
  await storage.persistMetadata({ term: 1, votedFor: undefined });
  const assertSynced = (harmless = LOCK): void => {
    assert.deepEqual(ledger.unsynced(harmless), []);
    assert.deepEqual(
      ledger.renamedUnsynced.filter((path) => !LOCK.test(path)),
      [],
    );
  };
  return { ledger, storage, assertSynced };
}

test('the term, the vote and all directories above them are synced', async (t) => {
  const { storage, assertSynced } = await open(t);
  assertSynced();
  await storage.persistMetadata({ term: 2, votedFor: 'n1' });
  assertSynced();
});

test('configurations and markers are synced, and so is their removal', async (t) => {
  const { storage, assertSynced } = await open(t);
  for (const persist of [
    () => storage.persistConfiguration(CONFIGURATION),
    () => storage.persistTold(CONFIGURATION),
    () => storage.persistTold(undefined),
    () => storage.persistFetching(true),
    () => storage.persistFetching(false),
  ]) {
    await persist();
    assertSynced();
  }
});

test('a snapshot and its checksum are synced when it is saved', async (t) => {
  const { storage, assertSynced } = await open(t);
  const snapshots = new SimpleSnapshotStorage(storage.stateMachineDirectory, context);
  await snapshots.save({ term: 1, index: 5 }, [CONTENT]);
  assertSynced();
});

test('a retry cache file is synced, also when its first part was written ahead', async (t) => {
  const { storage, assertSynced } = await open(t);
  const files = new RetryCacheFiles({ ...context, storage });
  await files.write({ term: 1, index: 5 }, [CONTENT]);
  assertSynced();
  await files.write({ term: 1, index: 9 }, [CONTENT], await files.prewrite([CONTENT]));
  assertSynced();
});

test('a received snapshot is synced before and after it is put in place', async (t) => {
  const { storage, assertSynced } = await open(t);
  const directory = incomingDirectory(storage, 'request');
  const incoming = await IncomingSnapshot.create({
    ...context,
    directory,
    retryCachePath: join(storage.currentDirectory, 'retry-cache.1_5'),
    wallTimeMs: () => 0,
  });
  for (const filename of ['sm/snapshot.1_5', 'sm/deep/down/data', RETRY_CACHE_NAME]) {
    await incoming.write({
      filename,
      totalSizeBytes: CONTENT.length,
      fileDigest: createHash('md5').update(CONTENT).digest(),
      chunkIndex: 0,
      offsetBytes: 0,
      data: CONTENT,
      done: true,
    });
  }
  // The names in `tmp` itself may be lost: the transfer is repeated then.
  const temporary = /in_use\.lock$|^create .*\/tmp(\/[^/]+)?$/;
  await incoming.complete();
  assertSynced(temporary);
  await swapSnapshot({ ...context, storage }, directory);
  assertSynced(temporary);
});

for (const deleteDirectory of [true, false]) {
  test(`a group that is ${deleteDirectory ? 'deleted' : 'archived'} stays so`, async (t) => {
    const { storage, assertSynced } = await open(t);
    await storage.close();
    await removeGroupStorage({
      ...context,
      rootDirectory: storage.rootDirectory,
      deleteDirectory,
      renameDirectory: !deleteDirectory,
      timers: context.runtime.timers,
    });
    assertSynced();
  });
}

test('a backup is synced', async (t) => {
  const { ledger, storage, assertSynced } = await open(t);
  await storage.close();
  await copyStorage(storage.rootDirectory, join(ledger.folder, 'backup'), context);
  assertSynced();
});

test('a multi-file snapshot is synced, also when it replaces another', async (t) => {
  const { storage, assertSynced } = await open(t);
  const snapshots = new MultiFileSnapshotStorage(storage.stateMachineDirectory);
  for (const name of ['a/b/c', 'd/e']) {
    await snapshots.save({ term: 1, index: 3 }, [{ name, content: CONTENT }]);
    assertSynced();
  }
  await storage.close();
});
