import assert from 'node:assert/strict';
import { test } from 'node:test';
import { decodeAppendEntriesReply, encodeAppendEntriesRequest } from '../../../proto/wire/index.js';
import { type AppendEntriesReplyMessage, AppendResult } from '../../../proto/wire/types.js';
import { ServerNotReadyException } from '../../../protocol/exceptions.js';
import {
  OK_STATUS,
  type OutgoingMessage,
  type RpcStatus,
  type ServerStream,
} from '../../transport.js';
import { AppendEntriesStream } from './append-entries-receiver.js';
import type { RaftServerHandler } from './handler.js';

const bytesOf = (message: OutgoingMessage): Uint8Array =>
  Array.isArray(message) ? Buffer.concat(message) : (message as Uint8Array);

/** A stream at a server whose division of group 2 is not ready. */
class Fixture {
  readonly replied: number[] = [];
  ended: RpcStatus | undefined;
  /** The peer reads no replies. */
  isFull = false;
  isPaused = false;
  readonly stream: AppendEntriesStream;

  constructor() {
    const rpc: Partial<ServerStream> = {
      end: (status) => {
        this.ended = status;
      },
      send: (message) => {
        this.replied.push(decodeAppendEntriesReply(bytesOf(message)).raftGroupId[0] ?? 0);
        return !this.isFull;
      },
      pause: () => {
        this.isPaused = true;
      },
      resume: () => {
        this.isPaused = false;
      },
    };
    const handler: Pick<RaftServerHandler, 'id' | 'appendEntries'> = {
      id: 'n1',
      appendEntries: (groupId, request, sink) => {
        if (groupId.bytes[0] === 2) sink.onFailure(new ServerNotReadyException('it starts'));
        else sink.onReply({ ...replyTo(request.callId), raftGroupId: groupId.bytes });
      },
    };
    this.stream = new AppendEntriesStream(rpc as ServerStream, handler as RaftServerHandler);
  }

  heartbeat(group: number): void {
    const header = {
      requestorId: 'n0',
      replyId: 'n1',
      raftGroupId: new Uint8Array(16).fill(group),
      callId: 7,
      leaderTerm: 1,
      previousTerm: undefined,
      previousIndex: undefined,
      leaderCommit: -1,
      initializing: false,
      commitInfos: [],
      spanContext: undefined,
    };
    this.stream.onMessage(bytesOf(encodeAppendEntriesRequest(header, [])));
  }
}

function replyTo(callId: AppendEntriesReplyMessage['callId']): AppendEntriesReplyMessage {
  return {
    requestorId: 'n0',
    replyId: 'n1',
    raftGroupId: new Uint8Array(16),
    callId,
    success: true,
    term: 1,
    nextIndex: 0,
    result: AppendResult.SUCCESS,
    followerCommit: -1,
    matchIndex: -1,
    isHeartbeat: true,
  } as AppendEntriesReplyMessage;
}

test('a heartbeat that fails ends the stream of its group, and names the call', () => {
  const f = new Fixture();
  f.heartbeat(2);
  assert.equal(f.ended?.message, 'it starts');
  assert.equal(f.ended?.metadata['call-id'], '7');
  assert.equal(f.ended?.metadata['heartbeat'], 'true');
});

test('on a stream that groups share, a failed heartbeat gets no reply', () => {
  const f = new Fixture();
  for (const group of [1, 2, 3, 2, 1]) f.heartbeat(group);
  assert.deepEqual(f.replied, [1, 3, 1]);
  assert.equal(f.ended, undefined);
  f.stream.onHalfClose();
  assert.deepEqual(f.ended, OK_STATUS);
});

test('a peer that reads no replies stays paused even when the log has capacity again', () => {
  const fixture = new Fixture();
  const { stream } = fixture;
  fixture.isFull = true;
  fixture.heartbeat(1);
  assert.equal(fixture.isPaused, true);
  stream.pause();
  stream.resume();
  assert.equal(fixture.isPaused, true);
  stream.pause();
  stream.onDrain();
  assert.equal(fixture.isPaused, true);
  stream.resume();
  assert.equal(fixture.isPaused, false);
});

test('a stream that must move is completed without an error', () => {
  const f = new Fixture();
  f.heartbeat(1);
  f.stream.onMoveRequested();
  assert.deepEqual([f.replied, f.ended], [[1], OK_STATUS]);
});
