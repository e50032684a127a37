import assert from 'node:assert/strict';
import { test } from 'node:test';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { encodeTransaction, type StoreTransaction } from '../transaction.js';
import { problemOf } from './check-command.js';
import { type Command, CommandSchema, Problem, RangeSchema } from './gen/store_pb.js';
import { MAX_STEP_MS } from './lease-clock.js';
import { StoreSnapshotError, snapshotOf, stateOf } from './snapshot.js';
import { StoreState } from './store-state.js';

/** A store and its log. */
class Log {
  state = new StoreState();
  index = 0;
  term = 1;
  timeMs = 0;

  apply(command: Command['command']) {
    this.index += 1;
    const { term, index } = this;
    const entry = create(CommandSchema, { command, leaderTimeMs: this.timeMs });
    return this.state.apply(entry, { term, index });
  }

  run(transaction: StoreTransaction) {
    const value = encodeTransaction(transaction);
    return this.apply({ case: 'transaction', value }).result;
  }

  lease(ttlMs: number): { readonly id: number } {
    const value = { $typeName: 'kontiki.store.GrantLease', ttlMs } as const;
    return { id: this.apply({ case: 'grantLease', value }).result.revision };
  }

  /** Advances the leader's clock, and logs it in ticks. */
  pass(ms: number): void {
    for (let passed = 0; passed < ms; passed += MAX_STEP_MS / 2) {
      this.timeMs += Math.min(MAX_STEP_MS / 2, ms - passed);
      this.apply({ case: 'tick', value: true });
    }
  }

  keys(): string[] {
    return [...this.state.items.values()].map(({ key }) => key);
  }
}

const textOf = (bytes: Uint8Array | undefined) => new TextDecoder().decode(bytes);

test('a transaction executes one branch and returns what it read', () => {
  const log = new Log();
  log.run({ do: [{ put: 'a', value: '1' }] });
  const transaction: StoreTransaction = {
    if: [{ key: 'a', value: '1' }],
    do: [{ put: 'a', value: '2' }, { get: 'a' }],
    else: [{ get: 'a' }],
  };
  const first = log.run(transaction).transaction;
  assert.deepEqual([first?.succeeded, textOf(first?.results[1]?.items[0]?.value)], [true, '2']);
  const second = log.run(transaction).transaction;
  assert.deepEqual([second?.succeeded, textOf(second?.results[0]?.items[0]?.value)], [false, '2']);
  const item = log.state.items.get('a');
  assert.deepEqual([item?.createdRevision, item?.revision, item?.version], [1, 2, 2]);
});

test('a reply lists written and deleted items without their values', () => {
  const log = new Log();
  for (const put of ['a', 'b/1', 'b/2']) log.run({ do: [{ put, value: 'x' }] });
  const { transaction } = log.run({
    do: [{ touch: 'a' }, { put: 'c', value: 'x' }, { delete: 'a' }, { deletePrefix: 'b/' }],
  });
  const reported = transaction?.results.map(({ items }) =>
    items.map(({ key, value }) => `${key}=${textOf(value)}`),
  );
  // Replies stay in the retry cache for a while, so they must be small.
  assert.deepEqual(reported, [['a=x'], ['c='], ['a='], ['b/1=', 'b/2=']]);
});

test('sequential keys of one transaction differ, and are in order', () => {
  const log = new Log();
  const put = (value: string) => ({ put: 'q/', value, sequential: true });
  const { transaction } = log.run({ do: [put('a'), put('b'), put('c')] });
  log.run({ do: [put('d')] });
  assert.deepEqual(
    [...log.state.items.values()].map(({ key, value }) => [key, textOf(value)]),
    [
      ['q/0000000000000001', 'a'],
      ['q/0000000000000001-001', 'b'],
      ['q/0000000000000001-002', 'c'],
      ['q/0000000000000002', 'd'],
    ],
  );
  assert.deepEqual(
    transaction?.results.map(({ items }) => items[0]?.key),
    log.keys().slice(0, 3),
  );
});

test('the key length limit includes the sequential suffix', () => {
  const problemWith = (length: number, sequential: boolean) => {
    const operation = { put: 'x'.repeat(length), value: '', sequential };
    const value = encodeTransaction({ do: [operation] });
    return problemOf(create(CommandSchema, { command: { case: 'transaction', value } }));
  };
  assert.equal(problemWith(4_096, false), undefined);
  assert.equal(problemWith(4_076, true), undefined);
  assert.match(problemWith(4_077, true) ?? '', /gets 20 more/);
});

test('a transaction that would read too much changes nothing', () => {
  const log = new Log();
  const value = 'x'.repeat(3 << 20);
  log.run({ do: [{ put: 'a', value }] });
  const get = { get: 'a' };
  const many: readonly StoreTransaction['do'][] = [
    [{ put: 'b', value: '' }, get, get, get, get, get, get],
    [{ put: 'b', value }, ...Array.from({ length: 6 }, () => ({ get: 'b' }))],
    [{ put: 'b', value: '' }, ...Array.from({ length: 6 }, () => ({ touch: 'a' }))],
  ];
  for (const operations of many) {
    assert.equal(log.run({ do: operations }).problem, Problem.ANSWER_TOO_LARGE);
    assert.deepEqual([log.keys(), log.state.items.get('a')?.version], [['a'], 1]);
  }
  const { transaction } = log.run({ do: [get, get, get, get, get] });
  assert.equal(transaction?.results.length, 5);
});

test('the cost of a transaction counts items, and reflects its own earlier operations', () => {
  const log = new Log();
  const names = Array.from({ length: 10_000 }, (_, i) => String(i).padStart(4, '0'));
  for (let i = 0; i < names.length; i += 1_000) {
    log.run({ do: names.slice(i, i + 1_000).map((put) => ({ put, value: '' })) });
  }
  const before = Buffer.concat([...snapshotOf(log.state)]);
  const list = { list: '', keysOnly: true };
  const value = 'x'.repeat(3 << 20);
  const many: readonly StoreTransaction['do'][] = [
    [{ delete: '0001' }, { put: '0002', value: 'x' }, list, list, list],
    // The writes change which item the lists find first.
    [
      { put: '0001', value },
      { delete: '0000' },
      ...names.slice(0, 6).map(() => ({ list: '', limit: 1 })),
    ],
  ];
  for (const operations of many) {
    assert.equal(log.run({ do: operations }).problem, Problem.ANSWER_TOO_LARGE);
  }
  assert.equal(log.state.history.after(10, log.index, () => true).changes.length, 0);
  const after = stateOf(Buffer.concat([...snapshotOf(log.state)]));
  assert.deepEqual([...after.items.values()], [...stateOf(before).items.values()]);
});

test('a small prefix is deleted at once, a large one only in steps', () => {
  const log = new Log();
  for (let page = 0; page < 25; page++) {
    log.run({ do: Array.from({ length: 1_000 }, (_, i) => ({ put: `${page}/${i}`, value: '' })) });
  }
  for (const limit of [{}, { limit: 24_000 }]) {
    const { problem } = log.run({ do: [{ deletePrefix: '', ...limit }] });
    assert.deepEqual([problem, log.state.items.size], [Problem.ANSWER_TOO_LARGE, 25_000]);
  }
  const step = () => {
    const [result] =
      log.run({ do: [{ deletePrefix: '1', limit: 6_000 }] }).transaction?.results ?? [];
    return [result?.items.length, result?.more];
  };
  assert.deepEqual(
    [step(), step()],
    [
      [6_000, true],
      [5_000, false],
    ],
  );
  assert.equal(
    log.run({ do: [{ deletePrefix: '' }] }).transaction?.results[0]?.items.length,
    14_000,
  );
});

test('keys are preserved, including those that begin with a byte order mark', () => {
  const log = new Log();
  const keys = ['a', '\ufeffa', '\ufeff\ufeffa'];
  for (const put of keys) {
    const value = encodeTransaction({ do: [{ put, value: put }, { list: put }] });
    const command = create(CommandSchema, { command: { case: 'transaction', value } });
    const entry = fromBinary(CommandSchema, toBinary(CommandSchema, command));
    log.apply(entry.command);
  }
  const restored = stateOf(Buffer.concat([...snapshotOf(log.state)]));
  for (const state of [log.state, restored]) {
    assert.deepEqual(
      [...state.items.values()].map(({ key }) => key),
      keys,
    );
  }
});

test('an item does not retain the buffer of its message', () => {
  const log = new Log();
  const message = new Uint8Array(1 << 20);
  log.run({ do: [{ put: 'a', value: message.subarray(10, 11) }] });
  assert.equal(log.state.items.get('a')?.value.buffer.byteLength, 1);
  const snapshot = Buffer.concat([...snapshotOf(log.state), message]).subarray(0, -message.length);
  const { buffer } = stateOf(snapshot).items.get('a')?.value ?? assert.fail();
  assert.ok(buffer.byteLength < 1_000);
});

test('conditions compare revisions, versions and existence', () => {
  const log = new Log();
  log.run({ do: [{ put: 'a', value: 'x' }] });
  const isTrue = (condition: NonNullable<StoreTransaction['if']>[number]) =>
    log.run({ if: [condition], do: [] }).transaction?.succeeded;
  assert.equal(isTrue({ key: 'a', exists: true }), true);
  assert.equal(isTrue({ key: 'b', exists: false }), true);
  assert.equal(isTrue({ key: 'b', exists: true }), false);
  assert.equal(isTrue({ key: 'a', revision: 1 }), true);
  assert.equal(isTrue({ key: 'a', revision: { less: 1 } }), false);
  assert.equal(isTrue({ key: 'a', version: { greater: 0 } }), true);
  assert.equal(isTrue({ key: 'a', createdRevision: { not: 1 } }), false);
  assert.equal(isTrue({ key: 'a', value: 'xy' }), false);
  assert.equal(isTrue({ key: 'a', value: { less: 'xy' } }), true);
  assert.equal(isTrue({ key: 'a', value: { greater: Buffer.from('x') } }), false);
  for (const value of ['', { not: 'x' }, { less: 'x' }]) {
    assert.equal(isTrue({ key: 'b', value }), false, 'what does not exist has no value');
  }
});

test('a range has the keys of its prefix, from either end, page after page', () => {
  const log = new Log();
  for (const put of ['a', 'b/1', 'b/2', 'b/3', 'b\uffff', 'c'])
    log.run({ do: [{ put, value: '' }] });
  const read = (range: Parameters<typeof create<typeof RangeSchema>>[1]) => {
    const { items, more } = log.state.items.read(create(RangeSchema, { prefix: true, ...range }));
    return [items.map(({ key }) => key).join(' '), more];
  };
  assert.deepEqual(read({ key: 'b/' }), ['b/1 b/2 b/3', false]);
  assert.deepEqual(read({ key: 'b/', limit: 2 }), ['b/1 b/2', true]);
  assert.deepEqual(read({ key: 'b/', limit: 2, after: 'b/2' }), ['b/3', false]);
  assert.deepEqual(read({ key: 'b/', reverse: true, limit: 1 }), ['b/3', true]);
  assert.deepEqual(read({ key: 'b/', reverse: true, before: 'b/3' }), ['b/2 b/1', false]);
  assert.deepEqual(read({ key: 'b', reverse: true, after: 'b/2' }), ['b\uffff b/3', false]);
  assert.deepEqual(read({ key: '', limit: 1 }), ['a', true]);
  assert.deepEqual(read({ key: 'b/', before: 'a' }), ['', false]);
  assert.deepEqual(read({ key: 'x' }), ['', false]);
});

test('items attached to a lease are deleted when it expires, and not before', () => {
  const log = new Log();
  const lease = log.lease(3_000);
  log.run({
    do: [
      { put: 'mine', value: '', lease },
      { put: 'other', value: '' },
    ],
  });
  log.pass(2_000);
  assert.equal(log.apply({ case: 'keepLease', value: lease.id }).result.problem, Problem.NONE);
  log.pass(2_999);
  assert.deepEqual(log.keys(), ['mine', 'other']);
  log.pass(1);
  assert.deepEqual(log.keys(), ['other']);
  const late = log.apply({ case: 'keepLease', value: lease.id }).result;
  assert.equal(late.problem, Problem.LEASE_NOT_FOUND);
  const refused = log.run({
    do: [
      { put: 'a', value: '' },
      { put: 'mine', value: '', lease },
    ],
  });
  assert.equal(refused.problem, Problem.LEASE_NOT_FOUND);
  assert.deepEqual(log.keys(), ['other'], 'nothing of a refused transaction is done');
});

test('a lease with many items ends at once, and its items go in several writes', () => {
  const log = new Log();
  const lease = log.lease(1_000);
  for (let page = 0; page < 2; page++) {
    log.run({
      do: Array.from({ length: 900 }, (_, i) => ({ put: `${page}/${i}`, value: '', lease })),
    });
  }
  log.apply({ case: 'revokeLease', value: lease.id });
  assert.equal(log.state.items.size, 800);
  const late = log.apply({ case: 'keepLease', value: lease.id });
  assert.deepEqual([late.result.problem, late.changes.length], [Problem.LEASE_NOT_FOUND, 800]);
  assert.deepEqual([log.state.items.size, log.state.leases.size], [0, 0]);
});

test('the lease clock does not advance between leaders or during a leader pause', () => {
  const log = new Log();
  log.lease(2_500);
  log.pass(2_000);
  log.term = 2;
  log.timeMs = 1_000_000;
  log.apply({ case: 'tick', value: true });
  assert.equal(log.state.leases.size, 1);
  log.timeMs -= 100;
  log.apply({ case: 'tick', value: true });
  assert.equal(log.state.clock.nowMs, 2_000);
  log.timeMs += 3_600_000;
  log.apply({ case: 'tick', value: true });
  assert.equal(log.state.clock.nowMs, 2_000 + MAX_STEP_MS);
  assert.equal(log.state.leases.size, 0);
});

test('a put without a lease detaches the item from its lease', () => {
  const log = new Log();
  const lease = log.lease(1_000);
  log.run({
    do: [
      { put: 'a', value: '1', lease },
      { put: 'b', value: '2', lease },
    ],
  });
  log.run({ do: [{ put: 'a', value: '3' }, { touch: 'b' }, { touch: 'none' }] });
  assert.deepEqual(
    [log.state.items.get('b')?.version, textOf(log.state.items.get('b')?.value)],
    [2, '2'],
  );
  log.apply({ case: 'revokeLease', value: lease.id });
  assert.deepEqual(log.keys(), ['a']);
});

test('the history returns whole writes after a revision until they are compacted', () => {
  const log = new Log();
  log.run({
    do: [
      { put: 'a', value: '1' },
      { put: 'b', value: '1' },
    ],
  });
  log.run({ do: [{ deletePrefix: '' }] });
  const { history } = log.state;
  const seen = history.after(0, 2, () => true);
  const reported = seen.changes.map(
    ({ item, deleted }) => `${item?.key}${item?.revision}${deleted}`,
  );
  assert.deepEqual(reported, ['a1false', 'b1false', 'a2true', 'b2true']);
  assert.equal(history.after(1, 2, (key) => key === 'b').changes.length, 1);
  for (let i = 0; i < 10_002; i++) log.run({ do: [{ put: 'c', value: String(i) }] });
  assert.equal(history.compactedRevision, 4);
  const page = history.after(4, log.index, () => true);
  assert.deepEqual([page.changes.length, page.revision], [1_000, 1_004]);
});

test('a snapshot holds everything: items, leases, time and history', () => {
  const log = new Log();
  const lease = log.lease(5_000);
  log.run({
    do: [
      { put: 'a', value: 'x'.repeat(100_000), lease },
      { put: 'b', value: 'y' },
    ],
  });
  log.pass(1_500);
  const content = Buffer.concat([...snapshotOf(log.state)]);
  const copy = new Log();
  copy.state = stateOf(content);
  assert.deepEqual(Buffer.concat([...snapshotOf(copy.state)]), content);
  Object.assign(copy, { index: log.index, timeMs: log.timeMs });
  assert.equal(copy.state.history.after(0, copy.index, () => true).changes.length, 2);
  copy.pass(3_500);
  assert.deepEqual(copy.keys(), ['b']);
  assert.deepEqual(log.keys(), ['a', 'b']);
});

test('a snapshot holds the state from when it was started', () => {
  const log = new Log();
  log.run({ do: [{ put: 'a', value: '1' }] });
  const chunks = snapshotOf(log.state);
  log.run({
    do: [
      { put: 'a', value: '2' },
      { put: 'b', value: '2' },
    ],
  });
  const then = stateOf(Buffer.concat([...chunks]));
  assert.deepEqual(
    [...then.items.values()].map(({ value }) => textOf(value)),
    ['1'],
  );
});

test('a truncated, empty or foreign snapshot is rejected', () => {
  const log = new Log();
  log.run({ do: [{ put: 'a', value: '1' }] });
  const content = Buffer.concat([...snapshotOf(log.state)]);
  for (const bad of [
    content.subarray(0, -1),
    Buffer.concat([content, Buffer.from([3, 0xf0, 0x01, 7])]),
    new Uint8Array(0),
    content.subarray(content[0]! + 1),
  ]) {
    assert.throws(() => stateOf(bad), StoreSnapshotError);
  }
});
