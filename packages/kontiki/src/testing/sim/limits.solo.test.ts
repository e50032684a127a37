import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LIMITS } from '../../config/limits.test-support.js';
import { simulate } from './simulate.js';

/** The simulation has no ports or threads, and needs its own timeouts to elect a leader. */
const LEFT_OUT =
  /port$|worker-group|rpc\.timeout|first-election.*max|lease.*ratio|gap\.ratio|free-space|log-app/;

/** Higher minimums for some limits, mostly because other limits depend on them. */
const LEAST: Readonly<Record<string, string>> = {
  'raft.server.data-stream.async.request.thread.pool.size': '1',
  'raft.server.close.threshold': '21ms',
  'raft.server.log.write.buffer.size': '4104',
  'raft.grpc.message.size.max': '1052672',
  // With less, retried writes are applied again, as the setting documents.
  'raft.server.retrycache.expirytime': '60s',
  // Requests take some time.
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
