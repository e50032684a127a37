import type { Logger, LogLevel } from '../../../common/logger.js';
import type { Runtime } from '../../../common/runtime.js';
import { busyMeter } from '../../../runtime/machine.js';
import { StreamSockets } from '../../datastream/threads/stream-sockets.js';
import { GrpcServer } from '../../grpc/server.js';
import { INBOUND_MEMORY_BYTES } from '../../grpc/server-connections.js';
import { GrpcTransport } from '../../grpc/transport.js';
import { MessagePool } from '../../message-pool.js';
import { BoundedPort } from '../backlog.js';
import { type BatchPort, Outbox } from '../outbox.js';
import { packError } from '../packed-errors.js';
import { PacketReader } from '../packets.js';
import {
  type Batch,
  FromThread,
  type FromThreadRecord,
  ToThread,
  type ToThreadRecord,
} from '../protocol.js';
import type { ThreadData } from '../thread-link.js';
import { ThreadChannels } from './channels.js';
import { ThreadServers } from './servers.js';
import { SocketStreams } from './socket-streams.js';
import { StandIns } from './stand-ins.js';

/** Smaller messages share a packet, so that keeping one pins little memory. */
const PACKETS = { messageBytes: 1_024, packetBytes: 8_192, handOver: true };

/**
 * The channels, servers and streams of one event-loop thread. Executes the main thread's records.
 */
export class EventLoopThread {
  readonly #runtime: Runtime;
  readonly #outbox: Outbox<FromThreadRecord>;
  readonly #streams: SocketStreams;
  readonly #channels: ThreadChannels;
  readonly #servers: ThreadServers;
  readonly #dataStreams = new Map<number, StreamSockets>();
  readonly #pool: MessagePool;
  readonly #port: BoundedPort;
  readonly #isAborted: Int32Array;
  readonly #busy = busyMeter();

  constructor(port: BatchPort, runtime: Runtime, data: ThreadData) {
    const { timers } = runtime;
    this.#runtime = runtime;
    this.#isAborted = new Int32Array(data.isAborted);
    this.#port = new BoundedPort(port, data.received);
    this.#outbox = new Outbox(this.#port, timers, PACKETS, () => this.#channels.reportStates());
    this.#pool = new MessagePool(timers, true);
    const transport = new GrpcTransport({ runtime, pool: this.#pool });
    const standIns = new StandIns(data.presence, data.standInMs, runtime);
    this.#streams = new SocketStreams(this.#outbox, standIns);
    this.#channels = new ThreadChannels(
      transport,
      this.#streams,
      this.#outbox,
      runtime.clock,
      this.#pool,
    );
    this.#servers = new ThreadServers(
      (id, options) =>
        new GrpcServer(
          options,
          runtime,
          threadLogger(this.#outbox, id, data.logLevels),
          this.#pool,
        ),
      this.#streams,
      this.#outbox,
    );
  }

  /** Returns false when no more records follow. */
  receive([records, packets]: Batch<ToThreadRecord>): boolean {
    const messages = new PacketReader(packets);
    for (const record of records) {
      if (record[0] === ToThread.ABORT) this.#abort();
      if (record[0] === ToThread.STOP) {
        this.#outbox.flush();
        return false;
      }
      if (record[0] === ToThread.READ_INPUT) {
        this.#runtime.timers.defer(() => this.#outbox.add([FromThread.INPUT_READ]));
        continue;
      }
      if (record[0] === ToThread.SERVER) {
        this.#port.limit(record[2].inboundMemoryBytes ?? INBOUND_MEMORY_BYTES);
      }
      if (record[0] === ToThread.GIVE_BACK) this.#pool.giveBack(record[1]);
      if (record[0] === ToThread.WRITE_OFF) this.#pool.writeOff(record[1]);
      if (record[0] === ToThread.DATA_STREAMS) this.#dataStreamsOf(record[1]).receive(record[2]);
      if (record[0] === ToThread.LEAVE_DATA_STREAMS) this.#leaveDataStreams(record[1]);
      this.#streams.execute(record, messages);
      this.#channels.execute(record);
      this.#servers.execute(record);
      if (record[0] === ToThread.REPORT_LOAD) this.#outbox.add([FromThread.LOAD, this.#busy()]);
    }
    return true;
  }

  /**
   * Crashes the thread with `error` in a later tick. As before any exit, its connections must be
   * closed first: Node would keep reading from them without emitting events, and the next request
   * would abort the whole process (docs/platforms.md).
   */
  fail(error: unknown): void {
    this.#runtime.timers.defer(() => {
      this.#destroySockets();
      process.removeAllListeners('uncaughtException');
      throw error;
    });
  }

  #dataStreamsOf(owner: number): StreamSockets {
    const sockets =
      this.#dataStreams.get(owner) ??
      new StreamSockets(
        { postMessage: (batch) => this.#outbox.add([FromThread.DATA_STREAMS, owner, batch]) },
        this.#runtime,
      );
    this.#dataStreams.set(owner, sockets);
    return sockets;
  }

  #leaveDataStreams(owner: number): void {
    this.#dataStreams.get(owner)?.abort();
    this.#dataStreams.delete(owner);
  }

  #destroySockets(): void {
    this.#servers.abort();
    for (const sockets of this.#dataStreams.values()) sockets.abort();
  }

  #abort(): never {
    this.#destroySockets();
    Atomics.store(this.#isAborted, 0, 1);
    Atomics.notify(this.#isAborted, 0);
    process.exit();
  }
}

/** A logger that forwards the log lines of a server to the main thread. */
function threadLogger(
  outbox: Outbox<FromThreadRecord>,
  server: number,
  levels: readonly LogLevel[],
): Logger {
  return {
    isEnabled: (level) => levels.includes(level),
    log: (level, message, fields) => {
      if (!levels.includes(level)) return;
      outbox.add([FromThread.LOG, server, level, message, fields && packFields(fields)]);
    },
  };
}

function packFields(fields: Readonly<Record<string, unknown>>): Record<string, unknown> {
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) => [
      name,
      value instanceof Error ? packError(value) : String(value),
    ]),
  );
}
