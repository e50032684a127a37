import { Display } from '../display.js';
import { hottestThreads, readThreadTimes } from '../threads.js';
import { commandLine } from './command-line.js';
import type { Program } from './program.js';
import type { ServerUsage, UsedByServers } from './servers.js';
import { readStages, type StageTimes, type StageTotals, stageTimes } from './stages.js';

/** What is sent for some time, and measured after a while. */
export interface Phase {
  /**
   * `read` is linearizable at the leader. Of Kontiki there are `followerRead`, linearizable at a
   * follower, and `staleRead` at a follower, too.
   */
  readonly kind: 'write' | 'read' | 'followerRead' | 'staleRead';
  /** Of each group. */
  readonly inFlight: number;
  readonly sizeBytes: number;
  readonly leastWarmup: number;
  readonly warmupSeconds: number;
  readonly seconds: number;
  /**
   * Requests a second, sent when they are due whatever is still under way; latencies count from
   * then on.
   */
  readonly rate?: number;
}

/** What a phase has shown. Times of processors are in seconds, latencies in milliseconds. */
export interface PhaseFigures extends StageTimes, UsedByServers {
  readonly count: number;
  readonly seconds: number;
  readonly perSecond: number;
  readonly p50: number;
  readonly p99: number;
  readonly p999: number;
  readonly max: number;
  readonly clientCpuSeconds: number;
  readonly clientMainThreadSeconds: number;
  readonly clientHottestOtherThreadSeconds: number;
  readonly cpuMicrosPerRequest: number;
  /** Of writes alone: reads carry next to nothing. */
  readonly megabytesPerSecond?: number;
  readonly cpuSecondsPerGigabyte?: number;
}

const CHECK_TIMEOUT_MS = 120_000;
/** Beyond what a phase is to take. */
const SPARE_MS = 240_000;
/** For each request of a warm-up, beside that: Java begins slowly, most of all on a disk. */
const WARMUP_REQUEST_MS = 2;

/** A client process that loads some or all groups. */
export class LoadClient {
  readonly #program: Program;
  readonly #servers: ServerUsage;
  readonly #metricsAddress: string | undefined;

  /** With an address, the leader is asked there for the stages of its writes. */
  constructor(program: Program, servers: ServerUsage, metricsAddress: string | undefined) {
    this.#program = program;
    this.#servers = servers;
    this.#metricsAddress = metricsAddress;
  }

  /**
   * Loads the servers, and shows the rate meanwhile. Rejects when a request fails, or when it takes
   * far too long.
   */
  async load(phase: Phase): Promise<PhaseFigures> {
    const display = new Display(this.#program.name, (rate) => `${Math.round(rate)} /s`);
    const startMs = performance.now();
    let isWarmup = true;
    this.#program.onProgress = (perSecond) => {
      const elapsedSeconds = (performance.now() - startMs) / 1_000;
      display.progress({ elapsedSeconds, perSecond, isWarmup });
    };
    try {
      return await this.#measure(phase, () => {
        isWarmup = false;
      });
    } finally {
      this.#program.onProgress = undefined;
      display.done();
    }
  }

  async #measure(phase: Phase, onWarm: () => void): Promise<PhaseFigures> {
    const { warmupSeconds, seconds, ...others } = phase;
    const times = {
      warmupMs: Math.round(warmupSeconds * 1_000),
      measureMs: Math.round(seconds * 1_000),
    };
    this.#program.send(commandLine('run', { ...others, ...times }));
    const warmupMs = times.warmupMs + phase.leastWarmup * WARMUP_REQUEST_MS;
    await this.#program.event('measure', warmupMs + SPARE_MS);
    onWarm();
    const measured = this.#servers.measure();
    const ownBefore = this.#program.cpuSeconds;
    const threadsBefore = readThreadTimes(this.#program.pid);
    const stagesBefore = await this.#stages();
    await this.#program.event('drain', times.measureMs + SPARE_MS);
    const clientCpuSeconds = this.#program.cpuSeconds - ownBefore;
    const threadsAfter = readThreadTimes(this.#program.pid);
    const ownThreads = hottestThreads(this.#program.pid, threadsBefore, threadsAfter);
    const usage = measured();
    const stages = stageTimes(stagesBefore, await this.#stages());
    const result = await this.#program.event('result', SPARE_MS);
    const numberOf = (field: string) => Number(result[field]);
    const count = numberOf('count');
    const bytes = count * phase.sizeBytes;
    return {
      count,
      seconds: numberOf('seconds'),
      perSecond: count / numberOf('seconds'),
      p50: numberOf('p50'),
      p99: numberOf('p99'),
      p999: numberOf('p999'),
      max: numberOf('max'),
      clientCpuSeconds,
      clientMainThreadSeconds: ownThreads.mainSeconds,
      clientHottestOtherThreadSeconds: ownThreads.otherSeconds,
      cpuMicrosPerRequest: (usage.serverCpuSeconds * 1e6) / count,
      ...(phase.kind !== 'write'
        ? {}
        : {
            megabytesPerSecond: bytes / numberOf('seconds') / 1e6,
            cpuSecondsPerGigabyte: (usage.serverCpuSeconds * 1e9) / bytes,
          }),
      ...usage,
      ...stages,
    };
  }

  /** The same client, which does not ask the leader for its metrics. */
  withoutStages(): LoadClient {
    return new LoadClient(this.#program, this.#servers, undefined);
  }

  #stages(): Promise<StageTotals> {
    if (this.#metricsAddress === undefined) return Promise.resolve(new Map());
    return readStages(this.#metricsAddress);
  }

  /** Rejects unless all servers hold what this client's groups have acknowledged. */
  async check(): Promise<void> {
    this.#program.send(commandLine('check', {}));
    await this.#program.event('checked', CHECK_TIMEOUT_MS);
  }

  /** Ends it. */
  async leave(): Promise<void> {
    await this.#program.kill();
  }
}
