import { deepEqual, equal, rejects } from 'node:assert/strict';
import { test } from 'node:test';
import { nodeRuntime, type RpcTransport, type StreamListener } from 'kontiki';
import { encodeResponse } from '../../proto/datanode-response.js';
import { Command, type DatanodeRequest, Result } from '../../proto/datanode-types.js';
import { ReadConnections } from './read-connections.js';

function setUp() {
  const streams: { listener: StreamListener; events: string[] }[] = [];
  const openStream = (_path: string, listener: StreamListener) => {
    const events: string[] = [];
    streams.push({ listener, events });
    const note = (event: string) => () => void events.push(event);
    return { send: note('send'), halfClose: note('halfClose'), cancel: note('cancel') };
  };
  const transport = { createChannel: () => ({ target: 'n1', openStream }) } as unknown;
  const runtime = { ...nodeRuntime(), transport: transport as RpcTransport };
  const connections = new ReadConnections({ tls: undefined, runtime, timeoutMs: 60_000 });
  const request = { command: Command.GetBlock, containerId: 1, localId: 1 } as DatanodeRequest;
  const call = () =>
    connections.to({ id: 'n1', address: '127.0.0.1:9800' }).call({ ...request }, undefined);
  const reply = (at: number, traceId: string) => {
    const response = encodeResponse({ ...request, traceId }, { result: Result.NO_SUCH_BLOCK });
    streams[at]?.listener.onMessage(response);
  };
  return { streams, call, reply };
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
