import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ConnectionTally, leastConnected } from './connection-tally.js';

test('clients that open one connection for calls and one for streams load all threads', () => {
  const threads = Array.from({ length: 4 }, () => ({
    connections: new ConnectionTally(),
    streams: 0,
  }));
  for (let i = 0; i < 24; i++) {
    const isCall = i % 2 === 0;
    const thread = leastConnected(threads);
    assert.ok(thread !== undefined);
    thread.connections.add(`host:${i}`);
    thread.connections.use(`host:${i}`, isCall);
    if (!isCall) thread.streams++;
  }
  assert.deepEqual(
    threads.map(({ streams }) => streams),
    [3, 3, 3, 3],
  );
});

test('a connection is bulk until it makes a call, and permanently once it has had a stream', () => {
  const tally = new ConnectionTally();
  const counts = () => [tally.count, tally.bulkCount];
  tally.add('a:1');
  assert.deepEqual(counts(), [1, 1]);
  tally.use('a:1', true);
  assert.deepEqual(counts(), [1, 0]);
  tally.use('a:1', false);
  tally.use('a:1', true);
  assert.deepEqual(counts(), [1, 1]);
  tally.add('a:2');
  tally.use('a:2', true);
  tally.remove('a:2');
  tally.remove('a:1');
  assert.deepEqual(counts(), [0, 0]);
});
