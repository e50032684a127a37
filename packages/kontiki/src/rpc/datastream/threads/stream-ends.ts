import { assert } from '../../../common/errors.js';
import type { Logger } from '../../../common/logger.js';
import { RaftIOException } from '../../../protocol/exceptions.js';
import { copyInto } from '../../../runtime/copy-into.js';
import { createDeferred, type Deferred } from '../../../runtime/deferred.js';
import { nodeRuntime } from '../../../runtime/node-runtime.js';
import { ListenError } from '../../listen-error.js';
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
  /** Stops accepting, and closes once all peers have left. */
  retire(): void;
  close(): Promise<void>;
}

/** Outgoing data that is not in shared memory is copied into these. */
const sendBuffers = packetBuffers(true, nodeRuntime().timers);

/**
 * So many replies of a connection count as written at once, which saves two messages for each
 * packet. A sender that reads none is still not read either, only that much later.
 */
const REPLIES_AHEAD_MAX = 64;
const THREAD_ENDED = 'the worker thread of the connection has ended';

/** The thread in which the sockets are. */
export interface StreamCarrier {
  postMessage(batch: ToWorker[]): void;
  /** Called after each change of `StreamEnds.isInUse`, and possibly in between. */
  onUseChanged(): void;
}

/** The main thread's half of the data stream connections that one worker thread serves. */
export class StreamEnds {
  readonly post: (message: ToWorker) => void;
  readonly #carrier: StreamCarrier;
  readonly #logger: Logger;
  readonly #listeners = new Map<number, PacketListener>();
  readonly #servers = new Map<number, RemoteServer>();
  readonly #writes = new Map<number, () => void>();
  #lastId = 0;
  #isAlive = true;

  constructor(carrier: StreamCarrier, logger: Logger) {
    this.#carrier = carrier;
    this.#logger = logger;
    this.post = createOutbox(carrier);
  }

  get isInUse(): boolean {
    return this.#listeners.size + this.#servers.size > 0;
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
    this.#carrier.onUseChanged();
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
    if (!this.#isAlive) throw new RaftIOException(THREAD_ENDED);
    const id = ++this.#lastId;
    const server: RemoteServer = {
      options,
      accept,
      bound: createDeferred(),
      closed: createDeferred(),
    };
    this.#servers.set(id, server);
    this.#carrier.onUseChanged();
    this.post({ kind: 'listen', owner, id, options, ...(copyOf === undefined ? {} : { copyOf }) });
    const close = (): Promise<void> => {
      this.post({ kind: 'closeServer', id });
      return server.closed.promise;
    };
    const retire = (): void => this.post({ kind: 'retireServer', id });
    return { ...(await server.bound.promise), ended: server.closed.promise, retire, close };
  }

  receive(batch: readonly FromWorker[]): void {
    for (const message of batch) this.#receive(message);
  }

  /** The thread has exited, or no longer serves these connections. */
  onExit(): void {
    this.#isAlive = false;
    const error = new RaftIOException(THREAD_ENDED);
    for (const write of this.#writes.keys()) take(this.#writes, write)?.();
    for (const id of this.#listeners.keys()) take(this.#listeners, id)?.onClose(error);
    for (const id of this.#servers.keys()) this.#endServer(id, error);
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
        this.#carrier.onUseChanged();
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
    this.#carrier.onUseChanged();
  }
}

function take<T>(map: Map<number, T>, id: number): T | undefined {
  const value = map.get(id);
  map.delete(id);
  return value;
}
