import assert from 'node:assert/strict';
import { test } from 'node:test';
import { logStartOf } from './log-start.js';

function startOf(names: string[], configurationIndex?: number) {
  const fs = { list: async () => names.map((name) => ({ name })) };
  const stored = configurationIndex !== undefined && {
    configuration: { index: configurationIndex },
  };
  const storage = { currentDirectory: '', readConfiguration: async () => stored || undefined };
  return logStartOf(fs as never, storage as never);
}

test('a log starts at its lowest segment, open or closed', async () => {
  const names = ['log_100-119', 'log_90-99', 'log_inprogress_120', 'raft-meta'];
  assert.deepEqual(await startOf(names, 5), { index: 90, isEmptied: false });
  assert.deepEqual(await startOf(names.slice(2), 5), { index: 120, isEmptied: false });
});

test('a log without segments was emptied if it has ever had a configuration entry', async () => {
  assert.deepEqual(await startOf(['raft-meta'], 0), { index: 1, isEmptied: true });
  assert.deepEqual(await startOf([], -1), { index: 0, isEmptied: false });
  assert.deepEqual(await startOf([]), { index: 0, isEmptied: false });
});
