import { Histogram } from 'kontiki/testing';
import {
  LATENCY_RESOLUTION_MS,
  type LoadProgress,
  type LoadResult,
  reportProgress,
} from './load.js';
import { Pacer } from './pacer.js';

export interface OpenLoopOptions {
  /** Requests a second. */
  readonly rate: number;
  readonly warmupSeconds: number;
  readonly seconds: number;
  /** One request; the number counts from 0. A rejection ends the load with an error. */
  readonly send: (number: number) => Promise<unknown>;
  readonly onPhase: (phase: 'measure' | 'drain') => void;
  readonly onProgress?: (progress: LoadProgress) => void;
}

/** Requests are due at fixed times, whatever became of those before them. */
export class Schedule {
  readonly #rate: number;
  #next = 0;

  constructor(rate: number) {
    this.#rate = rate;
  }

  /** The numbers of the requests that became due up to a time, each once. */
  *due(elapsedMs: number): Generator<number> {
    const last = Math.floor((elapsedMs * this.#rate) / 1_000);
    while (this.#next <= last) yield this.#next++;
  }

  /** When a request is due. */
  dueMs(number: number): number {
    return (number * 1_000) / this.#rate;
  }
}

/** What is due within it goes out together: being woken costs more than it would tell. */
const LEAST_PAUSE_MS = 0.5;

/**
 * An open loop: requests go out when they are due, and their latency counts from then on. So a
 * server that stalls is charged with every request that would have come meanwhile, which a closed
 * loop never sends (coordinated omission).
 */
export async function openLoop(options: OpenLoopOptions): Promise<LoadResult> {
  const { rate, warmupSeconds, seconds, send, onPhase } = options;
  const schedule = new Schedule(rate);
  const latency = new Histogram(LATENCY_RESOLUTION_MS);
  const measureMs = warmupSeconds * 1_000;
  const endMs = measureMs + seconds * 1_000;
  await using pacer = await Pacer.start(Math.max(LEAST_PAUSE_MS, 1_000 / rate));
  const { startMs } = pacer;
  // Counted: what the client spends on each request is taken from the servers.
  let underWay = 0;
  let onNoneUnderWay = (): void => undefined;
  let failure: unknown;
  const state = { answered: 0, isWarmup: true };
  using _progress = reportProgress(state, (progress) => options.onProgress?.(progress));
  let count = 0;
  let lastAnswerMs = measureMs;
  let longestGapMs = 0;
  const record = (number: number) => {
    state.answered++;
    const dueMs = schedule.dueMs(number);
    const doneMs = performance.now() - startMs;
    // Who cannot keep up answers fewer than are due.
    if (doneMs >= measureMs && doneMs < endMs) count++;
    if (dueMs < measureMs || dueMs >= endMs) return;
    latency.record(doneMs - dueMs);
    longestGapMs = Math.max(longestGapMs, doneMs - lastAnswerMs);
    lastAnswerMs = doneMs;
  };
  const request = async (number: number) => {
    underWay++;
    try {
      await send(number);
      record(number);
    } catch (error) {
      failure ??= error;
    }
    if (--underWay === 0) onNoneUnderWay();
  };
  for (let elapsedMs = 0; failure === undefined; elapsedMs = performance.now() - startMs) {
    if (state.isWarmup && elapsedMs >= measureMs) {
      state.isWarmup = false;
      onPhase('measure');
    }
    // A process that was held up sends what it owes, too.
    for (const number of schedule.due(Math.min(elapsedMs, endMs))) void request(number);
    if (elapsedMs >= endMs) break;
    await pacer.next();
  }
  onPhase('drain');
  if (underWay > 0) {
    await new Promise<void>((resolve) => {
      onNoneUnderWay = resolve;
    });
  }
  if (failure !== undefined) throw failure;
  const latencyMs = latency.snapshot();
  return {
    count,
    seconds,
    perSecond: count / seconds,
    latencyMs,
    longestGapMs,
    total: state.answered,
  };
}
