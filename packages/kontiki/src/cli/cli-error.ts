import { KontikiError, messageOf } from '../common/errors.js';
import { printable } from '../common/printable.js';
import { ConfigurationError, ConfigurationFileError } from '../config/errors.js';
import { systemCodeOf } from '../runtime/vfs/errors.js';

/** Exit status of the command. */
export const ExitCode = { OK: 0, FAILURE: 1, BAD_ARGUMENT: 2 } as const;
export type ExitCode = (typeof ExitCode)[keyof typeof ExitCode];

/**
 * The `kontiki` command cannot do what it was asked for.
 *
 * What to do: read the one line that it prints.
 */
export class CliError extends KontikiError {
  readonly code = 'KONTIKI_CLI';
  readonly exitCode: ExitCode;

  constructor(
    message: string,
    exitCode: ExitCode = ExitCode.FAILURE,
    options?: { cause?: unknown },
  ) {
    super(message, options);
    this.exitCode = exitCode;
  }
}

/** A program that was run for the user ended like this, and has said why itself. */
export class CommandEnded extends Error {
  readonly status: number;

  constructor(status: number) {
    super(`the command ended with ${status}`);
    this.status = status;
  }
}

/** An argument is not acceptable. */
export function badArgument(message: string, cause?: unknown): CliError {
  return new CliError(message, ExitCode.BAD_ARGUMENT, cause === undefined ? {} : { cause });
}

/** Exit status for anything that was thrown. */
export function exitCodeOf(thrown: unknown): ExitCode {
  if (thrown instanceof CliError) return thrown.exitCode;
  const isSetting =
    thrown instanceof ConfigurationError || thrown instanceof ConfigurationFileError;
  return isSetting ? ExitCode.BAD_ARGUMENT : ExitCode.FAILURE;
}

/** One line for anything that was thrown. What others wrote into it cannot steer the terminal. */
export function lineOf(thrown: unknown): string {
  return printable(
    messageOf(thrown)
      .trim()
      .replace(/\s*\r?\n\s*/g, '; '),
  );
}

/** What a failed file operation means, without the path that the message names already. */
export function reasonOf(error: unknown): string {
  const reasons: Readonly<Record<string, string>> = {
    ENOENT: 'no such file',
    EACCES: 'permission denied',
    EISDIR: 'is a directory',
  };
  return reasons[systemCodeOf(error) ?? ''] ?? messageOf(error);
}
