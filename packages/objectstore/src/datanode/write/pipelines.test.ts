import { deepEqual } from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { test } from 'node:test';
import { Pipelines } from './pipelines.js';

test('a log stays until a seal that was made during the last flush is durable (O-12)', async () => {
  const id = randomUUID();
  const steps: string[] = [];
  const container = { id: 1, isAbsent: true, row: { state: 'open' } };
  const index = {
    all: async () => [[id, { id, members: [], closingWith: [] }]],
    get: () => undefined,
    write: () => undefined,
    async flush() {
      steps.push(`flush ${container.row.state}`);
      // A copy of the container begins.
      container.row = { state: 'sealed' };
    },
  };
  const drop = async () => void steps.push('drop the log');
  const fs = { exists: async () => true, syncDirectory() {}, rename: drop, removeTree: drop };
  const dependencies = {
    environment: { index, fs, logger: { log() {} } },
    containers: { unclosed: () => [container], values: () => [] },
    onNews() {},
  };
  const server = { properties: { get: () => ['/raft'] }, findDivision: () => undefined };
  const pipelines = new Pipelines(dependencies as never, server as never);
  await pipelines.load();
  await pipelines.close(id, []);
  deepEqual(steps, ['flush open', 'flush sealed', 'drop the log']);
});
