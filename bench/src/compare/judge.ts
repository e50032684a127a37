import { figure } from './figure.js';
import type { Row, RowFloors } from './rows.js';

/** A rival that reaches less of its baseline is not set up as it should be. */
const LEAST_OF_BASELINE = 0.7;

/** Figures of several turns. */
export interface Summary {
  readonly median: number;
  /** Largest less smallest, as a share of the median. */
  readonly spread: number;
  readonly turns: number;
}

/** What came out of a row. */
export interface Verdict {
  readonly kontiki: Summary | undefined;
  readonly rival: Summary | undefined;
  /** Kontiki's figure as a multiple of the rival's; undefined when they cannot be compared. */
  readonly ratio: number | undefined;
  readonly reached: 'aim' | 'target' | 'missed' | undefined;
  /** What the rival reached of its baseline, given what the machine could do in this run. */
  readonly ofBaseline: number | undefined;
  /** Why there is no ratio. */
  readonly reason: string | undefined;
}

export function median(values: readonly number[]): number {
  const sorted = [...values].sort((a, b) => a - b);
  const middle = Math.floor(sorted.length / 2);
  const upper = sorted[middle] ?? Number.NaN;
  return sorted.length % 2 === 1 ? upper : ((sorted[middle - 1] ?? Number.NaN) + upper) / 2;
}

export function summarize(values: readonly number[]): Summary | undefined {
  if (values.length === 0) return undefined;
  const middle = median(values);
  const spread = middle === 0 ? 0 : (Math.max(...values) - Math.min(...values)) / middle;
  return { median: middle, spread, turns: values.length };
}

/**
 * What a rival reached of its baseline, 1 being as expected. A machine that does less than the one
 * of old lets it do less, and one that does more has it do more.
 */
export function shareOfBaseline(row: Row, value: number, floors: RowFloors): number | undefined {
  if (row.baseline === undefined) return undefined;
  const { floor, floorThen, value: expected, ceiling } = row.baseline;
  const speed = floors[floor] / floorThen;
  if (row.better === 'less') return expected / speed / value;
  if (ceiling === undefined) return value / (expected * speed);
  // It only limits what a faster disk adds: it never asks for less than the baseline itself.
  const most = Math.max(expected, (ceiling.value * floors.transport) / ceiling.transportThen);
  return value / Math.min(expected * speed, most);
}

/** `floors` are those of the rival's turns. */
export function judge(
  row: Row,
  kontiki: readonly number[],
  rival: readonly number[],
  floors: RowFloors | undefined,
): Verdict {
  const ours = summarize(kontiki);
  const theirs = summarize(rival);
  const ofBaseline =
    theirs === undefined || floors === undefined
      ? undefined
      : shareOfBaseline(row, theirs.median, floors);
  const without = (reason: string): Verdict => {
    return {
      kontiki: ours,
      rival: theirs,
      ratio: undefined,
      reached: undefined,
      ofBaseline,
      reason,
    };
  };
  if (ours === undefined) return without('Kontiki was not measured');
  if (theirs === undefined) return without(`${row.rival} was not measured`);
  if (ofBaseline !== undefined && ofBaseline < LEAST_OF_BASELINE) {
    const expected =
      row.better === 'more' ? theirs.median / ofBaseline : theirs.median * ofBaseline;
    return without(`${row.rival} should reach ${figure(expected)} ${row.unit}`);
  }
  const ratio = ours.median / theirs.median;
  const reached = whatIsReached(row, ratio);
  return { kontiki: ours, rival: theirs, ratio, reached, ofBaseline, reason: undefined };
}

function whatIsReached({ better, target, aim }: Row, ratio: number): Verdict['reached'] {
  if (target === undefined || aim === undefined) return undefined;
  const holds = (wanted: number) => (better === 'more' ? ratio >= wanted : ratio <= wanted);
  return holds(aim) ? 'aim' : holds(target) ? 'target' : 'missed';
}
