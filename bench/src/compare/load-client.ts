import { Display } from '../display.js';
import { commandLine } from './command-line.js';
import type { Program } from './program.js';
import { measureServers, type ServerUsage } from './server-usage.js';

/** A closed-loop load: a warm-up, then a measurement. */
export interface Phase {
  /** Reads are linearizable, and go to the leader. */
  readonly kind: 'write' | 'read';
  /** Per group. */
  readonly inFlight: number;
  readonly sizeBytes: number;
  readonly warmupSeconds: number;
  readonly seconds: number;
}

/** What was measured in a phase. CPU figures are those of all servers together. */
export interface PhaseFigures extends ServerUsage {
  readonly perSecond: number;
  readonly megabytesPerSecond: number;
  readonly p50Ms: number;
  readonly cpuMicrosPerRequest: number;
  readonly cpuSecondsPerGigabyte: number;
}

/** How late a client may be before it counts as hung. It waits up to 60 s for followers. */
const GRACE_MS = 90_000;
const SLOWEST_WRITE_MS = 200;

/** Controls a client process of any system. */
export class LoadClient {
  readonly #program: Program;
  readonly #serverPids: readonly number[];

  constructor(program: Program, serverPids: readonly number[]) {
    this.#program = program;
    this.#serverPids = serverPids;
  }

  /**
   * Runs a phase. Calls `onWarm` after its warm-up, and `onMeasured` before the last requests
   * drain. Rejects if a request fails or hangs.
   */
  load(phase: Phase, onWarm?: () => void, onMeasured?: () => void): Promise<PhaseFigures> {
    let isWarmup = true;
    const warm = () => {
      isWarmup = false;
      onWarm?.();
    };
    return this.#showProgress(
      () => isWarmup,
      () => this.#measure(phase, warm, onMeasured),
    );
  }

  /** Runs a load as a warm-up, and returns the number of requests that were answered. */
  async warmUp(load: Omit<Phase, 'warmupSeconds'>): Promise<number> {
    const { perSecond } = await this.#showProgress(
      () => true,
      () => this.#measure({ ...load, warmupSeconds: 0 }),
    );
    return perSecond * load.seconds;
  }

  /** Writes `count` values to the first group, untimed. Only Kontiki's client has this command. */
  async write(count: number, inFlight: number, sizeBytes: number): Promise<void> {
    this.#program.send(commandLine('write', { count, inFlight, sizeBytes }));
    await this.#program.event('written', GRACE_MS + count * SLOWEST_WRITE_MS);
  }

  /** Rejects unless every server holds exactly the writes that this client saw acknowledged. */
  async check(): Promise<void> {
    this.#program.send(commandLine('check', {}));
    await this.#program.event('checked', GRACE_MS);
  }

  async #showProgress<T>(isWarmup: () => boolean, run: () => Promise<T>): Promise<T> {
    const display = new Display(this.#program.name, (rate) => `${Math.round(rate)} /s`);
    const startMs = performance.now();
    this.#program.onProgress = (perSecond) => {
      const elapsedSeconds = (performance.now() - startMs) / 1_000;
      display.progress({ elapsedSeconds, perSecond, isWarmup: isWarmup() });
    };
    try {
      return await run();
    } finally {
      this.#program.onProgress = undefined;
      display.done();
    }
  }

  async #measure(
    phase: Phase,
    onWarm?: () => void,
    onMeasured?: () => void,
  ): Promise<PhaseFigures> {
    const { kind, inFlight, sizeBytes } = phase;
    const warmupMs = Math.round(phase.warmupSeconds * 1_000);
    const measureMs = Math.round(phase.seconds * 1_000);
    this.#program.send(commandLine('run', { kind, inFlight, sizeBytes, warmupMs, measureMs }));
    await this.#program.event('measure', warmupMs + GRACE_MS);
    const finish = measureServers(this.#serverPids);
    onWarm?.();
    await this.#program.event('drain', measureMs + GRACE_MS);
    const usage = finish();
    onMeasured?.();
    const result = await this.#program.event('result', GRACE_MS);
    const count = Number(result['count']);
    if (!(count > 0)) throw new Error('no request completed during the measurement');
    const perSecond = count / Number(result['seconds']);
    return {
      ...usage,
      perSecond,
      megabytesPerSecond: (perSecond * sizeBytes) / 1e6,
      p50Ms: Number(result['p50']),
      cpuMicrosPerRequest: (usage.cpuSeconds * 1e6) / count,
      cpuSecondsPerGigabyte: (usage.cpuSeconds * 1e9) / (count * sizeBytes),
    };
  }
}
