import { lineOf } from 'kontiki/cli';
import { printable } from 'kontiki/internal';
import { sizeText } from '../model/text.js';
import type { CommandError, JsonOutputs } from './json-outputs.js';

export { sizeText };

/** Prints one line. Whatever names it holds cannot control the terminal. */
export function printLine(text = ''): void {
  process.stdout.write(`${printable(text)}\n`);
}

/** Like `printLine`, on standard error. */
export function printWarning(text: string): void {
  process.stderr.write(`${printable(text)}\n`);
}

/**
 * Prints one line of `--json`. The caller must name its entry in `JsonOutputs`, from which the
 * manual is generated. `printable` writes the escapes of JSON, so the line stays valid.
 */
export function printJson<Name extends keyof JsonOutputs = never>(
  value: NoInfer<JsonOutputs[Name]>,
): void {
  printLine(JSON.stringify(value));
}

/** Prints `value` with `--json`, and otherwise `text`. */
export function printResult<Name extends keyof JsonOutputs = never>(
  flags: { readonly json?: boolean | undefined },
  value: NoInfer<JsonOutputs[Name]>,
  text: string,
): void {
  if (flags.json) printJson<Name>(value);
  else printLine(text);
}

export function failureOf(error: unknown): CommandError {
  return { code: (error as Partial<CommandError> | undefined)?.code, message: lineOf(error) };
}

/** Prints rows in aligned columns. */
export function printTable(rows: readonly (readonly (string | number)[])[]): void {
  const cells = rows.map((row) => row.map((cell) => printable(String(cell))));
  const widths = (cells[0] ?? []).map((_, column) =>
    cells.reduce((width, row) => Math.max(width, row[column]?.length ?? 0), 0),
  );
  for (const row of cells) {
    const padded = row.map((cell, column) => cell.padEnd(widths[column] ?? 0));
    printLine(padded.join('  ').trimEnd());
  }
}

const BAR_COLUMNS = 30;
const REDRAW_MS = 100;

/** A progress bar on a terminal. Elsewhere it prints a line for each quarter, if `isVerbose`. */
export class ProgressBar {
  readonly #label: string;
  readonly #isVerbose: boolean;
  readonly #startedMs = performance.now();
  #drawnMs = 0;
  #quarters = 0;

  constructor(label: string, isVerbose = false) {
    this.#label = printable(label);
    this.#isVerbose = isVerbose;
  }

  update(bytes: number, totalBytes: number | undefined): void {
    const nowMs = performance.now();
    const share = totalBytes ? bytes / totalBytes : undefined;
    const filled = Math.round((share ?? 0) * BAR_COLUMNS);
    const bar = share === undefined ? '' : `[${'#'.repeat(filled).padEnd(BAR_COLUMNS, '.')}] `;
    const rate = sizeText((bytes * 1000) / Math.max(1, nowMs - this.#startedMs));
    const line = `${this.#label} ${bar}${sizeText(bytes)}, ${rate}/s`;
    if (process.stderr.isTTY && (nowMs - this.#drawnMs > REDRAW_MS || share === 1)) {
      this.#drawnMs = nowMs;
      process.stderr.write(`\r\x1b[K${line}`);
    } else if (!process.stderr.isTTY && this.#isVerbose && (share ?? 0) * 4 >= this.#quarters + 1) {
      this.#quarters = Math.floor((share ?? 0) * 4);
      printLine(line);
    }
  }

  /** Ends the bar's line, so that other output can follow. */
  end(): void {
    if (this.#drawnMs > 0) process.stderr.write('\n');
    this.#drawnMs = 0;
  }
}

const LOGGED_EVERY_MS = 10_000;

/** The progress of long work, on standard error: one line on a terminal, elsewhere a few. */
export class ProgressLine implements Disposable {
  #shownMs = performance.now();
  #isDrawn = false;

  show(text: string): void {
    const { isTTY } = process.stderr;
    if (performance.now() - this.#shownMs < (isTTY ? REDRAW_MS : LOGGED_EVERY_MS)) return;
    this.#shownMs = performance.now();
    this.#isDrawn = isTTY;
    process.stderr.write(isTTY ? `\r\x1b[K${printable(text)}` : `${printable(text)}\n`);
  }

  /** Erases the line, so that other output can follow. */
  end(): void {
    if (this.#isDrawn) process.stderr.write('\r\x1b[K');
    this.#isDrawn = false;
  }

  [Symbol.dispose](): void {
    this.end();
  }
}
