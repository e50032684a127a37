import { KontikiError, messageOf } from '../common/errors.js';
import { printable } from '../common/printable.js';
import { ConfigurationError, ConfigurationFileError } from '../config/errors.js';
import { systemCodeOf } from '../runtime/vfs/errors.js';

/** Exit status of the command. */
export const ExitCode = { OK: 0, FAILURE: 1, BAD_ARGUMENT: 2 } as const;
export type ExitCode = (typeof ExitCode)[keyof typeof ExitCode];

/**
 * The `kontiki` command failed.
 *
 * What to do: see the one-line message that it prints.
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

/** A child command exited with this status, and has printed its own error. */
export class CommandEnded extends Error {
  readonly status: number;

  constructor(status: number) {
    super(`the command ended with ${status}`);
    this.status = status;
  }
}

/** The error for an invalid argument. */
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

/** Formats a thrown value as one line, with control characters escaped. */
export function lineOf(thrown: unknown): string {
  return printable(
    messageOf(thrown)
      .trim()
      .replace(/\s*\r?\n\s*/g, '; '),
  );
}

/** The reason why a file operation failed, without the path, which the caller's message has. */
export function reasonOf(error: unknown): string {
  const reasons: Readonly<Record<string, string>> = {
    ENOENT: 'no such file',
    EACCES: 'permission denied',
    EISDIR: 'is a directory',
  };
  return reasons[systemCodeOf(error) ?? ''] ?? messageOf(error);
}
