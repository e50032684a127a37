import { performance } from 'node:perf_hooks'; // the global one is a getter
import { Histogram, type HistogramSnapshot } from 'kontiki/testing';

/** Latencies are recorded to a hundredth of a millisecond. */
export const LATENCY_RESOLUTION_MS = 0.01;

export interface LoadOptions {
  /** Requests under way at once. */
  readonly inFlight: number;
  readonly warmupSeconds: number;
  /** Answers that there must be before the measuring begins, however long that takes. */
  readonly leastWarmup?: number;
  readonly seconds: number;
  /**
   * One request; the number counts from 0, the lane says which of those under way it is. A
   * rejection ends the load with an error.
   */
  readonly send: (number: number, lane: number) => Promise<unknown>;
  /** The time that is measured begins or ends. */
  readonly onPhase: (phase: 'measure' | 'drain') => void;
  readonly onProgress: (progress: LoadProgress) => void;
  /** Ends the load before its time. */
  readonly until?: AbortSignal;
}

export interface LoadProgress {
  readonly elapsedSeconds: number;
  /** Since the last call. */
  readonly perSecond: number;
  readonly isWarmup: boolean;
}

export interface LoadResult {
  /** Requests answered in the time that was measured. */
  readonly count: number;
  readonly seconds: number;
  readonly perSecond: number;
  readonly latencyMs: HistogramSnapshot;
  /** The longest time without an answer, while it was measured. */
  readonly longestGapMs: number;
  /** All requests, with those before and after. */
  readonly total: number;
}

const PROGRESS_MS = 500;
const ASK_AGAIN_MS = 5;

/** Tells twice a second how a loop gets on, until the result is disposed of. */
export function reportProgress(
  loop: { readonly answered: number; readonly isWarmup: boolean },
  onProgress: (progress: LoadProgress) => void,
): Disposable {
  const startMs = performance.now();
  let last = { atMs: startMs, answered: 0 };
  const timer = setInterval(() => {
    const now = { atMs: performance.now(), answered: loop.answered };
    onProgress({
      elapsedSeconds: (now.atMs - startMs) / 1_000,
      perSecond: ((now.answered - last.answered) * 1_000) / (now.atMs - last.atMs),
      isWarmup: loop.isWarmup,
    });
    last = now;
  }, PROGRESS_MS);
  return { [Symbol.dispose]: () => clearInterval(timer) };
}

/** A closed loop: each answer is followed by the next request at once. */
export async function closedLoop(options: LoadOptions): Promise<LoadResult> {
  const loop = new ClosedLoop(options);
  options.until?.addEventListener('abort', () => loop.stop());
  using _progress = reportProgress(loop, options.onProgress);
  try {
    await Promise.all(Array.from({ length: options.inFlight }, (_, lane) => loop.lane(lane)));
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
  #answered = 0;
  #isAbandoned = false;
  #isDraining = false;
  #lastAnswerMs = 0;
  #longestGapMs = 0;
  #timer: NodeJS.Timeout | undefined;

  constructor(options: LoadOptions) {
    this.#options = options;
    this.#warmUp(options.warmupSeconds * 1_000);
  }

  get answered(): number {
    return this.#answered;
  }

  get isWarmup(): boolean {
    return performance.now() < this.#measureMs;
  }

  /** Sends one request after the other until the time is over. */
  async lane(lane: number): Promise<void> {
    for (;;) {
      const sentMs = performance.now();
      if (sentMs >= this.#endMs || this.#isAbandoned) return;
      await this.#options.send(this.#next++, lane);
      this.#answered++;
      const doneMs = performance.now();
      if (doneMs < this.#measureMs || doneMs >= this.#endMs) continue;
      this.#latency.record(doneMs - sentMs);
      this.#longestGapMs = Math.max(this.#longestGapMs, doneMs - this.#lastAnswerMs);
      this.#lastAnswerMs = doneMs;
    }
  }

  /** Ends the time that is measured now. */
  stop(): void {
    this.#endMs = Math.min(this.#endMs, performance.now());
  }

  /** No lane sends any more. */
  abandon(): void {
    this.#isAbandoned = true;
    clearTimeout(this.#timer);
  }

  finish(): LoadResult {
    // The lanes may see that the time is over before the timer does.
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
      total: this.#answered,
    };
  }

  #warmUp(delayMs: number): void {
    this.#timer = setTimeout(() => {
      if (this.#answered < (this.#options.leastWarmup ?? 0)) this.#warmUp(ASK_AGAIN_MS);
      else this.#measure();
    }, delayMs);
  }

  #measure(): void {
    this.#options.onPhase('measure');
    this.#measureMs = performance.now();
    this.#lastAnswerMs = this.#measureMs;
    const durationMs = this.#options.seconds * 1_000;
    this.#endMs = Math.min(this.#endMs, this.#measureMs + durationMs);
    this.#timer = setTimeout(() => this.#drain(), durationMs);
  }

  #drain(): void {
    if (!this.#isDraining) this.#options.onPhase('drain');
    this.#isDraining = true;
  }
}
