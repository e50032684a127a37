import assert from 'node:assert/strict';
import { test } from 'node:test';
import { InvalidArgumentError } from '../../common/errors.js';
import { IllegalArgumentException, IllegalStateException } from '../../protocol/exceptions.js';
import {
  binary,
  type Expression,
  evaluate,
  expressionText,
  NULL_EXPRESSION,
  numberExpression,
  unary,
  variable,
} from './expression.js';
import {
  assignmentText,
  decodeAssignment,
  decodeExpression,
  decodeValue,
  decodeWholeAssignment,
  encodeAssignment,
  encodeExpression,
  encodeValue,
} from './messages.js';
import { parseExpression } from './parse.js';

function hex(bytes: Uint8Array): string {
  return Buffer.from(bytes).toString('hex');
}

function unhex(text: string): Uint8Array {
  return Buffer.from(text, 'hex');
}

const a = variable('a');
const b = variable('b');

/** Written by the classes of ratis-examples 3.1.3: an expression, its bytes, its text. */
const JAVA: readonly (readonly [Expression, string, string])[] = [
  [a, '010161', 'a'],
  [numberExpression(3), '024008000000000000', '3'],
  [numberExpression(-0), '028000000000000000', '0'],
  [numberExpression(Number.NaN), '027ff8000000000000', 'NaN'],
  [numberExpression(1e18), '0243abc16d674ec800', '1000000000000000000'],
  [numberExpression(1e19), '0243e158e460913d00', '1.0E19'],
  [numberExpression(2 ** 63), '0243e0000000000000', '9223372036854775807'],
  [numberExpression(-(2 ** 63)), '02c3e0000000000000', '-9223372036854775808'],
  [numberExpression(0.1), '023fb999999999999a', '0.1'],
  [numberExpression(1e-3), '023f50624dd2f1a9fc', '0.001'],
  [numberExpression(9.9e-4), '023f50385c67dfe32a', '9.9E-4'],
  [numberExpression(12345678.5), '0241678c29d0000000', '1.23456785E7'],
  [numberExpression(9999999.5), '02416312cff0000000', '9999999.5'],
  [numberExpression(1 / 3), '023fd5555555555555', '0.3333333333333333'],
  [numberExpression(Number.NEGATIVE_INFINITY), '02fff0000000000000', '-Infinity'],
  [numberExpression(1.5e300), '027e41eb2d66005835', '1.5E300'],
  [numberExpression(5e-324), '020000000000000001', '4.9E-324'],
  [numberExpression(2e-5), '023ef4f8b588e368f1', '2.0E-5'],
  [NULL_EXPRESSION, '00', 'null'],
  [binary(a, '+', b), '0300010161010162', '(a + b)'],
  [binary(a, '-', b), '0301010161010162', '(a - b)'],
  [binary(a, '*', b), '0302010161010162', '(a * b)'],
  [binary(a, '/', b), '0303010161010162', '(a / b)'],
  [unary('~', a), '0400010161', '~a'],
  [unary('√', a), '0401010161', '√a'],
  [unary('^2', a), '0402010161', 'a^2'],
  [unary('-', a), '0403010161', '-a'],
  [
    binary(unary('^2', a), '+', unary('√', binary(b, '/', numberExpression(2)))),
    '0300040201016104010303010162024000000000000000',
    '(a^2 + √(b / 2))',
  ],
];

for (const [expression, bytes, text] of JAVA) {
  test(`matches the bytes and text of the Ratis example: ${text}`, () => {
    assert.equal(hex(encodeExpression(expression)), bytes);
    assert.deepEqual(decodeExpression(unhex(bytes)), expression);
    assert.equal(expressionText(expression), text);
  });
}

test('matches the assignments and replies of the Ratis example', () => {
  const assignment = { name: 'c', expression: binary(a, '+', b) };
  const bytes = '0101630300010161010162';
  assert.equal(hex(encodeAssignment(assignment)), bytes);
  assert.deepEqual(decodeWholeAssignment(unhex(bytes)), assignment);
  assert.equal(assignmentText(assignment), 'c = (a + b)');
  assert.equal(hex(encodeValue(3)), '024008000000000000');
  assert.equal(hex(encodeValue(undefined)), '00');
  assert.equal(decodeValue(unhex('024008000000000000')), 3);
  assert.equal(decodeValue(unhex('00')), undefined);
});

const VALUES = new Map([
  ['a', 3],
  ['b', 4],
]);

const RESULTS: readonly (readonly [Expression, number | undefined])[] = [
  [binary(a, '-', b), -1],
  [binary(a, '/', b), 0.75],
  [binary(binary(a, '-', b), '-', binary(b, '-', a)), -2],
  [unary('√', binary(unary('^2', a), '+', unary('^2', b))), 5],
  [unary('~', a), -3],
  [unary('-', unary('-', a)), 3],
  [binary(a, '/', numberExpression(0)), Number.POSITIVE_INFINITY],
  [unary('√', unary('-', a)), Number.NaN],
  [NULL_EXPRESSION, undefined],
];

for (const [expression, value] of RESULTS) {
  test(`${expressionText(expression)} is ${value}`, () => {
    assert.equal(evaluate(expression, VALUES), value);
  });
}

test('names an undefined variable, and rejects null as an operand', () => {
  const undefinedC = { message: 'Undefined variable "c"' };
  const bad = binary(a, '+', binary(variable('c'), '*', variable('d')));
  assert.throws(() => evaluate(bad, VALUES), undefinedC);
  assert.throws(() => evaluate(unary('-', NULL_EXPRESSION), VALUES), IllegalStateException);
});

test('a deep expression needs no deep stack', () => {
  const depth = 100_000;
  const deep: Expression = [...Array(depth).fill(unary('~', [])[0]), ...a];
  assert.equal(evaluate(decodeExpression(encodeExpression(deep)), VALUES), 3);
  assert.equal(expressionText(deep).length, depth + 1);
});

const LONG_NAME = 'n'.repeat(33);
const BAD_BYTES: readonly (readonly [string, RegExp])[] = [
  ['', /ends at byte 0/],
  ['05', /starts with 5, at byte 0/],
  ['0101', /ends at byte 2/],
  ['0240080000000000', /ends at byte 8/],
  ['0304010161010162', /no operator 4, at byte 1/],
  ['0300010161', /ends at byte 5/],
  ['01025f61', /"_a" does not match the pattern "\[a-zA-Z\]\\w\*"/],
  [`0121${Buffer.from(LONG_NAME).toString('hex')}`, /is longer than the limit = 32/],
];

for (const [bytes, message] of BAD_BYTES) {
  test(`refuses the bytes '${bytes}'`, () => {
    assert.throws(() => decodeExpression(unhex(bytes)), {
      name: 'IllegalArgumentException',
      message,
    });
  });
}

test('an assignment starts with a variable; a new one has no trailing bytes', () => {
  assert.throws(() => decodeAssignment(unhex('0003')), IllegalArgumentException);
  const trailing = unhex('01016300ff');
  assert.deepEqual(decodeAssignment(trailing), { name: 'c', expression: NULL_EXPRESSION });
  assert.throws(() => decodeWholeAssignment(trailing), IllegalArgumentException);
});

test('refuses replies without a value', () => {
  assert.throws(() => decodeValue(undefined), InvalidArgumentError);
  assert.throws(() => decodeValue(encodeExpression(a)), InvalidArgumentError);
});

/** Inputs to the command line of the Ratis example, and their text; null if it rejects them. */
const TYPED: readonly (readonly [string, string | null])[] = [
  ['2', '2'],
  ['2.5', '2.5'],
  ['.5', '0.5'],
  ['2.', null],
  ['-2', '-2'],
  ['~2.0', '~2'],
  ['a', 'a'],
  ['a+b', '(a + b)'],
  [' a + b', null],
  ['a + b ', null],
  ['a  /  2', '(a / 2)'],
  ['√a', '√a'],
  ['√ a', null],
  ['a-b', '(a - b)'],
  ['a*b', '(a * b)'],
  ['1e3', null],
  ['a^2', null],
  ['-a', '-a'],
  ['v1 * 2', '(v1 * 2)'],
  ['a+b+c', null],
  ['a b', null],
  ['', null],
  ['_a', null],
  ['a--b', null],
  ['2a', null],
];

for (const [typed, text] of TYPED) {
  test(`parses input like the Ratis example: '${typed}'`, () => {
    if (text === null) {
      const message = `Invalid expression ${typed} Try something like: 'a+b' or '2'`;
      assert.throws(() => parseExpression(typed), { name: 'InvalidArgumentError', message });
    } else {
      assert.equal(expressionText(parseExpression(typed)), text);
    }
  });
}
