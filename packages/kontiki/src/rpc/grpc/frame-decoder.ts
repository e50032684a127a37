import { loanOf } from '../../common/loans.js';
import type { CollectionPacer } from '../../runtime/collection-pacer.js';
import { copyInto } from '../../runtime/copy-into.js';
import type { MessagePool } from '../message-pool.js';
import { type RpcStatus, StatusCode } from '../transport.js';
import { FRAME_HEAD_BYTES } from './frame-encoder.js';
import { localStatus } from './status.js';

/** Messages up to this size share a small slab, which is cheaper than a buffer for each. */
const SLAB_MESSAGE_BYTES = 1_024;
const SLAB_BYTES = 8_192;
const NO_COPY = new ArrayBuffer(0);

/**
 * A longer message gets its buffer only once this fraction of it has arrived: a five-byte header
 * must not cost as much memory as it announces. The stream's previous message counts too, so a
 * steady flow of large messages needs no copy of their first bytes.
 */
const PROMPT_BYTES = 65_536;
const PART_BEFORE_BUFFER = 1 / 16;

/** The memory that a chunk uses in addition to its bytes. */
const CHUNK_OVERHEAD_BYTES = 128;

/**
 * Turns the chunks of one stream into complete messages. Each byte is copied once, out of the
 * receive chunk. Small messages that arrived together are copied in one step; others go into a
 * buffer of the announced length, once part of the message has arrived and `hasCapacity` agrees. A
 * length above the limit is rejected immediately.
 */
export class FrameDecoder {
  /** If set, messages of more than 64 KiB are lent from it. */
  pool: MessagePool | undefined;
  /** If set, it counts the messages of more than 64 KiB that are not lent. */
  pacer: CollectionPacer | undefined;
  /** False leaves the next message unread. */
  mayRead: ((length: number) => unknown) | undefined;
  readonly #maxMessageBytes: number;
  readonly #hasCapacity: (byteCount: number) => boolean;
  readonly #isEncodingUnsupported: boolean;
  readonly #head = new Uint8Array(FRAME_HEAD_BYTES);
  #headBytes = 0;
  #chunks: Uint8Array[] = [];
  #chunkBytes = 0;
  #offset = 0;
  /**
   * For the small messages of the first chunk: how far they were copied, the target buffer, and the
   * offset from source to target.
   */
  #copiedTo = 0;
  #copy = NO_COPY;
  #copyShift = 0;
  /** The length of the message whose header was read, or -1. */
  #length = -1;
  #body: Uint8Array | undefined;
  #bodyBytes = 0;
  #previousBytes = 0;
  #failure: RpcStatus | undefined;

  /**
   * `hasCapacity` is called before a buffer of more than 64 KiB is allocated, and again by each
   * `next`. Under gRPC's rules a compressed message is UNIMPLEMENTED only in a request that named
   * its encoding (`isEncodingUnsupported`); in any other request, and in a response, it is
   * INTERNAL.
   */
  constructor(
    maxMessageBytes: number,
    hasCapacity: (byteCount: number) => boolean = () => true,
    isEncodingUnsupported = false,
  ) {
    this.#isEncodingUnsupported = isEncodingUnsupported;
    this.#maxMessageBytes = maxMessageBytes;
    this.#hasCapacity = hasCapacity;
  }

  /** Set once `next` has found an invalid frame; no more messages are returned then. */
  get failure(): RpcStatus | undefined {
    return this.#failure;
  }

  /** True when the bytes so far end inside a message. */
  get isPartial(): boolean {
    return this.#headBytes > 0 || this.#chunks.length > 0;
  }

  /** The bytes held in memory, excluding buffers reserved through `hasCapacity`. */
  get heldBytes(): number {
    const length = this.#body?.length ?? 0;
    return this.#chunkBytes + (length > PROMPT_BYTES ? 0 : length);
  }

  /** How many bytes of the incoming message are in its buffer. */
  get receivedBytes(): number {
    return this.#body === undefined ? 0 : this.#bodyBytes;
  }

  push(chunk: Uint8Array): void {
    if (chunk.length === 0 || this.#failure !== undefined) return;
    this.#chunks.push(chunk);
    this.#chunkBytes += chunkSize(chunk);
  }

  /** Takes a chunk from the middle of a message without queueing it. False for any other chunk. */
  absorb(chunk: Uint8Array): boolean {
    const body = this.#body;
    if (body === undefined || this.#chunks.length > 0) return false;
    if (this.#bodyBytes + chunk.length >= body.length) return false;
    copyInto(body, this.#bodyBytes, chunk);
    this.#bodyBytes += chunk.length;
    return true;
  }

  /** Copies what is left of the chunk that was just pushed, whose memory the caller reuses. */
  detachLast(): void {
    const last = this.#chunks.length - 1;
    const chunk = this.#chunks[last];
    if (chunk === undefined) return;
    const from = last === 0 ? this.#offset : 0;
    this.#chunks[last] = new Uint8Array(chunk.subarray(from));
    this.#chunkBytes -= from;
    if (last === 0) this.#rewind();
  }

  /** Drops all buffered data. */
  clear(): void {
    this.#chunks = [];
    this.#chunkBytes = 0;
    loanOf(this.#body)?.release();
    this.#body = undefined;
  }

  /** The next whole message, or undefined when more bytes are needed (or on failure). */
  next(): Uint8Array | undefined {
    while (this.#length < 0) {
      const [chunk] = this.#chunks;
      if (chunk === undefined) return undefined;
      const small = this.#nextSmall(chunk);
      if (small !== undefined) return small;
      this.#readHead(chunk);
    }
    return this.#readBody();
  }

  /** The next message, if it is small and lies entirely within the first chunk. */
  #nextSmall(chunk: Uint8Array): Uint8Array | undefined {
    const start = this.#offset;
    const bodyStart = start + FRAME_HEAD_BYTES;
    if (this.#headBytes > 0 || bodyStart > chunk.length || chunk[start] !== 0) return undefined;
    const length = lengthAt(chunk, start + 1);
    const end = bodyStart + length;
    const limit = Math.min(SLAB_MESSAGE_BYTES, this.#maxMessageBytes);
    if (length > limit || end > chunk.length || this.mayRead?.(length) === false) return undefined;
    if (end > this.#copiedTo) this.#copySmall(chunk, start, end);
    const message = new Uint8Array(this.#copy, bodyStart + this.#copyShift, length);
    this.#offset = end;
    this.#dropReadChunk(chunk);
    return message;
  }

  /**
   * Copies the message from `start` to `end`, plus as much of the following data as fits in the
   * slab.
   */
  #copySmall(chunk: Uint8Array, start: number, end: number): void {
    const place = reserve(end - start, chunk.length - start);
    this.#copy = slab;
    this.#copyShift = place - start;
    this.#copiedTo = start + slabBytes - place;
    const source = new Uint8Array(chunk.buffer, chunk.byteOffset + start, slabBytes - place);
    new Uint8Array(slab, place).set(source);
  }

  /** Reads as much of the header as has arrived. An invalid header drops all chunks. */
  #readHead(chunk: Uint8Array): void {
    const head = this.#head;
    while (this.#headBytes < FRAME_HEAD_BYTES && this.#offset < chunk.length) {
      head[this.#headBytes++] = chunk[this.#offset++] ?? 0;
    }
    this.#dropReadChunk(chunk);
    if (this.#headBytes < FRAME_HEAD_BYTES) return;
    const length = lengthAt(head, 1);
    this.#failure = this.#check(head[0] ?? 0, length);
    if (this.#failure === undefined) this.#length = length;
    else this.clear();
  }

  #check(flag: number, length: number): RpcStatus | undefined {
    if (flag === 1) {
      const code = this.#isEncodingUnsupported ? StatusCode.UNIMPLEMENTED : StatusCode.INTERNAL;
      return localStatus(code, 'compressed message: only identity is supported');
    }
    if (flag !== 0) {
      return localStatus(StatusCode.INTERNAL, `malformed frame: compressed flag is ${flag}`);
    }
    if (length > this.#maxMessageBytes) {
      const limit = this.#maxMessageBytes;
      const text = `message of ${length} bytes is larger than the limit of ${limit}`;
      return localStatus(StatusCode.RESOURCE_EXHAUSTED, text);
    }
    return undefined;
  }

  /** Whether enough of a message has arrived to allocate its buffer. */
  #hasEnoughToAllocate(): boolean {
    if (this.#length <= PROMPT_BYTES || this.pool?.hasIdle(this.#length) === true) return true;
    const needed = this.#length * PART_BEFORE_BUFFER - this.#previousBytes;
    const overheadBytes = this.#chunks.length * CHUNK_OVERHEAD_BYTES;
    return this.#chunkBytes - overheadBytes - this.#offset >= needed;
  }

  #bufferFor(length: number): Uint8Array {
    if (length <= PROMPT_BYTES) return allocate(length);
    const lent = this.pool?.lend(length);
    if (lent !== undefined) return lent;
    this.pacer?.count(length);
    return allocate(length);
  }

  #readBody(): Uint8Array | undefined {
    if (this.#body === undefined) {
      if (this.mayRead?.(this.#length) === false || !this.#hasEnoughToAllocate()) return undefined;
      if (this.#length > PROMPT_BYTES && !this.#hasCapacity(this.#length)) return undefined;
      this.#body = this.#bufferFor(this.#length);
      this.#bodyBytes = 0;
    }
    const body = this.#body;
    while (this.#bodyBytes < body.length) {
      const chunk = this.#chunks[0];
      if (chunk === undefined) return undefined;
      const count = Math.min(body.length - this.#bodyBytes, chunk.length - this.#offset);
      const whole = this.#offset === 0 && count === chunk.length;
      const part = whole ? chunk : chunk.subarray(this.#offset, this.#offset + count);
      copyInto(body, this.#bodyBytes, part);
      this.#bodyBytes += count;
      this.#offset += count;
      this.#dropReadChunk(chunk);
    }
    this.#body = undefined;
    this.#previousBytes = body.length;
    this.#length = -1;
    this.#headBytes = 0;
    return body;
  }

  #dropReadChunk(chunk: Uint8Array): void {
    if (this.#offset < chunk.length) return;
    this.#chunks.shift();
    this.#chunkBytes -= chunkSize(chunk);
    this.#rewind();
  }

  #rewind(): void {
    this.#offset = 0;
    this.#copiedTo = 0;
    this.#copy = NO_COPY;
  }
}

/** The memory that a queued chunk uses. */
function chunkSize(chunk: Uint8Array): number {
  return chunk.length + CHUNK_OVERHEAD_BYTES;
}

function lengthAt(bytes: Uint8Array, at: number): number {
  const high = ((bytes[at] ?? 0) << 8) | (bytes[at + 1] ?? 0);
  return high * 65_536 + (((bytes[at + 2] ?? 0) << 8) | (bytes[at + 3] ?? 0));
}

/**
 * One slab for all streams of the thread: a unary call has one small message, and must not cost a
 * slab.
 */
let slab = NO_COPY;
let slabBytes = 0;

/** Reserves between `least` and `most` bytes of the slab and returns their offset. */
function reserve(least: number, most: number): number {
  if (slabBytes + least > slab.byteLength) {
    slab = Buffer.allocUnsafeSlow(SLAB_BYTES).buffer;
    slabBytes = 0;
  }
  const start = slabBytes;
  slabBytes = Math.min(slab.byteLength, start + most);
  return start;
}

function allocate(length: number): Uint8Array {
  if (length > SLAB_MESSAGE_BYTES) return new Uint8Array(Buffer.allocUnsafeSlow(length).buffer);
  // Reserve before reading `slab`: this may replace it, and the old slab is full of messages in
  // use.
  const start = reserve(length, length);
  return new Uint8Array(slab, start, length);
}
