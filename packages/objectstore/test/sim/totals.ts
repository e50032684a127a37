import { REACHABLE } from './behaviours.js';
import type { Report } from './seed-process.js';

/** The sums of many runs. */
export class Totals {
  readonly failed: number[] = [];
  readonly #runsThatReached = new Map<string, number>();
  readonly #sums = { runs: 0, events: 0, operations: 0, virtualMs: 0, cpuSeconds: 0 };
  #hash = 0;

  add(report: Report): void {
    const sums = this.#sums;
    sums.runs++;
    for (const name of ['events', 'operations', 'virtualMs', 'cpuSeconds'] as const) {
      sums[name] += report[name];
    }
    this.#hash = (this.#hash + report.hash) >>> 0;
    if (report.violation !== undefined) this.failed.push(report.seed);
    for (const name of report.reached.keys()) {
      this.#runsThatReached.set(name, (this.#runsThatReached.get(name) ?? 0) + 1);
    }
  }

  describe(): string {
    const { runs, events, operations, virtualMs, cpuSeconds } = this.#sums;
    const counts = this.#runsThatReached;
    const reached = REACHABLE.filter((name) => counts.has(name));
    const never = REACHABLE.filter((name) => !counts.has(name));
    return [
      `runs that reached: ${reached.map((name) => `${name} ${counts.get(name)}`).join(', ')}`,
      `never reached: ${never.join(', ') || 'nothing'}`,
      `${events} events and ${operations} requests in ${Math.round(virtualMs / 1000)} virtual ` +
        `seconds, ${(cpuSeconds / runs).toFixed(2)} s of CPU time for each run, ` +
        `hash ${this.#hash.toString(16)}`,
      `${runs - this.failed.length} of ${runs} runs passed`,
    ].join('\n');
  }
}
