/** Receives a body that is used only when all of it is in memory. */
import { loanOf } from 'kontiki/internal';
import { type Call, type Services, TINY_BODY_BYTES } from '../call.js';
import { type DigestName, type Digests, digestsOf } from './digests.js';
import type { Source } from './flow.js';
import { Intake } from './intake.js';
import type { Payload } from './payload.js';

/** An upload that announces at most this length is received whole, and then written. */
export const WHOLE_BODY_BYTES = 1024 * 1024;
/**
 * A longer body also takes one of `largeBodies`. With its ciphertext and its parity, a body needs
 * about three times its length, which is too much for all `buffers` at `WHOLE_BODY_BYTES`.
 */
const SMALL_BODY_BYTES = 256 * 1024;

export interface Verified {
  readonly bytes: Uint8Array;
  readonly digests: Digests;
}

/**
 * The body of one upload, which may be judged twice (spec: O-36a). It takes one of `buffers` only
 * when all of it has arrived, so slow clients hold none of those.
 */
export class WholeBody {
  #verified: Promise<Verified> | undefined;
  #lent: Uint8Array | undefined;
  readonly #held: Services['buffers'][] = [];

  /** The bytes are valid until `release`. A later call gets the same result or failure. */
  read(call: Call, payload: Payload, names: readonly DigestName[]): Promise<Verified> {
    this.#verified ??= this.#read(call, payload, names);
    return this.#verified;
  }

  release(): void {
    loanOf(this.#lent)?.release();
    this.#lent = undefined;
    for (const slots of this.#held.splice(0)) slots.release();
  }

  async #read(call: Call, payload: Payload, names: readonly DigestName[]): Promise<Verified> {
    const { length = 0 } = payload;
    const isTiny = length <= TINY_BODY_BYTES;
    const bytes = await (isTiny ? readAll(payload, length) : this.#receive(call, payload, length));
    const digests = await digestsOf(names, bytes);
    payload.verify(digests);
    return { bytes, digests };
  }

  async #receive(call: Call, payload: Payload, length: number): Promise<Uint8Array> {
    const { slabs, buffers, largeBodies } = call.services;
    using intake = new Intake(payload, call);
    this.#lent = await intake.receiveWhole(length, slabs);
    if (this.#lent === undefined) await intake.fill(Number.POSITIVE_INFINITY);
    for (const slots of length > SMALL_BODY_BYTES ? [largeBodies, buffers] : [buffers]) {
      const permit = slots.acquire();
      if (permit !== undefined) await permit;
      this.#held.push(slots);
    }
    return this.#lent ?? (await readAll(intake, length));
  }
}

/** All of a source that has exactly `length` bytes. */
export async function readAll(source: Source, length: number): Promise<Buffer> {
  let all: Buffer | undefined;
  let offset = 0;
  for (let bytes = await source.read(); bytes !== undefined; bytes = await source.read()) {
    if (bytes.length === length) all = Buffer.from(bytes.buffer, bytes.byteOffset, length);
    else if (bytes.length > 0) {
      all ??= Buffer.alloc(length);
      all.set(bytes, offset);
    }
    offset += bytes.length;
  }
  return all ?? Buffer.alloc(0);
}
