import { Deque } from '../../common/deque.js';
import { type DataStreamException, IllegalStateException } from '../../protocol/exceptions.js';
import type { RaftClientRequest } from '../../protocol/requests.js';
import { streamFailure } from '../../rpc/datastream/failures.js';
import { OutgoingStream } from '../../rpc/datastream/outgoing-stream.js';
import { createHead, encodeCommitInfos } from '../../rpc/datastream/packet-codec.js';
import type { StreamChannel } from '../../rpc/datastream/stream-channel.js';
import type { Packet, PacketConnection } from '../../rpc/datastream/types.js';
import type { GroupStreams } from './group-streams.js';
import type { LocalStream } from './local-stream.js';
import { type ReplyIds, refuse } from './replies.js';
import { SinkWriter } from './sink-writer.js';
import type { StreamEnvironment, StreamGroup } from './types.js';

export interface IncomingListener {
  /** It takes no more packets: the reply to its CLOSE is sent, or a failure is. */
  onFinished(): void;
  /** Nothing can refer to it any more. */
  onGone(): void;
  onFailure(error: DataStreamException): void;
}

export interface IncomingOptions {
  readonly environment: StreamEnvironment;
  readonly group: Pick<StreamGroup, 'commitInfos'>;
  readonly streams: GroupStreams;
  readonly listener: IncomingListener;
}

interface Unanswered {
  readonly packet: Packet;
  readonly connection: PacketConnection;
  readonly arrivedMs: number;
}

interface Successor {
  readonly stream: OutgoingStream;
  /** Packets that it has acknowledged, the header included. */
  doneCount: number;
}

/**
 * One stream at one server (spec: wire-netty B8). Each packet is written locally and forwarded at
 * the same time, from the buffer that it arrived in, and answered when all of them have it.
 */
export class IncomingStream {
  readonly #options: IncomingOptions;
  readonly #ids: ReplyIds;
  readonly #local: LocalStream;
  readonly #writer: SinkWriter;
  readonly #successors: Successor[] = [];
  readonly #unanswered = new Deque<Unanswered>();
  /** `closing`: its CLOSE has arrived. `closed`: and is answered. */
  #state: 'open' | 'closing' | 'closed' | 'failed' = 'open';
  #failure: DataStreamException | undefined;
  #nextOffset = 0;
  #writtenCount = 0;
  #answeredCount = 0;

  /** Throws when the group takes no stream of this key now. */
  constructor({ clientId, serverId, groupId, callId }: ReplyIds, options: IncomingOptions) {
    this.#options = options;
    this.#ids = { clientId, serverId, groupId, callId };
    this.#local = options.streams.add(this.#ids, (reason) => this.#onLocalEnd(reason));
    this.#writer = new SinkWriter(this.#local, options.environment, {
      onWritten: (count, isClosed) => {
        if (isClosed) options.streams.markClosed(this.#local);
        this.#onWritten(count);
      },
      onFailure: (error) => this.fail(error),
    });
  }

  /** Takes the header packet. */
  start(
    request: RaftClientRequest,
    header: Packet,
    connection: PacketConnection,
    channels: readonly StreamChannel[],
  ): void {
    for (const channel of channels) this.#addSuccessor(channel, header);
    this.#accept(header, connection);
    this.#open(request).then(
      () => {
        this.#writer.start();
        this.#onWritten(1);
      },
      (error: unknown) => this.fail(error),
    );
  }

  /** Takes a data packet. */
  receive(packet: Packet, connection: PacketConnection): void {
    const { offset, dataLength, close } = packet.head;
    if (this.#state === 'failed' && this.#failure !== undefined) {
      refuse(connection, packet, this.#ids, this.#failure);
      this.#forget();
      return;
    }
    if (this.#state !== 'open') {
      const error = new IllegalStateException(`data stream ${this.#local.key} is closed`);
      refuse(connection, packet, this.#ids, this.#failureOf(error));
      return;
    }
    if (offset !== this.#nextOffset) {
      const text = `a packet has offset ${offset} where ${this.#nextOffset} was expected`;
      this.fail(new IllegalStateException(text));
      this.receive(packet, connection);
      return;
    }
    this.#nextOffset += dataLength;
    if (close) this.#state = 'closing';
    this.#options.environment.metrics.received_bytes.increment(dataLength);
    this.#accept(packet, connection);
    this.#writer.add(packet);
  }

  /**
   * Ends the stream here and at its successors, and has the state machine clean up. A stream
   * without an unanswered packet keeps the failure for its next one.
   */
  fail(thrown: unknown): void {
    if (this.#state === 'failed') return;
    const failure = this.#failureOf(thrown);
    this.#state = 'failed';
    this.#failure = failure;
    this.#options.listener.onFailure(failure);
    this.#writer.clear();
    for (const { stream } of this.#successors) stream.abort();
    void this.#options.streams.discard(this.#local, failure);
    const unanswered = this.#unanswered.takeFrom(0);
    for (const { packet, connection } of unanswered) refuse(connection, packet, this.#ids, failure);
    if (unanswered.length > 0) this.#forget();
  }

  /** As `fail`, when the sender will send nothing more. */
  abort(reason: Error): void {
    this.fail(reason);
    this.#forget();
  }

  #forget(): void {
    this.#options.listener.onFinished();
    this.#options.listener.onGone();
  }

  #failureOf(thrown: unknown): DataStreamException {
    return streamFailure(this.#options.environment.selfId, thrown);
  }

  /** A complete stream may be committed by now: its successors must keep their copies. */
  #onLocalEnd(reason: Error | undefined): void {
    if (this.#state === 'closed') this.#options.listener.onGone();
    else if (reason !== undefined) this.fail(reason);
  }

  async #open(request: RaftClientRequest): Promise<void> {
    const { environment, streams } = this.#options;
    const { metrics, runtime } = environment;
    const startMs = runtime.clock.nowMs();
    metrics.num_requests_state_machine_stream.increment();
    try {
      await environment.limitRequests(() => this.#local.open(() => streams.api.stream(request)));
    } catch (error) {
      metrics.state_machine_stream_fail_reply_count.increment();
      throw error;
    }
    metrics.state_machine_stream_latency.record(runtime.clock.nowMs() - startMs);
    metrics.state_machine_stream_success_reply_count.increment();
  }

  #addSuccessor(channel: StreamChannel, header: Packet): void {
    const { metrics, runtime } = this.#options.environment;
    const stream = new OutgoingStream(channel, header.head, {
      onReply: ({ isHeader }) => {
        const forwarded = this.#unanswered.at(successor.doneCount++ - this.#answeredCount);
        if (!isHeader && forwarded !== undefined) {
          metrics.remote_write_latency.record(runtime.clock.nowMs() - forwarded.arrivedMs);
          metrics.remote_write_success_reply_count.increment();
        }
        this.#answer();
      },
      onFailure: (error) => {
        metrics.remote_write_fail_reply_count.increment();
        this.fail(error);
      },
    });
    const successor: Successor = { stream, doneCount: 0 };
    this.#successors.push(successor);
  }

  #accept(packet: Packet, connection: PacketConnection): void {
    const { metrics, runtime } = this.#options.environment;
    this.#unanswered.push({ packet, connection, arrivedMs: runtime.clock.nowMs() });
    for (const { stream } of this.#successors) {
      if (!packet.head.isHeader) metrics.num_requests_remote_write.increment();
      packet.retain();
      stream.send(packet.head, [packet.data], () => packet.release());
    }
  }

  #onWritten(count: number): void {
    this.#writtenCount += count;
    this.#answer();
  }

  #answer(): void {
    let doneCount = this.#writtenCount;
    for (const successor of this.#successors) doneCount = Math.min(doneCount, successor.doneCount);
    for (; this.#answeredCount < doneCount; this.#answeredCount++) {
      const next = this.#unanswered.shift();
      if (next === undefined) return;
      const { packet, connection } = next;
      const { isHeader, offset, dataLength, close } = packet.head;
      const reply = createHead(packet.head, isHeader, offset, 0);
      reply.success = true;
      reply.bytesWritten = isHeader ? 0 : dataLength;
      reply.commitInfos = encodeCommitInfos(this.#options.group.commitInfos);
      connection.send(reply, [], () => packet.release());
      if (close && !isHeader) this.#onClosed();
    }
  }

  #onClosed(): void {
    this.#state = 'closed';
    this.#options.listener.onFinished();
    if (this.#local.state === 'linked') this.#options.listener.onGone();
  }
}
