/**
 * Computes the MD5 of up to four bodies at once, for about the CPU time of one. A body's bytes wait
 * for those of others, unless it is far ahead or its digest is needed. Four bodies with bytes are
 * hashed at once, so at most three keep any waiting, however many there are.
 */
import { createHash } from 'node:crypto';
import type { Logger, Timers } from 'kontiki';
import { loanOf } from 'kontiki/internal';
import {
  MD5_BLOCK_BYTES,
  MD5_LANES,
  Md5Kernel,
  md5Tail,
  newMd5State,
} from '../../model/codec/md5-kernel.js';
import { messageOf, StoreError } from '../../model/errors.js';

/** What one body may have waiting. */
export const MAX_WAITING_BYTES = 8 * 1024 * 1024;
/** Of each lane, between two ticks of the event loop. It takes about 3 ms. */
const STEP_BYTES = 1024 * 1024;

export interface Md5Job {
  /** Only the last bytes may end within a block of 64. Lent ones are retained while they wait. */
  update(bytes: Uint8Array): void;
  digest(): Promise<Buffer>;
  /** Must be called in the end, whether or not `digest` was. */
  release(): void;
}

type Kernel = Pick<Md5Kernel, 'advance'>;

/** The state of one body, and its whole blocks that wait. */
class Body {
  readonly state = newMd5State();
  readonly #waiting: Uint8Array[] = [];
  #waitingBytes = 0;
  #length = 0;
  #hasEnded = false;

  get waitingBytes(): number {
    return this.#waitingBytes;
  }

  get next(): Uint8Array {
    return this.#waiting[0] as Uint8Array;
  }

  add(bytes: Uint8Array): void {
    if (this.#hasEnded) throw new StoreError('Internal', 'an MD5 gets bytes after its last');
    const whole = bytes.length - (bytes.length % MD5_BLOCK_BYTES);
    this.#length += bytes.length;
    if (whole > 0) this.#enqueue(bytes.subarray(0, whole));
    if (whole < bytes.length) this.end(bytes.subarray(whole));
  }

  end(rest: Uint8Array = new Uint8Array()): void {
    if (!this.#hasEnded) this.#enqueue(md5Tail(rest, this.#length));
    this.#hasEnded = true;
  }

  /** Drops so many bytes of `next`. */
  skip(count: number): void {
    const { next } = this;
    this.#waitingBytes -= count;
    if (count < next.length) this.#waiting[0] = next.subarray(count);
    else loanOf(this.#waiting.shift())?.release();
  }

  #enqueue(bytes: Uint8Array): void {
    loanOf(bytes)?.retain();
    this.#waiting.push(bytes);
    this.#waitingBytes += bytes.length;
  }
}

export class Md5Lanes {
  readonly #timers: Pick<Timers, 'defer'>;
  readonly #logger: Logger;
  readonly #load: () => Kernel;
  readonly #bodies = new Set<Body>();
  /** Those with bytes that wait. */
  readonly #ready = new Set<Body>();
  #kernel: Kernel | 'unloaded' | 'unavailable' = 'unloaded';

  constructor(timers: Pick<Timers, 'defer'>, logger: Logger, load = (): Kernel => new Md5Kernel()) {
    this.#timers = timers;
    this.#logger = logger;
    this.#load = load;
  }

  start(): Md5Job {
    if (this.#kernel === 'unloaded') this.#kernel = this.#tryLoad();
    const kernel = this.#kernel;
    if (kernel === 'unavailable') return jobOfNode();
    const body = new Body();
    this.#bodies.add(body);
    return {
      update: (bytes) => this.#update(kernel, body, bytes),
      digest: () => this.#digest(kernel, body),
      release: () => this.#release(body),
    };
  }

  #tryLoad(): Kernel | 'unavailable' {
    try {
      return this.#load();
    } catch (error) {
      const text = 'uploads take more CPU time, because WebAssembly SIMD is not available';
      this.#logger.log('warn', `${text}: ${messageOf(error)}`);
      return 'unavailable';
    }
  }

  #update(kernel: Kernel, body: Body, bytes: Uint8Array): void {
    const before = body.waitingBytes;
    body.add(bytes);
    if (body.waitingBytes > 0) this.#ready.add(body);
    // No more than was added, so that the call is short.
    while (body.waitingBytes > before) {
      const isFull = this.#ready.size >= Math.min(MD5_LANES, this.#bodies.size);
      if (!isFull && body.waitingBytes <= MAX_WAITING_BYTES) return;
      this.#advance(kernel, body);
    }
  }

  async #digest(kernel: Kernel, body: Body): Promise<Buffer> {
    body.end();
    for (let bytes = 0; body.waitingBytes > 0; ) {
      bytes += this.#advance(kernel, body);
      if (bytes < STEP_BYTES || body.waitingBytes <= 2 * MD5_BLOCK_BYTES) continue;
      bytes = 0;
      await new Promise<void>((resolve) => this.#timers.defer(resolve));
    }
    if (!this.#bodies.delete(body)) throw new StoreError('Internal', 'an MD5 was given up');
    return body.state;
  }

  #release(body: Body): void {
    while (body.waitingBytes > 0) body.skip(body.next.length);
    this.#ready.delete(body);
    this.#bodies.delete(body);
  }

  /** Hashes some bytes of this body, and as many of up to three others. Returns their number. */
  #advance(kernel: Kernel, first: Body): number {
    const bodies = [...new Set([first, ...this.#ready])].slice(0, MD5_LANES);
    const lanes = bodies.map(({ state, next }) => ({ state, bytes: next }));
    const length = Math.min(STEP_BYTES, ...lanes.map(({ bytes }) => bytes.length));
    kernel.advance(lanes, length);
    for (const body of bodies) {
      body.skip(length);
      if (body.waitingBytes === 0) this.#ready.delete(body);
    }
    return length;
  }
}

function jobOfNode(): Md5Job {
  const hash = createHash('md5');
  return {
    update: (bytes) => void hash.update(bytes),
    digest: async () => hash.digest(),
    release: () => undefined,
  };
}
