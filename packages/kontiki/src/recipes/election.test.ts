import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Leadership, Office } from './index.js';

test('Office is a deprecated alias of Leadership, as a value and as a type', () => {
  assert.equal(Office, Leadership);
  // Compiles only if each type is assignable to the other.
  const office: Office = Leadership.prototype;
  const leadership: Leadership = office;
  assert.equal(leadership.constructor, Office);
});
