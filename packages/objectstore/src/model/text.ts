/** Amounts in messages for people. */

export function counted(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

const UNITS = [
  ['day', 86_400_000],
  ['hour', 3_600_000],
  ['minute', 60_000],
] as const;

/** In the largest unit of which it has at least two. */
export function durationText(durationMs: number): string {
  const [unit, unitMs] = UNITS.find(([, ms]) => durationMs >= 2 * ms) ?? ['second', 1000];
  return counted(Math.round(durationMs / unitMs), unit);
}
