import assert from 'node:assert/strict';
import { test } from 'node:test';
import { takeAbsent } from './absent-replicas.js';
import type { Container } from './storage/container.js';

test('absent replicas take turns in heartbeats, and those that returned are dropped', () => {
  const ids = Array.from({ length: 100 }, (_, n) => n + 1);
  const row = { blockCount: 2, commitSequenceId: 7, pipelineId: 'p' };
  const containers = new Map(ids.map((id) => [id, { row, isAbsent: id % 2 === 1 } as Container]));
  const absent = new Set([...ids, 101]);
  const [first, second] = [takeAbsent(absent, containers), takeAbsent(absent, containers)];
  assert.deepEqual(first[0], { containerId: 1, blockCount: 2, commitSequenceId: 7, origin: 'p' });
  assert.deepEqual([first.length, second.length], [32, 32]);
  const named = new Set([...first, ...second].map(({ containerId }) => containerId));
  assert.deepEqual(named, new Set(ids.filter((id) => id % 2 === 1)));
  assert.deepEqual(absent, named);
});
