import { readFileSync, writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { MachineLine } from '../machine.js';
import { type MicroMeasurement, shareOfFloor } from './measurement.js';

const BASELINES = fileURLToPath(new URL('../../micro-baseline.json', import.meta.url));

/** Shares of the floors by name, as they were when somebody wrote them down. */
export type Baseline = Readonly<Record<string, number>>;

/**
 * What a baseline holds for. A share is two speeds, such as a processor's and a disk's, or a
 * compiler's and the memory's: on another machine, or another Node, it is another one.
 */
export function kindOf({ processors, node }: Pick<MachineLine, 'processors' | 'node'>): string {
  return `${processors}, Node ${/\d+/.exec(node)?.[0]}`;
}

/** By `kindOf`. */
export function readBaselines(path = BASELINES): Readonly<Record<string, Baseline>> {
  return JSON.parse(readFileSync(path, 'utf8'));
}

/** Those of other kinds stay. */
export function writeBaseline(kind: string, baseline: Baseline, path = BASELINES): void {
  writeFileSync(path, `${JSON.stringify({ ...readBaselines(path), [kind]: baseline }, null, 2)}\n`);
}

/** Below this part of its baseline something has become slower; what is above may be chance. */
const REGRESSION = 0.7;

export interface Comparison {
  readonly measurement: MicroMeasurement;
  readonly share: number;
  /** The share as a part of the one in the baseline; undefined for what is new. */
  readonly ofBaseline: number | undefined;
  readonly isRegression: boolean;
}

export function compareWithBaseline(
  measurements: readonly MicroMeasurement[],
  baseline: Baseline,
): Comparison[] {
  return measurements.map((measurement) => {
    const share = shareOfFloor(measurement);
    const before = baseline[measurement.name];
    const ofBaseline = before === undefined ? undefined : share / before;
    const isRegression = ofBaseline !== undefined && ofBaseline < REGRESSION;
    return { measurement, share, ofBaseline, isRegression };
  });
}

/** What is kept: three digits are more than a machine repeats. */
export function baselineOf(measurements: readonly MicroMeasurement[]): Baseline {
  return Object.fromEntries(
    measurements.map((one) => [one.name, Number(shareOfFloor(one).toPrecision(3))]),
  );
}
