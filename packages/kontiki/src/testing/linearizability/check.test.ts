import assert from 'node:assert/strict';
import { describe, it, test } from 'node:test';
import { InvalidArgumentError } from '../../common/errors.js';
import { SeededRandom } from '../../common/seeded-random.js';
import { assertLinearizable, NotLinearizableError } from './assert-linearizable.js';
import { checkLinearizability } from './check.js';
import { keyed, lostWrite, read, write } from './histories.test-support.js';
import type { History } from './history.js';
import type { Model } from './model.js';
import { type CounterInput, counterModel } from './models/counter.js';
import { type KeyValueInput, type KeyValueOutput, keyValueModel } from './models/key-value.js';
import { type RegisterInput, registerModel } from './models/register.js';
import { randomHistory } from './random-history.js';

type RegisterHistory = History<RegisterInput<number>, number | undefined>;

const register = registerModel(0);
const stale = (minIndex: number) => ({ kind: 'stale', minIndex }) as const;
const afterWrite = { kind: 'readAfterWrite' } as const;
const anyState = { kind: 'nonLinearizable' } as const;
/** A read by the client that writes 2. */
const ownRead = (value: number, from: number, to: number) => ({
  ...read(value, from, to, afterWrite),
  client: 'w2',
});

describe('a register history is linearizable', () => {
  const histories: readonly [string, RegisterHistory][] = [
    ['that is empty', []],
    ['in which all come one after the other', [write(1, 0, 1), read(1, 2, 3), write(2, 4, 5)]],
    ['with reads of either value during a write', [write(1, 0, 9), read(0, 1, 2), read(1, 3, 4)]],
    ['whose answers come in the same moment as calls', [write(1, 0, 5), read(0, 5, 6)]],
    ['with a lost write that was done later', [lostWrite(1, 0), read(0, 1, 2), read(1, 3, 4)]],
    ['with a lost write that was never done', [lostWrite(1, 0), read(0, 1, 2)]],
    ['with a failed write', [{ ...lostWrite(1, 0), outcome: 'failed' }, read(0, 1, 2)]],
    [
      'with a stale read of all that was asked for',
      [write(1, 0, 1, 5), write(2, 2, 3, 6), read(1, 4, 5, stale(5)), read(2, 4, 5, stale(6))],
    ],
    ['with a stale read of more than that', [write(1, 0, 1, 5), read(1, 2, 3, stale(0))]],
    ['with a non-linearizable read of the past', [write(1, 0, 1), read(0, 2, 3, anyState)]],
    ['with a read before a write of its own client', [ownRead(0, 0, 1), write(2, 2, 3)]],
  ];
  for (const [name, history] of histories) {
    it(name, () => assertLinearizable(register, history));
  }
});

describe('a register history is rejected', () => {
  const histories: readonly [string, RegisterHistory][] = [
    ['with a stale answer to a linearizable read', [write(1, 0, 1), read(0, 2, 3)]],
    ['with reads that go back', [write(1, 0, 9), read(1, 1, 2), read(0, 3, 4)]],
    ['with a value that nobody wrote', [write(1, 0, 1), read(3, 2, 3)]],
    ['with a read from the future', [read(1, 0, 1), write(1, 2, 3)]],
    ['with a lost update', [write(1, 0, 1), write(2, 2, 3), read(1, 4, 5), read(1, 6, 7)]],
    [
      'with two readers who see two writes in two orders',
      [write(1, 0, 9), write(2, 0, 9), read(1, 1, 2), read(2, 3, 4), read(1, 5, 6)],
    ],
    [
      'with the effect of a failed write',
      [{ ...lostWrite(1, 0), outcome: 'failed' }, read(1, 1, 2)],
    ],
    ['with the effect of a lost write before its call', [lostWrite(1, 3), read(1, 1, 2)]],
    [
      'with a lost write that was done twice',
      [lostWrite(1, 0), read(1, 1, 2), write(2, 3, 4), read(2, 5, 6), read(1, 7, 8)],
    ],
    ['with a stale read of less than was asked for', [write(1, 0, 1, 5), read(0, 2, 3, stale(5))]],
    ['with a stale read of the future', [read(1, 0, 1, stale(0)), write(1, 2, 3, 5)]],
    ['with a non-linearizable read of the future', [read(1, 0, 1, anyState), write(1, 2, 3)]],
    [
      'with a read that misses an earlier write of its own client',
      [write(2, 0, 9), ownRead(0, 1, 2)],
    ],
    ['with a stale read-after-write', [write(1, 0, 1), ownRead(0, 2, 3)]],
    [
      'with writes in another order than the log has',
      [write(1, 0, 9, 6), write(2, 0, 9, 5), read(1, 1, 2), read(2, 3, 4)],
    ],
    ['with two writes in one place of the log', [write(1, 0, 9, 5), write(2, 0, 9, 5)]],
    ['whose log is older than time', [write(1, 0, 1, 6), write(2, 2, 3, 5)]],
  ];
  for (const [name, history] of histories) {
    it(name, () => {
      const { result } = checkLinearizability(register, history);
      assert.equal(result, 'violation');
      assert.throws(() => assertLinearizable(register, history), NotLinearizableError);
    });
  }
});

describe('a key-value history is rejected', () => {
  const get = (key: string): KeyValueInput => ({ kind: 'get', key });
  const put = (key: string, value: string): KeyValueInput => ({ kind: 'put', key, value });
  const swap = (expected: string | undefined, value: string): KeyValueInput => {
    return { kind: 'compareAndSet', key: 'a', expected, value };
  };
  const histories: readonly [string, History<KeyValueInput, KeyValueOutput>][] = [
    [
      'when one of two keys is wrong',
      [
        keyed(put('a', 'x'), undefined, 0, 1),
        keyed(put('b', 'y'), undefined, 0, 1),
        keyed(get('a'), 'x', 2, 3),
        keyed(get('b'), undefined, 2, 3),
      ],
    ],
    [
      'when two of the same compare-and-set both wrote',
      [keyed(swap(undefined, 'x'), true, 0, 9), keyed(swap(undefined, 'y'), true, 0, 9)],
    ],
    [
      'when a compare-and-set failed that must not',
      [keyed(put('a', 'x'), undefined, 0, 1), keyed(swap('x', 'y'), false, 2, 3)],
    ],
    [
      'when a deleted key is still there',
      [
        keyed(put('a', 'x'), undefined, 0, 1),
        keyed({ kind: 'delete', key: 'a' }, true, 2, 3),
        keyed(get('a'), 'x', 4, 5),
      ],
    ],
  ];
  for (const [name, history] of histories) {
    it(name, () => {
      assert.equal(checkLinearizability(keyValueModel, history).result, 'violation');
    });
  }
});

test('a counter that repeats an increment is rejected', () => {
  const add = (output: number, from: number, to: number) =>
    ({
      client: 'c',
      input: { kind: 'add', amount: 1 },
      invokedMs: from,
      returnedMs: to,
      outcome: 'ok',
      output,
    }) as const;
  assertLinearizable(counterModel(), [add(1, 0, 9), add(2, 0, 9)]);
  assert.equal(
    checkLinearizability(counterModel(), [add(1, 0, 1), add(3, 2, 3)]).result,
    'violation',
  );
  assert.equal(
    checkLinearizability(counterModel(), [add(1, 0, 9), add(1, 0, 9)]).result,
    'violation',
  );
});

test('a custom model needs only a name, a state and a function', () => {
  type Input = { readonly push: string } | 'pop';
  const queue: Model<readonly string[], Input, string | undefined> = {
    name: 'queue',
    initial: [],
    apply: (state, input) =>
      input === 'pop'
        ? { state: state.slice(1), output: state[0] }
        : { state: [...state, input.push], output: undefined },
  };
  const call = (input: Input, output: string | undefined, from: number, to: number) =>
    ({ client: 'c', input, invokedMs: from, returnedMs: to, outcome: 'ok', output }) as const;
  const pushes = [call({ push: 'a' }, undefined, 0, 5), call({ push: 'b' }, undefined, 0, 5)];
  assertLinearizable(queue, [...pushes, call('pop', 'b', 6, 7), call('pop', 'a', 8, 9)]);
  const twice = [...pushes, call('pop', 'b', 6, 7), call('pop', 'b', 8, 9)];
  assert.equal(checkLinearizability(queue, twice).result, 'violation');
});

test('a violation reports the longest prefix, the impossible reply and the reason', () => {
  const history = [
    write(1, 0, 1),
    read(1, 2, 3),
    write(2, 4, 5),
    read(1, 6, 7),
    write(3, 6, 20),
    read(3, 30, 31),
  ];
  const verdict = checkLinearizability(register, history);
  assert.ok('explanation' in verdict);
  const { explanation } = verdict;
  assert.equal(explanation.stuck, history[3]);
  assert.deepEqual(explanation.linearized, history.slice(0, 3));
  assert.equal(explanation.state, '2');
  assert.deepEqual(explanation.underWay, [history[4]]);
  assert.deepEqual(explanation.contradiction, [history[1], history[2], history[3]]);
  assert.throws(() => assertLinearizable(register, history), {
    message: [
      'register: violation after 3 steps',
      'this reply is impossible:',
      '  r: read -> 1 [6, 7]',
      'the longest linearizable prefix, 3 operations, leads to 2:',
      '  w1: write(1) [0, 1]',
      '  r: read -> 1 [2, 3]',
      '  w2: write(2) [4, 5]',
      'in flight at that time:',
      '  w3: write(3) [6, 20]',
      'these contradict each other:',
      '  r: read -> 1 [2, 3]',
      '  w2: write(2) [4, 5]',
      '  r: read -> 1 [6, 7]',
    ].join('\n'),
  });
});

test('the first of several violations is reported, with its partition', () => {
  const wrong = (key: string, fromMs: number) =>
    keyed({ kind: 'get', key }, 'never written', fromMs, fromMs + 1);
  const verdict = checkLinearizability(keyValueModel, [wrong('late', 10), wrong('early', 5)]);
  assert.ok('explanation' in verdict);
  assert.equal(verdict.explanation.partition, 'early');
});

test('one of many indeterminate writes explains a reply', () => {
  const unknown = Array.from({ length: 60 }, (_, i) => {
    const value = String(i);
    const inputs: readonly KeyValueInput[] = [
      { kind: 'put', key: 'k', value },
      { kind: 'compareAndSet', key: 'k', expected: undefined, value },
      { kind: 'delete', key: 'k' },
    ];
    return { client: `u${i}`, input: inputs[i % 3] as KeyValueInput, invokedMs: i };
  }).map((one) => ({ ...one, outcome: 'unknown' as const }));
  const reads = [100, 102].map((atMs) => keyed({ kind: 'get', key: 'k' }, '40', atMs, atMs + 1));
  const verdict = checkLinearizability(keyValueModel, [...unknown, ...reads], { maxSteps: 50_000 });
  assert.equal(verdict.result, 'linearizable');
});

describe('a check', () => {
  const random = new SeededRandom(3);
  const draw = (): CounterInput => ({ kind: 'add', amount: 1 });
  const model = counterModel();
  const history = randomHistory({ model, random, operations: 3_000, clients: 8, draw });

  it('ends without a verdict at the step limit', () => {
    const verdict = checkLinearizability(model, history, { maxSteps: 100 });
    assert.ok(verdict.result === 'unknown' && verdict.limit === 'steps');
    assert.throws(() => assertLinearizable(model, history, { maxSteps: 100 }), {
      code: 'KONTIKI_TESTING_NOT_LINEARIZABLE',
      message: /unknown after \d+ steps, the limit of steps/,
    });
  });

  it('ends without a verdict at the time limit', () => {
    let nowMs = 0;
    const clock = { nowMs: () => nowMs++ };
    const verdict = checkLinearizability(model, history, { timeLimitMs: 3, clock });
    assert.ok(verdict.result === 'unknown' && verdict.limit === 'time');
    assert.ok(verdict.steps < 10_000);
  });

  it('rejects a malformed history', () => {
    const refused: readonly [RegisterHistory, RegExp][] = [
      [[write(1, 2, 1)], /w1: its reply precedes its call/],
      [[read(1, Number.NaN, 1)], /its call has no time/],
      [[{ ...write(1, 0, 1), read: stale(1) }], /a read guarantee on an operation that changes/],
      [[{ ...read(1, 0, 1, stale(1)), logIndex: 3 }], /a read has a log index/],
    ];
    for (const [bad, message] of refused) {
      assert.throws(
        () => checkLinearizability(register, bad),
        (error) => {
          assert.ok(error instanceof InvalidArgumentError);
          assert.match(error.message, message);
          return true;
        },
      );
    }
  });
});

test('10,000 operations of 30 clients on one register have a verdict, good or bad', () => {
  const random = new SeededRandom(1);
  let written = 0;
  const draw = (): RegisterInput<number> =>
    random.fraction() < 0.5 ? { kind: 'read' } : { kind: 'write', value: ++written };
  const options = { model: register, random, operations: 10_000, clients: 30, draw };
  assertLinearizable(register, randomHistory({ ...options, unknown: 0.02 }));
  const history = randomHistory(options);
  const endMs = history.reduce((last, one) => Math.max(last, one.invokedMs), 0) + 1_000;
  const late = [write(-1, endMs, endMs + 1), read(written, endMs + 2, endMs + 3)];
  // A busy machine must not prevent finding the shortest explanation.
  const limits = { timeLimitMs: 600_000 };
  const verdict = checkLinearizability(register, [...history, ...late], limits);
  assert.ok('explanation' in verdict);
  assert.equal(verdict.explanation.stuck, late[1]);
  assert.ok(verdict.explanation.contradiction.length <= 3);
});
