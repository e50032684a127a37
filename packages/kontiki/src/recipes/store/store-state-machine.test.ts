import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { create, fromBinary, type MessageInitShape, toBinary } from '@bufbuild/protobuf';
import { temporaryFolder } from '../../runtime/vfs/temporary-folder.test-support.js';
import {
  entryAt,
  startedWith,
  storageAt,
  TEST_SERVER,
  transactionOf,
} from '../../statemachine/state-machine.test-support.js';
import { eventually } from '../../testing/eventually.js';
import {
  ClaimOperation,
  encodeTransaction,
  type StoreOperation,
  type StoreTransaction,
} from '../transaction.js';
import {
  CommandSchema,
  type QueryResult,
  QueryResultSchema,
  QuerySchema,
  type WatchSchema,
} from './gen/store_pb.js';
import { isOfNewerVersion, StoreVersionError } from './newer-version.js';
import { StoreStateMachine } from './store-state-machine.js';

/** Enough writes to overflow the change history. */
const BUSY_WRITES = 11;
const CHANGES_A_WRITE = 1_000;

/** A varint field that no message defines. */
const NEW_FIELD = Buffer.from([0xf0, 0x01, 7]);

/** A command from a newer version: the given bytes, followed by a timestamp. */
function commandWith(...content: number[]): Uint8Array {
  const time = toBinary(CommandSchema, create(CommandSchema, { leaderTimeMs: 1 }));
  return Buffer.concat([Buffer.from(content), time]);
}

/** A store without a server, and its log. */
class Store {
  readonly machine = new StoreStateMachine();
  index = 0;

  static async open(t: TestContext): Promise<Store> {
    const store = new Store();
    await store.machine.initialize(TEST_SERVER, storageAt(await temporaryFolder(t)));
    t.after(() => store.machine.close());
    return store;
  }

  write(operations: readonly StoreOperation[]): void {
    const value = encodeTransaction({ do: operations });
    const command = create(CommandSchema, { command: { case: 'transaction', value } });
    this.apply(toBinary(CommandSchema, command));
  }

  apply(command: Uint8Array): void {
    this.index += 1;
    this.machine.applyTransaction(transactionOf(entryAt(this.index, command)));
  }

  async ask(query: MessageInitShape<typeof QuerySchema>['query'] & object): Promise<QueryResult> {
    const message = toBinary(QuerySchema, create(QuerySchema, { query }));
    return fromBinary(QueryResultSchema, await this.machine.query(message));
  }

  watch(value: MessageInitShape<typeof WatchSchema>): Promise<QueryResult> {
    return this.ask({ case: 'watch', value });
  }
}

test('a waiting watch misses nothing when the history is compacted meanwhile', async (t) => {
  const store = await Store.open(t);
  const write = store.write.bind(store);
  const watch = store.watch.bind(store);
  write([{ put: 'quiet', value: 'before' }]);
  const untilChange = watch({ key: 'quiet', afterRevision: 1, waitMs: 600_000 });
  const untilLate = watch({ key: 'qu', prefix: true, afterRevision: 1, waitMs: 1 });
  for (let i = 0; i < BUSY_WRITES; i++) {
    write(Array.from({ length: CHANGES_A_WRITE }, (_, n) => ({ put: `busy/${n}`, value: '' })));
  }
  const late = await untilLate;
  assert.deepEqual([late.changes, late.compactedRevision, late.revision], [[], 0, store.index]);
  write([
    { put: 'other', value: '' },
    { put: 'quiet', value: 'after' },
  ]);
  const { changes, compactedRevision, revision } = await untilChange;
  assert.deepEqual([changes.map(({ item }) => item?.key), compactedRevision], [['quiet'], 0]);
  assert.equal(revision, store.index);
  // A later watch from the same revision is told that it may have missed changes.
  assert.ok((await watch({ key: 'quiet', afterRevision: 1 })).compactedRevision > 1);
});

test('a watch from a future revision is reported as compacted', async (t) => {
  const store = await Store.open(t);
  store.write([{ put: 'a', value: '' }]);
  assert.equal((await store.watch({ key: 'a', afterRevision: 1 })).compactedRevision, 0);
  const lost = await store.watch({ key: 'a', afterRevision: 2, waitMs: 600_000 });
  assert.deepEqual([lost.compactedRevision, lost.revision], [2, 1]);
});

test('identical watches share one reply, and each change is encoded once', async (t) => {
  const store = await Store.open(t);
  const watches = ['a/', 'a/', 'a'].map((key) => {
    const query = {
      query: { case: 'watch', value: { key, prefix: true, waitMs: 600_000 } },
    } as const;
    return store.machine.query(toBinary(QuerySchema, create(QuerySchema, query)));
  });
  store.write([
    { put: 'a/1', value: 'x' },
    { put: 'b', value: 'x' },
    { put: 'ab', value: 'x' },
  ]);
  const [first, second, third] = await Promise.all(watches);
  assert.equal(first, second);
  const keysIn = (reply: Uint8Array = new Uint8Array(0)) =>
    fromBinary(QueryResultSchema, reply).changes.map(({ item }) => item?.key);
  assert.deepEqual([keysIn(first), keysIn(third)], [['a/1'], ['a/1', 'ab']]);
});

test('a query that would keep a server busy for long is rejected', async (t) => {
  const store = await Store.open(t);
  for (let page = 0; page < 10; page++) {
    store.write(Array.from({ length: 1_000 }, (_, i) => ({ put: `${page}/${i}`, value: '' })));
  }
  const ask = (count: number, range: object) =>
    store.ask({ case: 'ranges', value: { ranges: Array.from({ length: count }, () => range) } });
  assert.equal((await ask(1, { prefix: true })).ranges[0]?.items.length, 10_000);
  await assert.rejects(() => ask(3, { prefix: true, keysOnly: true }), /read less at once/);
  await assert.rejects(() => ask(1_001, { key: 'a' }), /too many/);
});

test('a server stops on a write from a newer version, and accepts none as leader', async (t) => {
  const store = await Store.open(t);
  const transaction = 0x0a;
  const operations = 0x12;
  const put = 0x0a;
  const field = [...NEW_FIELD];
  const newer = [
    commandWith(...field),
    commandWith(transaction, 3, ...field),
    commandWith(transaction, 5, operations, 3, ...field),
    commandWith(transaction, 7, operations, 5, put, 3, ...field),
  ];
  for (const command of newer) {
    // Any error other than a StateMachineException stops the server.
    assert.throws(() => store.apply(command), StoreVersionError);
    const context = startedWith(command);
    store.machine.startTransaction(context);
    assert.match(context.exception?.message ?? '', /unknown here/);
  }
  const known = encodeTransaction({
    if: [{ key: 'a', version: { greater: 1 } }],
    do: [{ put: 'a', value: '' }, { list: '' }],
    else: [{ delete: 'a' }],
  });
  const command = create(CommandSchema, { command: { case: 'transaction', value: known } });
  const context = startedWith(toBinary(CommandSchema, command));
  store.machine.startTransaction(context);
  assert.equal(context.exception, undefined);
  store.apply(context.logData);
  // Without a timestamp, this entry comes from a different state machine.
  store.apply(NEW_FIELD);
});

const QUEUE = 'queues/jobs/';

function transactionBytes(transaction: StoreTransaction): Uint8Array {
  const value = encodeTransaction(transaction);
  return toBinary(
    CommandSchema,
    create(CommandSchema, { command: { case: 'transaction', value } }),
  );
}

test('concurrent claims differ, and are logged as ordinary operations', async (t) => {
  const store = await Store.open(t);
  store.write(['1', '2', '3'].map((name) => ({ put: `${QUEUE}messages/${name}`, value: '' })));
  // As a client of an earlier release claims.
  store.write([{ put: `${QUEUE}claims/1`, value: '' }]);
  const start = () => {
    const context = startedWith(transactionBytes(new ClaimOperation(QUEUE, 7).asTransaction()));
    store.machine.startTransaction(context);
    const logged = fromBinary(CommandSchema, context.logData);
    assert.equal(isOfNewerVersion(logged), false);
    const { command } = logged;
    const key = command.case === 'transaction' ? command.value.conditions[0]?.key : 'none';
    return { context, name: key?.at(-1) };
  };
  const [first, second, third] = [start(), start(), start()];
  assert.deepEqual([first.name, second.name, third.name], ['2', '3', undefined]);
  store.machine.cancelTransaction(second.context);
  assert.equal(start().name, '3');
  store.machine.notifyNotLeader();
  assert.equal(start().name, '2');
});

test('a message wakes one client, and the next if that one does not claim it', async (t) => {
  const store = await Store.open(t);
  const woken: number[] = [];
  const value = { queue: QUEUE, count: 5, waitMs: 600_000 };
  for (const i of [0, 1, 2]) {
    void store
      .ask({ case: 'awaitMessages', value })
      .then(({ available }) => woken.push(10 * i + available));
  }
  store.write([{ put: `${QUEUE}messages/1`, value: '' }]);
  for (let i = 0; i < 20; i++) await Promise.resolve();
  assert.deepEqual(woken, [1]);
  await eventually('the others are reminded', () => woken.length === 3);
  assert.deepEqual(woken, [1, 11, 21]);
});

test('the quota does not apply to the log or to a snapshot', async (t) => {
  const storage = storageAt(await temporaryFolder(t));
  const open = async () => {
    const machine = new StoreStateMachine({ quotaBytes: 1_000 });
    t.after(() => machine.close());
    await machine.initialize(TEST_SERVER, storage);
    return machine;
  };
  // Larger than a block of the snapshot's reader.
  const put = (key: string) =>
    transactionBytes({ do: [{ put: key, value: new Uint8Array(3 << 20) }] });
  const first = await open();
  const entry = transactionOf(entryAt(1, put('a')));
  first.applyTransactionSerial(entry);
  first.applyTransaction(entry);
  await first.takeSnapshot();
  const second = await open();
  assert.deepEqual([second.size, second.usedBytes], [1, first.usedBytes]);
  const errors = [put('b'), transactionBytes({ do: [{ delete: 'a' }] })].map((command) => {
    const context = startedWith(command);
    second.startTransaction(context);
    return context.exception?.name;
  });
  assert.deepEqual(errors, ['StoreFullError', undefined]);
});
