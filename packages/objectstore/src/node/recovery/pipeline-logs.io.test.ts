import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { machinePlatform } from '../platform.js';
import { copyPipelineLog } from './pipeline-logs.js';

test('a log that is gone does not count as copied (O-137e)', async (t) => {
  const directory = mkdtempSync(`${tmpdir()}/kontiki-pipeline-logs-`);
  t.after(() => rmSync(directory, { recursive: true }));
  const staged = `${directory}/datanode.staged`;
  mkdirSync(staged);
  mkdirSync(`${directory}/datanode/raft/kept`, { recursive: true });
  writeFileSync(`${directory}/datanode/raft/kept/log_0-9`, 'entries');
  const copy = { fs: machinePlatform().fileSystem, directory, staged, warn: assert.fail };
  assert.equal(await copyPipelineLog(copy, 'gone'), false);
  assert.equal(await copyPipelineLog(copy, 'kept'), true);
  assert.deepEqual(readdirSync(staged, { recursive: true }).sort(), [
    'raft',
    'raft/kept',
    'raft/kept/log_0-9',
  ]);
});
