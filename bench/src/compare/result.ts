import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { MachineLine } from '../machine.js';
import { AWAKE_TEXT } from './awake.js';
import { figure } from './figure.js';
import { judge, median, type Summary, type Verdict } from './judge.js';
import { busyText } from './quiet.js';
import type { Limit, Row, RowFloors } from './rows.js';
import type { Figures } from './scenarios.js';
import type { SystemName } from './system.js';

export const RESULTS_DIRECTORY = fileURLToPath(new URL('../../results/', import.meta.url));

/** A measurement, or why there is none. */
export interface MeasuredTurn {
  readonly scenario: string;
  readonly system: SystemName;
  readonly round: number;
  readonly seconds: number;
  /** What the machine could do just before. */
  readonly floors?: RowFloors;
  readonly figures?: Figures;
  readonly error?: string;
}

/** A run, as it is kept. */
export interface CompareResult {
  readonly machine: MachineLine;
  /** Processors that were at work when it began. */
  readonly loadBefore: number;
  /** See `keepAwake`; absent in old results, which were measured without. */
  readonly isAwake?: boolean;
  readonly scale: number;
  readonly rows: readonly Row[];
  readonly limits: readonly Limit[];
  readonly systems: Readonly<Record<string, string>>;
  readonly conditions: Readonly<Record<string, string>>;
  /** Rivals that could not be measured, and why. */
  readonly missing: Readonly<Record<string, string>>;
  /** What there was no time for. */
  readonly leftOut: Pick<MeasuredTurn, 'scenario' | 'system' | 'round'>[];
  readonly turns: MeasuredTurn[];
}

/** Where a run is kept. Short ones have names of their own, and are no part of the repository. */
export function resultPath(name: string, { date }: MachineLine, scale: number): string {
  mkdirSync(RESULTS_DIRECTORY, { recursive: true });
  const stamp = date.slice(0, 16).replace(/[-:]/g, '');
  return join(RESULTS_DIRECTORY, `${scale < 1 ? 'quick-' : ''}${name}-${stamp}.json`);
}

export const isCompareResult = (result: object): result is CompareResult => 'turns' in result;

export function saveResult(result: CompareResult): string {
  const path = resultPath('compare', result.machine, result.scale);
  writeFileSync(path, `${JSON.stringify(result, null, 2)}\n`);
  return path;
}

const FLOOR_TEXTS: Readonly<Record<keyof RowFloors, (text: string) => string>> = {
  transport: (text) => `bare TLS ${text} MB/s`,
  messages: (text) => `${text} small messages/s`,
  fdatasync: (text) => `fdatasync ${text} /s`,
  disk: (text) => `disk ${text} MB/s`,
};

/** The floors that were measured: results of old versions have fewer. */
function floorNames(floors: RowFloors): (keyof RowFloors)[] {
  const names = Object.keys(FLOOR_TEXTS) as (keyof RowFloors)[];
  return names.filter((name) => floors[name] !== undefined);
}

export function floorsText(floors: RowFloors): string {
  const texts = floorNames(floors).map((name) => FLOOR_TEXTS[name](figure(floors[name])));
  return `floors: ${texts.join(', ')}`;
}

/** Medians of what the machine could do before these turns. */
export function floorsOf(turns: readonly MeasuredTurn[]): RowFloors | undefined {
  const measured = turns.flatMap(({ floors }) => (floors === undefined ? [] : [floors]));
  const [first] = measured;
  if (first === undefined) return undefined;
  return Object.fromEntries(
    floorNames(first).map((name) => [name, median(measured.map((floors) => floors[name]))]),
  ) as unknown as RowFloors;
}

/** What the turns of a system have shown. */
function valuesOf(
  { turns }: CompareResult,
  { scenario, figure: name }: Pick<Row, 'scenario' | 'figure'>,
  wanted: SystemName,
): number[] {
  return turns.flatMap(({ scenario: measured, system, figures }) => {
    const value = figures?.[name];
    return measured === scenario && system === wanted && value !== undefined ? [value] : [];
  });
}

/** Small writes a second, 256 in flight; undefined when they were not measured. */
export function peakOf(
  result: CompareResult,
  system: SystemName,
  scenario: 'small' | 'small-tmpfs',
): number | undefined {
  const rates = valuesOf(result, { scenario, figure: 'write256.perSecond' }, system);
  return rates.length === 0 ? undefined : median(rates);
}

export function verdictOf(result: CompareResult, row: Row): Verdict {
  const [ours, theirs] = [valuesOf(result, row, 'kontiki'), valuesOf(result, row, row.rival)];
  const rivalTurns = result.turns.filter(
    ({ scenario, system }) => scenario === row.scenario && system === row.rival,
  );
  const verdict = judge(row, ours, theirs, floorsOf(rivalTurns));
  const reason = whatIsNotKept(result, row);
  return reason === undefined
    ? verdict
    : { ...verdict, ratio: undefined, reached: undefined, reason };
}

/** Why a rival's figure does not count, though it was measured. */
function whatIsNotKept(result: CompareResult, row: Row): string | undefined {
  const { keeps, rival, scenario } = row;
  if (keeps === undefined) return undefined;
  const kept = median(valuesOf(result, { scenario, figure: keeps.figure }, rival));
  const whole = median(valuesOf(result, keeps.of, rival));
  // Not a number when one was not measured.
  if (!(kept / whole < keeps.share)) return undefined;
  return `${rival} kept only ${Math.round((kept / whole) * 100)} % of its speed`;
}

/** What Kontiki reached by itself; undefined when it was not measured. */
export function limitOf(
  result: CompareResult,
  limit: Pick<Limit, 'scenario' | 'figure'>,
): number | undefined {
  const values = valuesOf(result, limit, 'kontiki');
  return values.length === 0 ? undefined : median(values);
}

function limitLines(result: CompareResult): string[] {
  if (result.limits.length === 0) return [];
  return [
    '',
    'Kontiki by itself',
    ...result.limits.map((limit) => {
      const value = limitOf(result, limit);
      const { title, unit, atMost, beside } = limit;
      if (value === undefined) return `  ${title}: not measured`;
      const verdict = value <= atMost ? 'kept' : 'missed';
      const other = beside && limitOf(result, { ...limit, ...beside });
      const more = other === undefined ? '' : `; ${figure(other)} ${beside?.title}`;
      return `  ${title}: ${figure(value)} ${unit} (at most ${atMost}: ${verdict})${more}`;
    }),
  ];
}

/** What there was no time for, and how to get it. */
function leftOutLines({ leftOut }: CompareResult): string[] {
  if (leftOut.length === 0) return [];
  const all = leftOut.map(
    ({ scenario, system, round }) => `${scenario} of ${system}, round ${round + 1}`,
  );
  return ['', `no time was left for ${all.join('; ')}: \`--resume\` measures the rest`];
}

function summaryText(summary: Summary | undefined, unit: string): string {
  if (summary === undefined) return '-';
  return `${figure(summary.median)} ${unit} ±${Math.round(summary.spread * 50)} %`;
}

function ratioText(row: Row, verdict: Verdict): string {
  if (verdict.ratio === undefined) return `no ratio: ${verdict.reason ?? ''}`;
  if (row.target === undefined) return verdict.ratio.toFixed(2);
  const wanted = `${row.better === 'more' ? 'at least' : 'at most'} ${row.target}, aim ${row.aim}`;
  return `${verdict.ratio.toFixed(2)} (${wanted}: ${verdict.reached ?? ''})`;
}

/** The rows against one rival. */
function linesAgainst(result: CompareResult, rival: SystemName): string[] {
  const rows = result.rows.filter((row) => row.rival === rival);
  if (rows.length === 0) return [];
  return [
    '',
    `Kontiki against ${result.systems[rival]}`,
    ...rows.flatMap((row) => {
      const verdict = verdictOf(result, row);
      return [
        `  ${row.title}: ${ratioText(row, verdict)}`,
        `      ${summaryText(verdict.kontiki, row.unit)} against ` +
          `${summaryText(verdict.rival, row.unit)}; ${result.conditions[row.scenario]}`,
      ];
    }),
  ];
}

/** Prints a run and keeps it. False when a figure is missing that has a target. */
export function printResult(result: CompareResult): boolean {
  const { machine, loadBefore } = result;
  const busy = busyText(loadBefore);
  console.log(`\n${machine.processors}, ${machine.memoryGibibytes} GiB, Node ${machine.node}`);
  const floors = floorsOf(result.turns);
  if (floors !== undefined) console.log(floorsText(floors));
  if (result.isAwake === true) console.log(AWAKE_TEXT);
  if (busy !== undefined) console.log(busy);
  for (const rival of ['ratis', 'hashicorp', 'etcd'] as const) {
    for (const line of linesAgainst(result, rival)) console.log(line);
  }
  for (const line of [...limitLines(result), ...leftOutLines(result)]) console.log(line);
  console.log(`\nkept in ${saveResult(result)}`);
  return (
    result.rows.every(
      (row) => row.target === undefined || verdictOf(result, row).ratio !== undefined,
    ) && result.limits.every((limit) => limitOf(result, limit) !== undefined)
  );
}
