import { type Command, CommanderError } from 'commander';
import { CommandEnded, ExitCode, exitCodeOf, lineOf } from './cli-error.js';
import type { ConsoleIo } from './console-io.js';

/** The command path in the arguments, such as `kontiki server`. */
function commandPath(program: Command, args: readonly string[]): string {
  let command = program;
  let path = program.name();
  for (const arg of args) {
    const next = command.commands.find((candidate) => candidate.name() === arg);
    if (next === undefined) return path;
    command = next;
    path += ` ${next.name()}`;
  }
  return path;
}

/** The parser's error with a next step: a spelling suggestion, or a pointer to the help. */
function refusalOf({ message }: CommanderError, path: string): string {
  const reason = lineOf(message.replace(/^error: /, ''));
  const [, what, suggestion] = /^(.*?)[;,]? \(Did you mean (.*)\?\)$/.exec(reason) ?? [];
  if (what !== undefined) return `${what}; did you mean ${suggestion}?`;
  return `${reason}${reason.endsWith('.') ? ' See' : '; see'} \`${path} --help\``;
}

/** Prints in one line why a command failed, and returns its exit status. */
export function reportFailure(
  error: unknown,
  program: Command,
  args: readonly string[],
  io: ConsoleIo,
): number {
  if (error instanceof CommandEnded) return error.status;
  const path = commandPath(program, args);
  if (!(error instanceof CommanderError)) {
    io.err.write(`${path}: ${lineOf(error)}\n`);
    return exitCodeOf(error);
  }
  // Without a sub-command, the parser has already printed the help.
  if (error.code !== 'commander.help') io.err.write(`${path}: ${refusalOf(error, path)}\n`);
  return ExitCode.BAD_ARGUMENT;
}
