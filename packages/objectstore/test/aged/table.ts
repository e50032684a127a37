/** Values by what they measure, with its unit. */
export type Figures = Record<string, number>;

function cell(value: number | undefined): string {
  if (value === undefined || !Number.isFinite(value)) return '-';
  return value.toLocaleString('en-US', { maximumSignificantDigits: 3 });
}

/** Markdown with two columns of figures, and the ratio of the second to the first. */
export function tableOf(heads: readonly string[], first: Figures, second: Figures): string {
  const rows = Object.keys({ ...first, ...second }).map((name) => {
    const values = [first[name], second[name], Number(second[name]) / Number(first[name])];
    return `| ${[name, ...values.map(cell)].join(' | ')} |`;
  });
  return [`| cost | ${heads.join(' | ')} | ratio |`, '|---|--:|--:|--:|', ...rows].join('\n');
}
