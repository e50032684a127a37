import { type Command, InvalidArgumentError, Option } from 'commander';
import { TLS_FILE_OPTIONS, variableOf } from 'kontiki/cli';

/** Parses a whole number within bounds. */
export function integer(min: number, max: number): (text: string) => number {
  return (text) => {
    const value = /^\d+$/.test(text) ? Number(text) : Number.NaN;
    if (value >= min && value <= max) return value;
    throw new InvalidArgumentError(`Expected a whole number from ${min} to ${max}`);
  };
}

export const port = integer(0, 65_535);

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

export function addTlsOptions(command: Command): Command {
  for (const [, flag, help] of TLS_FILE_OPTIONS) {
    command.addOption(new Option(`${flag} <file>`, help).env(variableOf(flag)));
  }
  return command;
}
