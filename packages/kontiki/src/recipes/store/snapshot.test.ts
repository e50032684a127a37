import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { create, toBinary } from '@bufbuild/protobuf';
import { sizeDelimitedEncode } from '@bufbuild/protobuf/wire';
import { temporaryFolder } from '../../runtime/vfs/temporary-folder.test-support.js';
import {
  entryAt,
  storageAt,
  TEST_SERVER,
  transactionOf,
} from '../../statemachine/state-machine.test-support.js';
import { encodeTransaction } from '../transaction.js';
import { CommandSchema, SnapshotRecordSchema } from './gen/store_pb.js';
import { StoreStateMachine } from './store-state-machine.js';

const ITEMS = 3000;

/** A folder with a snapshot of ITEMS items, and as many changes. */
async function withSnapshot(t: TestContext): Promise<string> {
  const folder = await temporaryFolder(t);
  const machine = new StoreStateMachine();
  await machine.initialize(TEST_SERVER, storageAt(folder));
  for (let index = 1; index <= ITEMS / 100; index++) {
    const puts = Array.from({ length: 100 }, (_, i) => ({ put: `${index}/${i}`, value: 'v' }));
    const value = encodeTransaction({ do: puts });
    const command = create(CommandSchema, { command: { case: 'transaction', value } });
    const transaction = transactionOf(entryAt(index, toBinary(CommandSchema, command)));
    machine.applyTransactionSerial(transaction);
    machine.applyTransaction(transaction);
  }
  await machine.takeSnapshot();
  machine.close();
  return folder;
}

test('a snapshot is loaded in steps, and becomes visible only when complete', async (t) => {
  const folder = await withSnapshot(t);
  const machine = new StoreStateMachine();
  t.after(() => machine.close());
  const sizesBetweenSteps: number[] = [];
  const { runtime } = TEST_SERVER;
  const defer = (callback: () => void): void => {
    sizesBetweenSteps.push(machine.size);
    runtime.timers.defer(callback);
  };
  const server = { ...TEST_SERVER, runtime: { ...runtime, timers: { ...runtime.timers, defer } } };
  await machine.initialize(server, storageAt(folder));
  assert.deepEqual(sizesBetweenSteps, [0, 0, 0, 0, 0]);
  assert.equal(machine.size, ITEMS);
});

test('a subclass that overrides restore still gets the snapshot', async (t) => {
  let calls = 0;
  const machine = new (class extends StoreStateMachine {
    override restore(content: Uint8Array): void {
      calls++;
      super.restore(content);
    }
  })();
  t.after(() => machine.close());
  await machine.initialize(TEST_SERVER, storageAt(await withSnapshot(t)));
  assert.deepEqual([calls, machine.size], [1, ITEMS]);
});

test('a snapshot of an unknown version is rejected with that version in the error', () => {
  const head = create(SnapshotRecordSchema, { record: { case: 'head', value: { version: 99 } } });
  const content = sizeDelimitedEncode(SnapshotRecordSchema, head);
  assert.throws(() => new StoreStateMachine().restore(content), {
    code: 'KONTIKI_STORE_SNAPSHOT',
    message: /format version 99, .* run the release that wrote it/,
  });
});
