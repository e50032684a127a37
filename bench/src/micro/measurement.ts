/** One part of the path of a write beside what the machine does without it. */
export interface MicroMeasurement {
  readonly name: string;
  readonly unit: string;
  readonly value: number;
  /** What the floor is. */
  readonly beside: string;
  readonly floor: number;
}

/** What share of its floor a part reaches: less than it did is a regression. */
export function shareOfFloor({ value, floor }: MicroMeasurement): number {
  return value / floor;
}

/** Of each part the round with the median share: a disturbance hits either it or its floor. */
export function middleOnes(all: readonly MicroMeasurement[]): MicroMeasurement[] {
  return [...new Set(all.map(({ name }) => name))].flatMap((part) => {
    const rounds = all.filter(({ name }) => name === part);
    return rounds.sort((a, b) => shareOfFloor(a) - shareOfFloor(b))[rounds.length >> 1] ?? [];
  });
}

const PIECES = 5;

/**
 * How much work is done in a second of CPU; `work` does some and says how much. The best of several
 * pieces of the time: what disturbs can only make it slower. Other processes take no part in it.
 */
export function bestRate(durationMs: number, work: () => number): number {
  let best = 0;
  for (let piece = 0; piece < PIECES; piece++) {
    const start = process.cpuUsage();
    let done = 0;
    let cpuMs = 0;
    while (cpuMs < durationMs / PIECES) {
      done += work();
      const { user, system } = process.cpuUsage(start);
      cpuMs = (user + system) / 1_000;
    }
    best = Math.max(best, (done * 1_000) / cpuMs);
  }
  return best;
}
