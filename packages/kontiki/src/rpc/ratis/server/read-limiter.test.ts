import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clientRequestToWire } from '../../../proto/convert/index.js';
import { encodeClientRequest } from '../../../proto/wire/index.js';
import { ClientId, RaftGroupId } from '../../../protocol/ids.js';
import type { RaftClientRequest } from '../../../protocol/requests.js';
import {
  NO_CERTIFICATE,
  type RpcStatus,
  type ServerStream,
  type StreamListener,
} from '../../transport.js';
import type { RaftServerHandler, ReplySink } from './handler.js';
import { OrderedStream } from './ordered-stream.js';
import { ReplyEncoder } from './reply-encoder.js';
import { UnorderedStream } from './unordered-stream.js';

const LIMIT = 128;
const SMALL_LIMIT = 1_024;
const LARGE = new Uint8Array(1_025);

/** A stream whose client sends queries, and whose handler replies when the test says so. */
class Fixture {
  readonly submitted: { request: RaftClientRequest; sink: ReplySink }[] = [];
  readonly flow: string[] = [];
  hasCapacity = true;
  sent = 0;
  status: RpcStatus | undefined;
  readonly stream: StreamListener;

  constructor(ordered: boolean) {
    const handler = {
      id: 'n0',
      submitClientRequest: (request: RaftClientRequest, sink: ReplySink) => {
        this.submitted.push({ request, sink });
      },
    } as unknown as RaftServerHandler;
    const transport: ServerStream = {
      bufferedBytes: 0,
      peer: { remoteAddress: 'test', ...NO_CERTIFICATE },
      send: () => {
        this.sent++;
        return this.hasCapacity;
      },
      end: (status) => {
        this.status = status;
      },
      pause: () => void this.flow.push('pause'),
      resume: () => void this.flow.push('resume'),
    };
    this.stream = ordered
      ? new OrderedStream(transport, handler, new ReplyEncoder(), {
          waitingBytes: 0,
          ended: () => undefined,
        })
      : new UnorderedStream(transport, handler, new ReplyEncoder());
  }

  ask(count: number): void {
    for (let seqNum = 1; seqNum <= count; seqNum++) {
      const request: RaftClientRequest = {
        clientId: ClientId.of(new Uint8Array(16).fill(7)),
        serverId: 'n0',
        groupId: RaftGroupId.parse('0123456789abcdef'),
        callId: seqNum,
        toLeader: true,
        repliedCallIds: [],
        timeoutMs: 0,
        message: new Uint8Array(0),
        type: {
          kind: 'read',
          preferNonLinearizable: false,
          readAfterWriteConsistent: false,
          dummy: false,
        },
        slidingWindowEntry: { seqNum, isFirst: seqNum === 1 },
        routingTable: undefined,
        spanContext: undefined,
      };
      this.stream.onMessage(encodeClientRequest(clientRequestToWire(request)));
    }
  }

  respond(position: number, message?: Uint8Array): void {
    const one = this.submitted[position];
    assert.ok(one !== undefined);
    const { clientId, serverId, groupId, callId } = one.request;
    one.sink.onReply({
      ...{ clientId, serverId, groupId, callId, success: true, message },
      ...{ exception: undefined, logIndex: 0, commitInfos: [] },
    });
  }
}

for (const ordered of [true, false]) {
  const name = ordered ? 'an ordered stream' : 'an unordered stream';

  test(`${name} limits concurrent queries, and stops reading at the limit`, () => {
    const f = new Fixture(ordered);
    f.ask(LIMIT + 2);
    assert.equal(f.submitted.length, LIMIT);
    assert.deepEqual(f.flow, ['pause']);
    f.respond(0, LARGE);
    assert.equal(f.submitted.length, LIMIT + 1);
    assert.deepEqual(f.flow, ['pause']);
    f.respond(1, LARGE);
    assert.equal(f.submitted.length, LIMIT + 2);
    assert.deepEqual(f.flow, ['pause', 'resume']);
  });

  test(`${name} executes more concurrent queries once their replies prove small`, () => {
    const f = new Fixture(ordered);
    f.ask(SMALL_LIMIT + 4);
    assert.equal(f.submitted.length, LIMIT);
    f.respond(0);
    assert.equal(f.submitted.length, SMALL_LIMIT + 1);
    f.respond(1, LARGE);
    f.respond(2);
    assert.equal(f.submitted.length, SMALL_LIMIT + 1);
  });

  test(`${name} executes no query while its client reads no replies`, () => {
    const f = new Fixture(ordered);
    f.ask(LIMIT + 1);
    f.hasCapacity = false;
    f.respond(0);
    assert.equal(f.submitted.length, LIMIT);
    f.stream.onDrain?.();
    assert.equal(f.submitted.length, LIMIT + 1);
    assert.deepEqual(f.flow, ['pause', 'resume']);
  });

  test(`${name} replies to queued requests after a half-close, then ends`, () => {
    const f = new Fixture(ordered);
    f.ask(LIMIT + 1);
    f.stream.onHalfClose?.();
    for (let i = 0; i <= LIMIT; i++) f.respond(i);
    assert.equal(f.sent, LIMIT + 1);
    assert.equal(f.status?.code, 0);
  });
}
