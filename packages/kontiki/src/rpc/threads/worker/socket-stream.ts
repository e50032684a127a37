import { closeView, viewAt } from '../../../runtime/addresses.js';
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
  /** The views of those slabs that are read by their addresses. */
  readonly views: readonly ArrayBuffer[];
  readonly endBytes: number;
}

/** The memory for the messages that a server's thread reads ahead. */
export interface AheadBudget {
  readonly limitBytes: number;
  usedBytes: number;
}

/**
 * A stream's half in the thread of its socket: forwards data and does the flow control accounting.
 * Beyond its budget, a server reads a message only once the consumer is ready for it. A paused
 * stream thus takes no more inbound memory than on the main thread.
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
  #budget: AheadBudget | undefined;
  #aheadBytes = 0;
  /** What `mayRead` has decided. */
  #next: boolean | 'ahead' | undefined;
  /** Bytes read ahead or handed over, and not yet consumed. */
  #unconsumedBytes = 0;
  #isPaused = false;
  #sentBytes = 0;
  #writtenBytes = 0;
  /** How many of the next bytes to be written came from `standIn`. */
  #standInBytes = 0;
  #lent: LentSlabs[] = [];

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

  /** A call has no `budget`: the main thread keeps its message until the client has half-closed. */
  attachServer(stream: ServerStream, budget: AheadBudget | undefined): void {
    this.#server = stream;
    this.#budget = budget;
  }

  mayRead(length: number): boolean | 'ahead' {
    if (this.#next !== undefined || this.#budget === undefined) return this.#next ?? true;
    if (this.#resize(this.#unconsumedBytes + creditOf(length))) {
      this.#unconsumedBytes += creditOf(length);
      this.#next = 'ahead';
    } else {
      this.#next = false;
      this.#stream?.pause();
      this.#post([FromThread.ASKED, this.#id]);
    }
    return this.#next;
  }

  onReady(): void {
    this.#next = true;
    this.#stream?.resume();
  }

  send(message: Uint8Array): void {
    this.#sentBytes += message.length + FRAME_HEAD_BYTES;
    this.#stream?.send(message);
  }

  sendLarge(parts: readonly LargePart[]): void {
    const views: ArrayBuffer[] = [];
    const message = parts.map((part) => {
      if (part instanceof Uint8Array) return part;
      const [, memory, byteCount, offset] = part;
      if (typeof memory !== 'bigint') return new Uint8Array(memory, offset, byteCount);
      const view = viewAt(memory + BigInt(offset), byteCount);
      views.push(view);
      return new Uint8Array(view);
    });
    for (const part of message) this.#sentBytes += part.length;
    this.#sentBytes += FRAME_HEAD_BYTES;
    const slabs = slabsOf(parts);
    if (slabs.length > 0) this.#lent.push({ slabs, views, endBytes: this.#sentBytes });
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
    if (this.#budget !== undefined) this.#countUnconsumed();
    if (!this.#isPaused || this.#unconsumedBytes > this.#windowBytes / 2) return;
    this.#isPaused = false;
    this.#stream?.resume();
  }

  onMessage(message: Uint8Array): void {
    const { buffer, length } = message;
    if (buffer instanceof SharedArrayBuffer)
      this.#post([FromThread.LENT, this.#id, buffer, length]);
    else this.#sender.send(message, length);
    if (this.#next !== 'ahead') this.#unconsumedBytes += creditOf(length);
    this.#next = undefined;
    this.#countUnconsumed();
    if (this.#isPaused || this.#unconsumedBytes <= this.#windowBytes) return;
    this.#isPaused = true;
    this.#stream?.pause();
  }

  onHalfClose(): void {
    if (this.#budget === undefined) this.#server?.keep?.(0);
    this.#post([FromThread.HALF_CLOSED, this.#id]);
  }

  onMoveRequested(): void {
    this.#post([FromThread.MOVE_REQUESTED, this.#id]);
  }

  onEnd(status: RpcStatus): void {
    this.#post([FromThread.ENDED, this.#id, packStatus(status)]);
    if (this.#server === undefined) this.onGone();
  }

  onWritten(allBytes: number): void {
    const standInBytes = Math.min(allBytes, this.#standInBytes);
    this.#standInBytes -= standInBytes;
    const byteCount = allBytes - standInBytes;
    if (byteCount === 0) return;
    this.#writtenBytes += byteCount;
    while (this.#lent[0] !== undefined && this.#lent[0].endBytes <= this.#writtenBytes) {
      this.#outbox.addLazily([FromThread.SLABS_FREE, closedSlabsOf(this.#lent[0])]);
      this.#lent.shift();
    }
    // Reporting each small message would cost a hand-over, and the sender only waits when much is
    // unwritten.
    this.#outbox.tally([FromThread.WRITTEN, this.#id, byteCount], this.#limits.sendBufferBytes / 4);
  }

  onGone(): void {
    this.#resize(0);
    const left = this.#lent.flatMap(closedSlabsOf);
    this.#lent = [];
    if (left.length > 0) this.#outbox.add([FromThread.SLABS_FREE, left]);
    this.#onOver();
  }

  get #stream(): RpcStream | undefined {
    return this.#client ?? this.#server;
  }

  #countUnconsumed(): void {
    this.#resize(this.#unconsumedBytes);
    this.#server?.keep?.(this.#unconsumedBytes - this.#aheadBytes);
  }

  /** Sets this stream's part of the budget. Returns false if the budget is too small. */
  #resize(bytes: number): boolean {
    const budget = this.#budget;
    if (budget === undefined) return false;
    const addedBytes = bytes - this.#aheadBytes;
    // The last quarter is left for streams of small messages.
    const limitBytes = budget.limitBytes * (bytes > 65_536 ? 3 / 4 : 1);
    if (addedBytes > 0 && budget.usedBytes + addedBytes > limitBytes) return false;
    budget.usedBytes += addedBytes;
    this.#aheadBytes = bytes;
    return true;
  }

  #post(record: FromThreadRecord): void {
    this.#sender.separate();
    this.#outbox.add(record);
  }
}

/** The main thread may free the memory of a slab as soon as it gets the slab's id back. */
function closedSlabsOf({ slabs, views }: LentSlabs): readonly number[] {
  for (const view of views) closeView(view);
  return slabs;
}

export function slabsOf(parts: readonly LargePart[]): number[] {
  return parts.flatMap((part) => (part instanceof Uint8Array ? [] : [part[0]]));
}
