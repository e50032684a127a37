import assert from 'node:assert/strict';
import { test } from 'node:test';
import { noteLogCreated } from './lost-log.js';

test('the note that a log is awaited is durably gone, after the log is durable', async () => {
  const steps: string[] = [];
  const fs = {
    exists: async () => true,
    unlink: async (path: string) => void steps.push(`unlink ${path}`),
    syncDirectory: async (path: string) => void steps.push(`fsync ${path}`),
  };
  await noteLogCreated(fs as never, '/om', ['/om/raft/a']);
  assert.deepEqual(steps, ['fsync /om/raft/a/current', 'unlink /om/awaits-log', 'fsync /om']);
});
