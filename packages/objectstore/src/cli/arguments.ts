import { type Command, InvalidArgumentError, Option } from 'commander';
import { badArgument, TLS_FILE_OPTIONS, variableOf } from 'kontiki/cli';

/** Parses a whole number within bounds. */
export function integer(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = /^\d+$/.test(text) ? Number(text) : Number.NaN;
    if (value >= min && value <= max) return value;
    throw new InvalidArgumentError(`Expected a whole number from ${min} to ${max}`);
  };
}

export const port = integer(0, 65_535);

const UNITS_MS: Readonly<Record<string, number>> = { s: 1e3, m: 6e4, h: 36e5, d: 864e5 };

/** The milliseconds of a time such as `30m`; NaN for any other text. */
export function parseDuration(text: string): number {
  const [, count, unit = ''] = /^(\d{1,7})([smhd])$/.exec(text) ?? [];
  return Number(count) * (UNITS_MS[unit] ?? 0);
}

/** For an option that may be repeated. */
export function repeated(text: string, earlier: readonly string[] = []): string[] {
  return [...earlier, text];
}

/** For an option that may be repeated, and may list several values with commas. */
export function list(text: string, earlier: readonly string[] = []): string[] {
  const values = text.split(',').map((value) => value.trim());
  if (values.includes('')) throw new InvalidArgumentError('A value is empty');
  return [...earlier, ...values];
}

/** Splits `NAME=VALUE`, for an option that may be repeated. */
export function pairs(
  text: string,
  earlier: readonly (readonly [string, string])[] = [],
): (readonly [string, string])[] {
  const at = text.indexOf('=');
  if (at < 1) throw new InvalidArgumentError('Expected NAME=VALUE');
  return [...earlier, [text.slice(0, at), text.slice(at + 1)]];
}

/** An empty value is what an unset variable gives. It never stands for the default. */
export function refuseEmptyValues(command: Command): void {
  const isEmpty = (value: unknown): boolean => [value].flat().includes('');
  for (const option of command.options) {
    const name = option.attributeName();
    if (!isEmpty(command.getOptionValue(name))) continue;
    const source = command.getOptionValueSource(name) === 'env' ? option.envVar : option.long;
    throw badArgument(`${source} is empty: give it a value, or leave it out`);
  }
  const empty = command.registeredArguments.find((_, at) => isEmpty(command.processedArgs[at]));
  if (empty !== undefined) throw badArgument(`the argument <${empty.name()}> is empty: give one`);
}

export function addTlsOptions(command: Command): Command {
  for (const [, flag, help] of TLS_FILE_OPTIONS) {
    command.addOption(new Option(`${flag} <file>`, help).env(variableOf(flag)));
  }
  return command;
}
