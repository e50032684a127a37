import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NULL_LOGGER } from 'kontiki';
import { s3SettingsFor } from './s3-defaults.js';

const MEANS = { cores: 2, memoryBytes: 8 * 1024 ** 3, openFiles: undefined };

test('connections get half of the open files, and a low limit gets a warning', () => {
  const lines: string[] = [];
  const logger = { ...NULL_LOGGER, log: (_: unknown, line: string) => void lines.push(line) };
  const limitFor = (openFiles: number | undefined, given = {}) =>
    s3SettingsFor(given, { ...MEANS, openFiles }, logger).maxConnections;
  assert.deepEqual([limitFor(undefined), limitFor(65_536), limitFor(2048)], [10_000, 10_000, 1024]);
  assert.equal(limitFor(4096, { maxConnections: 3000 }), 3000);
  assert.deepEqual(lines, []);
  assert.equal(limitFor(1024), 512);
  assert.match(lines.join(), /only 1024 files.*ulimit -n/);
});

test('a minimum of threads above the given maximum is refused', () => {
  const given = { threads: 0, minThreads: 2 };
  assert.throws(() => s3SettingsFor(given, MEANS, NULL_LOGGER), /s3.threads allows at most 0/);
  assert.equal(s3SettingsFor({ minThreads: 4 }, MEANS, NULL_LOGGER).minThreads, 4);
});
