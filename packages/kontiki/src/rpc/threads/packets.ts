import { messageBytes } from '../message-bytes.js';
import type { OutgoingMessage } from '../transport.js';

/** How messages are joined into packets for the other thread. */
export interface PacketLimits {
  /** A larger message has a packet of its own. */
  readonly messageBytes: number;
  /** Messages are joined up to this size. */
  readonly packetBytes: number;
  /**
   * If true, a message that fills its own buffer is transferred, not copied; the sender must own
   * it.
   */
  readonly handOver: boolean;
}

/**
 * Joins messages into buffers that can be handed to another thread. Each packet is filled to its
 * last byte, so that PacketReader needs to know no limits.
 */
export class PacketWriter {
  readonly packets: ArrayBuffer[] = [];
  readonly #limits: PacketLimits;
  #joined: OutgoingMessage[] = [];
  #joinedBytes = 0;

  constructor(limits: PacketLimits) {
    this.#limits = limits;
  }

  add(message: OutgoingMessage): void {
    const size = messageBytes(message);
    if (size === 0) return;
    const { messageBytes: single, packetBytes, handOver } = this.#limits;
    if (size > single || this.#joinedBytes + size > packetBytes) this.finish();
    if (size > single && handOver && ownsBuffer(message)) {
      this.packets.push(message.buffer);
      return;
    }
    this.#joined.push(message);
    this.#joinedBytes += size;
    if (size > single) this.finish();
  }

  /** Completes the current packet. */
  finish(): void {
    if (this.#joinedBytes === 0) return;
    const packet = Buffer.allocUnsafeSlow(this.#joinedBytes);
    let offset = 0;
    for (const message of this.#joined) {
      for (const part of message instanceof Uint8Array ? [message] : message) {
        packet.set(part, offset);
        offset += part.length;
      }
    }
    this.packets.push(packet.buffer);
    this.#joined = [];
    this.#joinedBytes = 0;
  }
}

function ownsBuffer(message: OutgoingMessage): message is Uint8Array<ArrayBuffer> {
  return (
    message instanceof Uint8Array &&
    message.buffer instanceof ArrayBuffer &&
    message.buffer.byteLength === message.byteLength
  );
}

/** Reads messages from packets, as views. */
export class PacketReader {
  readonly #packets: readonly ArrayBuffer[];
  #next = 0;
  #offset = 0;

  constructor(packets: readonly ArrayBuffer[]) {
    this.#packets = packets;
  }

  take(size: number): Uint8Array {
    if (size === 0) return new Uint8Array(0);
    const packet = this.#packets[this.#next];
    if (packet === undefined) throw new RangeError('a message is missing in its batch');
    const message = new Uint8Array(packet, this.#offset, size);
    this.#offset += size;
    if (this.#offset === packet.byteLength) {
      this.#next++;
      this.#offset = 0;
    }
    return message;
  }
}
