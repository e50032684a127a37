import { messageOf } from '../../common/errors.js';
import { escaped, printable } from '../../common/printable.js';
import { wireMessageOf } from '../../protocol/exceptions.js';
import { adminAddressOf } from '../../protocol/peer.js';
import { TlsConfigurationError } from '../../rpc/tls/errors.js';
import { lineOf } from '../cli-error.js';
import type { ConsoleIo } from '../console-io.js';
import { parseMembers } from '../members.js';
import { ELECTION } from './commands/election.js';
import { GROUP } from './commands/group.js';
import { LOCAL } from './commands/local.js';
import { PEER } from './commands/peer.js';
import { SNAPSHOT } from './commands/snapshot.js';
import { takeGenericOptions } from './generic-options.js';
import {
  type ParentCommand,
  SESSION_OPTIONS,
  type ShellCommand,
  type ShellContext,
  ShellResult,
} from './shell-command.js';
import { parseShellOptions } from './shell-options.js';
import { ShellSession } from './shell-session.js';

const PARENTS: readonly ParentCommand[] = [ELECTION, GROUP, LOCAL, PEER, SNAPSHOT];
const USAGE_WIDTH = 60;

function usage(): string {
  const lines = PARENTS.map(({ name, commands }) => {
    const line = `\t [${[name, ...commands.map((command) => `[${command.name}]`)].join(' ')}]`;
    return `${line.padEnd(USAGE_WIDTH)}\n`;
  });
  return `Usage: ratis sh [generic options]\n${lines.join('')}`;
}

/** The usage of a parent is the list of its commands. */
function parentUsage({ name, commands }: ParentCommand): string {
  return [name, ...commands.map((command) => `[${command.name}]`)].join(' ');
}

function refuse(
  io: ConsoleIo,
  reason: string,
  command: { readonly usage: string; readonly description: string },
): ShellResult {
  io.out.write(`${printable(reason)}\nUsage: ${command.usage}\n${command.description}\n`);
  return ShellResult.FAILURE;
}

function refuseParent(io: ConsoleIo, reason: string, parent: ParentCommand): ShellResult {
  const { description } = parent;
  return refuse(io, reason, { usage: parentUsage(parent), description });
}

/** The addresses of `KONTIKI_PEERS`, which all other commands take, too. */
function peersOfEnvironment(): string | undefined {
  const text = process.env['KONTIKI_PEERS'] ?? '';
  return text === '' ? undefined : parseMembers(text).map(adminAddressOf).join(',');
}

async function runCommand(
  context: ShellContext,
  command: ShellCommand,
  words: readonly string[],
): Promise<ShellResult> {
  const isLocal = 'isLocal' in command;
  const peers = isLocal || words.includes('-peers') ? undefined : peersOfEnvironment();
  const options = isLocal ? command.options : [...SESSION_OPTIONS, ...command.options];
  let args: ReturnType<typeof parseShellOptions>;
  try {
    args = parseShellOptions(options, peers === undefined ? words : [...words, '-peers', peers]);
  } catch (error) {
    const reason = `Failed to parse args for ${command.name}: ${messageOf(error)}`;
    return refuse(context.io, reason, command);
  }
  if (isLocal) return command.run(context.io, args);
  await using session = await ShellSession.open(context, args, command.isForLeader);
  return await command.run(session, args);
}

async function runWords(context: ShellContext, words: readonly string[]): Promise<ShellResult> {
  const { io } = context;
  const [parentName, name, ...rest] = words;
  const parent = PARENTS.find((candidate) => candidate.name === parentName);
  if (parent === undefined) {
    if (parentName !== undefined) io.err.write(escaped`${parentName} is an unknown command.\n`);
    io.out.write(usage());
    return ShellResult.FAILURE;
  }
  if (name === undefined) return refuseParent(io, 'No sub-command is specified', parent);
  const command = parent.commands.find((candidate) => candidate.name === name);
  if (command === undefined) return refuseParent(io, `Unknown sub-command: ${name}`, parent);
  try {
    return await runCommand(context, command, rest);
  } catch (error) {
    // A local file problem, unlike the errors that Ratis' shell prints here.
    if (error instanceof TlsConfigurationError) throw error;
    io.out.write(escaped`${wireMessageOf(error)}\n`);
    return ShellResult.FAILURE;
  }
}

/**
 * Runs the arguments of `kontiki sh` as Ratis' shell does: same commands, options, output and exit
 * status (spec: shell 1-3). Returns the exit status.
 */
export async function runShell(words: readonly string[], io: ConsoleIo): Promise<number> {
  let result: ShellResult;
  try {
    const { rest, generic } = takeGenericOptions(words);
    // The first word left is `sh`.
    result = await runWords({ io, generic }, rest.slice(1));
  } catch (error) {
    io.err.write(`kontiki sh: ${lineOf(error)}\n`);
    result = ShellResult.FAILURE;
  }
  return result & 0xff;
}
