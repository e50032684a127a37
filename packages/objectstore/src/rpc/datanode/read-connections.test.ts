import { deepEqual, equal, notEqual, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { nodeRuntime, type RpcCallOptions, type RpcTransport, type StreamListener } from 'kontiki';
import { eventually } from 'kontiki/testing';
import { ManualRuntime } from '../../db/manual-runtime.test-support.js';
import { chunkOf } from '../../model/checksums.js';
import { encodeResponse } from '../../proto/datanode-response.js';
import {
  Command,
  createRequest,
  type DatanodeRequest,
  Result,
} from '../../proto/datanode-types.js';
import { ReadConnections } from './read-connections.js';

function setUp(timeoutMs = 60_000) {
  const streams: { listener: StreamListener; events: string[]; channel: number }[] = [];
  const openStream = (channel: number, _path: string, listener: StreamListener) => {
    const events: string[] = [];
    streams.push({ listener, events, channel });
    const note = (event: string) => () => void events.push(event);
    return { send: note('send'), halfClose: note('halfClose'), cancel: note('cancel') };
  };
  let channels = 0;
  const createChannel = (target: string) => ({
    target,
    openStream: openStream.bind(undefined, channels++),
    close: () => undefined,
  });
  const transport = { createChannel } as unknown;
  const runtime = { ...nodeRuntime(), transport: transport as RpcTransport };
  const connections = new ReadConnections({ tls: undefined, runtime, timeoutMs });
  const request = { command: Command.GetBlock, containerId: 1, localId: 1 } as DatanodeRequest;
  const call = (id = 'n1') =>
    connections.to({ id, address: '127.0.0.1:9800' }).call({ ...request }, undefined);
  const reply = (at: number, traceId: string) => {
    const response = encodeResponse({ ...request, traceId }, { result: Result.NO_SUCH_BLOCK });
    streams[at]?.listener.onMessage(response);
  };
  const read = (signal: AbortSignal) =>
    connections
      .to({ id: 'n1', address: '127.0.0.1:9800' })
      .stream({ ...request, traceId: '' }, signal)
      .next();
  return { streams, call, read, reply };
}

test('a call that is in flight when its connection moves gets its reply there', async () => {
  const { streams, call, reply } = setUp();
  const before = call();
  streams[0]?.listener.onMoveRequested?.();
  const after = call();
  deepEqual(
    streams.map(({ events }) => events),
    [['send', 'halfClose'], ['send']],
  );
  reply(0, '1');
  streams[0]?.listener.onEnd({ code: 0, message: '', metadata: {} });
  reply(1, '2');
  await Promise.all([before, after].map((one) => rejects(one, { reason: 'NoSuchBlock' })));
});

test('a call fails at once if the stream that it was sent on breaks after a move', async () => {
  const { streams, call } = setUp();
  const before = call();
  streams[0]?.listener.onMoveRequested?.();
  streams[0]?.listener.onEnd({ code: 14, message: 'connection lost', metadata: {} });
  await rejects(before, { reason: 'Unavailable', message: /connection lost/ });
  equal(streams.length, 1);
});

async function abortedRead(read: (signal: AbortSignal) => Promise<unknown>): Promise<void> {
  const controller = new AbortController();
  const reading = read(controller.signal);
  controller.abort(new Error('no patience'));
  await rejects(reading, /no patience/);
}

test('a silent connection is replaced although each reader gives up early', async () => {
  const { streams, read } = setUp(20);
  await abortedRead(read);
  await eventually('the end of the stream', () => streams[0]?.events.includes('cancel'));
  await abortedRead(read);
  deepEqual(
    streams.map(({ channel }) => channel),
    [0, 1],
  );
});

test('an aborted read ends with its next reply, and the connection stays', async () => {
  const { streams, read, reply } = setUp();
  await abortedRead(read);
  reply(0, '1');
  deepEqual(streams[0]?.events, ['send', 'halfClose', 'cancel']);
  await abortedRead(read);
  reply(1, '2');
  equal(streams[1]?.channel, 0);
});

test('after one connection was silent, the idle ones are replaced', async () => {
  const { streams, call, reply } = setUp(20);
  const keepsProcess = setInterval(() => undefined, 1000);
  const early = call('n2');
  reply(0, '1');
  await rejects(early, { reason: 'NoSuchBlock' });
  await rejects(call('n1'), { message: /no reply within 20 ms/ }).finally(() =>
    clearInterval(keepsProcess),
  );
  const late = call('n2');
  reply(streams.length - 1, '2');
  await rejects(late, { reason: 'NoSuchBlock' });
  deepEqual(streams[0]?.events, ['send', 'cancel']);
  deepEqual(
    streams.map(({ channel }) => channel),
    [0, 1, 2],
  );
});

test('after one connection was silent, a busy one is replaced and keeps its calls', async () => {
  const { streams, call, reply } = setUp(200);
  const keepsProcess = setInterval(() => undefined, 1000);
  let busy: Promise<unknown> | undefined;
  const silent = call('n1');
  // This timer is due before the timeout of the first call, however late both run.
  setTimeout(() => (busy = call('n2')), 100);
  await rejects(silent, { message: /no reply within/ }).finally(() => clearInterval(keepsProcess));
  const late = call('n2');
  equal(streams.length, 3);
  notEqual(streams[2]?.channel, streams[1]?.channel);
  reply(1, '1');
  reply(2, '2');
  for (const one of [busy, late]) await rejects(one as Promise<unknown>, { reason: 'NoSuchBlock' });
});

test('only replies with the bytes of a block are lent', () => {
  const isLent: boolean[] = [];
  const openStream = (_path: string, _listener: StreamListener, { pool }: RpcCallOptions) => {
    isLent.push(pool !== undefined);
    return { send() {}, halfClose() {}, cancel() {} };
  };
  const transport = { createChannel: () => ({ openStream }) } as unknown as RpcTransport;
  const options = { runtime: new ManualRuntime(), transport, timeoutMs: 1000, lendsChunks: true };
  const connection = new ReadConnections({ tls: undefined, ...options }).to({
    id: 'n1',
    address: '127.0.0.1:9800',
  });
  const chunk = chunkOf(0, new Uint8Array(1));
  const requestOf = (command: number) => ({ ...createRequest(command, 1, 1), chunk });
  void connection.call(requestOf(Command.ReadChunk), undefined);
  void connection.call(requestOf(Command.GetBlock), undefined);
  void connection.stream(requestOf(Command.ReadBlock), undefined).next();
  void connection.stream(requestOf(Command.ListBlock), undefined).next();
  deepEqual(isLent, [true, false, true, false]);
});
