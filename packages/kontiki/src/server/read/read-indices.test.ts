import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualRuntime } from '../../common/manual-runtime.test-support.js';
import type { ReadIndicesDependencies } from './read-indices.js';
import { ReadIndices } from './read-indices.js';

test('reads that replies free capacity for share one round', () => {
  const manual = new ManualRuntime();
  const asked: number[] = [];
  const parts = {
    runtime: manual.runtime,
    // The driver looks for work after each input.
    submit: (input: () => void) => {
      input();
      return indices.start(0);
    },
    engine: { readIndex: (id: number) => asked.push(id) },
  } as unknown as ReadIndicesDependencies;
  const indices = new ReadIndices(parts, () => undefined);
  const endTurn = () => {
    for (const callback of manual.deferred.splice(0)) callback();
  };

  const answers: (number | undefined)[] = [];
  const askAgain = () => {
    indices.ask((index) => answers.push(index));
    parts.submit(() => undefined);
  };
  for (let i = 0; i < 3; i++) indices.ask(askAgain);
  endTurn();
  assert.deepEqual(asked, [1]);
  indices.ready(1, 7);
  assert.deepEqual(asked, [1]);
  endTurn();
  assert.deepEqual(asked, [1, 2]);
  indices.ready(2, 8);
  assert.deepEqual(answers, [8, 8, 8]);
});
