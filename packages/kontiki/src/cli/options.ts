import { type Command, InvalidArgumentError as InvalidOption, Option } from 'commander';
import { messageOf } from '../common/errors.js';
import { LOG_LEVELS, type LogLevel } from '../common/logger.js';
import type { RaftPeer } from '../protocol/peer.js';
import { parsePeers } from '../protocol/peer-syntax.js';
import { groupIdOf } from '../runtime/group-name.js';
import { createConsoleLogger, type LevelledLogger } from '../runtime/node-logger.js';
import type { ConsoleIo } from './console-io.js';
import { MEMBER_FORM, PEER_FORM, parseMembers } from './members.js';
import { TLS_FILE_OPTIONS, type TlsFiles, variableOf } from './tls-files.js';

export { reasonOf } from './cli-error.js';
export { tlsOf } from './tls-files.js';

/** Options that servers and clients share, as they were typed. */
export interface CommonOptions extends TlsFiles {
  readonly peers: readonly RaftPeer[];
  readonly conf?: readonly string[];
  readonly define: readonly (readonly [string, string])[];
  readonly logLevel: LogLevel;
}

/** Wraps an option parser. Commander prefixes its error with the option and the given text. */
export function parsedBy<T>(parse: (text: string) => T): (text: string) => T {
  return (text) => {
    try {
      return parse(text);
    } catch (error) {
      throw new InvalidOption(messageOf(error));
    }
  };
}

/** A whole number of at least `min`. */
export function integerFrom(min: number): (text: string) => number {
  return (text) => {
    const value = /^\d+$/.test(text) ? Number(text) : Number.NaN;
    if (!Number.isSafeInteger(value) || value < min) {
      throw new InvalidOption(`It must be a whole number of at least ${min}.`);
    }
    return value;
  };
}

/** The longest delay that Node's timers support. */
const SECONDS_MAX = Math.floor((2 ** 31 - 1) / 1000);

/** Whole seconds that a timer can wait. */
export function secondsFrom(min: number): (text: string) => number {
  const parse = integerFrom(min);
  return (text) => {
    const seconds = parse(text);
    if (seconds <= SECONDS_MAX) return seconds;
    throw new InvalidOption(`It must be at most ${SECONDS_MAX}.`);
  };
}

/** Collects a repeatable option. */
export function collect<T>(parse: (text: string) => T): (text: string, previous?: T[]) => T[] {
  return (text, previous = []) => [...previous, parse(text)];
}

function parseDefinition(text: string): readonly [string, string] {
  const at = text.indexOf('=');
  if (at < 1) throw new InvalidOption('It must have the form key=value.');
  return [text.slice(0, at).trim(), text.slice(at + 1)];
}

export const parseGroupId = parsedBy(groupIdOf);

/** A server needs the ids of its peers. */
const SERVER_PEERS = [PEER_FORM, parsePeers] as const;
/** A client can discover the ids. */
const CLIENT_PEERS = [MEMBER_FORM, parseMembers] as const;

/** Adds the options that servers and clients share. */
export function addCommonOptions(command: Command, kind: 'server' | 'client'): Command {
  const [form, parse] = kind === 'server' ? SERVER_PEERS : CLIENT_PEERS;
  command.addOption(
    new Option('-r, --peers <list>', `the members, separated by commas: ${form}`)
      .argParser(parsedBy(parse))
      .env('KONTIKI_PEERS')
      .makeOptionMandatory(),
  );
  for (const [, flag, help] of TLS_FILE_OPTIONS) {
    command.addOption(new Option(`${flag} <file>`, help).env(variableOf(flag)));
  }
  return addConfigurationOptions(command).addOption(
    new Option('--log-level <level>', 'lowest level that is logged, on stderr')
      .choices([...LOG_LEVELS])
      .default(kind === 'server' ? 'info' : 'error'),
  );
}

/** Adds `--conf` and `-D`. */
export function addConfigurationOptions(command: Command): Command {
  return command
    .option(
      '--conf <file>',
      'configuration file: Java properties or Hadoop XML; repeatable',
      collect((file) => file),
    )
    .addOption(
      new Option('-D, --define <key=value>', 'override a setting; repeatable')
        .argParser(collect(parseDefinition))
        .default([], 'none'),
    );
}

export function loggerOf(options: CommonOptions, io: ConsoleIo): LevelledLogger {
  return createConsoleLogger({ level: options.logLevel, stream: io.err });
}
