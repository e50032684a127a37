import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { AppendReply, AppendRequest } from '../../core/messages.js';
import { createStateMachineEntry, decodePeer, encodePeer } from '../../proto/wire/index.js';
import type {
  AppendEntriesReplyMessage,
  AppendEntriesRequestMessage,
} from '../../proto/wire/types.js';
import { ServerNotReadyException } from '../../protocol/exceptions.js';
import { CommitInfos } from '../shared/commit-infos.js';
import { testMeter } from '../telemetry/division-meter.test-support.js';
import type { AppendRequestsDependencies } from './append-requests.js';
import { AppendRequests } from './append-requests.js';

const REQUEST: AppendEntriesRequestMessage = {
  requestorId: 'n1',
  replyId: 'n0',
  raftGroupId: new Uint8Array(16),
  callId: 5,
  leaderTerm: 3,
  previousTerm: 2,
  previousIndex: 8,
  leaderCommit: 8,
  initializing: false,
  commitInfos: [],
  spanContext: undefined,
  entries: [],
};
const REPLY: AppendReply = {
  result: 0,
  term: 3,
  nextIndex: 9,
  matchIndex: -1,
  followerCommit: 8,
  isHeartbeat: true,
};

/** Records the engine's inputs, the replies to the leader, and the stream's pauses. */
class Fixture {
  readonly given: [number, AppendRequest][] = [];
  readonly replies: AppendEntriesReplyMessage[] = [];
  readonly failures: Error[] = [];
  readonly flow: string[] = [];
  drained: () => void = () => undefined;
  readonly requests: AppendRequests;
  readonly sink = {
    onReply: (reply: AppendEntriesReplyMessage) => void this.replies.push(reply),
    onFailure: (error: Error) => void this.failures.push(error),
    pause: () => void this.flow.push('pause'),
    resume: () => void this.flow.push('resume'),
  };

  constructor(composeEnabled = false) {
    this.requests = new AppendRequests({
      selfId: 'n0',
      memberId: 'n0@group',
      config: { engine: { composeEnabled } },
      engine: {
        onAppendRequest: (id: number, request: AppendRequest) => this.given.push([id, request]),
      },
      log: {
        whenDrained: (callback: () => void) => {
          this.drained = callback;
        },
      },
      commitInfos: new CommitInfos('n0', { encode: encodePeer, decode: decodePeer }),
      meter: testMeter(),
      nowMs: () => 0,
      submit: (input: () => void) => {
        input();
        return true;
      },
    } as unknown as AppendRequestsDependencies);
  }
}

test('a reply echoes the ids of its request', () => {
  const f = new Fixture();
  f.requests.submit(REQUEST, f.sink);
  const [id, request] = f.given[0] ?? [0];
  assert.deepEqual(request?.previous, { term: 2, index: 8 });
  f.requests.reply(id, REPLY);
  assert.equal(f.replies[0]?.requestorId, 'n1');
  assert.equal(f.replies[0]?.replyId, 'n0');
  assert.equal(f.replies[0]?.callId, 5);
  assert.equal(f.replies[0]?.success, true);
});

test('a malformed request is refused and does not reach the engine', () => {
  const f = new Fixture();
  const commitInfos = [{ server: Uint8Array.of(0xff), commitIndex: 1 }];
  f.requests.submit({ ...REQUEST, commitInfos }, f.sink);
  assert.equal(f.given.length, 0);
  assert.equal(f.failures.length, 1);
});

function withEntry(logDataBytes: number): AppendEntriesRequestMessage {
  const body = { data: undefined, type: 0, clientId: new Uint8Array(16), callId: 1 } as const;
  const logData = new Uint8Array(logDataBytes);
  return {
    ...REQUEST,
    entries: [createStateMachineEntry({ term: 3, index: 9, logData, ...body })],
  };
}

test('entries passed to the log are not retained while they await the flush', () => {
  const f = new Fixture();
  f.requests.submit(withEntry(1), f.sink);
  assert.equal(f.requests.entriesOf(1, 0).length, 1);
  const areGone = (id: number) => assert.throws(() => f.requests.entriesOf(id, 0), /are gone/);
  areGone(1);
  // The log already has the entries of the next requests, so it does not take them.
  for (let i = 0; i < 3; i++) f.requests.submit(withEntry(1), f.sink);
  for (const id of [2, 3]) areGone(id);
  assert.equal(f.requests.entriesOf(4, 0).length, 1);
  f.requests.logFull();
  assert.deepEqual(f.flow, ['pause']);
});

test('composed requests keep their entries until they are processed', () => {
  const f = new Fixture(true);
  for (let i = 0; i < 3; i++) f.requests.submit(withEntry(1), f.sink);
  for (const id of [1, 2, 3]) assert.equal(f.requests.entriesOf(id, 0).length, 1);
});

test("a full log pauses the leaders' streams until it has drained", () => {
  const f = new Fixture();
  f.requests.submit(withEntry(1), f.sink);
  f.requests.logFull();
  assert.deepEqual(f.flow, ['pause']);
  f.drained();
  assert.deepEqual(f.flow, ['pause', 'resume']);
});

test('a full log does not pause heartbeats, whose stream other groups share', () => {
  const f = new Fixture();
  f.requests.submit(REQUEST, f.sink);
  f.requests.logFull();
  f.requests.submit(REQUEST, f.sink);
  assert.deepEqual(f.flow, []);
  assert.equal(f.given.length, 2);
});

test('a closing division fails its pending append requests', () => {
  const f = new Fixture();
  f.requests.submit(REQUEST, f.sink);
  f.requests.failAll();
  assert.ok(f.failures[0] instanceof ServerNotReadyException);
});
