/**
 * Receives a body ahead of its use, so that nothing scarce is held while a client is waited for.
 */
import type { Clock } from 'kontiki';
import type { Payload } from './payload.js';
import { SLOT_BYTES, type Slot, type Spool } from './spool.js';

/** A client that has not sent what is waited for in this time is slow. */
const PATIENCE_MS = 1000;
/** What all bodies together keep in memory. */
const MEMORY_BYTES = 32 * 1024 * 1024;
const MAX_SMALL_PIECES = 32;

export interface IntakeServices {
  readonly spool: Pick<Spool, 'put' | 'take' | 'release'>;
  readonly intakeMemory: { bytes: number };
  readonly runtime: { readonly clock: Pick<Clock, 'nowMs'> };
}

export class Intake {
  /** Whether the client has once been slow. */
  isSlow = false;
  readonly #payload: Pick<Payload, 'read'>;
  readonly #services: IntakeServices;
  /** They come before the pieces. */
  readonly #slots: Slot[] = [];
  #pieces: Uint8Array[] = [];
  #pieceBytes = 0;
  #hasEnded = false;

  constructor(payload: Pick<Payload, 'read'>, services: IntakeServices) {
    this.#payload = payload;
    this.#services = services;
  }

  /** The bytes that wait. */
  get length(): number {
    return this.#slots.length * SLOT_BYTES + this.#pieceBytes;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /** Receives until `length` bytes wait, or the body ends. */
  async fill(length: number): Promise<void> {
    const { runtime, intakeMemory } = this.#services;
    const startMs = runtime.clock.nowMs();
    while (this.length < length && !this.#hasEnded) {
      const bytes = await this.#payload.read();
      this.#hasEnded = bytes === undefined;
      if (bytes === undefined) return;
      this.#count(bytes.length);
      const count = this.#pieces.push(bytes);
      if (count > MAX_SMALL_PIECES && this.#pieceBytes < count * 1024)
        this.#pieces = [this.#joined()];
      this.isSlow ||= runtime.clock.nowMs() - startMs > PATIENCE_MS;
      if (this.isSlow || intakeMemory.bytes > MEMORY_BYTES) await this.#spill();
    }
  }

  /** The next of the bytes that wait. While some are spooled, `most` is at least a slot. */
  async take(most = Number.POSITIVE_INFINITY): Promise<Uint8Array | undefined> {
    const slot = this.#slots.shift();
    if (slot !== undefined) return await this.#services.spool.take(slot);
    let piece = this.#pieces.shift();
    if (piece !== undefined && piece.length > most) {
      this.#pieces.unshift(piece.subarray(most));
      piece = piece.subarray(0, most);
    }
    this.#count(-(piece?.length ?? 0));
    return piece;
  }

  /** The bytes that wait, and then those of the client as they come. */
  async read(): Promise<Uint8Array | undefined> {
    return (await this.take()) ?? (this.#hasEnded ? undefined : await this.#payload.read());
  }

  [Symbol.dispose](): void {
    for (const slot of this.#slots.splice(0)) this.#services.spool.release(slot);
    this.#count(-this.#pieceBytes);
  }

  #count(bytes: number): void {
    this.#pieceBytes += bytes;
    this.#services.intakeMemory.bytes += bytes;
  }

  /** A buffer of its own, which keeps no larger one alive. */
  #joined(): Buffer {
    const all = Buffer.allocUnsafeSlow(this.#pieceBytes);
    let offset = 0;
    for (const piece of this.#pieces) {
      all.set(piece, offset);
      offset += piece.length;
    }
    return all;
  }

  async #spill(): Promise<void> {
    if (this.#pieceBytes < SLOT_BYTES) return;
    let rest = this.#joined();
    for (; rest.length >= SLOT_BYTES; rest = rest.subarray(SLOT_BYTES)) {
      this.#pieces = [rest];
      this.#slots.push(await this.#services.spool.put(rest.subarray(0, SLOT_BYTES)));
      this.#count(-SLOT_BYTES);
    }
    this.#pieces = rest.length === 0 ? [] : [new Uint8Array(rest)];
  }
}
