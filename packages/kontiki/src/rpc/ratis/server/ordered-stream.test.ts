import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clientReplyFromWire, clientRequestToWire } from '../../../proto/convert/index.js';
import { decodeClientReply, encodeClientRequest } from '../../../proto/wire/index.js';
import {
  AlreadyClosedException,
  LeaderNotReadyException,
  LeaderSteppingDownException,
  type RaftException,
  ResourceUnavailableException,
} from '../../../protocol/exceptions.js';
import { ClientId, RaftGroupId } from '../../../protocol/ids.js';
import type { RaftClientReply, RaftClientRequest } from '../../../protocol/requests.js';
import {
  NO_CERTIFICATE,
  type OutgoingMessage,
  type RpcStatus,
  StatusCode,
} from '../../transport.js';
import type { RaftServerHandler, ReplySink } from './handler.js';
import { OrderedStream } from './ordered-stream.js';
import { ReplyEncoder } from './reply-encoder.js';

const GROUP = RaftGroupId.parse('0123456789abcdef');
const OTHER = RaftGroupId.parse('fedcba9876543210');
const CLIENT = ClientId.of(new Uint8Array(16).fill(7));

/** A stream with its handler; requests wait until the test replies to them. */
class Fixture {
  readonly submitted: { request: RaftClientRequest; sink: ReplySink }[] = [];
  readonly sent: RaftClientReply[] = [];
  status: RpcStatus | undefined;
  /** The type of the next requests. */
  type: RaftClientRequest['type'] = { kind: 'write', replication: 0 };
  readonly ended: OrderedStream[] = [];
  readonly stream: OrderedStream;

  constructor(all = { waitingBytes: 0 }) {
    const handler = {
      id: 'n0',
      submitClientRequest: (request: RaftClientRequest, sink: ReplySink) => {
        this.submitted.push({ request, sink });
      },
    } as unknown as RaftServerHandler;
    const transport = {
      bufferedBytes: 0,
      peer: { remoteAddress: 'test', ...NO_CERTIFICATE },
      send: (message: OutgoingMessage) => {
        assert.ok(message instanceof Uint8Array);
        this.sent.push(clientReplyFromWire(decodeClientReply(message)));
        return true;
      },
      end: (status: RpcStatus) => {
        this.status = status;
      },
      pause: () => undefined,
      resume: () => undefined,
    };
    const shared = Object.assign(all, { ended: (over: OrderedStream) => this.ended.push(over) });
    this.stream = new OrderedStream(transport, handler, new ReplyEncoder(), shared);
  }

  receive(seqNum: number, isFirst = false, groupId = GROUP, message = new Uint8Array(0)): void {
    const { type } = this;
    const request: RaftClientRequest = {
      clientId: CLIENT,
      serverId: 'n0',
      groupId,
      callId: 100 + seqNum,
      toLeader: true,
      repliedCallIds: [],
      timeoutMs: 0,
      message,
      type,
      slidingWindowEntry: { seqNum, isFirst },
      routingTable: undefined,
      spanContext: undefined,
    };
    this.stream.onMessage(encodeClientRequest(clientRequestToWire(request)));
  }

  /** Replies to the request with this sequence number. */
  respond(seqNum: number, exception?: RaftException, message?: Uint8Array): void {
    const found = this.submitted.find((one) => one.request.callId === 100 + seqNum);
    assert.ok(found !== undefined, `request ${seqNum} was not submitted`);
    const { clientId, serverId, groupId, callId } = found.request;
    found.sink.onReply({
      clientId,
      serverId,
      groupId,
      callId,
      success: exception === undefined,
      message,
      exception,
      logIndex: seqNum,
      commitInfos: [],
    });
  }

  get submittedCalls(): unknown[] {
    return this.submitted.map((one) => one.request.callId);
  }

  get sentCalls(): unknown[] {
    return this.sent.map((reply) => reply.callId);
  }
}

test('requests wait for the first one and for gaps, and are submitted in order', () => {
  const f = new Fixture();
  f.receive(7);
  f.receive(9);
  assert.deepEqual(f.submittedCalls, []);
  f.receive(5, true);
  assert.deepEqual(f.submittedCalls, [105]);
  f.receive(6);
  assert.deepEqual(f.submittedCalls, [105, 106, 107]);
  f.receive(8);
  assert.deepEqual(f.submittedCalls, [105, 106, 107, 108, 109]);
});

test('sequence number 0 starts a window without being marked', () => {
  const f = new Fixture();
  f.receive(0);
  assert.deepEqual(f.submittedCalls, [100]);
});

test('replies are sent in order although requests finish in any order', () => {
  const f = new Fixture();
  f.receive(1, true);
  f.receive(2);
  f.receive(3);
  f.respond(3);
  f.respond(2);
  assert.deepEqual(f.sentCalls, []);
  f.respond(1);
  assert.deepEqual(f.sentCalls, [101, 102, 103]);
});

test('a reply that waits for others keeps its message', () => {
  const f = new Fixture();
  for (const seqNum of [0, 1, 2]) f.receive(seqNum);
  const shared = new Uint8Array(1);
  for (const seqNum of [1, 2, 0]) {
    shared[0] = seqNum;
    f.respond(seqNum, undefined, shared);
  }
  assert.deepEqual(
    f.sent.map(({ message }) => message?.[0]),
    [0, 1, 2],
  );
});

test('a duplicate of a held request is dropped', () => {
  const f = new Fixture();
  f.receive(1, true);
  f.receive(1, true);
  assert.deepEqual(f.submittedCalls, [101]);
});

test('a retry of a held request starts the window when it is flagged first', () => {
  const f = new Fixture();
  f.receive(5);
  f.receive(6);
  f.receive(5, true);
  assert.deepEqual(f.submittedCalls, [105, 106]);
});

test('a duplicate of a replied request is dropped and blocks no other reply', () => {
  const f = new Fixture();
  f.receive(1, true);
  f.respond(1);
  f.receive(1, true);
  f.receive(2);
  f.respond(2);
  assert.deepEqual(f.sentCalls, [101, 102]);
  f.stream.onHalfClose();
  assert.equal(f.status?.code, StatusCode.OK);
});

test('requests behind gaps, in any order, cost no more than consecutive ones', () => {
  const COUNT = 30_000;
  const costOf = (seqNumAt: (i: number) => number) => {
    const f = new Fixture();
    f.receive(1);
    const before = process.cpuUsage();
    for (let i = 0; i < COUNT; i++) f.receive(seqNumAt(i));
    return process.cpuUsage(before).user;
  };
  const inRow = costOf((i) => 2 + i);
  const scattered = costOf((i) => (COUNT - i) * COUNT);
  assert.ok(scattered < 8 * inRow, `${scattered} µs instead of ${inRow}`);
});

test('a request of another group ends the stream', () => {
  const f = new Fixture();
  f.receive(1, true);
  f.receive(2, false, OTHER);
  assert.equal(f.status?.code, StatusCode.INTERNAL);
  assert.match(String(f.status?.metadata['exception-type']), /GroupMismatchException$/);
});

test('an error of one request ends the stream, and nothing is sent after it', () => {
  const f = new Fixture();
  f.receive(1, true);
  f.receive(2);
  f.submitted[0]?.sink.onFailure(new ResourceUnavailableException('full'));
  f.respond(2);
  assert.deepEqual(f.sentCalls, []);
  assert.match(String(f.status?.metadata['exception-type']), /ResourceUnavailableException$/);
  assert.equal(f.status?.message, 'full');
});

test('requests that wait for a predecessor are bounded in bytes across all streams', () => {
  const all = { waitingBytes: 0 };
  const message = new Uint8Array(60 << 20);
  const streams = Array.from({ length: 5 }, () => new Fixture(all));
  const last = streams[4] as Fixture;
  for (const f of streams) f.receive(2, false, GROUP, message);
  assert.deepEqual(
    streams.map((f) => f.status === undefined),
    [true, true, true, true, false],
  );
  assert.match(String(last.status?.metadata['exception-type']), /ResourceUnavailableException$/);
  const next = new Fixture(all);
  next.receive(1, true, GROUP, message);
  assert.deepEqual(next.submittedCalls, [101], 'a request that need not wait is admitted');
  for (const f of streams) f.stream.onEnd();
  assert.equal(all.waitingBytes, 0);
});

test('a half-close rejects requests beyond a gap immediately and lets the rest complete', () => {
  const f = new Fixture();
  f.receive(1, true);
  f.receive(3);
  f.receive(4);
  f.stream.onHalfClose();
  assert.deepEqual(f.sentCalls, [103, 104]);
  assert.ok(f.sent[0]?.exception instanceof AlreadyClosedException);
  assert.equal(f.ended.length, 0);
  f.respond(1);
  assert.deepEqual(f.sentCalls, [103, 104, 101]);
  assert.equal(f.status?.code, StatusCode.OK);
  assert.deepEqual(f.ended, [f.stream]);
});

test('a half-close with gap requests only completes the stream', () => {
  const f = new Fixture();
  f.receive(3);
  f.stream.onHalfClose();
  assert.deepEqual(f.sentCalls, [103]);
  assert.equal(f.status?.code, StatusCode.OK);
});

test('after a request is rejected for a retry, no later request is executed', () => {
  const f = new Fixture();
  f.receive(1, true);
  f.receive(2);
  f.receive(4);
  assert.equal(f.submitted[0]?.sink.isAbandoned, false);
  f.respond(2, new LeaderNotReadyException('n0', 'n0', GROUP.bytes));
  f.receive(3);
  assert.deepEqual(f.submittedCalls, [101, 102]);
  assert.equal(f.submitted[0]?.sink.isAbandoned, true);
  assert.deepEqual(f.ended, []);
  f.respond(1);
  assert.deepEqual(f.sentCalls, [101, 102]);
  assert.equal(f.status?.code, StatusCode.OK);
  assert.deepEqual(f.ended, [f.stream]);
});

test('no later request is executed after a write was rejected during a leadership transfer', () => {
  const f = new Fixture();
  f.receive(1, true);
  f.respond(1, new LeaderSteppingDownException('n0 is stepping down'));
  f.receive(2);
  assert.deepEqual(f.submittedCalls, [101]);
  assert.deepEqual(f.sentCalls, [101]);
  assert.equal(f.status?.code, StatusCode.OK);
});

test('loss of leadership completes the stream, and late replies are dropped', () => {
  const f = new Fixture();
  f.receive(1, true);
  f.stream.complete();
  f.respond(1);
  assert.equal(f.status?.code, StatusCode.OK);
  assert.deepEqual(f.sentCalls, []);
});

test('a message that is not a request ends the stream without an exception type', () => {
  const f = new Fixture();
  f.stream.onMessage(Uint8Array.of(0xff, 0xff, 0xff));
  assert.equal(f.status?.code, StatusCode.UNKNOWN);
  assert.deepEqual(f.status?.metadata, {});
});

test('a stream that must move answers what it has submitted, and submits nothing more', () => {
  const f = new Fixture();
  f.receive(1, true);
  f.receive(2);
  f.stream.onMoveRequested();
  f.receive(3);
  f.respond(1);
  assert.equal(f.status, undefined);
  f.respond(2);
  assert.deepEqual(f.submittedCalls, [101, 102]);
  assert.deepEqual(f.sentCalls, [101, 102]);
  assert.equal(f.status!.code, StatusCode.OK);
});

test('a stream moves only between the multi-part messages that it carries', () => {
  const f = new Fixture();
  const part = (seqNum: number, endOfRequest: boolean) => {
    f.type = { kind: 'messageStream', streamId: 5, messageId: seqNum - 1, endOfRequest };
    f.receive(seqNum, seqNum === 1);
    f.respond(seqNum);
  };
  part(1, false);
  f.stream.onMoveRequested();
  part(2, false);
  assert.equal(f.status, undefined);
  part(3, true);
  assert.equal(f.status!.code, StatusCode.OK);
});
