import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm } from 'node:fs/promises';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text as readText } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import {
  ConfigurationError,
  createGroup,
  createPeer,
  NULL_LOGGER,
  nodeRuntime,
  RaftClient,
  RaftGroupId,
  RaftServer,
  type RaftServerOptions,
  type TlsOptions,
} from '#src/index.js';
import { clientRequestToWire } from '#src/proto/convert/index.js';
import { encodeClientRequest } from '#src/proto/wire/index.js';
import { ClientRequestCase, type ClientRequestMessage } from '#src/proto/wire/types.js';
import { wrapFetch } from '#src/rpc/datastream/extensions.js';
import { failureOfReply } from '#src/rpc/datastream/failures.js';
import { createHead } from '#src/rpc/datastream/packet-codec.js';
import { SocketTransport } from '#src/rpc/datastream/socket-transport.js';
import { createDeferred } from '#src/runtime/deferred.js';
import { createTlsIssuer } from '#src/testing/certificates.js';
import { eventually } from '#src/testing/eventually.js';
import { findFreePorts } from '#src/testing/process/free-ports.js';
import { StreamMachine } from './stream-machine.test-support.js';

const CLIENT_ID = new Uint8Array(16).fill(1);
const GROUP_ID = RaftGroupId.parse('demoRaftGroup123');

/** The fields that make a header a fetch. */
function fetchOf(content?: Uint8Array): Partial<ClientRequestMessage> {
  return wrapFetch({ raftGroupId: GROUP_ID.bytes, content });
}

function headerOf(
  client: RaftClient,
  groupId: RaftGroupId,
  callId: number,
  fields: Partial<ClientRequestMessage>,
) {
  const wire = clientRequestToWire({
    ...{ clientId: client.id, serverId: 'n0', groupId, callId },
    ...{ toLeader: false, repliedCallIds: [], timeoutMs: 0, type: { kind: 'dataStream' } },
    ...{ slidingWindowEntry: undefined, routingTable: undefined, spanContext: undefined },
    message: Buffer.from(`s${callId}`),
  });
  return encodeClientRequest({ ...wire, requestorId: CLIENT_ID, ...fields });
}

/** One server on loopback, and ways to talk to its data stream port. */
async function start(t: TestContext, more: Partial<RaftServerOptions> = {}) {
  const [port, streamPort = 0] = await findFreePorts(2);
  const dataStreamAddress = `127.0.0.1:${streamPort}`;
  const peer = createPeer({ id: 'n0', address: `127.0.0.1:${port}`, dataStreamAddress });
  const group = createGroup(GROUP_ID, [peer]);
  const directory = await mkdtemp(join(tmpdir(), 'kontiki-streams-'));
  const closers: (() => unknown)[] = [() => rm(directory, { recursive: true })];
  t.after(async () => {
    for (const close of closers.reverse()) await close();
  });
  const machine = new StreamMachine();
  const options = {
    'raft.datastream.type': 'NETTY',
    'raft.server.storage.dir': [directory],
    ...more.options,
  } as const;
  const server = RaftServer.create({ id: 'n0', group, stateMachine: machine, ...more, options });
  closers.push(() => server.close());
  await server.start();
  const client = (tls?: TlsOptions): RaftClient => {
    const made = RaftClient.create({ group, tls: tls === undefined ? {} : { default: tls } });
    closers.push(() => made.close());
    return made;
  };
  /** A connection whose calls resolve with `ok` or the message of the failure. */
  const raw = (tls?: TlsOptions) => {
    const waiting: ((result: string) => void)[] = [];
    const connection = new SocketTransport({
      tls,
      runtime: nodeRuntime(),
      logger: NULL_LOGGER,
    }).connect(
      { address: dataStreamAddress, packetBytesMax: 1 << 20 },
      {
        onPacket: (packet) => {
          waiting.shift()?.(packet.head.success ? 'ok' : failureOfReply('n0', packet).wireMessage);
          packet.release();
        },
        onClose: () => waiting.shift()?.('closed'),
      },
    );
    closers.push(() => connection.close());
    const send = (streamId: number, isHeader: boolean, offset: number, data: Uint8Array) =>
      new Promise<string>((resolve) => {
        waiting.push(resolve);
        const head = createHead({ clientId: CLIENT_ID, streamId }, isHeader, offset, data.length);
        connection.send(head, [data], () => undefined);
      });
    return {
      send,
      close: () => connection.close(),
      data: (streamId: number, offset: number) => send(streamId, false, offset, new Uint8Array(1)),
      header: (callId: number, fields: Partial<ClientRequestMessage> = {}) =>
        send(callId, true, 0, headerOf(client(), group.groupId, callId, fields)),
    };
  };
  return { server, machine, client, raw, streamPort };
}

test('the port is the one in the own address, and is not opened unless enabled', async (t) => {
  const { server, streamPort } = await start(t);
  assert.deepEqual(server.dataStreamAddress, { host: '127.0.0.1', port: streamPort });
  const disabled = await start(t, { options: { 'raft.datastream.type': 'DISABLED' } });
  assert.equal(disabled.server.dataStreamAddress, undefined);
  await assert.rejects(disabled.client().dataStream().stream().close(), /ECONNREFUSED/);
});

test('a malformed or oversized packet closes its own connection only', async (t) => {
  const { raw, streamPort } = await start(t, {
    options: { 'kontiki.datastream.packet.size.max': 1024 },
  });
  const good = raw();
  assert.equal(await good.header(1), 'ok');
  const socket = connect(streamPort, '127.0.0.1');
  socket.write('GET / HTTP/1.1\r\n\r\n');
  await once(socket.resume(), 'close');
  assert.equal(await raw().send(2, false, 0, new Uint8Array(1025)), 'closed');
  assert.equal(await good.data(1, 0), 'ok');
});

test('bad requests are refused by name and leave the connection open', async (t) => {
  const { raw, machine } = await start(t);
  const one = raw();
  assert.match(await one.data(1, 0), /is not open/);
  assert.match(await one.send(1, true, 0, Uint8Array.of(0xff)), /MalformedMessageError/);
  assert.match(await one.send(1, true, 0, new Uint8Array(2 << 20)), /header exceeds 1048576/);
  assert.match(await one.header(1, { raftGroupId: CLIENT_ID }), /GroupMismatchException/);
  assert.match(await one.header(1, { callId: 2 }), /ids of a header and of its request differ/);
  assert.match(
    await one.header(1, { type: ClientRequestCase.WRITE }),
    /write cannot open a stream/,
  );
  assert.equal(await one.header(1), 'ok');
  assert.match(await raw().header(1), /AlreadyExistsException/);
  assert.equal(await one.data(1, 0), 'ok');
  assert.match(await one.data(1, 0), /offset 0 where 1 was expected/);
  await eventually('it is cleaned up', () => machine.calls.at(-1) === 'cleanUp s1');
});

test('a stream is not served to a member of another installation', async (t) => {
  const { raw, client, server } = await start(t);
  const { logIndex = 0 } = (await client().dataStream().stream('a').end('data').close()) ?? {};
  const division = server.getDivision(server.groupIds[0]!);
  const own = await eventually('it has an identity', () => division.identity);
  const [entry] = await division.readLog(logIndex, logIndex);
  const fetchAs = (identity: string) => {
    const content = Buffer.concat([Uint8Array.of(32), Buffer.from(identity), entry!.stored]);
    return raw().header(1, fetchOf(content));
  };
  assert.equal(await fetchAs(own), 'ok');
  assert.match(await fetchAs('0'.repeat(32)), /another installation/);
});

test('a stream goes on over a new connection, but only with the same certificate', async (t) => {
  const issue = createTlsIssuer();
  const { raw } = await start(t, { tls: { default: issue('n0') } });
  const first = raw(issue('app'));
  assert.deepEqual([await first.header(1), await first.data(1, 0)], ['ok', 'ok']);
  first.close();
  assert.match(await raw(issue('other')).data(1, 1), /opened with another certificate/);
  assert.equal(await raw(issue('app')).data(1, 1), 'ok');
});

test('the access rules decide who may send, read, forward and fetch', async (t) => {
  const issue = createTlsIssuer();
  const options = { 'kontiki.access.clients': ['app'], 'kontiki.access.peers': ['n*'] };
  const { raw, server } = await start(t, { tls: { default: issue('n0') }, options });
  const [app, peer] = [raw(issue('app')), raw(issue('n1'))];
  const notClient = /AccessDeniedException.*n1 may not act as client/;
  assert.match(await peer.header(1), notClient);
  assert.match(await peer.header(1, { type: ClientRequestCase.READ }), notClient);
  assert.match(await app.header(1, { replyId: 'n1' }), /app may not act as peer/);
  assert.match(await app.header(1, fetchOf()), /app may not act as peer/);
  assert.equal(await peer.header(1, { replyId: 'n1' }), 'ok');
  assert.equal(await app.header(2), 'ok');
  server.reconfiguration.reconfigureProperty('kontiki.access.clients', 'another');
  assert.match(await app.data(2, 0), /app may not act as client/);
  assert.equal(await raw().header(3), 'closed');
  assert.equal(await raw(createTlsIssuer()('app')).header(3), 'closed');
  assert.equal(await raw({ ...issue('app'), mutual: false }).header(3), 'closed');
});

test('access rules need mutual TLS on the data stream port, too', async (t) => {
  const tls = createTlsIssuer()('n0');
  const slots = { default: tls, dataStream: { ...tls, mutual: false } };
  const options = { 'kontiki.access.clients': ['app'] };
  await assert.rejects(start(t, { tls: slots, options }), ConfigurationError);
});

test('renewed certificates serve new connections of the port and of the client', async (t) => {
  const [before, after] = [createTlsIssuer(), createTlsIssuer()];
  const { raw, server, client } = await start(t, { tls: { default: before('n0') } });
  const reader = client(before('app'));
  assert.equal(await readText(reader.dataStream().streamReadOnly('a')), '?');
  server.updateTls({ default: after('n0') });
  assert.equal(await raw(before('app')).header(1), 'closed');
  reader.updateTls({ default: after('app') });
  assert.equal(await readText(reader.dataStream().streamReadOnly('a')), '?');
});

test('a resolver may serve a read-only stream, decline it, or refuse it', async (t) => {
  const { client } = await start(t, {
    dataStreamResolver: ({ message }) => {
      if (message.length === 0) throw new Error('no name');
      return message.length === 1 ? undefined : [message, message];
    },
  });
  const read = (query: string) => readText(client().dataStream().streamReadOnly(query));
  assert.deepEqual([await read('ab'), await read('a')], ['abab', '?']);
  await assert.rejects(read(''), /from Server n0: no name/);
});

test('a closing server sends no more of a chunk that its source has taken back', async (t) => {
  // More than the sockets and the reader's window hold.
  const chunk = Buffer.alloc(64 << 20);
  const ended = createDeferred();
  const { server, client } = await start(t, {
    *dataStreamResolver() {
      try {
        yield chunk;
      } finally {
        chunk.fill(1);
        ended.resolve();
      }
    },
  });
  const input = client().dataStream().streamReadOnly('a');
  await once(input, 'readable');
  const closed = server.close();
  await ended.promise;
  const readAll = async (): Promise<void> => {
    for await (const part of input) assert.ok(!part.includes(1), 'it has read changed bytes');
  };
  await assert.rejects(readAll, { code: 'RAFT_DATA_STREAM' });
  await closed;
});

test('the gauge of I/O threads counts those of gRPC and those of data streams', async (t) => {
  const options = {
    'raft.grpc.server.worker-group.size': 1,
    'raft.netty.dataStream.server.worker-group.size': 1,
  };
  const { server } = await start(t, { options });
  const gauge = server.processMetrics.snapshot().find(({ name }) => name === 'ioThreads');
  assert.equal(Object(gauge).value, 2);
});
