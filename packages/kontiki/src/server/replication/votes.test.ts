import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { VoteReply, VoteRequest } from '../../core/messages.js';
import { initialConfiguration } from '../../protocol/configuration.js';
import { RaftGroupId } from '../../protocol/ids.js';
import { createPeer } from '../../protocol/peer.js';
import type { VotesDependencies } from './votes.js';
import { Votes } from './votes.js';

type Done = (reply: VoteReply | undefined, error: Error | undefined) => void;

/** A division that requests n1's vote. The test controls when its calls end. */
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
      // The division is waiting for a leader's first request.
      isRunning: () => false,
    };
    this.votes = new Votes(parts as unknown as VotesDependencies);
  }
}

const REQUEST = {} as VoteRequest;
const REPLY = {} as VoteReply;

test('a decided election neither cancels its calls nor logs their failures', () => {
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

test('closing cancels all calls, including those of decided elections', () => {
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

test('the engine decides whether a server waiting for its first leader may vote', () => {
  const f = new Fixture();
  const answers: unknown[] = [];
  f.votes.onRequest(REQUEST, (error, reply) => answers.push(error ?? reply));
  assert.deepEqual(answers, [REPLY]);
});
