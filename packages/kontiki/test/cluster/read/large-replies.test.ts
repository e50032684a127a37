import assert from 'node:assert/strict';
import { test } from 'node:test';
import { StateMachineException } from '#src/protocol/exceptions.js';
import { clientOf, failureOf, startCluster } from '../client/client-errors.test-support.js';

test('a reply above the message size limit fails only its own request', async () => {
  await using cluster = await startCluster({
    options: {
      'raft.server.log.appender.buffer.byte-limit': '1MB',
      'raft.grpc.message.size.max': '2MB',
    },
  });
  await using client = clientOf(cluster);
  for (const letter of 'abc') await client.async().send(letter.repeat(900_000));
  for (const read of [
    () => client.async().sendReadOnly('all'),
    () => client.async().sendReadOnlyUnordered('all'),
    () => client.io().sendReadOnly('all'),
  ]) {
    const [failure, next] = await Promise.all([failureOf(read()), client.async().send('d')]);
    assert.ok(failure instanceof StateMachineException, String(failure));
    assert.match(failure.causeMessage, /^the reply has 27\d{5} bytes, above raft.grpc.message/);
    assert.equal(next.success, true);
  }
});
