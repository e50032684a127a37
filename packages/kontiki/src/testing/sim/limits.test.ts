import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LIMITS } from '../../config/limits.test-support.js';
import { simulate } from './simulate.js';

/** The simulation has no ports and threads; without its own time-outs nobody is elected. */
const LEFT_OUT =
  /port$|worker-group|rpc\.timeout|first-election.*max|lease.*ratio|gap\.ratio|free-space|log-app/;

/** What a limit has to be instead, mostly for the sake of another one. */
const LEAST: Readonly<Record<string, string>> = {
  'raft.server.data-stream.async.request.thread.pool.size': '1',
  'raft.server.close.threshold': '21ms',
  'raft.server.log.write.buffer.size': '4104',
  'raft.grpc.message.size.max': '1052672',
  // With less, repeated writes are applied again, as the key says.
  'raft.server.retrycache.expirytime': '60s',
  // What is asked takes some time.
  'raft.client.rpc.request.timeout': '50ms',
  'raft.client.rpc.watch.request.timeout': '1s',
  'raft.server.read.timeout': '1s',
  'raft.server.rpc.request.timeout': '50ms',
  'raft.server.watch.timeout': '1s',
};
const GREATEST: Readonly<Record<string, string>> = {
  'raft.server.sleep.deviation.threshold': '1day',
  'raft.server.rpc.first-election.timeout.min': '300ms',
  'raft.server.log.appender.buffer.byte-limit': '2000MB',
  'raft.server.log.appender.wait-time.min': '50ms',
};

for (const [end, exceptions] of [LEAST, GREATEST].entries()) {
  const name = end === 0 ? 'least' : 'greatest';
  test(`a group works with all its limits at their ${name}`, async () => {
    const values = Object.entries(LIMITS)
      .filter(([key]) => !LEFT_OUT.test(key))
      .map(([key, limits]) => [key, exceptions[key] ?? limits[end]] as const);
    const ofClient = ([key]: readonly [string, unknown]) => key.startsWith('raft.client.');
    const { failure, operations } = await simulate({
      seed: 1,
      servers: 3,
      clients: 2,
      habits: {
        pauseMs: 20,
        depth: 2,
        ways: ['ordered', 'unordered', 'readAfterWrite', 'follower', 'watch'],
        options: Object.fromEntries(values.filter(ofClient)),
      },
      options: {
        ...Object.fromEntries(values.filter((value) => !ofClient(value))),
        'raft.server.snapshot.auto.trigger.enabled': true,
      },
      networkDelayUs: [50, 150],
      diskSpeed: { accessUs: [5, 50], syncUs: [50, 100] },
      faults: [],
      events: 1_500,
    });
    assert.equal(failure, undefined);
    assert.ok(operations > 10, `${operations} operations`);
  });
}
