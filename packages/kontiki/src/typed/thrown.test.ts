import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jsonCodec } from './codec.js';
import { replyValueOf } from './messages.js';
import { ODD_VALUES } from './odd-values.test-support.js';
import { errorOf, errorReply, refusalOf } from './thrown.js';

const received = (thrown: unknown) => errorOf(replyValueOf(errorReply(thrown, {}), jsonCodec), {});

for (const [what, make] of Object.entries(ODD_VALUES)) {
  test(`${what} can be thrown, and be a property of an error`, () => {
    assert.ok(errorReply(make(), {}).length < 200_000);
    assert.equal(typeof received(make()).message, 'string');
    assert.equal(refusalOf(make()).causeClass, 'InvalidInputError');
    const error = received(Object.assign(new TypeError('no'), { odd: make(), after: 1 }));
    assert.deepEqual([error.name, error.message], ['TypeError', 'no']);
    assert.equal(Reflect.get(error, 'after'), 1);
  });
}

test('values that are no errors are described by their text', () => {
  const messages = [null, undefined, Symbol('s'), 7n, [1, 2], 'text'].map((value) => {
    return received(value).message;
  });
  assert.deepEqual(messages, ['null', 'undefined', 'Symbol(s)', '7', '1,2', 'text']);
});

test('properties arrive with their types', () => {
  const details = { at: new Date(5), ids: new Set([1n]), map: new Map([['a', [Buffer.of(1)]]]) };
  assert.deepEqual({ ...received(Object.assign(new Error(), { details })) }, { details });
});
