import assert from 'node:assert/strict';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { type Progress, ReadLoop, type Route, waitFor } from './read-loop.js';

const TEXT = Buffer.from('abcdefgh');

/** Gives single bytes, and fails at `stop` unless that is the end. */
async function* source(start: number, stop: number, events: string[] = []) {
  try {
    for (let at = start; at < stop; at++) yield TEXT.subarray(at, at + 1);
    if (stop < TEXT.length) throw new Error(`failed at ${stop}`);
  } finally {
    events.push('source ended');
  }
}

test('a route gets failures and results, and goes on at the next byte', async () => {
  const failures: string[] = [];
  function* route(progress: Progress): Route {
    for (const stop of [3, 3, 6, 8]) {
      try {
        yield source(progress.position, yield* waitFor(Promise.resolve(stop)));
        yield Promise.reject(new Error('waited in vain'));
      } catch (error) {
        failures.push((error as Error).message);
      }
    }
  }
  assert.equal(`${await buffer(new ReadLoop(1, route))}`, 'bcdefgh');
  assert.deepEqual(failures, ['failed at 3', 'failed at 3', 'failed at 6', 'waited in vain']);
});

test('a failure that the route does not catch reaches the reader once', async () => {
  const loop = new ReadLoop(0, function* () {
    yield source(0, 0);
  }).begin();
  await assert.rejects(loop.next(), /failed at 0/);
  assert.equal((await loop.next()).done, true);
});

test('a reader that leaves ends the route, and then the source', async () => {
  const events: string[] = [];
  const loop = new ReadLoop(0, function* () {
    try {
      yield source(0, 8, events);
      events.push('route went on');
    } finally {
      events.push('route ended');
    }
  });
  await loop.begin().return();
  assert.deepEqual([events, (await loop.next()).done], [['route ended', 'source ended'], true]);
});
