import type { OnReadOpts, Socket } from 'node:net';
import { toError } from '../../common/errors.js';
import type { Runtime, Timer } from '../../common/runtime.js';
import { RaftIOException, TimeoutIOException } from '../../protocol/exceptions.js';
import { NEVER, Watchdog } from '../../runtime/watchdog.js';
import { readTargetOf } from '../on-read.js';
import { type Direction, encodeHead } from './packet-codec.js';
import { PacketReader, type ReceiveMemory } from './packet-reader.js';
import type { PacketConnection, PacketHead, PacketListener } from './types.js';

/** How long a closing connection may take to send what is queued. */
const LINGER_MS = 1_000;
/** A sender that stops inside a packet for so long is disconnected: the packet holds memory. */
const STALL_MS = 60_000;
const KEEPALIVE_MS = 60_000;
/** For input after a close. TLS would loop forever on the full buffer of a failed reader. */
const DISCARDED = Buffer.allocUnsafeSlow(64 * 1024);

export interface SocketConnectionOptions {
  /** The kind of packets that this end receives. */
  readonly receives: Direction;
  readonly packetBytesMax: number;
  readonly memory: ReceiveMemory;
  readonly runtime: Runtime;
}

/** Packets over a TCP or TLS socket: open → (closing) → closed. */
export class SocketConnection implements PacketConnection {
  readonly socket: Socket;
  readonly #options: SocketConnectionOptions;
  readonly #reader: PacketReader;
  readonly #stall: Watchdog;
  readonly #listener: PacketListener;
  #state: 'open' | 'closing' | 'closed' = 'open';
  #error: Error | undefined;
  #linger: Timer | undefined;
  #lastReadMs = 0;
  #isCorked = false;
  /** Callbacks of writes, in order. Node drops those of a socket that never connects. */
  readonly #writes = new Set<() => void>();

  /** `open` returns a socket that reads as `onread` says, or emits `data` events. */
  constructor(
    options: SocketConnectionOptions,
    open: (onread: OnReadOpts) => Socket,
    listenerOf: (connection: SocketConnection) => PacketListener,
  ) {
    this.#options = options;
    this.#reader = new PacketReader({
      ...options,
      direction: options.receives,
      onPacket: (packet) => {
        if (this.#state === 'open') this.#listener.onPacket(packet);
        else packet.release();
      },
      onResume: () => this.#resume(),
    });
    this.#stall = new Watchdog(
      options.runtime,
      () => (this.#isWaitingForRest ? this.#lastReadMs + STALL_MS : NEVER),
      () => this.destroy(new TimeoutIOException(`a packet is incomplete after ${STALL_MS} ms`)),
    );
    this.socket = open({
      buffer: () => (this.#state === 'open' ? readTargetOf(this.#reader.target()) : DISCARDED),
      callback: (count) => this.#onRead(count),
    });
    this.socket.setNoDelay(true).setKeepAlive(true, KEEPALIVE_MS);
    this.socket.on('error', (error) => this.destroy(error));
    this.socket.once('close', () => this.#onClose());
    this.#listener = listenerOf(this);
  }

  /** For a socket without `onread`: its chunks are copied. */
  push(chunk: Uint8Array): void {
    if (!this.#onRead(chunk)) this.socket.pause();
  }

  send(head: PacketHead, data: readonly Uint8Array[], onWritten: () => void): void {
    const { socket } = this;
    const { timers } = this.#options.runtime;
    if (this.#state !== 'open' || !socket.writable) {
      // Not in a microtask: a sender that loops on it would keep `onClose` from ever running.
      timers.defer(onWritten);
      return;
    }
    if (!this.#isCorked) {
      // All packets of one tick share one system call.
      this.#isCorked = true;
      socket.cork();
      timers.enqueue(this.#uncork);
    }
    const done = (): void => {
      if (this.#writes.delete(done)) onWritten();
    };
    this.#writes.add(done);
    let last = encodeHead(head, this.#options.receives === 'request' ? 'reply' : 'request');
    for (const part of data) {
      socket.write(last);
      last = part;
    }
    socket.write(last, done);
  }

  close(): void {
    if (this.#state !== 'open') return;
    this.#state = 'closing';
    if (this.socket.connecting) {
      this.socket.destroy();
      return;
    }
    // Unread input would turn the close into a reset, which discards what was sent last.
    this.socket.end().resume();
    this.#linger = this.#options.runtime.timers.schedule(LINGER_MS, () => this.socket.destroy());
  }

  destroy(error: Error): void {
    if (this.#state === 'open') {
      this.#state = 'closing';
      this.#error = error;
    }
    this.socket.destroy();
  }

  get #isWaitingForRest(): boolean {
    return this.#reader.isInsidePacket && this.#reader.wantsMore;
  }

  readonly #uncork = (): void => {
    this.#isCorked = false;
    this.socket.uncork();
  };

  /** Takes a count of bytes that were read in place, or a chunk. False pauses the socket. */
  #onRead(read: number | Uint8Array): boolean {
    if (this.#state !== 'open') return true;
    try {
      if (typeof read === 'number') this.#reader.advance(read);
      else this.#reader.push(read);
    } catch (error) {
      this.destroy(toError(error));
      return false;
    }
    this.#noteProgress();
    return this.#reader.wantsMore;
  }

  #noteProgress(): void {
    if (!this.#isWaitingForRest) return;
    this.#lastReadMs = this.#options.runtime.clock.nowMs();
    this.#stall.arm();
  }

  #resume(): void {
    this.#noteProgress();
    this.socket.resume();
  }

  #onClose(): void {
    if (this.#state === 'open' && this.#reader.isInsidePacket) {
      this.#error = new RaftIOException('the connection was closed inside a packet');
    }
    this.#state = 'closed';
    this.#linger?.cancel();
    this.#stall.cancel();
    this.#reader.close();
    for (const done of this.#writes) done();
    this.#listener.onClose(this.#error);
  }
}
