import type { Worker } from 'node:worker_threads';
import { assert } from '../../../common/errors.js';
import type { Logger } from '../../../common/logger.js';
import type { Timers } from '../../../common/runtime.js';
import { RaftIOException } from '../../../protocol/exceptions.js';
import { copyInto } from '../../../runtime/copy-into.js';
import { createDeferred, type Deferred } from '../../../runtime/deferred.js';
import { ListenError } from '../../listen-error.js';
import { Supervisor, startWorker } from '../../threads/supervisor.js';
import { packetBuffers } from '../packet-buffers.js';
import type {
  AcceptHandler,
  ConnectOptions,
  ListenOptions,
  Packet,
  PacketConnection,
  PacketHead,
  PacketListener,
} from '../types.js';
import {
  createOutbox,
  type FromWorker,
  type Listening,
  portableHead,
  type ToWorker,
} from './messages.js';

interface RemoteServer {
  readonly options: ListenOptions;
  readonly accept: AcceptHandler;
  readonly bound: Deferred<Listening>;
  readonly closed: Deferred<void>;
}

/** Only one thread's share of a port. */
export interface ThreadListener extends Listening {
  /** Resolves when it is closed, or its thread has died. */
  readonly ended: Promise<void>;
  close(): Promise<void>;
}

/** Outgoing data that is not in shared memory is copied into these. */
const sendBuffers = packetBuffers(true);

/**
 * So many replies of a connection count as written at once, which saves two messages for each
 * packet. A sender that reads none is still not read either, only that much later.
 */
const REPLIES_AHEAD_MAX = 64;

/** The main thread's end of one worker thread. It keeps the process alive while it has sockets. */
export class StreamThread {
  readonly post: (message: ToWorker) => void;
  readonly #worker: Worker;
  readonly #supervisor: Supervisor<FromWorker[]>;
  readonly #logger: Logger;
  readonly #listeners = new Map<number, PacketListener>();
  readonly #servers = new Map<number, RemoteServer>();
  readonly #writes = new Map<number, () => void>();
  #lastId = 0;
  #isAlive = true;
  #isStopping = false;

  constructor(name: string, logger: Logger, timers: Timers) {
    this.#logger = logger;
    this.#worker = startWorker(new URL('./worker-main.js', import.meta.url), { name });
    this.post = createOutbox(this.#worker);
    this.#supervisor = new Supervisor(this.#worker, {
      watch: { timers, ask: () => this.post({ kind: 'ping' }) },
      onMessage: (batch) => {
        for (const message of batch) this.#receive(message);
      },
      onExit: (error) => {
        if (error !== undefined) logger.log('error', `thread ${name} failed`, { error });
        this.#onExit();
      },
    });
    this.#updateReference();
  }

  get isAlive(): boolean {
    return this.#isAlive;
  }

  get connectionCount(): number {
    return this.#listeners.size;
  }

  connect(owner: number, options: ConnectOptions, listener: PacketListener): PacketConnection {
    const id = ++this.#lastId;
    this.#listeners.set(id, listener);
    this.#updateReference();
    this.post({ kind: 'connect', owner, id, options });
    return this.#connectionOf(id);
  }

  /** `copyOf` is the descriptor of a socket that another thread listens with. */
  async listen(
    owner: number,
    options: ListenOptions,
    accept: AcceptHandler,
    copyOf: number | undefined,
  ): Promise<ThreadListener> {
    const id = ++this.#lastId;
    const server: RemoteServer = {
      options,
      accept,
      bound: createDeferred(),
      closed: createDeferred(),
    };
    this.#servers.set(id, server);
    this.#updateReference();
    this.post({ kind: 'listen', owner, id, options, ...(copyOf === undefined ? {} : { copyOf }) });
    const close = (): Promise<void> => {
      this.post({ kind: 'closeServer', id });
      return server.closed.promise;
    };
    return { ...(await server.bound.promise), ended: server.closed.promise, close };
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    this.#worker.ref();
    this.#supervisor.end();
    await this.#supervisor.exited;
  }

  #connectionOf(id: number): PacketConnection {
    const isAccepted = id < 0;
    let aheadCount = 0;
    let pendingCount = 0;
    return {
      send: (head, data, onWritten) => {
        const mayGoAhead = isAccepted && data.length === 0 && aheadCount < REPLIES_AHEAD_MAX;
        // Those that are pending must not be overtaken: callbacks keep the order of the writes.
        if (!mayGoAhead || pendingCount > 0 || !this.#isAlive) {
          pendingCount++;
          this.#send(id, head, data, () => {
            pendingCount--;
            onWritten();
          });
          return;
        }
        const write = ++this.#lastId;
        aheadCount++;
        this.#writes.set(write, () => aheadCount--);
        // Before the post, so that what it releases shares the message.
        queueMicrotask(onWritten);
        this.post({ kind: 'sendAhead', id, write, head: portableHead(head) });
      },
      close: () => this.post({ kind: 'close', id }),
      destroy: ({ message: reason }) => this.post({ kind: 'destroy', id, reason }),
    };
  }

  #send(id: number, head: PacketHead, parts: readonly Uint8Array[], onWritten: () => void): void {
    if (!this.#isAlive) {
      queueMicrotask(onWritten);
      return;
    }
    const write = ++this.#lastId;
    let data = parts.filter(({ length }) => length > 0);
    if (data.every(({ buffer }) => buffer instanceof SharedArrayBuffer)) {
      this.#writes.set(write, onWritten);
    } else {
      const copy = sendBuffers.take(head.dataLength);
      let position = 0;
      for (const part of data) {
        copyInto(copy, position, part);
        position += part.length;
      }
      data = [copy.subarray(0, position)];
      this.#writes.set(write, () => {
        sendBuffers.give(copy);
        onWritten();
      });
    }
    this.post({ kind: 'send', id, write, head: portableHead(head), data });
  }

  #receive(message: FromWorker): void {
    switch (message.kind) {
      case 'packet': {
        const packet = this.#packetOf(message);
        const listener = this.#listeners.get(message.id);
        if (listener === undefined) packet.release();
        else listener.onPacket(packet);
        break;
      }
      case 'written':
        take(this.#writes, message.write)?.();
        break;
      case 'accepted': {
        const { server, id, peer } = message;
        const listener = this.#servers.get(server)?.accept(this.#connectionOf(id), peer);
        if (listener !== undefined) this.#listeners.set(id, listener);
        break;
      }
      case 'closed': {
        const { id, reason } = message;
        const error = reason === undefined ? undefined : new RaftIOException(reason);
        take(this.#listeners, id)?.onClose(error);
        this.#updateReference();
        break;
      }
      case 'listening':
        this.#servers.get(message.id)?.bound.resolve(message.bound);
        break;
      case 'listenFailed':
        this.#endServer(
          message.id,
          Object.assign(new Error(message.reason), { code: message.code }),
        );
        break;
      case 'serverClosed':
        this.#endServer(message.id, undefined);
        break;
      case 'pong':
        break;
      case 'log':
        this.#logger.log(message.level, message.text);
    }
  }

  #packetOf({ packet, head, data }: FromWorker & { kind: 'packet' }): Packet {
    let references = 1;
    return {
      head,
      data,
      retain: () => void references++,
      release: () => {
        assert(references > 0, 'a packet is released twice');
        if (--references === 0) this.post({ kind: 'release', packet });
      },
    };
  }

  #endServer(id: number, cause: Error | undefined): void {
    const server = take(this.#servers, id);
    if (cause !== undefined) {
      server?.bound.reject(new ListenError(server.options.host, server.options.port, cause));
    }
    server?.closed.resolve();
    this.#updateReference();
  }

  #updateReference(): void {
    if (this.#isStopping || this.#listeners.size + this.#servers.size > 0) this.#worker.ref();
    else this.#worker.unref();
  }

  #onExit(): void {
    this.#isAlive = false;
    const error = new RaftIOException('the worker thread of the connection has ended');
    for (const write of this.#writes.keys()) take(this.#writes, write)?.();
    for (const id of this.#listeners.keys()) take(this.#listeners, id)?.onClose(error);
    for (const id of this.#servers.keys()) this.#endServer(id, error);
  }
}

function take<T>(map: Map<number, T>, id: number): T | undefined {
  const value = map.get(id);
  map.delete(id);
  return value;
}
