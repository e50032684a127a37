import { SeededRandom } from '#src/common/seeded-random.js';
import type { Coverage } from '../coverage.test-support.js';
import { type Material, mutate } from './mutate.test-support.js';
import { type FuzzTarget, textBytes } from './target.test-support.js';

const BATCH = 256;
const SIZE_MAX_BYTES = 4096;
/** An input that keeps the processor busy for longer is a finding. */
const SLOW_MS = 2_000;

export interface Finding {
  readonly target: string;
  readonly input: Uint8Array;
  readonly error: unknown;
}

export interface FuzzOptions {
  readonly seed: number;
  /** Guides the search; without it inputs are derived from the seeds alone. */
  readonly coverage?: Coverage;
  /** Called after each batch. */
  readonly isEnough: (runs: number) => boolean;
}

export interface FuzzReport {
  readonly runs: number;
  readonly corpus: readonly Uint8Array[];
  /** The first finding ends the search. */
  readonly finding: Finding | undefined;
}

class InputTooSlowError extends Error {}

/** Feeds one target with inputs until it fails or the time is up. */
class Fuzzer {
  readonly #target: FuzzTarget;
  readonly #options: FuzzOptions;
  readonly #corpus: Uint8Array[];
  readonly #material: Material;
  #runs = 0;
  #input: Uint8Array = new Uint8Array(0);
  #finding: Finding | undefined;

  constructor(target: FuzzTarget, options: FuzzOptions) {
    this.#target = target;
    this.#options = options;
    this.#corpus = [...target.seeds];
    this.#material = {
      random: new SeededRandom(options.seed),
      corpus: this.#corpus,
      words: (target.words ?? []).map((w) => (typeof w === 'string' ? textBytes(w) : w)),
      sizeMaxBytes: target.sizeMaxBytes ?? SIZE_MAX_BYTES,
    };
  }

  async run(): Promise<FuzzReport> {
    // An uncaught exception is attributed to the most recent input.
    process.setUncaughtExceptionCaptureCallback((error) => this.#fail(this.#input, error));
    try {
      this.#corpus.push(...((await this.#target.open?.()) ?? []));
      await this.#search();
    } finally {
      await this.#target.close?.();
      process.setUncaughtExceptionCaptureCallback(null);
    }
    return { runs: this.#runs, corpus: this.#corpus, finding: this.#finding };
  }

  async #search(): Promise<void> {
    await this.#feed(this.#corpus);
    this.#options.coverage?.take(true);
    while (this.#finding === undefined && !this.#options.isEnough(this.#runs)) {
      const batch = Array.from({ length: BATCH }, () => this.#nextInput());
      await this.#feed(batch);
      if (this.#finding === undefined) await this.#learn(batch);
    }
  }

  #fail(input: Uint8Array, error: unknown): void {
    this.#finding ??= { target: this.#target.name, input, error };
  }

  /** Prefers newer inputs, which reach further. */
  #nextInput(): Uint8Array {
    const { random } = this.#material;
    const newest = this.#corpus.slice(-16);
    const base = random.pick(random.fraction() < 0.3 ? newest : this.#corpus);
    return mutate(base ?? new Uint8Array(0), this.#material);
  }

  async #feed(inputs: readonly Uint8Array[]): Promise<void> {
    for (const input of inputs) {
      const before = process.cpuUsage();
      try {
        this.#runs++;
        this.#input = input;
        // The target may write to its input.
        const running = this.#target.run(input.slice());
        if (running !== undefined) await running;
        const { user } = process.cpuUsage(before);
        if (user > SLOW_MS * 1_000) throw new InputTooSlowError(`it took ${user / 1_000} ms`);
      } catch (error) {
        this.#fail(input, error);
      }
      if (this.#finding !== undefined) return;
    }
  }

  /** Bisects a batch to find the inputs that reached new code, and keeps them. */
  async #learn(batch: readonly Uint8Array[]): Promise<void> {
    const { coverage } = this.#options;
    if (coverage === undefined || !coverage.take(batch.length === 1)) return;
    if (batch.length === 1) {
      this.#corpus.push(...batch);
      return;
    }
    const middle = batch.length >> 1;
    for (const half of [batch.slice(0, middle), batch.slice(middle)]) {
      if (this.#options.isEnough(this.#runs)) return;
      await this.#feed(half);
      await this.#learn(half);
    }
  }
}

export function fuzz(target: FuzzTarget, options: FuzzOptions): Promise<FuzzReport> {
  return new Fuzzer(target, options).run();
}

/** Shrinks a failing input to as few bytes as possible. */
export async function shrink(target: FuzzTarget, input: Uint8Array): Promise<Uint8Array> {
  const fails = async (candidate: Uint8Array): Promise<boolean> => {
    try {
      await target.run(candidate.slice());
      return false;
    } catch {
      return true;
    }
  };
  let smallest = input;
  for (let size = input.length >> 1; size > 0; size >>= 1) {
    for (let at = 0; at < smallest.length; ) {
      const next = new Uint8Array([...smallest.subarray(0, at), ...smallest.subarray(at + size)]);
      if (await fails(next)) smallest = next;
      else at += size;
    }
  }
  return smallest;
}
