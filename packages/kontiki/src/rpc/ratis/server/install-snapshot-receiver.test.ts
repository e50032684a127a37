import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  decodeInstallSnapshotReply,
  encodeInstallSnapshotRequest,
} from '../../../proto/convert/index.js';
import { RaftGroupId } from '../../../protocol/ids.js';
import { InstallSnapshotResult } from '../../../protocol/server-messages.js';
import {
  OK_STATUS,
  type OutgoingMessage,
  type RpcStatus,
  type ServerStream,
} from '../../transport.js';
import type { InstallSnapshotAnswer, RaftServerHandler } from './handler.js';
import { InstallSnapshotStream } from './install-snapshot-receiver.js';

const bytesOf = (message: OutgoingMessage): Uint8Array =>
  Array.isArray(message) ? Buffer.concat(message) : (message as Uint8Array);

/** A stream whose peer can leave replies unread, and whose server replies when the test says so. */
class Fixture {
  readonly replied: number[] = [];
  readonly started: number[] = [];
  ended: RpcStatus | undefined;
  isFull = false;
  isPaused = false;
  readonly stream: InstallSnapshotStream;
  #respond: () => void = () => undefined;

  constructor() {
    const rpc: Partial<ServerStream> = {
      end: (status) => {
        this.ended = status;
      },
      send: (message) => {
        this.replied.push(Number(decodeInstallSnapshotReply(bytesOf(message)).callId));
        return !this.isFull;
      },
      pause: () => {
        this.isPaused = true;
      },
      resume: () => {
        this.isPaused = false;
      },
    };
    const handler: Pick<RaftServerHandler, 'id' | 'installSnapshot'> = {
      id: 'n1',
      installSnapshot: ({ callId }, done) => {
        this.started.push(Number(callId));
        this.#respond = () => done(undefined, REPLY);
      },
    };
    this.stream = new InstallSnapshotStream(rpc as ServerStream, handler as RaftServerHandler);
  }

  request(callId: number): void {
    this.stream.onMessage(
      bytesOf(
        encodeInstallSnapshotRequest({
          requestorId: 'n0',
          replyId: 'n1',
          groupId: RaftGroupId.of(new Uint8Array(16).fill(1)),
          callId,
          leaderTerm: 1,
          body: undefined,
          lastConfiguration: undefined,
        }),
      ),
    );
  }

  respond(): void {
    this.#respond();
  }
}

const REPLY: InstallSnapshotAnswer = {
  success: true,
  term: 1,
  result: InstallSnapshotResult.SUCCESS,
  body: { kind: 'requestIndex', requestIndex: 0 },
  acceptsRetryCache: false,
};

test('snapshot chunks are processed one at a time', () => {
  const f = new Fixture();
  for (const callId of [1, 2]) f.request(callId);
  assert.deepEqual(f.started, [1]);
  assert.equal(f.isPaused, true, 'no more is read meanwhile');
  f.respond();
  assert.deepEqual(f.started, [1, 2]);
  f.stream.onHalfClose();
  assert.equal(f.ended, undefined);
  f.respond();
  assert.deepEqual(f.replied, [1, 2]);
  assert.deepEqual(f.ended, OK_STATUS);
});

test('a leader that reads no replies is paused until it does', () => {
  const f = new Fixture();
  f.isFull = true;
  for (const callId of [1, 2]) f.request(callId);
  f.respond();
  f.stream.onHalfClose();
  assert.deepEqual([f.started, f.isPaused, f.ended], [[1], true, undefined]);
  f.isFull = false;
  f.stream.onDrain();
  assert.deepEqual(f.started, [1, 2]);
  f.stream.onDrain(); // a stray drain: the second chunk is still being processed
  f.respond();
  assert.deepEqual(f.replied, [1, 2]);
  assert.deepEqual(f.ended, OK_STATUS);
});

test('nothing is processed or sent after the stream has ended', () => {
  const f = new Fixture();
  for (const callId of [1, 2]) f.request(callId);
  f.stream.onEnd();
  f.respond();
  f.stream.onDrain();
  assert.deepEqual([f.started, f.replied], [[1], []]);
});
