import assert from 'node:assert/strict';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { setImmediate as nextTick } from 'node:timers/promises';
import { DirectorySyncs } from './directory-syncs.js';

interface Started {
  readonly path: string;
  readonly end: (error?: Error) => void;
}

function withStarted(): { syncs: DirectorySyncs; started: Started[] } {
  const started: Started[] = [];
  const syncs = new DirectorySyncs(
    (path) =>
      new Promise((resolve, reject) => {
        started.push({ path, end: (error) => (error === undefined ? resolve() : reject(error)) });
      }),
  );
  return { syncs, started };
}

test('callers that ask during an fsync share one that begins after it', async () => {
  const { syncs, started } = withStarted();
  const resolved: string[] = [];
  const ask = (name: string, path: string) => void syncs.sync(path).then(() => resolved.push(name));
  const paths = () => started.map(({ path }) => path);
  const end = (number: number) => {
    (started[number] as Started).end();
    return nextTick();
  };
  ask('first', '/a');
  ask('second', '/a');
  ask('third', '/a');
  ask('elsewhere', '/b');
  assert.deepEqual(paths(), ['/a', '/b']);

  // The first fsync may have begun before the changes of the second and third caller.
  await end(0);
  assert.deepEqual(resolved, ['first']);
  assert.deepEqual(paths(), ['/a', '/b', '/a']);

  ask('late', '/a');
  await end(2);
  assert.deepEqual(resolved, ['first', 'second', 'third']);
  assert.deepEqual(paths(), ['/a', '/b', '/a', '/a']);

  await end(3);
  await end(1);
  assert.deepEqual(resolved, ['first', 'second', 'third', 'late', 'elsewhere']);
  assert.equal(started.length, 4);
});

test('a failure reaches the callers that shared the fsync, and the next one runs', async () => {
  const { syncs, started } = withStarted();
  const first = syncs.sync('/a');
  const second = syncs.sync('/a');
  started[0]?.end(new Error('first'));
  await assert.rejects(first, /first/);
  await nextTick();
  assert.equal(started.length, 2);
  started[1]?.end(new Error('second'));
  await assert.rejects(second, /second/);
  const third = syncs.sync('/a');
  await nextTick();
  assert.equal(started.length, 3);
  started[2]?.end();
  await third;
});

test('the system syncs a directory, and reports a missing one', {
  skip: process.platform === 'win32' && 'Windows cannot sync a directory',
}, async () => {
  const syncs = new DirectorySyncs();
  await syncs.sync(tmpdir());
  await assert.rejects(syncs.sync(`${tmpdir()}/is/not/there`), { code: 'ENOENT' });
});
