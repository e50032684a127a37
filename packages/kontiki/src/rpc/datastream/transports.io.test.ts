import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';
import { describe, it, test } from 'node:test';
import { NULL_LOGGER } from '../../common/logger.js';
import { nodeRuntime } from '../../runtime/node-runtime.js';
import { createTlsIssuer } from '../../testing/certificates.js';
import { eventually } from '../../testing/eventually.js';
import { ListenError } from '../listen-error.js';
import { installOnRead, readTargetOf } from '../on-read.js';
import type { PeerIdentity, TlsOptions } from '../transport.js';
import { MemoryStreamNetwork } from './memory-transport.js';
import { createHead } from './packet-codec.js';
import { SocketTransport } from './socket-transport.js';
import { ThreadTransport } from './threads/thread-transport.js';
import type { DataStreamTransport, Packet, PacketConnection, PacketListener } from './types.js';

const MIB = 1024 * 1024;
const IDS = { clientId: new Uint8Array(16), streamId: 1 };
const LISTEN = {
  ...{ host: '127.0.0.1', port: 0, packetBytesMax: MIB },
  ...{ memoryBytesMax: 1024 * MIB, connectionsMax: 16 },
};
const runtime = nodeRuntime();

type Transport = DataStreamTransport & { close?(): Promise<void> };

class Recorder implements PacketListener {
  readonly packets: Packet[] = [];
  closed: { readonly error: Error | undefined } | undefined;

  onPacket(packet: Packet): void {
    this.packets.push(packet);
  }

  onClose(error: Error | undefined): void {
    this.closed = { error };
  }
}

async function serve(transport: Transport) {
  const accepted: { connection: PacketConnection; peer: PeerIdentity; seen: Recorder }[] = [];
  const server = await transport.listen(LISTEN, (connection, peer) => {
    const seen = new Recorder();
    accepted.push({ connection, peer, seen });
    return seen;
  });
  const address = `127.0.0.1:${server.address.port}`;
  return {
    server,
    async connect() {
      const count = accepted.length;
      const seen = new Recorder();
      const connection = transport.connect({ address, packetBytesMax: MIB }, seen);
      return { connection, seen, far: await eventually('it is accepted', () => accepted[count]) };
    },
    async [Symbol.asyncDispose]() {
      await server.close();
      await transport.close?.();
    },
  };
}

function send(connection: PacketConnection, offset: number, ...data: Uint8Array[]): Promise<void> {
  const length = data.reduce((sum, part) => sum + part.length, 0);
  return new Promise((done) => connection.send(createHead(IDS, false, offset, length), data, done));
}

const base = (tls?: TlsOptions) => ({ tls, runtime, logger: NULL_LOGGER });
const TRANSPORTS: Record<string, () => Transport> = {
  memory: () => new MemoryStreamNetwork().transport(runtime),
  TCP: () => new SocketTransport(base()),
  TLS: () => new SocketTransport(base(createTlsIssuer()('n0'))),
  'TLS in threads': () =>
    new ThreadTransport({
      ...base(createTlsIssuer()('n0')),
      ...{ clientThreads: 1, serverThreads: 2, isShared: true },
    }),
};

for (const [name, create] of Object.entries(TRANSPORTS)) {
  describe(`data stream connections over ${name}`, () => {
    it('deliver many replies without data, and report each as written once, in order', async () => {
      await using port = await serve(create());
      const { seen, far } = await port.connect();
      const offsets = Array.from({ length: 200 }, (_, n) => n);
      const written: number[] = [];
      for (const offset of offsets) {
        far.connection.send(createHead(IDS, false, offset, 0), [], () => written.push(offset));
      }
      await eventually('all arrive', () => seen.packets.length + written.length >= 400);
      assert.deepEqual([seen.packets.map(({ head }) => head.offset), written], [offsets, offsets]);
    });

    it('carry packets both ways, stop while packets are held, and close in order', async () => {
      await using port = await serve(create());
      const { connection, seen, far } = await port.connect();
      assert.equal(far.peer.certificateNames.includes('n0'), name.startsWith('TLS'));
      const data = randomBytes(MIB);
      const writes = Array.from({ length: 40 }, (_, i) =>
        send(connection, i, data.subarray(0, i), data.subarray(i)),
      );
      await eventually('the window is full', () => far.seen.packets.length >= 8);
      await send(far.connection, 5, data.subarray(0, 3));
      const reply = await eventually('a reply arrives', () => seen.packets[0]);
      assert.deepEqual([reply.head.offset, ...reply.data], [5, ...data.subarray(0, 3)]);
      assert.equal(far.seen.packets.length, 8);
      for (let i = 0; i < 40; i++) {
        const packet = await eventually('the next packet arrives', () => far.seen.packets[i]);
        assert.deepEqual([packet.head.offset, data.equals(packet.data)], [i, true]);
        packet.release();
      }
      await Promise.all(writes);
      void send(connection, 40);
      connection.close();
      assert.deepEqual(await eventually('it closes', () => far.seen.closed), { error: undefined });
      assert.equal(far.seen.packets.length, 41);
    });

    it('close only the connection of an oversized packet, and end all its writes', async () => {
      await using port = await serve(create());
      const [bad, good] = [await port.connect(), await port.connect()];
      await Promise.all([0, 1, 2].map((i) => send(bad.connection, i, new Uint8Array(MIB + 1))));
      const { error } = await eventually('it is closed', () => bad.far.seen.closed);
      assert.match(`${error?.message}`, /exceeds the limit of 1048576/);
      await eventually('the sender notices', () => bad.seen.closed);
      await send(bad.connection, 3);
      await send(good.connection, 0);
      await eventually('the other one works', () => good.far.seen.packets[0]);
    });

    it('report their close to a sender that sends without a pause', async () => {
      await using port = await serve(create());
      const { far } = await port.connect();
      far.connection.destroy(new Error('gone'));
      for (let i = 0; i < 10_000 && far.seen.closed === undefined; i++)
        await send(far.connection, i);
      assert.equal(far.seen.closed?.error?.message, 'gone');
    });

    it('report a port that is taken, and an address that is none', async () => {
      const transport = create();
      await using port = await serve(transport);
      const taken = { ...LISTEN, port: port.server.address.port };
      await assert.rejects(
        transport.listen(taken, () => new Recorder()),
        ListenError,
      );
      const seen = new Recorder();
      await send(transport.connect({ address: 'no port', packetBytesMax: MIB }, seen), 0);
      assert.ok((await eventually('it fails', () => seen.closed)).error instanceof Error);
    });
  });
}

test('accepted sockets of this Node version read into our buffers', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  connect((server.address() as AddressInfo).port, '127.0.0.1').end('abc');
  const [socket] = (await once(server, 'connection')) as [Socket];
  const buffer = Buffer.alloc(3);
  assert.equal(installOnRead(socket, { buffer: () => buffer, callback: () => true }), true);
  await once(socket.resume(), 'close');
  server.close();
  assert.equal(`${buffer}`, 'abc');
});

test('a socket reads into a part of shared memory', async () => {
  const server = createServer((socket) => socket.end('abc')).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const shared = Buffer.from(new SharedArrayBuffer(5)).fill('.');
  const onread = { buffer: () => readTargetOf(shared.subarray(1, 4)), callback: () => true };
  const { port } = server.address() as AddressInfo;
  await once(connect({ port, host: '127.0.0.1', onread }), 'close');
  server.close();
  assert.equal(`${shared}`, '.abc.');
});
