import { assert } from '../../common/errors.js';
import { MalformedMessageError } from '../../proto/wire/errors.js';
import { ResourceUnavailableException } from '../../protocol/exceptions.js';
import type { BufferPool } from '../buffer-pool.js';
import { MemoryShare, type PortLimit, Usage } from '../port-usage.js';
import { capacityFor } from './packet-buffers.js';
import { type Direction, decodeHead, headBytesAt, NO_BYTES, PREFIX_BYTES } from './packet-codec.js';
import type { Packet, PacketHead } from './types.js';

/** A connection stops reading while the packets that it has delivered hold this much memory. */
export const WINDOW_BYTES = 8 * 1024 * 1024;
/** Once this part of the memory limit is in use, each connection gets one packet at a time. */
const THROTTLE_FRACTION = 1 / 8;
/** Headers are read into a buffer of this size; only data that arrives with them is copied. */
const HEAD_BUFFER_BYTES = 8 * 1024;

/** The memory that the received packets of several connections hold. */
export class ReceiveMemory {
  readonly pool: BufferPool;
  readonly #shareBytes: number;
  readonly #limitBytes: number;
  readonly #used: MemoryShare;

  /** With a `port`, the limit is that of the port, and this thread can always use `shareBytes`. */
  constructor(pool: BufferPool, shareBytes = Number.POSITIVE_INFINITY, port?: PortLimit) {
    this.pool = pool;
    this.#shareBytes = shareBytes;
    this.#limitBytes = port?.limitBytes ?? shareBytes;
    this.#used = new MemoryShare(shareBytes, Usage.INBOUND_KIB, port);
  }

  get usedBytes(): number {
    return this.#used.heldBytes;
  }

  get isScarce(): boolean {
    return this.usedBytes >= this.#shareBytes * THROTTLE_FRACTION;
  }

  /** Throws ResourceUnavailableException at the limit. */
  reserve(bytes: number): void {
    // The bytes count before the check, so that two threads cannot both take the last ones.
    this.#used.add(bytes);
    if (this.#used.fits()) return;
    this.free(bytes);
    throw new ResourceUnavailableException(
      `received packets would take more than ${this.#limitBytes} bytes: send smaller packets, ` +
        'or raise kontiki.datastream.server.byte-limit',
    );
  }

  free(bytes: number): void {
    this.#used.add(-bytes);
  }
}

class PooledPacket implements Packet {
  readonly head: PacketHead;
  readonly data: Uint8Array;
  readonly buffer: Uint8Array | undefined;
  readonly #onFree: (packet: PooledPacket) => void;
  #references = 1;

  constructor(head: PacketHead, pool: BufferPool, onFree: (packet: PooledPacket) => void) {
    this.head = head;
    this.buffer = head.dataLength === 0 ? undefined : pool.take(head.dataLength);
    this.data = this.buffer?.subarray(0, head.dataLength) ?? NO_BYTES;
    this.#onFree = onFree;
  }

  retain(): void {
    assert(this.#references > 0, 'a packet is retained after its release');
    this.#references++;
  }

  release(): void {
    assert(this.#references > 0, 'a packet is released twice');
    if (--this.#references === 0) this.#onFree(this);
  }
}

export interface PacketReaderOptions {
  readonly direction: Direction;
  readonly packetBytesMax: number;
  readonly memory: ReceiveMemory;
  onPacket(packet: Packet): void;
  /** `wantsMore` is true again. */
  onResume(): void;
}

/**
 * Cuts the bytes of a connection into packets. It tells the socket where to read to, so that the
 * data of a packet arrives in one pooled buffer and is never joined.
 */
export class PacketReader {
  readonly #options: PacketReaderOptions;
  #heads: Uint8Array = Buffer.allocUnsafeSlow(HEAD_BUFFER_BYTES);
  #headsLength = 0;
  /** The packet whose data is arriving. */
  #partial: PooledPacket | undefined;
  #partialLength = 0;
  #deliveredBytes = 0;
  #isPaused = false;
  #isClosed = false;

  constructor(options: PacketReaderOptions) {
    this.#options = options;
  }

  /** False asks the socket to stop reading until `onResume`. Bytes in flight are still taken. */
  get wantsMore(): boolean {
    return !this.#isPaused;
  }

  get isInsidePacket(): boolean {
    return this.#partial !== undefined || this.#headsLength > 0;
  }

  /** Where the next bytes belong. Never empty. */
  target(): Uint8Array {
    if (this.#partial !== undefined) return this.#partial.data.subarray(this.#partialLength);
    return this.#headsLength === 0 ? this.#heads : this.#heads.subarray(this.#headsLength);
  }

  /**
   * `count` bytes were read into `target()`. Throws MalformedMessageError or
   * ResourceUnavailableException: the connection must be closed then.
   */
  advance(count: number): void {
    if (this.#partial === undefined) {
      this.#headsLength += count;
      this.#parseHeads();
    } else this.#addData(this.#partial, count);
    if (!this.#hasCapacity()) this.#isPaused = true;
  }

  /** Takes bytes that were read elsewhere. Throws as `advance` does. */
  push(bytes: Uint8Array): void {
    for (let position = 0; position < bytes.length && !this.#isClosed; ) {
      const target = this.target();
      const count = Math.min(target.length, bytes.length - position);
      target.set(bytes.subarray(position, position + count));
      position += count;
      this.advance(count);
    }
  }

  /** Nothing is read any more: frees the packet that has not arrived in full. */
  close(): void {
    this.#isClosed = true;
    const partial = this.#partial;
    this.#partial = undefined;
    if (partial !== undefined) this.#recycle(partial);
  }

  #parseHeads(): void {
    const { direction } = this.#options;
    const heads = this.#heads;
    const end = this.#headsLength;
    let position = 0;
    while (end - position >= PREFIX_BYTES[direction] && !this.#isClosed) {
      const headBytes = headBytesAt(heads, position, direction);
      if (end - position < headBytes) {
        if (headBytes > heads.length) this.#heads = Buffer.allocUnsafeSlow(headBytes);
        break;
      }
      const packet = this.#begin(decodeHead(heads, position, position + headBytes, direction));
      position += headBytes;
      const count = Math.min(packet.data.length, end - position);
      if (count > 0) packet.data.set(heads.subarray(position, position + count));
      position += count;
      this.#addData(packet, count);
    }
    if (position < end) this.#heads.set(heads.subarray(position, end));
    this.#headsLength = end - position;
  }

  #begin(head: PacketHead): PooledPacket {
    const { packetBytesMax, memory } = this.#options;
    if (head.dataLength > packetBytesMax) {
      throw new MalformedMessageError(
        `a packet of ${head.dataLength} bytes exceeds the limit of ${packetBytesMax}: send ` +
          'smaller packets, or raise kontiki.datastream.packet.size.max',
      );
    }
    memory.reserve(capacityFor(head.dataLength));
    this.#partial = new PooledPacket(head, memory.pool, this.#onFree);
    this.#partialLength = 0;
    return this.#partial;
  }

  #addData(packet: PooledPacket, count: number): void {
    this.#partialLength += count;
    if (this.#partialLength < packet.data.length) return;
    this.#partial = undefined;
    this.#deliveredBytes += capacityFor(packet.data.length);
    this.#options.onPacket(packet);
  }

  /** A connection that holds nothing may always read: no connection waits for another one. */
  #hasCapacity(): boolean {
    if (this.#deliveredBytes === 0) return true;
    return this.#deliveredBytes < WINDOW_BYTES && !this.#options.memory.isScarce;
  }

  readonly #onFree = (packet: PooledPacket): void => {
    this.#deliveredBytes -= capacityFor(packet.data.length);
    this.#recycle(packet);
    if (!this.#isPaused || this.#isClosed || !this.#hasCapacity()) return;
    this.#isPaused = false;
    this.#options.onResume();
  };

  #recycle({ buffer, data }: PooledPacket): void {
    const { memory } = this.#options;
    memory.free(capacityFor(data.length));
    if (buffer !== undefined) memory.pool.give(buffer);
  }
}
