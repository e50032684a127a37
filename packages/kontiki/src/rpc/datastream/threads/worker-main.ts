/** The program of a worker thread: sockets, TLS and framing of data stream connections. */
import type { Server } from 'node:net';
import { parentPort } from 'node:worker_threads';
import { assert, messageOf, toError } from '../../../common/errors.js';
import type { Logger } from '../../../common/logger.js';
import { nodeRuntime } from '../../../runtime/node-runtime.js';
import { copyListeningSocket } from '../../threads/worker/socket-copy.js';
import { packetBuffers } from '../packet-buffers.js';
import { type SocketServer, SocketTransport } from '../socket-transport.js';
import type { AcceptHandler, Packet, PacketConnection, PacketListener } from '../types.js';
import { createOutbox, type FromWorker, portableHead, type ToWorker } from './messages.js';

assert(parentPort !== null, 'this file is the program of a thread');
const post = createOutbox<FromWorker>(parentPort);
const runtime = nodeRuntime();
const pool = packetBuffers(true);
const logger: Logger = {
  isEnabled: () => true,
  log: (level, text) => post({ kind: 'log', level, text }),
};
const transports = new Map<number, SocketTransport>();
const servers = new Map<number, SocketServer>();
const connections = new Map<number, PacketConnection>();
/** Packets that the main thread holds. */
const packets = new Map<number, Packet>();
let lastPacket = 0;
let lastAccepted = 0;

function transportOf(owner: number): SocketTransport {
  const transport = transports.get(owner);
  assert(transport !== undefined, 'a transport is used before its TLS settings are sent');
  return transport;
}

function listenerOf(id: number): PacketListener {
  return {
    onPacket: (packet) => {
      packets.set(++lastPacket, packet);
      const head = portableHead(packet.head);
      post({ kind: 'packet', id, packet: lastPacket, head, data: packet.data });
    },
    onClose: (error) => {
      connections.delete(id);
      post({ kind: 'closed', id, reason: error?.message });
    },
  };
}

async function listen({
  owner,
  id,
  options,
  copyOf,
}: ToWorker & { kind: 'listen' }): Promise<void> {
  const accept: AcceptHandler = (connection, peer) => {
    connections.set(--lastAccepted, connection);
    post({ kind: 'accepted', server: id, id: lastAccepted, peer });
    return listenerOf(lastAccepted);
  };
  const serve = async (shared?: Server): Promise<void> => {
    const server = await transportOf(owner).listen(options, accept, shared);
    servers.set(id, server);
    post({
      kind: 'listening',
      id,
      bound: { address: server.address, descriptor: server.descriptor },
    });
  };
  try {
    await (copyOf === undefined ? serve() : copyListeningSocket(copyOf, options.port, serve));
  } catch (error) {
    const cause = toError(error).cause ?? error;
    post({ kind: 'listenFailed', id, reason: messageOf(cause), code: Object(cause).code });
  }
}

async function closeServer(id: number): Promise<void> {
  await servers.get(id)?.close();
  servers.delete(id);
  post({ kind: 'serverClosed', id });
}

function send(
  { id, write, head, data }: Omit<ToWorker & { kind: 'send' }, 'kind'>,
  isAhead = false,
): void {
  const onWritten = (): void => post({ kind: 'written', write }, isAhead);
  const connection = connections.get(id);
  if (connection === undefined) onWritten();
  else connection.send(head, data, onWritten);
}

function setTls({ owner, tls }: ToWorker & { kind: 'tls' }): void {
  const known = transports.get(owner);
  if (known === undefined)
    transports.set(owner, new SocketTransport({ tls, runtime, logger, pool }));
  else if (tls !== undefined) known.updateTls(tls);
}

function receive(message: ToWorker): unknown {
  switch (message.kind) {
    case 'tls':
      return setTls(message);
    case 'leave':
      return transports.delete(message.owner);
    case 'connect': {
      const { owner, id, options } = message;
      return connections.set(id, transportOf(owner).connect(options, listenerOf(id)));
    }
    case 'listen':
      return listen(message);
    case 'closeServer':
      return closeServer(message.id);
    case 'send':
      return send(message);
    case 'sendAhead':
      return send({ ...message, data: [] }, true);
    case 'close':
      return connections.get(message.id)?.close();
    case 'destroy':
      return connections.get(message.id)?.destroy(new Error(message.reason));
    case 'ping':
      return post({ kind: 'pong' });
    case 'release':
      packets.get(message.packet)?.release();
      return packets.delete(message.packet);
  }
}

parentPort.on('message', (batch: ToWorker[]) => {
  for (const message of batch) receive(message);
});
