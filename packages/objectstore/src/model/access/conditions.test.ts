import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseConditions } from './conditions.js';
import { matches, parsePattern } from './patterns.js';
import { variable } from './policies.test-support.js';

const conditionOf = (operator: string, wanted: unknown, key = 'aws:Referer') =>
  parseConditions({ [operator]: { [key]: wanted } }, true)[0]!;

/** Those of the values for which the condition holds. */
const passing = (operator: string, wanted: unknown, values: string[]): string[] =>
  values.filter((value) => conditionOf(operator, wanted).holds(() => [value]));

test('each order of numbers and dates is exact at its boundary', () => {
  const values = ['9', '10', '11', 'ten'];
  for (const [order, expected] of [
    ['Equals', ['10']],
    ['NotEquals', ['9', '11', 'ten']],
    ['LessThan', ['9']],
    ['LessThanEquals', ['9', '10']],
    ['GreaterThan', ['11']],
    ['GreaterThanEquals', ['10', '11']],
  ] as const) {
    assert.deepEqual(passing(`Numeric${order}`, 10, values), expected, order);
    assert.deepEqual(passing(`Date${order}`, '1970-01-01T00:00:10Z', values), expected, order);
  }
});

test('each operator on texts has its own rule for wildcards and case', () => {
  for (const [operator, expected] of [
    ['StringEquals', ['a*?']],
    ['StringEqualsIgnoreCase', ['a*?', 'A*?']],
    ['StringLike', ['a*?', 'a*b', 'ab?']],
    ['ArnEquals', ['a*?', 'a*b', 'ab?']],
    ['ArnLike', ['a*?', 'a*b', 'ab?']],
  ] as const) {
    const values = ['a*?', 'A*?', 'a*b', 'ab?', 'a'];
    assert.deepEqual(passing(operator, 'a*?', values), expected, operator);
  }
});

test('IfExists excuses only a missing key, and a set decides how a negation counts', () => {
  const holds = (operator: string, ...given: string[]) =>
    conditionOf(operator, 'a').holds(() => given);
  assert.equal(holds('StringEqualsIfExists'), true);
  assert.equal(holds('StringEqualsIfExists', 'b'), false);
  assert.equal(holds('StringEquals', 'a', 'b'), true);
  assert.equal(holds('StringNotEquals', 'a', 'b'), false);
  assert.equal(holds('ForAnyValue:StringNotEquals', 'a', 'b'), true);
});

test('a condition that could not be evaluated is refused', () => {
  for (const [operator, wanted, message] of [
    ['NumericEquals', '1e3', /"1e3" is no value for NumericEquals/],
    ['DateEquals', 'today', /"today" is no value for DateEquals/],
    ['Bool', 'yes', /"yes" is no value for Bool/],
    ['NullIfExists', true, /the condition operator "NullIfExists"/],
    ['ForAnyValue:Null', true, /the condition operator "ForAnyValue:Null"/],
    ['StringEquals', { a: 1 }, /must be a text/],
    ['StringEquals', null, /must be a text/],
  ] as const) {
    assert.throws(() => conditionOf(operator, wanted), message);
  }
  assert.throws(() => parseConditions({ Bool: {} }, true), /"Bool" names no condition key/);
});

test('a condition is explained as it was written', () => {
  assert.equal(conditionOf('Bool', true).text, 'Bool aws:Referer "true"');
  assert.equal(conditionOf('ArnLike', ['a', 'b']).text, 'ArnLike aws:Referer ["a","b"]');
  const onTag = conditionOf('StringEquals', 'a', 's3:ExistingObjectTag/Team');
  assert.equal(onTag.text, 'StringEquals s3:ExistingObjectTag/Team "a"');
});

test('only fixed users and narrow networks keep a statement from being public', () => {
  for (const [operator, key, wanted, limits] of [
    ['IpAddress', 'aws:SourceIp', ['10.0.0.0/8', '2001:db8::/32'], true],
    ['IpAddress', 'aws:SourceIp', ['10.0.0.0/8', '10.0.0.0/7'], false],
    ['IpAddress', 'aws:SourceIp', '2001:db8::/31', false],
    ['IpAddress', 'aws:Referer', '10.0.0.1', false],
    ['IpAddressIfExists', 'aws:SourceIp', '10.0.0.1', false],
    ['NotIpAddress', 'aws:SourceIp', '10.0.0.1', false],
    ['StringEquals', 'aws:UserId', ['ann', 'bob'], true],
    ['StringEquals', 'aws:UserId', ['ann', 'Anonymous'], false],
    ['StringEquals', 'aws:UserId', variable('aws:userid'), false],
    ['StringEquals', 'aws:Referer', 'ann', false],
    ['StringLike', 'aws:UserId', 'a*', false],
    ['Null', 'aws:UserId', false, false],
  ] as const) {
    const { limitsCallers, text } = conditionOf(operator, wanted, key);
    assert.equal(limitsCallers, limits, text);
  }
});

test('short patterns fit what their regular expressions fit', () => {
  const words = (letters: string, length: number): string[] =>
    length === 0
      ? ['']
      : [
          '',
          ...words(letters, length - 1).flatMap((rest) => [...letters].map((one) => one + rest)),
        ];
  const texts = words('ab', 4);
  for (const text of words('ab*?', 4)) {
    const pattern = parsePattern(text, { hasWildcards: true, hasVariables: false });
    const expression = new RegExp(`^${text.replaceAll('?', '.').replaceAll('*', '.*')}$`);
    assert.deepEqual(
      texts.filter((one) => matches(pattern, one)),
      texts.filter((one) => expression.test(one)),
      text,
    );
  }
});

test('a variable with several values fits none of them', () => {
  const pattern = parsePattern(variable('s3:prefix'), { hasWildcards: true, hasVariables: true });
  const fits = (...values: string[]) => matches(pattern, 'a', () => values);
  assert.deepEqual([fits('a'), fits('a', 'b')], [true, false]);
});
