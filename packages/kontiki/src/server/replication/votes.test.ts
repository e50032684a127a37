import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { VoteReply, VoteRequest } from '../../core/messages.js';
import { freshState, SingleEngine } from '../../core/scenario/single.test-support.js';
import { RaftGroupId } from '../../protocol/ids.js';
import { OperatorLog } from '../telemetry/operator-log.js';
import { Votes } from './votes.js';

test('each refused vote is logged with its reason, and a granted one is not', () => {
  const single = new SingleEngine(freshState('n1,n2,n3'));
  const lines: string[] = [];
  const votes = new Votes({
    groupId: RaftGroupId.of(new Uint8Array(16)),
    memberId: 'n1@group',
    operatorLog: new OperatorLog({ isEnabled: () => true, log: (_, text) => lines.push(text) }),
    engine: single.engine,
    identity: { claimFor: () => new Uint8Array(0), checkReply: () => undefined },
    stubsOf: () => undefined,
    nowMs: () => single.nowMs,
    submit: (input) => {
      input();
      return true;
    },
  });
  const ask = (candidateId: string, candidateTerm: number): boolean | undefined => {
    const candidateLastEntry = { term: 1, index: 5 };
    const request: VoteRequest = { candidateId, candidateTerm, candidateLastEntry, preVote: false };
    let received: VoteReply | undefined;
    votes.onRequest(request, (_error, reply) => {
      received = reply;
    });
    for (const command of single.persistAll()) {
      if (command.kind !== 'replyVote') continue;
      votes.reply(command.requestId, command.reply, command.refusal);
    }
    return received?.granted;
  };
  assert.deepEqual([ask('n2', 4), ask('n3', 4), ask('n3', 3)], [true, false, false]);
  assert.deepEqual(lines, [
    'refuses the vote for n3 at term 4: already-voted',
    'refuses the vote for n3 at term 3: stale-term',
  ]);
});
