import { Deque } from '../../common/deque.js';
import { IllegalStateException, TimeoutIOException } from '../../protocol/exceptions.js';
import type { RaftPeerId } from '../../protocol/ids.js';
import { NEVER, Watchdog } from '../../runtime/watchdog.js';
import { failureOfReply, streamFailure } from './failures.js';
import { createHead, type StreamIds, streamKey } from './packet-codec.js';
import { type ChannelEnvironment, type ReplyReceiver, StreamChannel } from './stream-channel.js';
import type { Packet } from './types.js';

export interface ReadStreamOptions {
  readonly serverId: RaftPeerId;
  readonly address: string;
  readonly ids: StreamIds;
  /** A serialized client request. */
  readonly request: Uint8Array;
  readonly signal: AbortSignal;
}

/** Replies that wait for their reader. While they are held, the connection stops reading. */
class ReplyQueue implements ReplyReceiver {
  readonly #packets = new Deque<Packet>();
  readonly #channel: StreamChannel;
  readonly #timeout: Watchdog;
  #deadlineMs = NEVER;
  #failure: { readonly error: unknown } | undefined;
  #wake: (() => void) | undefined;

  constructor(channel: StreamChannel) {
    this.#channel = channel;
    const { runtime, settings } = channel.environment;
    const text = `no packet of a read-only stream within ${settings.requestTimeoutMs} ms`;
    this.#timeout = new Watchdog(
      runtime,
      () => this.#deadlineMs,
      () => this.onLost(new TimeoutIOException(text)),
    );
  }

  onReply(packet: Packet): void {
    if (this.#failure === undefined) this.#packets.push(packet);
    else packet.release();
    this.#wake?.();
  }

  /** Packets that arrived before the loss are still read. */
  onLost(error: Error): void {
    this.#failure ??= { error: streamFailure(this.#channel.serverId, error) };
    this.#wake?.();
  }

  /** Drops what is queued; `next` throws `error` from now on. */
  close(error: unknown): void {
    this.#failure = { error };
    this.#timeout.cancel();
    for (const packet of this.#packets.takeFrom(0)) packet.release();
    this.#wake?.();
  }

  /** The timeout runs only while the reader waits. */
  async next(): Promise<Packet> {
    const { runtime, settings } = this.#channel.environment;
    for (;;) {
      const packet = this.#packets.shift();
      if (packet !== undefined) return packet;
      if (this.#failure !== undefined) throw this.#failure.error;
      this.#deadlineMs = runtime.clock.nowMs() + settings.requestTimeoutMs;
      this.#timeout.arm();
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      this.#deadlineMs = NEVER;
    }
  }
}

/**
 * The chunks of a read-only stream (spec: wire-netty B14). A chunk is valid until the next one is
 * requested. Each stream has a connection of its own: TCP is the only flow control, and closing is
 * the only way to cancel. Throws the server's exception, DataStreamException, or the signal's
 * reason.
 */
export async function* readStream(
  options: ReadStreamOptions,
  environment: ChannelEnvironment,
): AsyncGenerator<Uint8Array, void> {
  const { serverId, ids, request, signal } = options;
  signal.throwIfAborted();
  const channel = new StreamChannel(serverId, options.address, environment);
  const replies = new ReplyQueue(channel);
  const close = (): void => {
    replies.close(signal.reason);
    void channel.close();
  };
  signal.addEventListener('abort', close);
  try {
    channel.attach(streamKey(ids), replies);
    const header = createHead(ids, true, 0, request.length);
    header.close = true;
    channel.send(header, [request], () => undefined);
    for (let offset = 0; ; ) {
      const packet = await replies.next();
      try {
        const { head, data } = packet;
        if (!head.success) throw failureOfReply(serverId, packet);
        if (head.isHeader) return endOfStream(serverId, packet);
        if (head.offset !== offset) {
          const text = `a packet has offset ${head.offset} where ${offset} was expected`;
          throw streamFailure(serverId, new IllegalStateException(text));
        }
        offset += data.length;
        if (data.length > 0) yield data;
      } finally {
        packet.release();
      }
    }
  } finally {
    signal.removeEventListener('abort', close);
    close();
  }
}

/** Ratis before 3.3 takes the request for the header of a write, and replies without a body. */
function endOfStream(serverId: RaftPeerId, { data }: Packet): void {
  if (data.length > 0) return;
  const text = 'it does not serve read-only streams, which need Kontiki or Ratis 3.3';
  throw streamFailure(serverId, new IllegalStateException(text));
}
