import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTick } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { clientRequestToWire } from '../../../proto/convert/index.js';
import {
  createStateMachineEntry,
  encodeAppendEntriesRequest,
  encodeClientRequest,
} from '../../../proto/wire/index.js';
import { ClientId, RaftGroupId } from '../../../protocol/ids.js';
import type { RaftClientRequest } from '../../../protocol/requests.js';
import {
  NO_CERTIFICATE,
  OK_STATUS,
  type ServerStream,
  type StreamListener,
} from '../../transport.js';
import { AppendEntriesStream } from './append-entries-receiver.js';
import type { AppendSink, RaftServerHandler, ReplySink } from './handler.js';
import { OrderedStream } from './ordered-stream.js';
import { ReplyEncoder } from './reply-encoder.js';
import { UnorderedStream } from './unordered-stream.js';

const TRANSPORT: ServerStream = {
  bufferedBytes: 0,
  peer: { remoteAddress: 'test', ...NO_CERTIFICATE },
  send: () => true,
  end: () => undefined,
  pause: () => undefined,
  resume: () => undefined,
};

function write(): Uint8Array {
  const request: RaftClientRequest = {
    clientId: ClientId.of(new Uint8Array(16).fill(7)),
    serverId: 'n0',
    groupId: RaftGroupId.parse('0123456789abcdef'),
    callId: 1,
    toLeader: true,
    repliedCallIds: [],
    timeoutMs: 0,
    message: new Uint8Array(100),
    type: { kind: 'write', replication: 0 },
    slidingWindowEntry: { seqNum: 1, isFirst: true },
    routingTable: undefined,
    spanContext: undefined,
  };
  return encodeClientRequest(clientRequestToWire(request));
}

const encoder = new ReplyEncoder();
const all = { waitingBytes: 0, ended: () => undefined };

/** Whether an object is still referenced one tick later. */
async function isKept(what: WeakRef<object> | undefined): Promise<boolean> {
  assert.ok(what !== undefined);
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as () => void;
  await nextTick();
  collect();
  return what.deref() !== undefined;
}

for (const [kind, open] of [
  ['ordered', (handler) => new OrderedStream(TRANSPORT, handler, encoder, all)],
  ['unordered', (handler) => new UnorderedStream(TRANSPORT, handler, encoder)],
] as [string, (handler: RaftServerHandler) => StreamListener][]) {
  test(`a pending reply on an ${kind} stream does not retain the request`, async () => {
    const sinks: ReplySink[] = [];
    const requests: WeakRef<RaftClientRequest>[] = [];
    const stream = open({
      submitClientRequest: (request: RaftClientRequest, sink: ReplySink) => {
        requests.push(new WeakRef(request));
        sinks.push(sink);
      },
    } as unknown as RaftServerHandler);
    stream.onMessage(write());
    assert.equal(await isKept(requests[0]), false);
    assert.equal(sinks[0]?.isOver, false);
    stream.onEnd(OK_STATUS);
    assert.equal(sinks[0]?.isOver, true);
  });
}

test('an append stream that waits for the disk does not keep the entries', async () => {
  const requests: WeakRef<object>[] = [];
  const sinks: AppendSink[] = [];
  const stream = new AppendEntriesStream(TRANSPORT, {
    id: 'n0',
    appendEntries: (_groupId: RaftGroupId, request: object, sink: AppendSink) => {
      requests.push(new WeakRef(request));
      sinks.push(sink);
    },
  } as unknown as RaftServerHandler);
  const header = {
    ...{ requestorId: 'n1', replyId: 'n0', raftGroupId: new Uint8Array(16), callId: 5 },
    ...{ leaderTerm: 3, previousTerm: 2, previousIndex: 8, leaderCommit: 8 },
    ...{ initializing: false, commitInfos: [], spanContext: undefined },
  };
  const body = { data: undefined, type: 0, clientId: new Uint8Array(16), callId: 1 } as const;
  const logData = new Uint8Array(100);
  const entry = createStateMachineEntry({ term: 3, index: 9, logData, ...body });
  stream.onMessage(Buffer.concat(encodeAppendEntriesRequest(header, [entry])));
  assert.equal(await isKept(requests[0]), false);
  assert.equal(sinks.length, 1);
  stream.onEnd();
});
