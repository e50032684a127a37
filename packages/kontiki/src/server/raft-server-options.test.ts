import assert from 'node:assert/strict';
import { test } from 'node:test';
import { RaftGroupId } from '../protocol/ids.js';
import { RecordingStateMachine } from '../testing/recording-state-machine.js';
import { type RaftServerOptions, registryOf } from './raft-server-options.js';

const GROUP = RaftGroupId.parse('02511d47-d67c-49a3-9011-abb3109a44c1');
const OTHER = RaftGroupId.parse('11111111-2222-4333-8444-555555555555');

test('one state machine serves one group', () => {
  const stateMachine = new RecordingStateMachine();
  const registry = registryOf({ id: 'n0', stateMachine } as RaftServerOptions);
  assert.equal(registry(GROUP), stateMachine);
  assert.equal(registry(OTHER), undefined);
});

test('a function in place of a state machine is refused with the option that takes one', () => {
  assert.throws(() => registryOf({ id: 'n0', stateMachine: () => ({}) }), /stateMachineRegistry/);
});
