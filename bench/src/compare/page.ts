/** Writes a run to bench/results/ and docs/performance.md. */
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { REPOSITORY } from '../machine.js';
import { drawChart } from './chart.js';
import { type CompareResult, evaluate, type RowResult } from './result.js';
import { ROWS } from './rows.js';
import { COMPARED } from './system.js';
import { describeRun, figureText, ratioText, type Table } from './table.js';

export const RESULT_PATH = 'bench/results/compare.json';
export const PAGE_PATH = 'docs/performance.md';
const BEGIN = '<!-- results: written by npm run bench -- compare --save -->';
const END = '<!-- end of results -->';

function markdownTable(head: readonly string[], body: Table): string {
  const line = (cells: readonly string[]) =>
    `| ${cells.map((cell) => cell.replace(/[\\|<{]/g, '\\$&')).join(' | ')} |`;
  return [line(head), `|${'---|'.repeat(head.length)}`, ...body.map(line)].join('\n');
}

function chartOf(title: string, rows: readonly RowResult[]): string {
  const bars = rows.flatMap(({ title: label, ratio, better }) => {
    const advantage = better === 'higher' ? (ratio ?? 0) : 1 / (ratio ?? 0);
    return advantage > 0 && Number.isFinite(advantage) ? [{ label, advantage }] : [];
  });
  return drawChart(`Kontiki against ${title}: above 1× Kontiki is better`, bars);
}

/** The page with the tables of a run between its markers, and the charts, by path. */
export function renderFiles(result: CompareResult, page: string): Map<string, string> {
  const [begin, end] = [page.indexOf(BEGIN), page.indexOf(END)];
  if (begin < 0 || end < begin) throw new Error(`${PAGE_PATH} needs the lines ${BEGIN} and ${END}`);
  const files = new Map<string, string>();
  const all = ROWS.map((row) => evaluate(row, result));
  const start = (row: RowResult) => [row.title, `\`${row.workload}\``];
  const blocks = [describeRun(result)];
  for (const name of COMPARED) {
    const title = result.titles[name] ?? name;
    const rows = all.filter(({ against }) => against === name);
    const body = rows.map((row) => [
      ...start(row),
      ...[figureText(row.own, row), figureText(row.other, row), ratioText(row)],
    ]);
    const chart = `performance/against-${name}.svg`;
    files.set(`docs/${chart}`, chartOf(title, rows));
    blocks.push(
      `### Against ${title}`,
      markdownTable(
        ['measure', 'workload', 'Kontiki', title.split(/ \d/)[0] ?? name, 'ratio'],
        body,
      ),
      `![The ratios of this table as a bar chart](${chart})`,
    );
  }
  const alone = all
    .filter(({ against }) => against === undefined)
    .map((row) => [...start(row), row.problem ? ratioText(row) : figureText(row.own, row)]);
  const workloads = Object.entries(result.workloads).map(([name, { description, servers }]) => [
    `\`${name}\``,
    description,
    servers,
  ]);
  blocks.push(
    '### Kontiki alone',
    markdownTable(['measure', 'workload', 'Kontiki'], alone),
    '### Workloads',
    markdownTable(['workload', 'load', "Kontiki's servers"], workloads),
  );
  const section = [BEGIN, ...blocks, ''].join('\n\n');
  return files.set(PAGE_PATH, page.slice(0, begin) + section + page.slice(end));
}

function write(path: string, content: string): void {
  mkdirSync(dirname(join(REPOSITORY, path)), { recursive: true });
  writeFileSync(join(REPOSITORY, path), content);
}

/** Replaces the stored run, and the tables and charts that show it. */
export function saveResult(result: CompareResult): void {
  write(RESULT_PATH, `${JSON.stringify(result, null, 2)}\n`);
  const page = readFileSync(join(REPOSITORY, PAGE_PATH), 'utf8');
  for (const [path, content] of renderFiles(result, page)) write(path, content);
}
