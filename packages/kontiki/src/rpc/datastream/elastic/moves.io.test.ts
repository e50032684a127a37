import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { NULL_LOGGER } from '../../../common/logger.js';
import { nodeRuntime } from '../../../runtime/node-runtime.js';
import { eventually } from '../../../testing/eventually.js';
import { canShareSockets } from '../../threads/accepting.js';
import { testPool } from '../../threads/elastic/pool.test-support.js';
import { createHead } from '../packet-codec.js';
import { SocketTransport } from '../socket-transport.js';
import type { PacketConnection } from '../types.js';
import { ElasticStreamTransport } from './elastic-transport.js';

const PACKET_BYTES = 128 * 1_024;
const IDS = { clientId: new Uint8Array(16), streamId: 1 };
const skip = !canShareSockets() && 'threads cannot share a port here';

/** A client and a server, of which the named end uses the pool. */
async function start(end: 'client' | 'server', connectionsMax = 100) {
  const { pool, machine, workers } = testPool();
  const options = { tls: undefined, runtime: nodeRuntime(), logger: NULL_LOGGER };
  const elastic = new ElasticStreamTransport({ ...options, threads: pool, pauseMsMax: 1_000 });
  const plain = new SocketTransport(options);
  const limits = { packetBytesMax: PACKET_BYTES, memoryBytesMax: 1_000 * PACKET_BYTES };
  const server = await (end === 'server' ? elastic : plain).listen(
    { host: '127.0.0.1', port: 0, connectionsMax, ...limits },
    (connection) => ({
      onPacket: (packet) => {
        packet.release();
        connection.send(createHead(IDS, false, 0, 0), [], () => undefined);
      },
      onClose: () => undefined,
    }),
  );
  const opened: PacketConnection[] = [];
  /** The connections that send a large packet at each check of the pool. */
  const uploading = new Set<PacketConnection>();
  const send = (connection: PacketConnection, length: number): void =>
    connection.send(createHead(IDS, false, 0, length), [new Uint8Array(length)], () => undefined);
  const { mainBusy } = machine;
  machine.mainBusy = () => {
    for (const connection of uploading) send(connection, PACKET_BYTES);
    return mainBusy();
  };
  /** Resolves when the server has replied, or has closed the connection. */
  const connect = async () => {
    const seen = { isAccepted: false, isClosed: false, isAskedToMove: false };
    const connection = (end === 'client' ? elastic : plain).connect(
      { address: `127.0.0.1:${server.address.port}`, ...limits },
      {
        onPacket: (packet) => {
          seen.isAccepted = true;
          seen.isAskedToMove ||= packet.head.asksToMove;
          packet.release();
        },
        onMoveRequested: () => Object.assign(seen, { isAskedToMove: true }),
        onClose: () => Object.assign(seen, { isClosed: true }),
      },
    );
    opened.push(connection);
    send(connection, 1);
    await eventually('a reply', () => seen.isAccepted || seen.isClosed);
    const close = (): void => {
      uploading.delete(connection);
      connection.close();
    };
    return Object.assign(seen, { upload: () => void uploading.add(connection), close });
  };
  return {
    ...{ pool, machine, workers, connect },
    async checks(count: number): Promise<void> {
      const last = machine.checks + count;
      await eventually('checks of the pool', () => machine.checks >= last);
    },
    async [Symbol.asyncDispose]() {
      uploading.clear();
      for (const connection of opened) connection.close();
      await server.close();
      await elastic.close();
    },
  };
}

describe('the limit on connections of a data stream port', { skip }, () => {
  it('admits as many connections on threads as on the main thread, and no more', async () => {
    await using run = await start('server', 20);
    const first = await run.connect();
    first.upload();
    run.machine.mainIsBusy = true;
    await eventually('a request to move', () => first.isAskedToMove);
    run.machine.checkMs = 1e9;
    for (let count = 2; count <= 20; count++) assert.ok((await run.connect()).isAccepted);
    const last = await run.connect();
    await eventually('a refusal', () => last.isClosed);
  });

  it('asks only as many peers to move as it has room for', async () => {
    await using run = await start('server', 4);
    let waiting = [await run.connect(), await run.connect(), await run.connect()];
    for (const peer of waiting) peer.upload();
    run.machine.mainIsBusy = true;
    while (waiting.length > 0) {
      await eventually('a request to move', () => waiting.some((peer) => peer.isAskedToMove));
      await run.checks(10);
      const asked = waiting.filter((peer) => peer.isAskedToMove);
      waiting = waiting.filter((peer) => !peer.isAskedToMove);
      for (const _ of asked) assert.ok((await run.connect()).isAccepted);
      for (const peer of asked) peer.close();
    }
  });
});

describe('uploads that outlast the calm minute of the threads', { skip }, () => {
  for (const end of ['client', 'server'] as const) {
    it(`reach the threads of their ${end}, which end afterwards`, async () => {
      await using run = await start(end);
      const { pool, machine } = run;
      Object.assign(machine, { mainIsBusy: true, threadBusy: () => 0 });
      const first = await run.connect();
      first.upload();
      await eventually('a request to move', () => first.isAskedToMove);
      await run.checks(150);
      assert.equal(pool.serving.length, 2);

      first.close();
      machine.mainIsBusy = false;
      const second = await run.connect();
      second.upload();
      await eventually('traffic on a thread', () => pool.flows().some(({ thread }) => thread));
      second.close();
      await eventually('no thread', () => pool.threadCount === 0);
      assert.equal(run.workers.length, 2);
    });
  }
});
