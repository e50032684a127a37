import { performance } from 'node:perf_hooks'; // the global one is a getter
import { Histogram, type HistogramSnapshot } from 'kontiki/internal';

/** Latencies are recorded to a hundredth of a millisecond. */
export const LATENCY_RESOLUTION_MS = 0.01;

export interface LoadOptions {
  /** Requests in flight. */
  readonly inFlight: number;
  readonly warmupSeconds: number;
  readonly seconds: number;
  /**
   * Sends one request. `number` counts from 0, and `slot` is below `inFlight`. A rejection ends the
   * load with an error.
   */
  readonly send: (number: number, slot: number) => Promise<unknown>;
  /** Called when the measurement begins and ends. */
  readonly onPhase: (phase: 'measure' | 'drain') => void;
  readonly onProgress: (progress: LoadProgress) => void;
  /** Ends the load early. */
  readonly until?: AbortSignal;
}

export interface LoadProgress {
  readonly elapsedSeconds: number;
  /** Since the last call. */
  readonly perSecond: number;
  readonly isWarmup: boolean;
}

export interface LoadResult {
  /** Requests completed during the measurement. */
  readonly count: number;
  readonly seconds: number;
  readonly perSecond: number;
  readonly latencyMs: HistogramSnapshot;
  /** The longest time without a reply during the measurement. */
  readonly longestGapMs: number;
  /** All requests, including warm-up and drain. */
  readonly total: number;
}

const PROGRESS_MS = 500;

/** Reports a loop's rate twice a second, until the result is disposed of. */
function reportProgress(
  loop: { readonly completed: number; readonly isWarmup: boolean },
  onProgress: (progress: LoadProgress) => void,
): Disposable {
  const startMs = performance.now();
  let last = { atMs: startMs, completed: 0 };
  const timer = setInterval(() => {
    const now = { atMs: performance.now(), completed: loop.completed };
    onProgress({
      elapsedSeconds: (now.atMs - startMs) / 1_000,
      perSecond: ((now.completed - last.completed) * 1_000) / (now.atMs - last.atMs),
      isWarmup: loop.isWarmup,
    });
    last = now;
  }, PROGRESS_MS);
  return { [Symbol.dispose]: () => clearInterval(timer) };
}

/** A closed loop: each reply is followed by the next request at once. */
export async function closedLoop(options: LoadOptions): Promise<LoadResult> {
  const loop = new ClosedLoop(options);
  options.until?.addEventListener('abort', () => loop.stop());
  using _progress = reportProgress(loop, options.onProgress);
  try {
    await Promise.all(Array.from({ length: options.inFlight }, (_, slot) => loop.runSlot(slot)));
    return loop.finish();
  } finally {
    loop.abandon();
  }
}

class ClosedLoop {
  readonly #options: LoadOptions;
  readonly #latency = new Histogram(LATENCY_RESOLUTION_MS);
  #measureMs = Number.POSITIVE_INFINITY;
  #endMs = Number.POSITIVE_INFINITY;
  #next = 0;
  #completed = 0;
  #isAbandoned = false;
  #isDraining = false;
  #lastReplyMs = 0;
  #longestGapMs = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(options: LoadOptions) {
    this.#options = options;
    this.#timer = setTimeout(() => this.#measure(), options.warmupSeconds * 1_000);
  }

  get completed(): number {
    return this.#completed;
  }

  get isWarmup(): boolean {
    return performance.now() < this.#measureMs;
  }

  /** Sends one request after the other until the time is over. */
  async runSlot(slot: number): Promise<void> {
    for (;;) {
      const sentMs = performance.now();
      if (sentMs >= this.#endMs || this.#isAbandoned) return;
      await this.#options.send(this.#next++, slot);
      this.#completed++;
      const doneMs = performance.now();
      if (doneMs < this.#measureMs || doneMs >= this.#endMs) continue;
      this.#latency.record(doneMs - sentMs);
      this.#longestGapMs = Math.max(this.#longestGapMs, doneMs - this.#lastReplyMs);
      this.#lastReplyMs = doneMs;
    }
  }

  /** Ends the measurement now. */
  stop(): void {
    this.#endMs = Math.min(this.#endMs, performance.now());
  }

  /** Stops all sending. */
  abandon(): void {
    this.#isAbandoned = true;
    clearTimeout(this.#timer);
  }

  finish(): LoadResult {
    // The slots may see that the time is over before the timer does.
    this.#drain();
    const latencyMs = this.#latency.snapshot();
    const { count } = latencyMs;
    const seconds = Math.max(0, this.#endMs - this.#measureMs) / 1_000;
    return {
      count,
      seconds,
      perSecond: seconds === 0 ? 0 : count / seconds,
      latencyMs,
      longestGapMs: this.#longestGapMs,
      total: this.#completed,
    };
  }

  #measure(): void {
    this.#options.onPhase('measure');
    this.#measureMs = performance.now();
    this.#lastReplyMs = this.#measureMs;
    const durationMs = this.#options.seconds * 1_000;
    this.#endMs = Math.min(this.#endMs, this.#measureMs + durationMs);
    this.#timer = setTimeout(() => this.#drain(), durationMs);
  }

  #drain(): void {
    if (!this.#isDraining) this.#options.onPhase('drain');
    this.#isDraining = true;
  }
}
