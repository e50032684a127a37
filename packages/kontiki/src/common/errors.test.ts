import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  AssertionFailedError,
  assert as assertThat,
  InvalidArgumentError,
  messageOf,
  toError,
  withoutStack,
} from './errors.js';

test('names an error by its class and keeps its cause', () => {
  const cause = new Error('inner');
  const error = new InvalidArgumentError('outer', { cause });
  assert.equal(error.name, 'InvalidArgumentError');
  assert.equal(error.code, 'KONTIKI_INVALID_ARGUMENT');
  assert.equal(error.cause, cause);
  assert.ok(error instanceof Error);
});

test('throws when an assertion does not hold, and only then', () => {
  assert.doesNotThrow(() => assertThat(true, 'fine'));
  assert.throws(() => assertThat(false, 'broken'), AssertionFailedError);
});

test('gives the message of anything thrown', () => {
  assert.deepEqual(
    [messageOf(new Error('m')), messageOf('text'), messageOf(undefined)],
    ['m', 'text', 'undefined'],
  );
});

test('describes a thrown object that cannot be converted to a string', () => {
  const odd: unknown = Object.create(null);
  assert.equal(messageOf(odd), 'an object without a text');
  assert.equal(toError(odd).message, 'an object without a text');
});

test('returns an Error unchanged and wraps other values', () => {
  const error = new TypeError('m');
  assert.equal(toError(error), error);
  assert.equal(toError(5).message, '5');
});

test('withoutStack omits the stack trace, and later errors still have one', () => {
  const reply = withoutStack(() => new InvalidArgumentError('no'));
  assert.equal(reply.stack, 'InvalidArgumentError: no');
  assert.throws(() =>
    withoutStack(() => {
      throw new InvalidArgumentError('thrown');
    }),
  );
  assert.match(new Error('later').stack ?? '', /errors\.test/);
});
