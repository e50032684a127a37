/** The rate of one part of the write path. */
export interface MicroMeasurement {
  readonly name: string;
  readonly unit: string;
  readonly value: number;
}

const SAMPLES = 5;

/**
 * Work done per second of CPU time; `work` does some and returns how much. Takes the best of
 * several samples, because interference can only slow it down.
 */
export function bestRate(durationMs: number, work: () => number): number {
  let best = 0;
  for (let sample = 0; sample < SAMPLES; sample++) {
    const start = process.cpuUsage();
    let done = 0;
    let cpuMs = 0;
    while (cpuMs < durationMs / SAMPLES) {
      done += work();
      const { user, system } = process.cpuUsage(start);
      cpuMs = (user + system) / 1_000;
    }
    best = Math.max(best, (done * 1_000) / cpuMs);
  }
  return best;
}
