import type { Logger } from '../../common/logger.js';
import type { Runtime, Timer } from '../../common/runtime.js';
import { SparseWarnings } from '../../common/sparse-warnings.js';
import { MemoryShare, type PortLimit, Usage } from '../port-usage.js';
import { type RpcStatus, StatusCode } from '../transport.js';
import { localStatus } from './status.js';

/**
 * While others wait for memory, a large message must progress by 1 % of its length within this
 * time.
 */
const STALL_MS = 10_000;
const PROGRESS = 1 / 100;

/** A stream whose bytes are counted. Both callbacks are called asynchronously. */
export interface InboundStream {
  /** The received bytes of the incoming large message. */
  readonly receivedBytes: number;
  /** There is now memory for the large message that `reserve` refused. */
  onCapacity(): void;
  /** The stream must end and release everything that it holds. */
  onRefused(status: RpcStatus): void;
}

/**
 * Limits the memory that a server uses for incoming or unconsumed messages; one connection may use
 * half of it. Large messages, complete or not, share half of the limit. When that is full, further
 * ones wait and flow control holds their senders back. Small messages and the beginnings of large
 * ones cannot be held back, so a stream that sends too much of them is rejected.
 *
 * With a `port`, these parts refer to the port's limit, and the thread can always use `shareBytes`.
 */
export class InboundMemory {
  readonly #limitBytes: number;
  readonly #held: MemoryShare;
  readonly #large: MemoryShare;
  readonly #runtime: Runtime;
  readonly #warnings: SparseWarnings;
  readonly #connections = new Set<ConnectionMemory>();
  /** Connections with large messages that wait for memory, longest-waiting first. */
  readonly #waiting = new Set<ConnectionMemory>();
  #isAdmitting = false;
  #stallTimer: Timer | undefined;

  constructor(shareBytes: number, runtime: Runtime, logger: Logger, port?: PortLimit) {
    this.#limitBytes = port?.limitBytes ?? shareBytes;
    this.#held = new MemoryShare(shareBytes, Usage.INBOUND_KIB, port);
    const half = port && { ...port, limitBytes: port.limitBytes / 2 };
    this.#large = new MemoryShare(shareBytes / 2, Usage.LARGE_KIB, half);
    this.#runtime = runtime;
    this.#warnings = new SparseWarnings(logger, runtime.clock);
  }

  get heldBytes(): number {
    return this.#held.heldBytes;
  }

  /** Creates the account of a new connection. */
  connect(remoteAddress: string): ConnectionMemory {
    return new ConnectionMemory(this, this.#limitBytes / 2, remoteAddress);
  }

  enqueue(callback: () => void): void {
    this.#runtime.timers.enqueue(callback);
  }

  warn(remoteAddress: string, text: string): void {
    const host = remoteAddress.replace(/:\d+$/, '');
    this.#warnings.warn(`message from ${remoteAddress} refused: ${text}`, `${host} ${text}`);
  }

  change(connection: ConnectionMemory, addedBytes: number, addedLargeBytes: number): void {
    this.#held.add(addedBytes);
    this.#large.add(addedLargeBytes);
    if (connection.heldBytes > 0) this.#connections.add(connection);
    else this.#connections.delete(connection);
    if (addedLargeBytes < 0) this.admitSoon();
  }

  /** While the limit is exceeded, rejects streams of the connection that holds the most. */
  enforce(): void {
    while (!this.#held.fits()) {
      let most: ConnectionMemory | undefined;
      for (const one of this.#connections) {
        if (most === undefined || one.heldBytes > most.heldBytes) most = one;
      }
      most?.refuseNewest('incoming messages exceed the memory limit of the server');
    }
  }

  wait(connection: ConnectionMemory): void {
    this.#waiting.add(connection);
    this.#admit();
    if (this.#waiting.size > 0) this.#watchStalled();
  }

  hasCapacityFor(byteCount: number): boolean {
    return this.#large.heldBytes === 0 || this.#large.fits(byteCount);
  }

  /**
   * Deferred, because the consumer may immediately `keep` the bytes that a message has released.
   */
  admitSoon(): void {
    if (this.#isAdmitting || this.#waiting.size === 0) return;
    this.#isAdmitting = true;
    this.enqueue(() => {
      this.#isAdmitting = false;
      this.#admit();
    });
  }

  /** No message overtakes one that waits for server-wide capacity. */
  #admit(): void {
    for (const connection of this.#waiting) {
      const isServerFull = connection.admit();
      if (!connection.isWaiting) this.#waiting.delete(connection);
      else if (isServerFull) return;
    }
  }

  /** A stream that holds much memory but sends almost nothing must not block others forever. */
  #watchStalled(): void {
    this.#stallTimer ??= this.#runtime.timers.schedule(
      STALL_MS,
      () => {
        this.#stallTimer = undefined;
        // Another thread may have freed memory.
        this.#admit();
        if (this.#waiting.size === 0) return;
        for (const connection of [...this.#connections]) connection.endStalled();
        if (this.#waiting.size > 0) this.#watchStalled();
      },
      true,
    );
  }
}

/** The inbound memory account of one connection. */
export class ConnectionMemory {
  readonly #server: InboundMemory;
  readonly #limitBytes: number;
  readonly #remoteAddress: string;
  /** The streams that hold memory. */
  readonly #streams = new Set<StreamMemory>();
  readonly #waiting = new Set<StreamMemory>();
  #heldBytes = 0;
  #largeBytes = 0;

  constructor(server: InboundMemory, limitBytes: number, remoteAddress: string) {
    this.#server = server;
    this.#limitBytes = limitBytes;
    this.#remoteAddress = remoteAddress;
  }

  get heldBytes(): number {
    return this.#heldBytes;
  }

  get isWaiting(): boolean {
    return this.#waiting.size > 0;
  }

  open(stream: InboundStream): StreamMemory {
    return new StreamMemory(this, stream);
  }

  enqueue(callback: () => void): void {
    this.#server.enqueue(callback);
  }

  warn(text: string): void {
    this.#server.warn(this.#remoteAddress, text);
  }

  change(stream: StreamMemory, addedBytes: number, addedLargeBytes: number): void {
    this.#heldBytes += addedBytes;
    this.#largeBytes += addedLargeBytes;
    if (stream.heldBytes > 0) this.#streams.add(stream);
    else this.#streams.delete(stream);
    this.#server.change(this, addedBytes, addedLargeBytes);
  }

  /**
   * Enforces the limits after `stream` grew. A connection's only stream is exempt from the
   * connection limit.
   */
  enforce(stream: StreamMemory): void {
    if (this.#heldBytes > this.#limitBytes && this.#streams.size > 1) {
      stream.refuse('incoming messages exceed the memory limit of the connection');
    }
    this.#server.enforce();
  }

  refuseNewest(reason: string): void {
    [...this.#streams].at(-1)?.refuse(reason);
  }

  wait(stream: StreamMemory): void {
    this.#waiting.add(stream);
    this.#server.wait(this);
  }

  stopWaiting(stream: StreamMemory): void {
    this.#waiting.delete(stream);
    this.#server.admitSoon();
  }

  /** Admits waiting streams, oldest first. Returns true if the server as a whole lacks capacity. */
  admit(): boolean {
    for (const stream of this.#waiting) {
      const size = stream.wantedBytes;
      if (!this.#server.hasCapacityFor(size)) return true;
      if (this.#largeBytes > 0 && this.#largeBytes + size > this.#limitBytes / 2) return false;
      this.#waiting.delete(stream);
      stream.admit();
    }
    return false;
  }

  endStalled(): void {
    for (const stream of [...this.#streams]) stream.endIfStalled();
  }
}

/** The inbound memory account of one stream. */
export class StreamMemory {
  readonly #connection: ConnectionMemory;
  readonly #stream: InboundStream;
  /** Beginnings of messages, and data that waits to be read. */
  #arrivingBytes = 0;
  /** Delivered messages that the consumer still holds. */
  #keptBytes = 0;
  /** The size of the large message that has a buffer or waits for one. */
  #wantedBytes = 0;
  #hasBuffer = false;
  #isAsking = false;
  #isOver = false;
  /** The counts at the last stall check. */
  #before = { receivedBytes: 0, keptBytes: 0 };

  constructor(connection: ConnectionMemory, stream: InboundStream) {
    this.#connection = connection;
    this.#stream = stream;
  }

  get heldBytes(): number {
    return this.#arrivingBytes + this.#largeBytes;
  }

  get wantedBytes(): number {
    return this.#wantedBytes;
  }

  get isWaiting(): boolean {
    return this.#wantedBytes > 0 && !this.#hasBuffer;
  }

  /** Sets how much the stream holds, excluding the buffer of a large message. */
  hold(arrivingBytes: number, keptBytes: number): void {
    if (this.#isOver) return;
    const addedLargeBytes = keptBytes - this.#keptBytes;
    const addedBytes = arrivingBytes - this.#arrivingBytes + addedLargeBytes;
    if (addedBytes === 0 && addedLargeBytes === 0) return;
    this.#arrivingBytes = arrivingBytes;
    this.#keptBytes = keptBytes;
    this.#connection.change(this, addedBytes, addedLargeBytes);
    if (addedBytes > 0) this.#connection.enforce(this);
  }

  /**
   * Reserves memory for a large message. If this returns false, `onCapacity` is called once there
   * is memory.
   */
  reserve(byteCount: number): boolean {
    if (this.#hasBuffer) return true;
    if (this.#isOver || this.#wantedBytes > 0) return false;
    this.#wantedBytes = byteCount;
    this.#isAsking = true;
    this.#connection.wait(this);
    this.#isAsking = false;
    return this.#hasBuffer;
  }

  /** Releases the memory of a large message that was delivered or abandoned. */
  release(): void {
    const byteCount = this.#wantedBytes;
    if (byteCount === 0) return;
    this.#wantedBytes = 0;
    if (this.#hasBuffer) {
      this.#hasBuffer = false;
      this.#connection.change(this, -byteCount, -byteCount);
    } else this.#connection.stopWaiting(this);
  }

  /** Releases everything. */
  end(): void {
    this.hold(0, 0);
    this.#isOver = true;
    this.release();
  }

  admit(): void {
    this.#hasBuffer = true;
    this.#before = { ...this.#before, receivedBytes: 0 };
    this.#connection.change(this, this.#wantedBytes, this.#wantedBytes);
    if (!this.#isAsking) this.#connection.enqueue(() => this.#stream.onCapacity());
  }

  refuse(reason: string): void {
    if (this.#isOver) return;
    this.end();
    this.#connection.warn(reason);
    const status = localStatus(StatusCode.RESOURCE_EXHAUSTED, reason);
    this.#connection.enqueue(() => this.#stream.onRefused(status));
  }

  endIfStalled(): void {
    const { receivedBytes, keptBytes } = this.#before;
    const now = { receivedBytes: this.#stream.receivedBytes, keptBytes: this.#keptBytes };
    this.#before = now;
    if (this.#largeBytes === 0 || now.keptBytes !== keptBytes) return;
    if (now.receivedBytes - receivedBytes >= this.#largeBytes * PROGRESS) return;
    this.refuse('a large message has stalled while others wait for its memory');
  }

  get #largeBytes(): number {
    return this.#keptBytes + (this.#hasBuffer ? this.#wantedBytes : 0);
  }
}
