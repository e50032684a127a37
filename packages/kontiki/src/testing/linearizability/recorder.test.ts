import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { RegisterInput } from './models/register.js';
import { HistoryRecorder } from './recorder.js';

test('a recorder keeps calls in order, with the first result of each', () => {
  let nowMs = 0;
  const recorder = new HistoryRecorder<RegisterInput<number>, number | undefined>({
    nowMs: () => nowMs++,
  });
  const write = { kind: 'write', value: 1 } as const;
  const read = { kind: 'read' } as const;
  const first = recorder.invoke('a', write);
  const second = recorder.invoke('b', read, { kind: 'stale', minIndex: 3 });
  second.ok(0);
  second.unknown();
  recorder.invoke('c', write).failed();
  recorder.invoke('d', write);
  first.ok(undefined, 7);
  assert.deepEqual(recorder.history, [
    {
      ...{ client: 'a', input: write, invokedMs: 0, outcome: 'ok' },
      ...{ output: undefined, returnedMs: 5, logIndex: 7 },
    },
    {
      ...{ client: 'b', input: read, invokedMs: 1, read: { kind: 'stale', minIndex: 3 } },
      ...{ outcome: 'ok', output: 0, returnedMs: 2 },
    },
    { client: 'c', input: write, invokedMs: 3, outcome: 'failed' },
    { client: 'd', input: write, invokedMs: 4, outcome: 'unknown' },
  ]);
});
