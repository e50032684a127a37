import assert from 'node:assert/strict';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { parsePeers } from '#src/protocol/peer-syntax.js';
import { nodeFileSystem } from '#src/runtime/index.js';
import { inspectStorage, moveGroup } from '#src/server/offline/index.js';
import { TEST_DATA } from '#src/storage/log.test-support.js';
import { SyncLedger } from './sync-ledger.js';

const GROUP = '02511d47-d67c-49a3-9011-abb3109a44c1';

test('a move syncs each file before its rename, and the directory after it', async (t) => {
  const ledger = new SyncLedger(t);
  const source = join(TEST_DATA, 'java-server', 'running-before-snapshot', GROUP);
  cpSync(source, ledger.folder, { recursive: true });
  const options = { fs: nodeFileSystem() };
  const { configuration } = await inspectStorage(ledger.folder, options);
  ledger.forget();
  const peers = parsePeers(`${configuration?.cur.voters[0]?.id}:elsewhere:7001`);
  assert.equal((await moveGroup(ledger.folder, peers, options)).files.length, 2);
  assert.deepEqual([ledger.unsynced(/in_use\.lock/), ledger.renamedUnsynced], [[], []]);
});
