import { messageOf } from '../../common/errors.js';
import type { Runtime, Timer } from '../../common/runtime.js';
import {
  AlreadyClosedException,
  RaftIOException,
  TimeoutIOException,
} from '../../protocol/exceptions.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import { NEVER, Watchdog } from '../../runtime/watchdog.js';
import { streamKey } from './packet-codec.js';
import type { SenderSettings } from './settings.js';
import type { DataStreamTransport, Packet, PacketConnection, PacketHead } from './types.js';

/** What channels of one client or server have in common. */
export interface ChannelEnvironment {
  readonly transport: Pick<DataStreamTransport, 'connect'>;
  readonly settings: SenderSettings;
  readonly runtime: Runtime;
}

/** A stream that waits for replies on a channel. */
export interface ReplyReceiver {
  /** The receiver owns one reference. */
  onReply(packet: Packet): void;
  /** The receiver is detached already. */
  onLost(error: Error): void;
}

/**
 * The connection to one data stream server, shared by any number of streams (spec: wire-netty B2,
 * B11). It connects on first use, and again after a loss: at once for a new stream, otherwise as
 * the reconnect policy says. A stream never outlives its connection.
 */
export class StreamChannel {
  readonly serverId: RaftPeerId;
  readonly environment: ChannelEnvironment;
  readonly #address: string;
  readonly #receivers = new Map<string, ReplyReceiver>();
  readonly #stall: Watchdog;
  #connection: PacketConnection | undefined;
  /** A server has accepted a packet on the present connection. */
  #isProven = false;
  /** The connections that `suspect` has ended. Their late events concern no stream. */
  readonly #left = new WeakSet<PacketConnection>();
  /** When the first packet since the last reply was sent. */
  #awaitedSinceMs = NEVER;
  #unwritten = 0;
  /** The number of unwritten packets that carry data. */
  #unwrittenData = 0;
  #sentBytes = 0;
  #progressMs = 0;
  #failures = 0;
  #mustMove = false;
  #reconnect: Timer | undefined;
  #closed: Promise<void> | undefined;
  #onClosed: (() => void) | undefined;

  constructor(serverId: RaftPeerId, address: string, environment: ChannelEnvironment) {
    this.serverId = serverId;
    this.#address = address;
    this.environment = environment;
    // As long as the reply to a CLOSE may take, since the server may not read during its fsync.
    const limitMs = 2 * environment.settings.requestTimeoutMs;
    this.#stall = new Watchdog(
      environment.runtime,
      () => (this.#unwritten > 0 ? this.#progressMs + limitMs : NEVER),
      () => this.#connection?.destroy(new TimeoutIOException(`no progress for ${limitMs} ms`)),
    );
  }

  get streamCount(): number {
    return this.#receivers.size;
  }

  get sentBytes(): number {
    return this.#sentBytes;
  }

  /** True if new streams should use another channel, because this one's thread has changed. */
  get mustMove(): boolean {
    return this.#mustMove;
  }

  /** When a packet was last sent or received. */
  get lastUsedMs(): number {
    return this.#progressMs;
  }

  /** Throws AlreadyClosedException. */
  attach(key: string, receiver: ReplyReceiver): void {
    if (this.#closed !== undefined) throw new AlreadyClosedException('data streams are closed');
    const { settings, runtime } = this.environment;
    // Streams that were aborted early have had no timeout that would have shown this.
    const isSilent = runtime.clock.nowMs() - this.#awaitedSinceMs > settings.requestTimeoutMs;
    // On a slow link, the data of such streams would pile up in the socket.
    if ((isSilent || this.#unwrittenData > 0) && this.#receivers.size === 0) this.#leave();
    this.#receivers.set(key, receiver);
    if (this.#connection === undefined) this.#connect();
  }

  detach(key: string, receiver: ReplyReceiver): void {
    if (this.#receivers.get(key) === receiver) this.#receivers.delete(key);
  }

  /** The next packet is one that the server replies to. */
  expectReply(): void {
    if (this.#awaitedSinceMs === NEVER)
      this.#awaitedSinceMs = this.environment.runtime.clock.nowMs();
  }

  /** As `PacketConnection.send`. Without a connection the packet is dropped. */
  send(head: PacketHead, data: readonly Uint8Array[], onWritten: () => void): void {
    const { clock, timers } = this.environment.runtime;
    if (this.#connection === undefined) {
      timers.enqueue(onWritten);
      return;
    }
    if (this.#unwritten++ === 0) this.#progressMs = clock.nowMs();
    this.#stall.arm();
    const connection = this.#connection;
    const dataCount = Number(!head.isHeader && data.length > 0);
    this.#unwrittenData += dataCount;
    this.#sentBytes += head.dataLength;
    connection.send(head, data, () => {
      if (!this.#left.has(connection)) {
        this.#unwritten--;
        this.#unwrittenData -= dataCount;
      }
      this.#progressMs = clock.nowMs();
      onWritten();
    });
  }

  /**
   * Ends the connection after a stream has failed, unless it is known to work: a firewall may have
   * forgotten it, or it may lead to the wrong server. Other streams may be what it is busy with.
   */
  suspect(cause: Error): void {
    const isWrong = !this.#isProven || cause instanceof TimeoutIOException;
    if (isWrong && this.#receivers.size === 0) this.#leave();
  }

  #leave(): void {
    const connection = this.#connection;
    if (connection === undefined) return;
    this.#left.add(connection);
    this.#connection = undefined;
    this.#unwritten = 0;
    this.#unwrittenData = 0;
    this.#stall.cancel();
    // If it works after all, the server gets the aborts that are queued.
    connection.close();
  }

  /** Sends what is queued and closes; attached streams fail. Resolves when the socket is gone. */
  close(): Promise<void> {
    this.#closed ??= new Promise((resolve) => {
      this.#reconnect?.cancel();
      this.#onClosed = resolve;
      if (this.#connection === undefined) resolve();
      else this.#connection.close();
    });
    return this.#closed;
  }

  #connect(): void {
    const { transport, settings } = this.environment;
    this.#reconnect?.cancel();
    const { packetBytesMax } = settings;
    const connection: PacketConnection = transport.connect(
      { address: this.#address, packetBytesMax },
      {
        onPacket: (packet) =>
          this.#left.has(connection) ? packet.release() : this.#onPacket(packet),
        onClose: (error) => {
          if (!this.#left.has(connection)) this.#onClose(error);
        },
        onMoveRequested: () => {
          this.#mustMove = true;
        },
      },
    );
    this.#connection = connection;
    this.#isProven = false;
    this.#awaitedSinceMs = NEVER;
  }

  #onPacket(packet: Packet): void {
    // Only a reply proves a connection: a TLS 1.3 server refuses a client after the handshake.
    this.#failures = 0;
    this.#mustMove ||= packet.head.asksToMove;
    this.#awaitedSinceMs = NEVER;
    this.#isProven ||= packet.head.success;
    this.#progressMs = this.environment.runtime.clock.nowMs();
    const receiver = this.#receivers.get(streamKey(packet.head));
    if (receiver === undefined) packet.release();
    else receiver.onReply(packet);
  }

  #onClose(cause: Error | undefined): void {
    this.#connection = undefined;
    this.#stall.cancel();
    const reason = cause === undefined ? 'it was closed' : messageOf(cause);
    const text = `the data stream connection to ${this.#address} failed: ${reason}`;
    const error = new RaftIOException(text, { cause });
    const receivers = [...this.#receivers.values()];
    this.#receivers.clear();
    if (this.#closed === undefined) this.#scheduleReconnect(error);
    for (const receiver of receivers) receiver.onLost(error);
    this.#onClosed?.();
  }

  #scheduleReconnect(cause: Error): void {
    const { settings, runtime } = this.environment;
    const attemptCount = ++this.#failures;
    const { shouldRetry, sleepMs } = settings.reconnectPolicy.handle({
      attemptCount,
      causeCount: attemptCount,
      cause,
      requestKind: 'DATA_STREAM',
      elapsedMs: runtime.clock.nowMs() - this.#progressMs,
    });
    if (shouldRetry)
      this.#reconnect = runtime.timers.schedule(sleepMs, () => this.#connect(), true);
  }
}
