import assert from 'node:assert/strict';
import { test } from 'node:test';
import { NULL_LOGGER } from '../../../common/logger.js';
import { nodeRuntime } from '../../../runtime/node-runtime.js';
import { eventually } from '../../../testing/eventually.js';
import { canShareSockets } from '../../threads/accepting.js';
import { testPool } from '../../threads/elastic/pool.test-support.js';
import { createHead } from '../packet-codec.js';
import { SocketTransport } from '../socket-transport.js';
import type { Packet, PacketConnection } from '../types.js';
import { ElasticStreamTransport } from './elastic-transport.js';

const PACKET_BYTES = 128 * 1_024;
const IDS = { clientId: new Uint8Array(16), streamId: 1 };
const skip = !canShareSockets() && 'threads cannot share a port here';

test('a few threads take as many packets as the main thread, and no more', { skip }, async () => {
  // One of 15 possible threads runs. Its share of the limit is four packets.
  const { pool, machine } = testPool(15);
  Object.assign(machine, { spareCores: () => 0.5, threadBusy: () => 0.3 });
  const options = { tls: undefined, runtime: nodeRuntime(), logger: NULL_LOGGER };
  const transport = new ElasticStreamTransport({ ...options, threads: pool, pauseMsMax: 1_000 });
  const held: Packet[] = [];
  const failures: string[] = [];
  const limits = { packetBytesMax: PACKET_BYTES, memoryBytesMax: 10 * PACKET_BYTES };
  const server = await transport.listen(
    { host: '127.0.0.1', port: 0, connectionsMax: 100, ...limits },
    (connection) => ({
      onPacket: (packet) => {
        if (packet.data.length === PACKET_BYTES) return void held.push(packet);
        packet.release();
        connection.send(createHead(IDS, false, 0, 0), [], () => undefined);
      },
      onClose: (error) => void (error && failures.push(error.message)),
    }),
  );
  const client = new SocketTransport(options);
  const opened: PacketConnection[] = [];
  let isAskedToMove = false;
  const connect = (): PacketConnection => {
    const onPacket = (packet: Packet): void => {
      isAskedToMove ||= packet.head.asksToMove;
      packet.release();
    };
    const target = { address: `127.0.0.1:${server.address.port}`, ...limits };
    const connection = client.connect(target, { onPacket, onClose: () => undefined });
    opened.push(connection);
    return connection;
  };
  const send = (connection: PacketConnection, length: number): void =>
    connection.send(createHead(IDS, false, 0, length), [new Uint8Array(length)], () => undefined);
  try {
    const first = connect();
    machine.mainIsBusy = true;
    await eventually('a thread that accepts', () => {
      send(first, PACKET_BYTES / 2);
      return isAskedToMove;
    });
    machine.mainIsBusy = false;
    for (let round = 0; round < 3; round++) {
      for (let sender = 0; sender < 12; sender++) send(connect(), PACKET_BYTES);
      await eventually('all packets', () => held.length + failures.length === 12);
      assert.equal(held.length, 10);
      assert.ok(held.every(({ data }) => data.buffer instanceof SharedArrayBuffer));
      for (const text of failures.splice(0)) assert.match(text, /more than 1310720 bytes/);
      for (const packet of held.splice(0)) packet.release();
      // The thread must have seen those releases before the next packets arrive.
      await new Promise<void>((resolve) =>
        setImmediate(() => pool.serving[0]?.afterInput(resolve)),
      );
    }
  } finally {
    for (const connection of opened) connection.close();
    await server.close();
    await transport.close();
  }
});
