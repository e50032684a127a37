import { Deque } from '../../common/deque.js';
import type { Packet } from '../../rpc/datastream/types.js';
import { forbidTransfer } from '../../runtime/forbid-transfer.js';
import type { DataStreamSink } from '../../statemachine/stream-api.js';
import type { LocalStream } from './local-stream.js';
import type { StreamEnvironment } from './types.js';

/** Packets in one `writev`; the system call takes 1024 buffers. */
const BATCH_PACKETS_MAX = 512;

export interface SinkWriterListener {
  /** The oldest `count` packets are written; `isClosed` when the last one closed the sink. */
  onWritten(count: number, isClosed: boolean): void;
  onFailure(error: unknown): void;
}

/** Gives the data packets of one stream to its sink, in order, and releases them. */
export class SinkWriter {
  readonly #local: LocalStream;
  readonly #environment: StreamEnvironment;
  readonly #listener: SinkWriterListener;
  readonly #queue = new Deque<Packet>();
  /** Nothing is written before `start`. */
  #isBusy = true;

  constructor(local: LocalStream, environment: StreamEnvironment, listener: SinkWriterListener) {
    this.#local = local;
    this.#environment = environment;
    this.#listener = listener;
  }

  /** The sink is open. */
  start(): void {
    void this.#drain();
  }

  add(packet: Packet): void {
    packet.retain();
    this.#queue.push(packet);
    if (!this.#isBusy) void this.#drain();
  }

  /** Drops the packets that the sink has not been given. */
  clear(): void {
    for (const packet of this.#queue.takeFrom(0)) packet.release();
  }

  async #drain(): Promise<void> {
    this.#isBusy = true;
    try {
      while (this.#queue.length > 0) await this.#environment.limitWrites(this.#writeBatch);
      this.#isBusy = false;
    } catch (error) {
      this.#listener.onFailure(error);
    }
  }

  readonly #writeBatch = async (): Promise<void> => {
    const { metrics, runtime } = this.#environment;
    const batch = this.#takeBatch();
    if (batch.length === 0) return;
    const startMs = runtime.clock.nowMs();
    metrics.num_requests_local_write.increment(batch.length);
    try {
      await this.#local.call('write', (sink) => write(sink, batch));
    } catch (error) {
      metrics.local_write_fail_reply_count.increment(batch.length);
      throw error;
    } finally {
      for (const packet of batch) packet.release();
    }
    metrics.local_write_latency.record(runtime.clock.nowMs() - startMs, batch.length);
    metrics.local_write_success_reply_count.increment(batch.length);
    this.#listener.onWritten(batch.length, batch.at(-1)?.head.close === true);
  };

  #takeBatch(): Packet[] {
    const limit = this.#local.sink?.writev === undefined ? 1 : BATCH_PACKETS_MAX;
    const batch: Packet[] = [];
    while (batch.length < limit) {
      const packet = this.#queue.shift();
      if (packet === undefined) break;
      batch.push(packet);
    }
    return batch;
  }
}

/** Web APIs such as `crypto.subtle` refuse the memory that I/O threads share. */
export function chunkFor(sink: DataStreamSink, data: Uint8Array): Uint8Array {
  const mustCopy = data.buffer instanceof SharedArrayBuffer && sink.acceptsSharedMemory !== true;
  const chunk = mustCopy ? Buffer.from(data) : data;
  // The copy is marked too, so that the result of a transfer does not depend on the load.
  forbidTransfer(chunk);
  return chunk;
}

/** One sync at the end serves all packets of the batch that ask for one. */
async function write(sink: DataStreamSink, batch: readonly Packet[]): Promise<void> {
  const chunks = batch.map(({ data }) => chunkFor(sink, data)).filter(({ length }) => length > 0);
  const offset = batch[0]?.head.offset ?? 0;
  if (chunks.length > 1) await sink.writev?.(chunks, offset);
  else if (chunks[0] !== undefined) await sink.write(chunks[0], offset);
  if (batch.some(({ head }) => head.sync)) await sink.sync();
  if (batch.at(-1)?.head.close === true) await sink.close();
}
