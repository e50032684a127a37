import { type OptionTypes, optionProblems } from '../common/option-checks.js';

/** Bounds the memory, and the output, of a program that generates option names. */
const WARNINGS_MAX = 1_000;

const warned = new Set<string>();

/** Emits a process warning about a misused method, once per process for each text. */
export function warnOnce(text: string): void {
  if (warned.has(text) || warned.size >= WARNINGS_MAX) return;
  warned.add(text);
  process.emitWarning(text, { type: 'KontikiWarning', code: 'KONTIKI_INVALID_OPTION' });
}

/**
 * Warns about unknown options and values of the wrong type. For released methods, which must keep
 * accepting them; new functions call `requireOptions`.
 */
export function warnAboutOptions(caller: string, options: unknown, types: OptionTypes): void {
  if (options === undefined || options === null) return;
  for (const problem of optionProblems(options, types)) warnOnce(`${caller}: ${problem}`);
}
