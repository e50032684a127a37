import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RaftClient } from '../client/raft-client.js';
import { StateMachineException } from '../protocol/exceptions.js';
import { connect } from './client.js';
import { defineStateMachine } from './define.js';
import { encodeResult, ReplyStatus } from './messages.js';
import { programOf } from './program.js';

const spec = { initial: () => ({}), commands: { add: () => 1 }, queries: { count: () => 0 } };
const definition = defineStateMachine({ ...spec, version: 2, previous: defineStateMachine(spec) });

/** A client of a group that refuses every migration, and answers the query with this number. */
function connectToRefusing(answeredQuery: number) {
  let queries = 0;
  const read = async () => ({
    message:
      ++queries === answeredQuery
        ? encodeResult(7, programOf(definition, '').codec)
        : Uint8Array.of(ReplyStatus.NEEDS_MIGRATION),
  });
  const send = () => Promise.reject(new StateMachineException('n0', 'Error', 'it has failed'));
  const api = { send, sendReadOnce: read, sendReadAfterWrite: read };
  const raft = Object.create(RaftClient.prototype, { async: { value: () => api } });
  return connect(definition, raft);
}

test('a query outlasts one refused migration whose postponement has just ended', async () => {
  assert.equal(await (await connectToRefusing(3)).count(), 7);
});

test('a query that needs a migration fails with its second refusal', async () => {
  await assert.rejects((await connectToRefusing(4)).count(), /it has failed/);
});
