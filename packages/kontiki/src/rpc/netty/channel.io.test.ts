/** The client's side, against a server that behaves as Ratis does, or worse. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { failedCallOfTrailers } from '../../proto/convert/index.js';
import { fromHex } from '../../proto/vectors.test-support.js';
import { decodeAppendEntriesRequest, encodeAppendEntriesRequest } from '../../proto/wire/index.js';
import { ClientRequestCase } from '../../proto/wire/types.js';
import { GroupMismatchException } from '../../protocol/exceptions.js';
import { joined } from '../memory/stream.js';
import { Paths } from '../ratis/server/method-paths.js';
import { statusOfError } from '../ratis/server/status.js';
import { StatusCode } from '../transport.js';
import { exceptionReplyOf } from './exception-reply.js';
import { encodeHead, headOf } from './message-head.js';
import { ReplyField } from './methods.js';
import { clientRequest, openChannel, openStream, startRawServer } from './sockets.test-support.js';
import { envelopeOf } from './vectors.test-support.js';

const VOTE = envelopeOf('request-vote').message;
const replyTo = (request: Uint8Array, changes = {}) =>
  encodeHead({ ...headOf(request), ...changes });
const refusalOf = (request: Uint8Array) =>
  joined(
    exceptionReplyOf(statusOfError(new GroupMismatchException('no')), headOf(request), 0).message,
  );

function heartbeatOf(group: number, callId: number): Uint8Array {
  const request = decodeAppendEntriesRequest(envelopeOf('append-heartbeat').message);
  const raftGroupId = new Uint8Array(16).fill(group);
  return joined(encodeAppendEntriesRequest({ ...request, raftGroupId, callId }, []));
}

test('a vote never gets the reply to a cancelled one, though Ratis sends no call id', async (t) => {
  const server = await startRawServer(t);
  const channel = openChannel(t, server.port);
  const [old, next] = [0, 1].map(() => openStream(channel, Paths.requestVote));
  for (const { stream } of [old!, next!]) stream.send(VOTE);
  const peer = await server.peer(0);
  await peer.frames(2);
  old!.stream.cancel();
  next!.stream.halfClose();
  for (const replyId of ['old', 'next']) {
    peer.send(ReplyField.VOTE, replyTo(VOTE, { callId: 0, replyId }));
  }
  assert.equal((await next!.ended).code, StatusCode.OK);
  assert.deepEqual([old!.replies.length, headOf(next!.replies[0]!).replyId], [0, 'next']);
});

test('groups with equal call ids get their own replies; a skipped request fails', async (t) => {
  const server = await startRawServer(t);
  const channel = openChannel(t, server.port);
  const [first, second] = [1, 2].map((group) => {
    const opened = openStream(channel, Paths.appendEntries);
    opened.stream.send(heartbeatOf(group, 5));
    opened.stream.halfClose();
    return opened;
  });
  const peer = await server.peer(0);
  await peer.frames(2);
  peer.send(ReplyField.APPEND, replyTo(heartbeatOf(2, 5)));
  assert.match((await first!.ended).message, /did not reply/);
  assert.equal((await second!.ended).code, StatusCode.OK);
  assert.deepEqual([first!.replies.length, second!.replies.length], [0, 1]);
});

test('a refused heartbeat ends its stream, unless other groups share that', async (t) => {
  const server = await startRawServer(t);
  const channel = openChannel(t, server.port);
  const [shared, own] = [0, 1].map(() => openStream(channel, Paths.appendEntries));
  shared!.stream.send(heartbeatOf(1, 1));
  shared!.stream.send(heartbeatOf(2, 1));
  shared!.stream.halfClose();
  own!.stream.send(heartbeatOf(3, 9));
  const peer = await server.peer(0);
  const [one, two, three] = (await peer.frames(3)).map(({ message }) => message);
  peer.send(ReplyField.EXCEPTION, refusalOf(one!));
  peer.send(ReplyField.APPEND, replyTo(two!));
  peer.send(ReplyField.EXCEPTION, refusalOf(three!));
  assert.deepEqual([(await shared!.ended).code, shared!.replies.length], [StatusCode.OK, 1]);
  const { metadata } = await own!.ended;
  assert.deepEqual(failedCallOfTrailers(metadata), { callId: 9, heartbeat: true });
});

test('Ratis gets no ordered request after one that it refused', async (t) => {
  const server = await startRawServer(t);
  const { stream, ended, replies } = openStream(openChannel(t, server.port), Paths.ordered);
  const requests = [1, 2, 3].map((n) => clientRequest({ seqNum: n, callId: n }));
  for (const request of requests) stream.send(request);
  const peer = await server.peer(0);
  await peer.frames(1);
  peer.send(ReplyField.CLIENT, replyTo(requests[0]!));
  await peer.frames(2);
  peer.send(ReplyField.EXCEPTION, refusalOf(requests[1]!));
  assert.match(String((await ended).metadata['exception-type']), /GroupMismatchException$/);
  await peer.closed;
  assert.deepEqual([replies.length, peer.received.length], [1, 2]);
});

test('a watch does not hold up other requests; a timeout replaces the connection', async (t) => {
  const server = await startRawServer(t);
  const channel = openChannel(t, server.port);
  openStream(channel, Paths.unordered).stream.send(
    clientRequest({ type: ClientRequestCase.WATCH }),
  );
  await (await server.peer(0)).frames(1);
  openStream(channel, Paths.unordered).stream.send(clientRequest({ callId: 1 }));
  await (await server.peer(1)).frames(1);
  const write = openStream(channel, Paths.unordered, 20);
  write.stream.send(clientRequest());
  assert.equal((await write.ended).code, StatusCode.DEADLINE_EXCEEDED);
  openStream(channel, Paths.unordered).stream.send(clientRequest());
  const [retry] = await (await server.peer(2)).frames(1);
  assert.equal(headOf(retry!.message).callId, 21);
});

test('a connection on which appends get no reply is given up', async (t) => {
  const server = await startRawServer(t);
  const channel = openChannel(t, server.port, { keepaliveTimeoutMs: 50 });
  const { stream, ended } = openStream(channel, Paths.appendEntries);
  stream.send(heartbeatOf(1, 1));
  assert.match((await ended).message, /connection lost: no reply for 50 ms/);
});

test('a Ratis leader is asked for a read index with a request that it replies to', async (t) => {
  const server = await startRawServer(t);
  const { stream, ended } = openStream(openChannel(t, server.port), Paths.readIndex);
  stream.send(VOTE);
  (await server.peer(0)).send(ReplyField.GROUP_LIST, replyTo(VOTE));
  assert.match((await ended).message, /a Ratis leader gives no read index over Netty/);
});

test('a reply that is malformed or too large fails its connection', async (t) => {
  const server = await startRawServer(t);
  const channel = openChannel(t, server.port);
  const cases = [
    ['000000040000000000', StatusCode.UNAVAILABLE, /does not speak Netty RPC/],
    ['ffffff7f22', StatusCode.RESOURCE_EXHAUSTED, /message of 268435455 bytes is larger/],
  ] as const;
  for (const [n, [hex, code, reason]] of cases.entries()) {
    const { stream, ended } = openStream(channel, Paths.unordered);
    stream.send(clientRequest());
    const peer = await server.peer(n);
    peer.socket.write(fromHex(hex));
    assert.equal((await ended).code, code);
    assert.match((await ended).message, reason);
    await peer.closed;
  }
});
