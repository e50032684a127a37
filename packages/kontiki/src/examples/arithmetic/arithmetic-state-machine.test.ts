import assert from 'node:assert/strict';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { InvalidArgumentError } from '../../common/errors.js';
import { IllegalArgumentException, StateMachineException } from '../../protocol/exceptions.js';
import { temporaryFolder } from '../../runtime/vfs/temporary-folder.test-support.js';
import {
  entryAt,
  startedWith,
  storageAt,
  TEST_SERVER,
  transactionOf,
} from '../../statemachine/state-machine.test-support.js';
import { ArithmeticStateMachine } from './arithmetic-state-machine.js';
import {
  binary,
  type Expression,
  NULL_EXPRESSION,
  numberExpression,
  unary,
  variable,
} from './expression.js';
import { decodeValue, encodeAssignment, encodeExpression } from './messages.js';
import { decodeArithmeticSnapshot, encodeArithmeticSnapshot } from './snapshot.js';

/**
 * Snapshots that Java wrote (JDK 17): of maps filled one by one, and copied as the example does.
 */
const MAP =
  'aced0005737200116a6176612e7574696c2e486173684d61700507dac1c31660d103000246000a6c6f6164466163' +
  '746f724900097468726573686f6c6478703f400000';
const DOUBLE =
  '737200106a6176612e6c616e672e446f75626c6580b3c24a296bfb0402000144000576616c7565787200106a61' +
  '76612e6c616e672e4e756d62657286ac951d0b94e08b0200007870';
const EMPTY = `${MAP}000000007708000000100000000078`;
const ONE = `${MAP}000000017708000000020000000174000161${DOUBLE}3ff000000000000078`;
const TWO =
  `${MAP}000000037708000000040000000274000161${DOUBLE}3ff0000000000000` +
  '740001627371007e0003400000000000000078';
const TWO_FILLED = TWO.replace('000000037708000000040', '0000000c7708000000100');
const SHARED =
  `${MAP}000000067708000000080000000374000178${DOUBLE}401e000000000000` +
  '7400017971007e00057400017a7371007e00037e37e43c8800759c78';

function unhex(text: string): Uint8Array {
  return Buffer.from(text, 'hex');
}

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex');
}

function assigner(machine: ArithmeticStateMachine) {
  let index = 0;
  return (name: string, expression: Expression): number | undefined => {
    const context = transactionOf(entryAt(++index, encodeAssignment({ name, expression })));
    machine.applyTransactionSerial(context);
    return decodeValue(machine.applyTransaction(context));
  };
}

test('writes the snapshots of the Ratis example, byte for byte', () => {
  assert.equal(hex(encodeArithmeticSnapshot(new Map())), EMPTY);
  assert.equal(hex(encodeArithmeticSnapshot(new Map([['a', 1]]))), ONE);
  const ba = new Map([
    ['b', 2],
    ['a', 1],
  ]);
  assert.equal(hex(encodeArithmeticSnapshot(ba)), TWO);
});

test('reads the snapshots of the Ratis example, with any number of buckets', () => {
  assert.deepEqual([...decodeArithmeticSnapshot(unhex(EMPTY))], []);
  const two = [
    ['a', 1],
    ['b', 2],
  ];
  assert.deepEqual([...decodeArithmeticSnapshot(unhex(TWO))], two);
  assert.notEqual(TWO_FILLED, TWO);
  assert.deepEqual([...decodeArithmeticSnapshot(unhex(TWO_FILLED))], two);
  assert.deepEqual(
    [...decodeArithmeticSnapshot(unhex(SHARED))],
    [
      ['x', 7.5],
      ['y', 7.5],
      ['z', 1e300],
    ],
  );
});

test('reads what it wrote, for any number of variables', () => {
  for (const size of [0, 1, 2, 3, 6, 7, 12, 13, 1000]) {
    const variables = new Map(
      Array.from({ length: size }, (_, i): [string, number] => [`v${i}`, i / 3]),
    );
    variables.set('nan', Number.NaN).set('zero', -0);
    const again = decodeArithmeticSnapshot(encodeArithmeticSnapshot(variables));
    assert.deepEqual(new Map([...again].sort()), new Map([...variables].sort()));
  }
});

test('rejects every truncated snapshot, and invalid bytes', () => {
  for (let length = 0; length < SHARED.length / 2; length++) {
    assert.throws(
      () => decodeArithmeticSnapshot(unhex(SHARED).subarray(0, length)),
      InvalidArgumentError,
    );
  }
  const bad = [
    `${TWO}00`,
    TWO.replace('74000162', '74000161'),
    SHARED.replace('71007e0005', '71007e0004'),
    SHARED.replace('71007e0005', '71007e0008'),
    TWO.replace('71007e0003', '71007e0004'),
    TWO.replace('0000000274', '0000000174'),
    TWO.replace('0000000274', 'ffffffff74'),
    EMPTY.replace('0000000078', 'ffffffff78'),
    ONE.replace('aced0005', 'aced0006'),
  ];
  for (const text of bad) {
    assert.throws(() => decodeArithmeticSnapshot(unhex(text)), InvalidArgumentError, text);
  }
});

test('computes the sides of right triangles', () => {
  const machine = new ArithmeticStateMachine();
  const assign = assigner(machine);
  for (let n = 3; n < 23; n += 2) {
    const half = (n * n) / 2;
    assign('a', numberExpression(n));
    assign('b', numberExpression(half - 0.5));
    assign('a2', unary('^2', variable('a')));
    assign('b2', binary(variable('b'), '*', variable('b')));
    const c = unary('√', binary(variable('a2'), '+', variable('b2')));
    assert.equal(assign('c', c), half + 0.5);
    assert.equal(decodeValue(machine.query(encodeExpression(c))), half + 0.5);
  }
});

test('computes pi with the Gauss-Legendre algorithm', () => {
  const machine = new ArithmeticStateMachine();
  const assign = assigner(machine);
  const [a, b, t, p, last] = ['a', 'b', 't', 'p', 'last'].map(variable) as Expression[];
  assert.ok(a && b && t && p && last);
  const two = numberExpression(2);
  assign('a', numberExpression(1));
  assign('b', binary(numberExpression(1), '/', unary('√', two)));
  assign('t', numberExpression(0.25));
  assign('p', numberExpression(1));
  let pi: number | undefined;
  for (let round = 0; round < 4; round++) {
    assign('last', a);
    assign('a', binary(binary(last, '+', b), '/', two));
    assign('b', unary('√', binary(last, '*', b)));
    assign('t', binary(t, '-', binary(p, '*', unary('^2', binary(last, '-', a)))));
    assign('p', binary(two, '*', p));
    const quarter = binary(numberExpression(4), '*', t);
    pi = assign('pi', binary(unary('^2', binary(a, '+', b)), '/', quarter));
  }
  assert.ok(Math.abs((pi ?? 0) - Math.PI) < 1e-14, String(pi));
});

test('null removes a variable; a failed evaluation changes nothing', () => {
  const machine = new ArithmeticStateMachine();
  const assign = assigner(machine);
  assert.equal(assign('a', numberExpression(1)), 1);
  assert.throws(() => assign('a', variable('b')), {
    name: 'StateMachineException',
    causeClass: 'java.lang.IllegalStateException',
    causeMessage: 'Undefined variable "b"',
  });
  assert.deepEqual([...machine.variables], [['a', 1]]);
  assert.equal(assign('a', NULL_EXPRESSION), undefined);
  assert.deepEqual([...machine.variables], []);
  assert.throws(() => machine.query(encodeExpression(variable('a'))), {
    name: 'StateMachineException',
    causeClass: 'java.lang.IllegalStateException',
  });
  assert.throws(() => machine.query(Uint8Array.of(9)), {
    name: 'StateMachineException',
    causeClass: 'java.lang.IllegalArgumentException',
  });
});

test('rejects a non-assignment before it is logged, and tolerates one in the log', () => {
  const machine = new ArithmeticStateMachine();
  const bad = startedWith(encodeExpression(numberExpression(1)));
  machine.startTransaction(bad);
  assert.ok(bad.exception instanceof IllegalArgumentException);
  const good = startedWith(encodeAssignment({ name: 'a', expression: variable('b') }));
  machine.startTransaction(good);
  assert.equal(good.exception, undefined);
  const logged = transactionOf(entryAt(1, bad.logData));
  assert.throws(() => machine.applyTransaction(logged), StateMachineException);
  assert.ok(logged.body);
  assert.match(machine.toStateMachineLogEntryString(logged.body), /^9 bytes \(/);
  const entry = transactionOf(entryAt(2, good.logData));
  assert.ok(entry.body);
  assert.equal(machine.toStateMachineLogEntryString(entry.body), 'a = b');
});

test('saves and restores variables with a snapshot, and starts empty without one', async (t) => {
  const folder = await temporaryFolder(t);
  const machine = new ArithmeticStateMachine();
  await machine.initialize(TEST_SERVER, storageAt(folder));
  const assign = assigner(machine);
  assign('a', numberExpression(1));
  assign('b', binary(variable('a'), '+', variable('a')));
  assert.equal(await machine.takeSnapshot(), 2);
  assert.equal(hex(await readFile(join(folder, 'snapshot.1_2'))), TWO);
  assign('c', numberExpression(3));
  await machine.reinitialize();
  assert.deepEqual([...machine.variables.keys()], ['a', 'b']);
  assert.equal(machine.lastAppliedTermIndex.index, 2);
  const again = new ArithmeticStateMachine();
  await again.initialize(TEST_SERVER, storageAt(folder));
  assert.equal(again.variables.get('b'), 2);
  await rm(folder, { recursive: true });
  await again.reinitialize();
  assert.equal(again.variables.size, 0);
  assert.equal(again.lastAppliedTermIndex.index, -1);
});
