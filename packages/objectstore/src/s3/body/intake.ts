/**
 * Receives a body ahead of its use, so that nothing scarce is held while a client is waited for.
 */
import type { Clock } from 'kontiki';
import { loanOf } from 'kontiki/internal';
import type { Lender } from '../../client/data/slabs.js';
import type { Exchange } from '../http/exchange.js';
import type { Turnstile } from '../http/turnstile.js';
import { flowOf, type Source } from './flow.js';
import { SLOT_BYTES, type Slot, type Spool } from './spool.js';

/** A client that has not sent what is waited for in this time is slow. */
const PATIENCE_MS = 1000;
/** What all bodies together keep in memory, besides the one slot that each may fill. */
const MEMORY_BYTES = 32 * 1024 * 1024;
const MAX_SMALL_SLICES = 32;

export interface IntakeServices {
  readonly spool: Pick<Spool, 'put' | 'take' | 'release'>;
  /** Slow uploads pass it between two reads. */
  readonly slowReads: Pick<Turnstile, 'pass'>;
  readonly intakeMemory: { bytes: number };
  readonly runtime: { readonly clock: Pick<Clock, 'nowMs'> };
}

interface IntakeCall {
  readonly services: IntakeServices;
  readonly exchange: Pick<Exchange, 'pauseBody'>;
}

export class Intake {
  /** Whether the client has once been slow. */
  isSlow = false;
  readonly #payload: Source;
  readonly #services: IntakeServices;
  readonly #exchange: IntakeCall['exchange'];
  /** They come before the slices. */
  readonly #slots: Slot[] = [];
  #slices: Uint8Array[] = [];
  #sliceBytes = 0;
  /** The bytes of `receiveWhole`, which count from before they arrive. */
  #wholeBytes = 0;
  #hasEnded = false;

  constructor(payload: Source, { services, exchange }: IntakeCall) {
    this.#exchange = exchange;
    this.#payload = payload;
    this.#services = services;
  }

  /** The bytes that wait. */
  get length(): number {
    return this.#slots.length * SLOT_BYTES + this.#sliceBytes;
  }

  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  /**
   * Receives all of a body of this length into one lent buffer, which the caller releases. The
   * result is undefined if memory is short or the client is slow. What has arrived then waits here,
   * and `fill` continues.
   */
  async receiveWhole(length: number, pool: Lender): Promise<Uint8Array | undefined> {
    const { runtime, intakeMemory } = this.#services;
    // Clients that send nothing may keep this half, so the other half is left to `fill`.
    if (intakeMemory.bytes + length > MEMORY_BYTES / 2) return undefined;
    const whole = pool.lend(length) ?? new Uint8Array(length);
    const slowAtMs = runtime.clock.nowMs() + PATIENCE_MS;
    let filled = 0;
    this.#countWhole(length);
    this.isSlow = await flowOf(this.#payload, (bytes) => {
      whole.set(bytes, filled);
      filled += bytes.length;
      return filled === length || runtime.clock.nowMs() <= slowAtMs;
    });
    if (!this.isSlow) return whole;
    this.#countWhole(0);
    this.#count(filled);
    this.#slices.push(new Uint8Array(whole.subarray(0, filled)));
    loanOf(whole)?.release();
    await this.#spill();
    return undefined;
  }

  /** Receives until `length` bytes wait, or the body ends. */
  async fill(length: number): Promise<void> {
    const { runtime, intakeMemory, slowReads } = this.#services;
    const startMs = runtime.clock.nowMs();
    while (this.length < length && !this.#hasEnded) {
      await this.#receive();
      if (this.#hasEnded) return;
      this.isSlow ||= runtime.clock.nowMs() - startMs > PATIENCE_MS;
      if (this.isSlow) {
        await Promise.all([this.#exchange.pauseBody(slowReads.pass()), this.#spill()]);
      } else if (intakeMemory.bytes > MEMORY_BYTES) await this.#spill();
    }
  }

  /** The next of the bytes that wait. While some are spooled, `most` is at least a slot. */
  async take(most = Number.POSITIVE_INFINITY): Promise<Uint8Array | undefined> {
    const slot = this.#slots.shift();
    return slot === undefined ? this.#takeSlice(most) : await this.#services.spool.take(slot);
  }

  /** The bytes that wait, and then those of the client as they come. */
  async read(): Promise<Uint8Array | undefined> {
    return (await this.take()) ?? (this.#hasEnded ? undefined : await this.#payload.read());
  }

  /** The same bytes; see `flowOf`. */
  async flow(take: (bytes: Uint8Array) => boolean): Promise<boolean> {
    while (this.length > 0) if (!take((await this.take()) as Uint8Array)) return true;
    return !this.#hasEnded && (await flowOf(this.#payload, take));
  }

  [Symbol.dispose](): void {
    for (const slot of this.#slots.splice(0)) this.#services.spool.release(slot);
    this.#count(-this.#sliceBytes);
    this.#countWhole(0);
  }

  /** It is a function of its own so that no variable keeps the bytes alive during a wait. */
  async #receive(): Promise<void> {
    const bytes = await this.#payload.read();
    this.#hasEnded = bytes === undefined;
    if (bytes === undefined) return;
    this.#count(bytes.length);
    const count = this.#slices.push(bytes);
    if (count > MAX_SMALL_SLICES && this.#sliceBytes < count * 1024) {
      this.#slices = [this.#joined()];
    }
  }

  #count(bytes: number): void {
    const before = Math.max(SLOT_BYTES, this.#sliceBytes);
    this.#sliceBytes += bytes;
    this.#services.intakeMemory.bytes += Math.max(SLOT_BYTES, this.#sliceBytes) - before;
  }

  #countWhole(bytes: number): void {
    this.#services.intakeMemory.bytes += bytes - this.#wholeBytes;
    this.#wholeBytes = bytes;
  }

  /** A buffer of its own, which keeps no larger one alive. */
  #joined(): Buffer {
    const all = Buffer.allocUnsafeSlow(this.#sliceBytes);
    let offset = 0;
    for (const slice of this.#slices) {
      all.set(slice, offset);
      offset += slice.length;
    }
    return all;
  }

  async #spill(): Promise<void> {
    if (this.#sliceBytes < SLOT_BYTES) return;
    const writes = Array.from({ length: Math.floor(this.#sliceBytes / SLOT_BYTES) }, () =>
      this.#services.spool.put(this.#takeSlices(SLOT_BYTES)),
    );
    this.#slices = this.#sliceBytes === 0 ? [] : [this.#joined()];
    // After a failure too, the slots must be known, so that they are released.
    for (const write of await Promise.allSettled(writes)) {
      if (write.status === 'fulfilled') this.#slots.push(write.value);
    }
    await Promise.all(writes);
  }

  /** The first `most` bytes in memory. */
  #takeSlices(most: number): Uint8Array[] {
    const taken: Uint8Array[] = [];
    for (let left = most, slice = this.#takeSlice(left); slice; slice = this.#takeSlice(left)) {
      taken.push(slice);
      left -= slice.length;
      if (left === 0) break;
    }
    return taken;
  }

  #takeSlice(most: number): Uint8Array | undefined {
    let slice = this.#slices.shift();
    if (slice !== undefined && slice.length > most) {
      this.#slices.unshift(slice.subarray(most));
      slice = slice.subarray(0, most);
    }
    this.#count(-(slice?.length ?? 0));
    return slice;
  }
}
