import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Gate } from './gate.js';

test('callers wait at a closed gate until it opens, and all are counted', async () => {
  const gate = new Gate();
  assert.equal(gate.pass(), undefined);
  gate.close();
  const waiting = gate.pass();
  gate.close();
  assert.equal(gate.pass(), waiting);
  assert.ok(waiting !== undefined);
  gate.open();
  await waiting;
  assert.equal(gate.pass(), undefined);
  assert.equal(gate.passes, 4);
});
