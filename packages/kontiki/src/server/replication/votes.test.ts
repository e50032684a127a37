import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { VoteReply, VoteRequest } from '../../core/messages.js';
import { initialConfiguration } from '../../protocol/configuration.js';
import { RaftGroupId } from '../../protocol/ids.js';
import { createPeer } from '../../protocol/peer.js';
import type { VotesDependencies } from './votes.js';
import { Votes } from './votes.js';

type Done = (reply: VoteReply | undefined, error: Error | undefined) => void;

/** A division that asks n1 for its vote; its calls end when the test says. */
class Fixture {
  readonly calls: { readonly done: Done; cancelled: boolean }[] = [];
  readonly replies: number[] = [];
  readonly failures: string[] = [];
  readonly votes: Votes;

  constructor() {
    const parts = {
      selfId: 'n0',
      groupId: RaftGroupId.parse('0123456789abcdef'),
      engine: {
        configuration: initialConfiguration([createPeer({ id: 'n1', address: 'n1:1' })]),
        onVoteReply: (electionId: number) => this.replies.push(electionId),
        onVoteRequest: (id: number) => this.votes.reply(id, REPLY),
      },
      stubsOf: () => ({
        requestVote: (_route: unknown, _request: unknown, done: Done) => {
          const call = { done, cancelled: false };
          this.calls.push(call);
          return {
            cancel: () => {
              call.cancelled = true;
            },
          };
        },
      }),
      operatorLog: {
        peerReplied: () => undefined,
        peerFailed: (_peer: string, reason: string) => this.failures.push(reason),
      },
      submit: (input: () => void) => input(),
      nowMs: () => 0,
      // It waits for the first request of a leader.
      isRunning: () => false,
    };
    this.votes = new Votes(parts as unknown as VotesDependencies);
  }
}

const REQUEST = {} as VoteRequest;
const REPLY = {} as VoteReply;

test('a decided election leaves its calls to end by themselves, and says nothing of them', () => {
  const f = new Fixture();
  f.votes.ask('n1', 1, REQUEST);
  f.votes.ended(1);
  assert.equal(f.calls[0]?.cancelled, false);
  f.calls[0]?.done(undefined, new Error('too late'));
  assert.deepEqual(f.failures, []);
  f.votes.ask('n1', 2, REQUEST);
  f.calls[1]?.done(undefined, new Error('not there'));
  assert.deepEqual(f.failures, ['not there']);
});

test('the close cancels all calls, those of decided elections, too', () => {
  const f = new Fixture();
  for (const electionId of [1, 2, 3]) f.votes.ask('n1', electionId, REQUEST);
  f.votes.ended(1);
  f.calls[1]?.done(REPLY, undefined);
  f.votes.failAll();
  assert.deepEqual(
    f.calls.map(({ cancelled }) => cancelled),
    [true, false, true],
  );
});

test('whether a server has a vote that still waits for its leader is for the engine to say', () => {
  const f = new Fixture();
  const answers: unknown[] = [];
  f.votes.onRequest(REQUEST, (error, reply) => answers.push(error ?? reply));
  assert.deepEqual(answers, [REPLY]);
});
