import { writeFileSync } from 'node:fs';
import { type ProcessCluster, readProcessUsage } from 'kontiki/testing';

const SAMPLE_MS = 25;
/** Written to `clear_refs`, it resets Linux's record of peak memory. */
const RESET_PEAK = '5';

/** Resets a process's peak memory, where the system supports that. */
export function resetPeakMemory(pid: number): void {
  try {
    writeFileSync(`/proc/${pid}/clear_refs`, RESET_PEAK);
  } catch {
    // The process has exited, or this is not Linux: the peak then counts from its start.
  }
}

/** Watches the resident memory of a server process. Reports zeros except on Linux. */
export class MemoryMeter {
  readonly #pid: number;
  readonly #cpuAtStart: number;
  readonly #timer: NodeJS.Timeout;
  readonly baselineBytes: number;
  #peakBytes: number;

  constructor(cluster: ProcessCluster, id: string) {
    this.#pid = cluster.server(id).pid;
    const usage = readProcessUsage(this.#pid);
    this.#cpuAtStart = usage?.cpuSeconds ?? 0;
    this.baselineBytes = usage?.memoryBytes ?? 0;
    this.#peakBytes = this.baselineBytes;
    this.#timer = setInterval(() => this.#sample(), SAMPLE_MS);
  }

  stop(): MemoryUse {
    clearInterval(this.#timer);
    const cpuSeconds = this.#sample() - this.#cpuAtStart;
    const { baselineBytes } = this;
    return { cpuSeconds, baselineBytes, peakBytes: this.#peakBytes };
  }

  #sample(): number {
    const usage = readProcessUsage(this.#pid);
    this.#peakBytes = Math.max(this.#peakBytes, usage?.memoryBytes ?? 0);
    return usage?.cpuSeconds ?? 0;
  }
}

/** What one process used over a period. */
export interface MemoryUse {
  readonly cpuSeconds: number;
  /** At the start. */
  readonly baselineBytes: number;
  /** The largest sample. */
  readonly peakBytes: number;
}
