import type { Clock } from '../../../common/runtime.js';
import { BulkMeter } from '../../grpc/http2/bulk-meter.js';
import { BULK_BYTES_PER_SECOND } from '../../grpc/server-connections.js';
import type { Flow } from '../../threads/elastic/pool-member.js';
import type { ThreadLink } from '../../threads/thread-link.js';
import type { PacketConnection, PacketListener } from '../types.js';

/** One connection with its bulk traffic, and the request to move it. */
export class MeteredConnection {
  /** Undefined for the main thread. */
  readonly thread: ThreadLink | undefined;
  readonly meter: BulkMeter;
  readonly #isAccepted: boolean;
  readonly #onClose: () => void;
  #listener: PacketListener | undefined;
  #wasAskedToMove = false;

  constructor(thread: ThreadLink | undefined, side: Side, meter: BulkMeter, onClose: () => void) {
    this.thread = thread;
    this.meter = meter;
    this.#isAccepted = side === 'accepted';
    this.#onClose = onClose;
  }

  get wasAskedToMove(): boolean {
    return this.#wasAskedToMove;
  }

  /** Asks the sender to begin later streams on a new connection. No stream is ended for that. */
  requestMove(): void {
    this.#wasAskedToMove = true;
    this.#listener?.onMoveRequested?.();
  }

  /** What the transport calls in place of `listener`. */
  meterListener(listener: PacketListener): PacketListener {
    this.#listener = listener;
    return {
      onPacket: (packet) => {
        this.meter.count(packet.head.dataLength);
        listener.onPacket(packet);
      },
      onClose: (error) => {
        this.#onClose();
        listener.onClose(error);
      },
    };
  }

  /** What the user gets in place of `connection`. */
  meterConnection(connection: PacketConnection): PacketConnection {
    return {
      send: (head, data, onWritten) => {
        this.meter.count(head.dataLength);
        const asksToMove = this.#isAccepted && this.#wasAskedToMove;
        connection.send(asksToMove ? { ...head, asksToMove } : head, data, onWritten);
      },
      close: () => connection.close(),
      destroy: (error) => connection.destroy(error),
    };
  }
}

type Side = 'accepted' | 'outgoing';

/** The open connections of a port, or the outgoing ones of a transport, on all threads. */
export class MeteredConnections {
  readonly #open = new Set<MeteredConnection>();
  readonly #side: Side;
  readonly #clock: Clock;
  readonly #connectionsMax: number;
  /** The number of open connections that were asked to move. */
  #movingCount = 0;

  constructor(side: Side, clock: Clock, connectionsMax = Number.POSITIVE_INFINITY) {
    this.#side = side;
    this.#clock = clock;
    this.#connectionsMax = connectionsMax;
  }

  get size(): number {
    return this.#open.size;
  }

  add(thread: ThreadLink | undefined): MeteredConnection {
    const meter = new BulkMeter(this.#clock.nowMs());
    const added: MeteredConnection = new MeteredConnection(thread, this.#side, meter, () => {
      if (this.#open.delete(added) && added.wasAskedToMove) this.#movingCount--;
    });
    this.#open.add(added);
    return added;
  }

  /** Does nothing without room for the new connection, whose refusal would fail its streams. */
  requestMove(connection: MeteredConnection): void {
    if (connection.wasAskedToMove || !this.#open.has(connection)) return;
    if (this.#open.size + this.#movingCount >= this.#connectionsMax) return;
    this.#movingCount++;
    connection.requestMove();
  }

  /** The connections with bulk traffic. */
  flows(move: (connection: MeteredConnection, to: ThreadLink) => void): Flow[] {
    const nowMs = this.#clock.nowMs();
    return [...this.#open].flatMap((connection) => {
      const bytesPerSecond = connection.meter.bytesPerSecond(nowMs);
      if (bytesPerSecond < BULK_BYTES_PER_SECOND) return [];
      const { thread, wasAskedToMove: isLeaving } = connection;
      const moveTo = (to: ThreadLink): void => move(connection, to);
      return [{ thread, bytesPerSecond, costsRetry: false, isLeaving, moveTo }];
    });
  }

  /** Asks the connections of each thread that `isLeft` to move. */
  leave(isLeft: (thread: ThreadLink) => boolean): void {
    for (const connection of this.#open) {
      const { thread } = connection;
      if (thread !== undefined && isLeft(thread)) this.requestMove(connection);
    }
  }
}
