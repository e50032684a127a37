import type { Server } from 'node:net';
import { assert, messageOf, toError } from '../../../common/errors.js';
import type { Logger } from '../../../common/logger.js';
import type { Runtime } from '../../../common/runtime.js';
import type { BufferPool } from '../../buffer-pool.js';
import { copyListeningSocket } from '../../threads/worker/socket-copy.js';
import { packetBuffers } from '../packet-buffers.js';
import { type SocketServer, SocketTransport } from '../socket-transport.js';
import type { AcceptHandler, Packet, PacketConnection, PacketListener } from '../types.js';
import { createOutbox, type FromWorker, portableHead, type ToWorker } from './messages.js';

type Message<Kind> = Extract<ToWorker, { kind: Kind }>;

/** A worker thread's half of data stream connections: their sockets, TLS and framing. */
export class StreamSockets {
  readonly #post: (message: FromWorker, mayWait?: boolean) => void;
  readonly #runtime: Runtime;
  readonly #pool: BufferPool;
  readonly #logger: Logger = {
    isEnabled: () => true,
    log: (level, text) => this.#post({ kind: 'log', level, text }),
  };
  readonly #transports = new Map<number, SocketTransport>();
  readonly #servers = new Map<number, SocketServer>();
  readonly #connections = new Map<number, PacketConnection>();
  /** Packets that the main thread holds. */
  readonly #packets = new Map<number, Packet>();
  #lastPacket = 0;
  #lastAccepted = 0;

  constructor(port: { postMessage(batch: FromWorker[]): void }, runtime: Runtime) {
    this.#post = createOutbox(port);
    this.#runtime = runtime;
    this.#pool = packetBuffers(true, runtime.timers);
  }

  receive(batch: readonly ToWorker[]): void {
    for (const message of batch) this.#execute(message);
  }

  /** Destroys all connections synchronously, as the thread must before it exits. */
  abort(): void {
    const error = new Error('the thread of the connection is ending');
    for (const connection of this.#connections.values()) connection.destroy(error);
  }

  #execute(message: ToWorker): unknown {
    switch (message.kind) {
      case 'tls':
        return this.#setTls(message);
      case 'leave':
        return this.#transports.delete(message.owner);
      case 'connect': {
        const { owner, id, options } = message;
        const connection = this.#transportOf(owner).connect(options, this.#listenerOf(id));
        return this.#connections.set(id, connection);
      }
      case 'listen':
        return this.#listen(message);
      case 'closeServer':
        return this.#closeServer(message.id);
      case 'retireServer': {
        const drained = this.#servers.get(message.id)?.drain();
        return drained?.then(() => this.#closeServer(message.id));
      }
      case 'send':
        return this.#send(message, false);
      case 'sendAhead':
        return this.#send({ ...message, data: [] }, true);
      case 'close':
        return this.#connections.get(message.id)?.close();
      case 'destroy':
        return this.#connections.get(message.id)?.destroy(new Error(message.reason));
      case 'ping':
        return this.#post({ kind: 'pong' });
      case 'release':
        this.#packets.get(message.packet)?.release();
        return this.#packets.delete(message.packet);
    }
  }

  #transportOf(owner: number): SocketTransport {
    const transport = this.#transports.get(owner);
    assert(transport !== undefined, 'a transport is used before its TLS settings are sent');
    return transport;
  }

  #listenerOf(id: number): PacketListener {
    return {
      onPacket: (packet) => {
        this.#packets.set(++this.#lastPacket, packet);
        const head = portableHead(packet.head);
        this.#post({ kind: 'packet', id, packet: this.#lastPacket, head, data: packet.data });
      },
      onClose: (error) => {
        this.#connections.delete(id);
        this.#post({ kind: 'closed', id, reason: error?.message });
      },
    };
  }

  async #listen({ owner, id, options, copyOf }: Message<'listen'>): Promise<void> {
    const accept: AcceptHandler = (connection, peer) => {
      this.#connections.set(--this.#lastAccepted, connection);
      this.#post({ kind: 'accepted', server: id, id: this.#lastAccepted, peer });
      return this.#listenerOf(this.#lastAccepted);
    };
    const serve = async (shared?: Server): Promise<void> => {
      const server = await this.#transportOf(owner).listen(options, accept, shared);
      this.#servers.set(id, server);
      const { address, descriptor } = server;
      this.#post({ kind: 'listening', id, bound: { address, descriptor } });
    };
    try {
      await (copyOf === undefined ? serve() : copyListeningSocket(copyOf, options.port, serve));
    } catch (error) {
      const cause = toError(error).cause ?? error;
      this.#post({ kind: 'listenFailed', id, reason: messageOf(cause), code: Object(cause).code });
    }
  }

  async #closeServer(id: number): Promise<void> {
    await this.#servers.get(id)?.close();
    this.#servers.delete(id);
    this.#post({ kind: 'serverClosed', id });
  }

  #send({ id, write, head, data }: Omit<Message<'send'>, 'kind'>, isAhead: boolean): void {
    const onWritten = (): void => this.#post({ kind: 'written', write }, isAhead);
    const connection = this.#connections.get(id);
    if (connection === undefined) onWritten();
    else connection.send(head, data, onWritten);
  }

  #setTls({ owner, tls }: Message<'tls'>): void {
    const known = this.#transports.get(owner);
    if (known === undefined) {
      const options = { tls, runtime: this.#runtime, logger: this.#logger, pool: this.#pool };
      this.#transports.set(owner, new SocketTransport(options));
    } else if (tls !== undefined) known.updateTls(tls);
  }
}
