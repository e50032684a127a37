/** The simulated disk has no direct I/O, so that path is checked on real system calls. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  skipWithoutStrace as skip,
  traceProgram,
  UnsyncedFiles,
} from '../../db/system-calls.test-support.js';

const urlOf = (path: string): string => JSON.stringify(import.meta.resolve(path));

const PROGRAM = `
  const { startNode } = await import(${urlOf('../../index.js')});
  const { reservePorts } = await import(${urlOf('../ports.js')});
  const { randomBytes } = await import('node:crypto');
  const ports = await reservePorts();
  const address = '127.0.0.1:' + ports.port;
  const node = await startNode({ directory: folder + '/node', address, s3: { port: 0 } });
  await node.client.createBucket('data');
  // The end is not a whole page, and goes through the page cache.
  const body = randomBytes(5 * 1024 * 1024 + 100);
  await node.client.put('data', 'key', body);
  step('stored');
  if (body.equals(await node.client.getBytes('data', 'key'))) step('read');
  await node.close();
  await ports.release();
`;

test('a block written with direct I/O is synced before its put resolves', { skip }, async (t) => {
  const calls = await traceProgram(t, PROGRAM);
  const steps = calls.filter(({ kind }) => kind === 'step');
  assert.deepEqual(
    steps.map(({ path }) => path),
    ['stored', 'read'],
  );
  const before = calls.slice(0, calls.indexOf(steps[0]!));
  const unsynced = new UnsyncedFiles(/\/blocks\/containers\//);
  for (const call of before) unsynced.follow(call);
  assert.deepEqual(unsynced.all, []);
  const writes = before.filter(
    ({ kind, path }) => /write/i.test(kind) && /\/containers\//.test(path),
  );
  assert.deepEqual(new Set(writes.map(({ kind }) => kind)), new Set(['directWrite', 'write']));
});
