import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { roleFolder } from './folder.test-support.js';
import { noteLogCreated, refuseWithoutLog } from './lost-log.js';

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

test('a database needs files in its Raft directory, unless that is still awaited', async (t) => {
  const { folder, directory, storage, names } = roleFolder(t);
  const logs = [`${folder}/other`, `${folder}/raft`];
  const check = () => refuseWithoutLog(storage.fileSystem, folder, logs);
  await check();
  mkdirSync(directory);
  await check();
  assert.deepEqual(names(), ['awaits-log', 'db']);
  mkdirSync(`${folder}/raft/current`, { recursive: true });
  await noteLogCreated(storage.fileSystem, folder, logs);
  await assert.rejects(check(), { reason: 'Corrupt', message: /the Raft log .* is missing/ });
  writeFileSync(`${folder}/raft/current/raft-meta`, '');
  await check();
  await noteLogCreated(storage.fileSystem, folder, logs);
  assert.deepEqual(names(), ['db', 'raft']);
});
