import assert from 'node:assert/strict';
import { test } from 'node:test';
import { listingOf } from './lib/stored-fields.mjs';

const PREVIOUS = '# head\n2 om k .gone string\n2 om k .size number\n3 om k .dropped true\n';
const linesOf = (fields, levels) => listingOf(PREVIOUS, fields, levels).split('\n').slice(2, -1);

test('a new stored field gets the unreleased level, and released lines stay', () => {
  assert.deepEqual(linesOf(['om k .size number', 'om k .new 1'], { level: 3, releasedLevel: 2 }), [
    '2 om k .gone string',
    '2 om k .size number',
    '3 om k .new 1',
  ]);
});

test('a new stored field is refused at a level that a release has had', () => {
  const levels = { level: 3, releasedLevel: 3 };
  assert.equal(linesOf(['om k .dropped true'], levels).length, 3);
  assert.throws(() => linesOf(['om k .new 1'], levels), /om k \.new 1.*Raise RELEASE_LEVEL/);
});
