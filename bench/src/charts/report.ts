import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { AWAKE_TEXT } from '../compare/awake.js';
import { figure } from '../compare/figure.js';
import { busyText } from '../compare/quiet.js';
import { type CompareResult, floorsText, RESULTS_DIRECTORY, verdictOf } from '../compare/result.js';
import type { Row } from '../compare/rows.js';
import type { SystemName } from '../compare/system.js';
import { readBaselines } from '../micro/baseline.js';
import type { SeriesResult } from '../series/run.js';
import type { Chart } from './chart.js';
import { smallCharts, soakCharts } from './curves.js';
import { loadCharts } from './loads.js';
import { drawRatios, type RatioBar } from './ratios.js';
import { nodeOf, readResults } from './results.js';
import { coresChart, spreadChart } from './spread.js';
import { tableAgainst, tableOfLimits } from './table.js';

const DOCS = fileURLToPath(new URL('../../../docs/', import.meta.url));
const CHARTS = 'performance';
const BEGIN = '<!-- charts: written by npm run bench -- report -->';
const END = '<!-- end of charts -->';
const RIVALS: readonly SystemName[] = ['ratis', 'hashicorp', 'etcd'];

/** Rows without a target are in the tables only. */
function barsOf(result: CompareResult, row: Row): RatioBar[] {
  const { better, title, target, aim } = row;
  const { ratio } = verdictOf(result, row);
  if (ratio === undefined || target === undefined || aim === undefined) return [];
  const times = (value: number) => (better === 'more' ? value : 1 / value);
  const label = `${title}, ${nodeOf(result)}`;
  return [{ label, times: times(ratio), target: times(target), aim: times(aim) }];
}

function compareCharts(results: readonly CompareResult[]): Chart[] {
  return RIVALS.flatMap((rival) => {
    const bars = results.flatMap((result) =>
      result.rows.filter((row) => row.rival === rival).flatMap((row) => barsOf(result, row)),
    );
    if (bars.length === 0) return [];
    const title = `How many times better than ${results.at(-1)?.systems[rival]}`;
    return [{ name: `against-${rival}`, alt: title, svg: drawRatios(title, bars) }];
  });
}

const COLUMNS: readonly (readonly [figure: string, title: string])[] = [
  ['perSecond', '/s'],
  ['megabytesPerSecond', 'MB/s'],
  ['p50', 'p50 ms'],
  ['p99', 'p99 ms'],
  ['p999', 'p99.9 ms'],
  ['queuedMs', 'in the queue of the log ms'],
  ['syncMs', 'a sync ms'],
  ['flushedMs', 'on the own disk after ms'],
  ['committedMs', 'at a majority'],
  ['appliedMs', 'applied'],
  ['answeredMs', 'answered'],
  ['cpuMicrosPerRequest', 'CPU µs'],
  ['cpuSecondsPerGigabyte', 'CPU s/GB'],
  ['leaderCpuSeconds', 'CPU s of the leader'],
  ['leaderMainThreadSeconds', 'of its main thread'],
  ['leaderHottestOtherThreadSeconds', 'of its hottest other one'],
  ['follower1CpuSeconds', 'of one follower'],
  ['follower2CpuSeconds', 'of the other'],
  ['clientCpuSeconds', 'of the client'],
  ['memoryMegabytes', 'MB a server'],
  ['peakMemoryMegabytes', 'at most'],
  ['ofOne', 'the model is off on 1 processor, times'],
  ['ofTwo', 'on 2'],
];

/** What a table is of, and what the machine could do when it was measured. */
function headline(result: SeriesResult): string {
  const { series, system, machine, floors, loadBefore = 0, isAwake, isComplete } = result;
  const parts = [`\`${series}\`, ${system}, ${machine.date.slice(0, 10)}, ${machine.processors}`];
  if (isAwake === true) parts.push(AWAKE_TEXT);
  if (!isComplete) parts.push('a part, since it was broken off');
  if (floors !== undefined) parts.push(floorsText(floors));
  const busy = busyText(loadBefore);
  if (busy !== undefined) parts.push(busy);
  return `${parts.join('; ')}:`;
}

function seriesTable(result: SeriesResult): string[] {
  const { points } = result;
  if (!points.some(({ figures }) => figures['perSecond'] !== undefined && 'p999' in figures)) {
    const lines = points.map(({ label, figures }) => {
      const all = Object.entries(figures).map(([name, value]) => `${name} ${figure(value)}`);
      return `- ${label}: ${all.join(', ')}`;
    });
    return ['', headline(result), '', ...lines];
  }
  const columns = COLUMNS.filter(([name]) => points.some(({ figures }) => name in figures));
  return [
    '',
    headline(result),
    '',
    `| | ${columns.map(([, title]) => title).join(' | ')} |`,
    `|---|${'---|'.repeat(columns.length)}`,
    ...points.map(({ label, figures }) => {
      const cells = columns.map(([name]) => (name in figures ? figure(figures[name] ?? 0) : ''));
      return `| ${label} | ${cells.join(' | ')} |`;
    }),
  ];
}

/** Parts of the path of a write, as shares of what the machine does without them. */
function microTable(): string[] {
  const baselines = Object.entries(readBaselines());
  const names = [...new Set(baselines.flatMap(([, shares]) => Object.keys(shares)))];
  return [
    '',
    'Parts of the path of a write, as shares of their floors (see `npm run bench -- micro`):',
    '',
    `| | ${names.join(' | ')} |`,
    `|---|${'---|'.repeat(names.length)}`,
    ...baselines.map(([kind, shares]) => {
      const cells = names.map((name) => (name in shares ? figure(shares[name] ?? 0) : ''));
      return `| ${kind} | ${cells.join(' | ')} |`;
    }),
  ];
}

/** Puts a text between the marks, or with them at the end of a page that has none. */
export function insertCharts(page: string, content: string): string {
  const [begin, end] = [page.indexOf(BEGIN), page.indexOf(END)];
  const block = `${BEGIN}\n${content.trim()}\n${END}`;
  if (begin < 0 || end < begin) return `${page.trimEnd()}\n\n${block}\n`;
  return page.slice(0, begin) + block + page.slice(end + END.length);
}

/** Draws the newest whole results into the page on performance. */
export function report(): void {
  const { wholes, compared, series } = readResults(RESULTS_DIRECTORY);
  const [first] = wholes;
  if (first === undefined && series.length === 0) {
    throw new Error('there is no whole result yet: `npm run bench -- compare` makes one');
  }
  const charts = [
    ...compareCharts(wholes),
    ...smallCharts(series),
    ...loadCharts(series),
    ...spreadChart(series),
    ...coresChart(series),
    ...soakCharts(series),
  ];
  mkdirSync(join(DOCS, CHARTS), { recursive: true });
  const content = charts.flatMap(({ name, alt, svg }) => {
    writeFileSync(join(DOCS, CHARTS, `${name}.svg`), svg);
    return [`![${alt}](${CHARTS}/${name}.svg)`, ''];
  });
  if (first !== undefined) {
    // Rows that were measured by themselves since are among them.
    const shown = compared.slice(compared.indexOf(first));
    content.push(...RIVALS.flatMap((rival) => shown.flatMap((one) => tableAgainst(one, rival))));
  }
  content.push(...tableOfLimits(compared));
  content.push(...series.filter(({ series: name }) => name !== 'soak').flatMap(seriesTable));
  content.push(...microTable());
  const page = join(DOCS, 'performance.md');
  writeFileSync(page, insertCharts(readFileSync(page, 'utf8'), content.join('\n')));
  console.log(`${charts.length} charts are in ${page}`);
}
