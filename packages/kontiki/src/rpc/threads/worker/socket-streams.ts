import type { TransportLimits } from '../../transport.js';
import type { Outbox } from '../outbox.js';
import type { PacketReader } from '../packets.js';
import {
  FromThread,
  type FromThreadRecord,
  type LargePart,
  ToThread,
  type ToThreadRecord,
} from '../protocol.js';
import { SocketStream, slabsOf } from './socket-stream.js';
import type { StandIns } from './stand-ins.js';

/** All open streams of the thread, by id. */
export class SocketStreams {
  readonly #outbox: Outbox<FromThreadRecord>;
  readonly #streams = new Map<number, SocketStream>();
  readonly #standIns: StandIns;
  #nextAccepted = 1;

  constructor(outbox: Outbox<FromThreadRecord>, standIns: StandIns) {
    this.#outbox = outbox;
    this.#standIns = standIns;
  }

  /** A stream that a peer opened. */
  accept(limits: TransportLimits): SocketStream {
    const id = this.#nextAccepted;
    this.#nextAccepted += 2;
    return this.add(id, limits);
  }

  add(id: number, limits: TransportLimits): SocketStream {
    const stream = new SocketStream(id, this.#outbox, limits, () => {
      this.#streams.delete(id);
      this.#standIns.removeAll(id);
    });
    this.#streams.set(id, stream);
    return stream;
  }

  execute(record: ToThreadRecord, messages: PacketReader): void {
    switch (record[0]) {
      case ToThread.MESSAGES: {
        const stream = this.#streams.get(record[1]);
        // Messages of an ended stream are still taken, because other messages follow them.
        for (const size of record[2]) {
          const message = messages.take(size);
          stream?.send(message);
        }
        break;
      }
      case ToThread.LARGE:
        this.#sendLarge(record[1], record[2]);
        break;
      case ToThread.CONSUMED:
        this.#streams.get(record[1])?.addCredit(record[2]);
        break;
      case ToThread.READY:
        this.#streams.get(record[1])?.onReady();
        break;
      case ToThread.LEND_MESSAGES:
        this.#streams.get(record[1])?.lendMessages(record[2]);
        break;
      case ToThread.STAND_IN: {
        const stream = this.#streams.get(record[1]);
        if (stream !== undefined) this.#standIns.add(stream, record[2], record[3]);
        break;
      }
      case ToThread.STAND_IN_OVER:
        this.#standIns.remove(record[1], record[2]);
        break;
      case ToThread.HALF_CLOSE:
        this.#standIns.removeAll(record[1]);
        this.#streams.get(record[1])?.halfClose();
        break;
      case ToThread.CANCEL:
        this.#standIns.removeAll(record[1]);
        this.#streams.get(record[1])?.cancel();
        break;
      case ToThread.END:
        this.#streams.get(record[1])?.end(record[2]);
        break;
      default:
    }
  }

  #sendLarge(id: number, parts: readonly LargePart[]): void {
    const stream = this.#streams.get(id);
    if (stream !== undefined) stream.sendLarge(parts);
    // Nothing reads from the slabs.
    else this.#outbox.add([FromThread.SLABS_FREE, slabsOf(parts)]);
  }
}
