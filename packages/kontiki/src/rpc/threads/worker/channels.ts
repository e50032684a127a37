import type { Clock } from '../../../common/runtime.js';
import type { GrpcChannel } from '../../grpc/channel.js';
import type { GrpcTransport } from '../../grpc/transport.js';
import type { MessagePool } from '../../message-pool.js';
import type { CallOptions, ChannelState, TransportLimits } from '../../transport.js';
import type { Outbox } from '../outbox.js';
import {
  FromThread,
  type FromThreadRecord,
  type StreamOptions,
  ToThread,
  type ToThreadRecord,
} from '../protocol.js';
import type { SocketStreams } from './socket-streams.js';

interface Channel {
  readonly grpc: GrpcChannel;
  readonly limits: TransportLimits;
  reportedState: ChannelState;
}

/** The channels of the thread. */
export class ThreadChannels {
  readonly #transport: GrpcTransport;
  readonly #streams: SocketStreams;
  readonly #outbox: Outbox<FromThreadRecord>;
  readonly #clock: Clock;
  readonly #pool: MessagePool;
  readonly #channels = new Map<number, Channel>();

  constructor(
    transport: GrpcTransport,
    streams: SocketStreams,
    outbox: Outbox<FromThreadRecord>,
    clock: Clock,
    pool: MessagePool,
  ) {
    this.#transport = transport;
    this.#streams = streams;
    this.#outbox = outbox;
    this.#clock = clock;
    this.#pool = pool;
  }

  execute(record: ToThreadRecord): void {
    switch (record[0]) {
      case ToThread.CHANNEL: {
        const [, id, target, options] = record;
        const grpc = this.#transport.createChannel(target, options);
        this.#channels.set(id, { grpc, limits: options.limits, reportedState: 'idle' });
        break;
      }
      case ToThread.OPEN:
        this.#open(record[1], this.#channels.get(record[2]), record[3], record[4]);
        break;
      case ToThread.CHANNEL_TLS:
        this.#channels.get(record[1])?.grpc.updateTls(record[2]);
        break;
      case ToThread.RESET_BACKOFF:
        this.#channels.get(record[1])?.grpc.resetBackoff();
        break;
      case ToThread.CONNECT:
        this.#channels.get(record[1])?.grpc.connect();
        break;
      case ToThread.GIVE_UP_STREAMS:
        this.#channels.get(record[1])?.grpc.giveUpStreams();
        break;
      case ToThread.REPORT_LOAD:
        for (const [id, { grpc }] of this.#channels) {
          this.#outbox.add([FromThread.CHANNEL_TRAFFIC, id, grpc.bulkBytesPerSecond]);
        }
        break;
      case ToThread.CLOSE_CHANNEL:
        this.#close(record[1], record[2]);
        break;
      default:
    }
  }

  reportStates(): void {
    for (const [id, channel] of this.#channels) {
      const { state } = channel.grpc;
      if (state === channel.reportedState) continue;
      channel.reportedState = state;
      this.#outbox.add([FromThread.CHANNEL_STATE, id, state]);
    }
  }

  #open(id: number, channel: Channel | undefined, path: string, options: StreamOptions): void {
    if (channel === undefined) return;
    const { grpc, limits } = channel;
    const callOptions = this.#callOptions(options);
    const half = this.#streams.add(id, limits);
    half.attachClient(
      options.isCall
        ? grpc.openCallStream(path, half, callOptions)
        : grpc.openStream(path, half, callOptions),
    );
  }

  #callOptions({ deadlineMs, metadata, isLending }: StreamOptions): CallOptions {
    return {
      ...(isLending ? { pool: this.#pool } : {}),
      ...(metadata === undefined ? {} : { metadata }),
      ...(deadlineMs === undefined
        ? {}
        : { timeoutMs: Math.max(0, Math.ceil(deadlineMs - this.#clock.nowMs())) }),
    };
  }

  #close(id: number, graceMs: number): void {
    this.#channels.get(id)?.grpc.close(graceMs, () => {
      if (this.#channels.delete(id)) this.#outbox.add([FromThread.CHANNEL_CLOSED, id]);
    });
  }
}
