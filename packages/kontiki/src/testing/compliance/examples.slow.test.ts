/** The bundled state machines meet the state machine contract. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkStateMachine } from './index.js';
import { arithmetic, counter, fileStore, store } from './subjects.test-support.js';

test('the counter meets the state machine contract', async () => {
  const report = await checkStateMachine(counter);
  assert.deepEqual(report.seeds, [1, 2, 3]);
  assert.ok(report.entries > 60 && report.refused > 0, JSON.stringify(report));
  assert.deepEqual([report.hasSnapshots, report.hasData], [true, false]);
});

test('arithmetic meets the state machine contract', async () => {
  const report = await checkStateMachine(arithmetic);
  assert.ok(report.entries > 60, JSON.stringify(report));
  assert.deepEqual([report.hasSnapshots, report.hasData], [true, false]);
});

test('the file store meets the contract, including state machine data', async () => {
  const report = await checkStateMachine(fileStore, { runs: 2, transactions: 25 });
  assert.ok(report.entries > 30 && report.refused > 0, JSON.stringify(report));
  assert.deepEqual([report.hasSnapshots, report.hasData], [true, true]);
});

test('the recipes store meets the state machine contract', async () => {
  const report = await checkStateMachine(store);
  assert.ok(report.entries > 60 && report.refused > 0, JSON.stringify(report));
  assert.deepEqual([report.hasSnapshots, report.hasData], [true, false]);
});
