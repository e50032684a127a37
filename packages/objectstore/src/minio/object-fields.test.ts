import assert from 'node:assert/strict';
import { test } from 'node:test';
import { asServed } from './object-fields.js';

test('Expires is imported only if MinIO sends it, and in the form that it sends', () => {
  const served = (value) => asServed([['expires', value]])[0]?.[1];
  for (const invalid of ['0', '-1', '2030-01-02T03:04:05Z', 'Sat, 30 Feb 2030 03:04:05 GMT'])
    assert.equal(served(invalid), undefined, invalid);
  for (const valid of ['Wed, 02 Jan 2030 03:04:05 GMT', 'Mon, 2 Jan 30 03:04:05 GMT'])
    assert.equal(served(valid), 'Wed, 02 Jan 2030 03:04:05 GMT', valid);
});
