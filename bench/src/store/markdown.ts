/** The results as Markdown. A figure that is missing or cannot be computed is a dash. */

const NONE = '–';
type Figure = number | undefined;

const isFigure = (value: Figure): value is number => Number.isFinite(value);

/** With about three significant digits. */
export function figure(value: Figure, unit = ''): string {
  if (!isFigure(value)) return NONE;
  const digits = value >= 100 ? 0 : value >= 10 ? 1 : 2;
  const precision = { minimumFractionDigits: digits, maximumFractionDigits: digits };
  return `${value.toLocaleString('en-US', precision)} ${unit}`.trim();
}

export function quotient(dividend: Figure, divisor: Figure): Figure {
  const value = isFigure(dividend) && isFigure(divisor) ? dividend / divisor : undefined;
  return isFigure(value) ? value : undefined;
}

/** The largest or the smallest of the figures that there are. */
export function extreme(which: 'max' | 'min', values: readonly Figure[]): Figure {
  const known = values.filter(isFigure);
  return known.length === 0 ? undefined : Math[which](...known);
}

export function median(values: readonly number[]): Figure {
  return values.toSorted((a, b) => a - b)[values.length >> 1];
}

/** The cells under "target" and "met". */
export function verdict(value: Figure, bound: 'at least' | 'at most', target: number): string[] {
  if (!isFigure(value)) return [`${bound} ${target}`, NONE];
  const isMet = bound === 'at least' ? value >= target : value <= target;
  return [`${bound} ${target}`, isMet ? 'yes' : 'no'];
}

export function printTable(title: string, head: string[], rows: readonly string[][]): void {
  if (rows.length === 0) return;
  const lines = [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`);
  console.log(`\n${title}\n\n${lines.join('\n')}`);
}

/** Progress goes to standard error, so that standard output is only Markdown. */
export function step(text: string): void {
  console.error(`[${process.uptime().toFixed(0).padStart(4)} s] ${text}`);
}

/** Notes a failure and lets the run go on, which then exits with 1. */
export class Failures {
  readonly messages: string[] = [];

  async attempt(what: string, action: () => Promise<void>): Promise<void> {
    step(what);
    try {
      await action();
    } catch (error) {
      const message = error instanceof Error ? error.message : String(error);
      step(`failed: ${message}`);
      this.messages.push(`${what}: ${message.split('\n')[0]}`);
    }
  }
}
