import type { CompareResult, RowResult } from './result.js';

export type Table = readonly (readonly string[])[];

/** Three significant digits, or a whole number from 1,000 on. */
function formatNumber(value: number): string {
  return value >= 1_000 ? Math.round(value).toLocaleString('en-US') : `${+value.toPrecision(3)}`;
}

export function figureText(value: number | undefined, { unit }: RowResult): string {
  return value === undefined ? '-' : `${formatNumber(value)} ${unit}`;
}

/** The ratio and what it means for Kontiki, or why there is none. */
export function ratioText({ ratio, better, problem }: RowResult): string {
  if (problem !== undefined) return `no result: ${problem}`;
  if (ratio === undefined) return '';
  const text = ratio.toFixed(ratio < 0.1 ? 3 : 2);
  if (text === '1.00') return text;
  return `${text} (${ratio > 1 === (better === 'higher') ? 'better' : 'worse'})`;
}

/** One sentence on where and how a run was made. */
export function describeRun({ machine, scale }: CompareResult): string {
  const details = [
    `Node ${machine.node}`,
    ...(scale === 1 ? [] : [`all durations multiplied by ${scale}`]),
  ];
  return `Measured on ${machine.processors}, with ${details.join(', ')}.`;
}

function aligned(table: Table): string[] {
  const widthOf = (column: number) => Math.max(...table.map((cells) => cells[column]?.length ?? 0));
  return table.map((cells) =>
    cells
      .map((cell, column) => cell.padEnd(widthOf(column)))
      .join('  ')
      .trimEnd(),
  );
}

/** What `compare` prints at the end. */
export function consoleReport(rows: readonly RowResult[], result: CompareResult): string {
  const table = rows.map((row) => [
    row.name,
    row.title,
    row.workload,
    figureText(row.own, row),
    row.against ?? '',
    row.against === undefined ? '' : figureText(row.other, row),
    ratioText(row),
  ]);
  const head = ['row', 'measure', 'workload', 'Kontiki', 'against', 'theirs', 'ratio'];
  const workloads = Object.entries(result.workloads).map(
    ([name, { description, servers }]) => `${name}: ${description}. Kontiki: ${servers}.`,
  );
  const versions = Object.values(result.titles).join('; ');
  return [...workloads, versions, describeRun(result), '', ...aligned([head, ...table])].join('\n');
}
