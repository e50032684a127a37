import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Loan, loanOf } from '../../../common/loans.js';
import {
  createStateMachineEntry,
  decodeAppendEntriesRequest,
  encodeAppendEntriesReply,
  encodeAppendEntriesRequest,
} from '../../../proto/wire/index.js';
import { RaftGroupId } from '../../../protocol/ids.js';
import type { RpcChannel, ServerStream } from '../../transport.js';
import { AppendStream } from './append-entries-sender.js';
import type { RaftServerHandler } from './handler.js';
import { LentMessages } from './lent-messages.js';

const GROUP = RaftGroupId.of(new Uint8Array(16).fill(1));
const IDS = { requestorId: 'n0', replyId: 'n1', raftGroupId: GROUP.bytes, callId: 7 };
const HEADER = {
  ...{ ...IDS, leaderTerm: 1, previousTerm: 1, previousIndex: 0, leaderCommit: 0 },
  ...{ initializing: false, spanContext: Uint8Array.of(1), identity: Uint8Array.of(2) },
  commitInfos: [{ server: Uint8Array.of(3), commitIndex: 1 }],
};

function entryWith(index: number, data: Uint8Array | undefined) {
  const fields = { term: 1, logData: Uint8Array.of(4), clientId: GROUP.bytes, callId: 1 };
  return createStateMachineEntry({ ...fields, index, data, type: 0 });
}

test('sent data stays lent until the follower has replied to its request', () => {
  const data = new Uint8Array(100_000);
  let isReturned = false;
  Loan.start(data.buffer, () => {
    isReturned = true;
  });
  const channel = { openStream: () => ({ send: () => true }) } as unknown as RpcChannel;
  const ignore = () => undefined;
  const stream = new AppendStream(channel, { onReply: ignore, onDrain: ignore, onEnd: ignore });
  stream.send(HEADER, [entryWith(1, data)]);
  loanOf(data)?.release();
  const fields = {
    success: true,
    term: 1,
    nextIndex: 2,
    result: 0,
    followerCommit: 0,
    matchIndex: 1,
  };
  const returns = [6, 7].map((callId) => {
    stream.onMessage(encodeAppendEntriesReply({ ...IDS, ...fields, callId, isHeartbeat: false }));
    return isReturned;
  });
  assert.deepEqual(returns, [false, true]);
});

for (const borrows of [true, false]) {
  test(`of a lent append request, ${borrows ? 'only the data' : 'nothing'} stays lent`, () => {
    const entries = [entryWith(1, new Uint8Array(100_000).fill(5)), entryWith(2, undefined)];
    const message = new Uint8Array(Buffer.concat(encodeAppendEntriesRequest(HEADER, entries)));
    Loan.start(message.buffer, () => undefined);
    const handler = { borrowsData: () => borrows } as unknown as RaftServerHandler;
    const lent = new LentMessages({} as ServerStream, handler);
    const request = lent.ofLeader(message, decodeAppendEntriesRequest(message), GROUP);
    message.fill(9);
    if (borrows) entries[0]?.data?.fill(9);
    assert.deepEqual(request, { ...HEADER, entries });
  });
}

test('only a first large message that is not borrowed ends the lending, until one is', () => {
  const switchesFor = (...borrows: boolean[]) => {
    const switches: boolean[] = [];
    const stream = { lendMessages: (isLending: boolean) => void switches.push(isLending) };
    const answers = [...borrows];
    const handler = { borrowsData: () => answers.shift() } as unknown as RaftServerHandler;
    const lent = new LentMessages(stream as ServerStream, handler);
    const entries = [entryWith(1, new Uint8Array(100_000))];
    const message = new Uint8Array(Buffer.concat(encodeAppendEntriesRequest(HEADER, entries)));
    for (const _ of borrows) lent.ofLeader(message, decodeAppendEntriesRequest(message), GROUP);
    return switches;
  };
  assert.deepEqual(switchesFor(false, false), [false]);
  assert.deepEqual(switchesFor(true, false, true), [true]);
  assert.deepEqual(switchesFor(false, true, false), [false, true]);
});
