import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { CompareResult } from '../compare/result.js';
import { ROWS } from '../compare/rows.js';
import type { SeriesResult } from '../series/run.js';

/** What a result calls a system, without its version. */
export function productOf(system: string): string {
  return system.split(/,| \d/)[0] ?? system;
}

/** The major version that was measured on, such as `Node 24`. */
export function nodeOf({ machine }: CompareResult): string {
  return `Node ${/\d+/.exec(machine.node)?.[0] ?? ''}`;
}

/** How much of the comparison was measured: systems under their loads. */
function extentOf({ turns }: CompareResult): number {
  const measured = turns.filter(({ figures }) => figures !== undefined);
  return new Set(measured.map(({ scenario, system }) => `${scenario} ${system}`)).size;
}

/** Without the rows that are no longer compared, as their figures turned out to say nothing. */
function withRowsOfToday(result: CompareResult): CompareResult {
  const isOfToday = ({ name, rival }: CompareResult['rows'][number]) =>
    ROWS.some((row) => row.name === name && row.rival === rival);
  return { ...result, rows: result.rows.filter(isOfToday) };
}

/** The newest results of each kind, whole ones where there are any. */
export interface Results {
  /** Of each major version of Node the newest of the most extensive comparisons, oldest first. */
  readonly wholes: readonly CompareResult[];
  /** All whole comparisons, the newest last: one may have what another lacks. */
  readonly compared: readonly CompareResult[];
  readonly series: readonly SeriesResult[];
}

/**
 * Whether a run is one to show: not a short one, nor one whose servers had keys of their own, such
 * as those that weaken durability.
 */
function isToShow(result: CompareResult | SeriesResult): boolean {
  const keys = 'properties' in result ? Object.keys(result.properties) : [];
  return result.scale >= 1 && keys.length === 0;
}

export function newestOf(results: readonly (CompareResult | SeriesResult)[]): Results {
  const whole = results
    .filter(isToShow)
    .sort((a, b) => a.machine.date.localeCompare(b.machine.date));
  const compared = whole.filter((one): one is CompareResult => 'turns' in one).map(withRowsOfToday);
  const wholes = compared.filter((one) => {
    const alike = compared.filter((other) => nodeOf(other) === nodeOf(one));
    const most = Math.max(...alike.map(extentOf));
    return one === alike.findLast((other) => extentOf(other) === most);
  });
  const series = new Map(
    whole
      .filter((one): one is SeriesResult => 'points' in one && one.points.length > 0)
      .sort((a, b) => Number(a.isComplete) - Number(b.isComplete))
      .map((one) => [`${one.series} ${productOf(one.system)}`, one]),
  );
  return { wholes, compared, series: [...series.values()] };
}

export function readResults(directory: string): Results {
  if (!existsSync(directory)) return newestOf([]);
  return newestOf(
    readdirSync(directory)
      .filter((name) => name.endsWith('.json'))
      .map((name) => JSON.parse(readFileSync(join(directory, name), 'utf8'))),
  );
}
