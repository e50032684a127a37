import { FRAME_HEAD_BYTES } from '../../grpc/frame-encoder.js';
import type { WriteListener } from '../../grpc/frame-writer.js';
import type {
  ClientStream,
  RpcStatus,
  RpcStream,
  ServerStream,
  StreamListener,
  TransportLimits,
} from '../../transport.js';
import { MessageSender, type Outbox } from '../outbox.js';
import { type PackedStatus, packStatus, unpackStatus } from '../packed-errors.js';
import {
  creditOf,
  creditWindowBytes,
  FromThread,
  type FromThreadRecord,
  type LargePart,
} from '../protocol.js';

/** The slabs of a message, and the stream offset at which they become free. */
interface LentSlabs {
  readonly slabs: readonly number[];
  readonly endBytes: number;
}

/**
 * A stream's half in the thread of its socket: forwards data and does the flow control accounting.
 */
export class SocketStream implements StreamListener, WriteListener {
  readonly #id: number;
  readonly #outbox: Outbox<FromThreadRecord>;
  readonly #sender: MessageSender<FromThreadRecord>;
  readonly #limits: TransportLimits;
  readonly #windowBytes: number;
  readonly #onOver: () => void;
  #client: ClientStream | undefined;
  #server: ServerStream | undefined;
  #isCall = false;
  #mustSaveMemory: (() => boolean) | undefined;
  /** Bytes handed to the main thread and not yet consumed. */
  #unconsumedBytes = 0;
  #isPaused = false;
  #sentBytes = 0;
  #writtenBytes = 0;
  /** How many of the next bytes to be written came from `standIn`. */
  #standInBytes = 0;
  #lent: LentSlabs[] = [];
  #written: [op: typeof FromThread.WRITTEN, stream: number, byteCount: number] | undefined;
  #writtenBatchNumber = -1;

  constructor(
    id: number,
    outbox: Outbox<FromThreadRecord>,
    limits: TransportLimits,
    onOver: () => void,
  ) {
    this.#id = id;
    this.#outbox = outbox;
    this.#limits = limits;
    this.#windowBytes = creditWindowBytes(limits);
    this.#onOver = onOver;
    this.#sender = new MessageSender(outbox, (sizes) => [FromThread.MESSAGES, id, sizes]);
  }

  get id(): number {
    return this.#id;
  }

  attachClient(stream: ClientStream): void {
    this.#client = stream;
  }

  /**
   * `isCall`: the main thread keeps the message until the client has half-closed. While
   * `mustSaveMemory`, the thread reads as little ahead of the main thread as it can.
   */
  attachServer(stream: ServerStream, isCall: boolean, mustSaveMemory?: () => boolean): void {
    this.#mustSaveMemory = mustSaveMemory;
    this.#server = stream;
    this.#isCall = isCall;
  }

  send(message: Uint8Array): void {
    this.#sentBytes += message.length + FRAME_HEAD_BYTES;
    this.#stream?.send(message);
  }

  sendLarge(parts: readonly LargePart[]): void {
    const message = parts.map((part) =>
      part instanceof Uint8Array ? part : new Uint8Array(part[1], part[3], part[2]),
    );
    for (const part of message) this.#sentBytes += part.length;
    this.#sentBytes += FRAME_HEAD_BYTES;
    const slabs = slabsOf(parts);
    if (slabs.length > 0) this.#lent.push({ slabs, endBytes: this.#sentBytes });
    this.#stream?.send(message);
  }

  /**
   * Sends on behalf of the main thread, unless data is already buffered: a stalled peer gets no
   * more.
   */
  standIn(messages: Iterable<Uint8Array>): void {
    const stream = this.#stream;
    if (stream === undefined || stream.bufferedBytes > 0) return;
    for (const message of messages) {
      this.#standInBytes += message.length + FRAME_HEAD_BYTES;
      stream.send(message);
    }
  }

  lendMessages(isLending: boolean): void {
    this.#server?.lendMessages?.(isLending);
  }

  halfClose(): void {
    this.#client?.halfClose();
  }

  cancel(): void {
    this.#client?.cancel();
  }

  end(status: PackedStatus): void {
    this.#server?.end(unpackStatus(status));
  }

  /** Records that the consumer has read `byteCount` bytes. */
  addCredit(byteCount: number): void {
    this.#unconsumedBytes -= byteCount;
    if (!this.#isCall) this.#countUnconsumed();
    if (!this.#isPaused || this.#unconsumedBytes > this.#windowBytes / 2) return;
    this.#isPaused = false;
    this.#stream?.resume();
  }

  onMessage(message: Uint8Array): void {
    const { buffer, length } = message;
    if (buffer instanceof SharedArrayBuffer)
      this.#post([FromThread.LENT, this.#id, buffer, length]);
    else this.#sender.send(message, length);
    this.#unconsumedBytes += creditOf(message.length);
    this.#countUnconsumed();
    // With less than a quarter of the window, the main thread would return no credit.
    if (this.#isPaused || this.#unconsumedBytes <= this.#windowBytes / 4) return;
    if (this.#unconsumedBytes <= this.#windowBytes && this.#mustSaveMemory?.() !== true) return;
    this.#isPaused = true;
    this.#stream?.pause();
  }

  onHalfClose(): void {
    this.#isCall = false;
    this.#countUnconsumed();
    this.#post([FromThread.HALF_CLOSED, this.#id]);
  }

  onMoveRequested(): void {
    this.#post([FromThread.MOVE_REQUESTED, this.#id]);
  }

  onEnd(status: RpcStatus): void {
    this.#post([FromThread.ENDED, this.#id, packStatus(status)]);
    if (this.#server === undefined) this.#finish();
  }

  onWritten(allBytes: number): void {
    const standInBytes = Math.min(allBytes, this.#standInBytes);
    this.#standInBytes -= standInBytes;
    const byteCount = allBytes - standInBytes;
    if (byteCount === 0) return;
    if (this.#written === undefined || this.#writtenBatchNumber !== this.#outbox.batchNumber) {
      this.#written = [FromThread.WRITTEN, this.#id, 0];
      this.#writtenBatchNumber = this.#outbox.batchNumber;
      this.#outbox.addLazily(this.#written);
    }
    this.#written[2] += byteCount;
    this.#writtenBytes += byteCount;
    while (this.#lent[0] !== undefined && this.#lent[0].endBytes <= this.#writtenBytes) {
      this.#outbox.addLazily([FromThread.SLABS_FREE, this.#lent[0].slabs]);
      this.#lent.shift();
    }
    // Reporting each small message would cost a hand-over, and the sender only waits when much is
    // unwritten.
    if (this.#written[2] >= this.#limits.sendBufferBytes / 4) this.#outbox.scheduleFlush();
  }

  onGone(): void {
    this.#finish();
  }

  get #stream(): RpcStream | undefined {
    return this.#client ?? this.#server;
  }

  /** Allows for the main thread reporting consumed bytes in batches. */
  #countUnconsumed(): void {
    const unreportedBytes = this.#isCall ? 0 : this.#windowBytes / 4;
    this.#server?.keep?.(Math.max(0, this.#unconsumedBytes - unreportedBytes));
  }

  #post(record: FromThreadRecord): void {
    this.#sender.separate();
    this.#outbox.add(record);
  }

  #finish(): void {
    const left = this.#lent.flatMap(({ slabs }) => slabs);
    this.#lent = [];
    if (left.length > 0) this.#outbox.add([FromThread.SLABS_FREE, left]);
    this.#onOver();
  }
}

export function slabsOf(parts: readonly LargePart[]): number[] {
  return parts.flatMap((part) => (part instanceof Uint8Array ? [] : [part[0]]));
}
