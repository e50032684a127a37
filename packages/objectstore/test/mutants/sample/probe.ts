/**
 * The mutated sources call this module, in the process of a test and in those that it starts. A
 * mutant counts as reached only where it would give another value than the original does.
 */
import { appendFileSync } from 'node:fs';

/** What each process appends to the file `MUTANT_REPORT` as a line of JSON. */
export interface Report {
  readonly reached: readonly number[];
  readonly cpuMs: number;
  readonly idleMs: number;
}

const { MUTANT, MUTANT_REPORT, MUTANT_MAX_IDLE_MS } = process.env;
const active = Number(MUTANT);
const reached: boolean[] = [];
const idleMs = (): number => performance.eventLoopUtilization().idle;

export function isActive(number: number): boolean {
  reached[number] = true;
  return number === active;
}

export const force = (number: number, condition: unknown, value: boolean): unknown =>
  Boolean(condition) !== value && isActive(number) ? value : condition;

export const compare = <T>(number: number, a: T, b: T, holds: (a: T, b: T) => boolean): boolean =>
  holds(a, b) !== (a === b && isActive(number));

export const negate = (number: number, operand: number): number =>
  operand && isActive(number) ? -operand : operand;

if (MUTANT_REPORT !== undefined) {
  process.on('exit', () => {
    const { user, system } = process.cpuUsage();
    const report: Report = {
      reached: Object.keys(reached).map(Number),
      cpuMs: (user + system) / 1000,
      idleMs: idleMs(),
    };
    appendFileSync(MUTANT_REPORT, `${JSON.stringify(report)}\n`);
  });
}

// A test that waits forever never reaches its limit of CPU time.
setInterval(() => {
  if (idleMs() > Number(MUTANT_MAX_IDLE_MS)) process.kill(process.pid, 'SIGKILL');
}, 1000).unref();
