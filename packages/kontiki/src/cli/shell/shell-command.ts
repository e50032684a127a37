import type { ConsoleIo } from '../console-io.js';
import type { GenericOptions } from './generic-options.js';
import type { ShellArguments, ShellOption } from './shell-options.js';
import type { ShellSession } from './shell-session.js';

/** Results of the shell; the exit status of the process is their value modulo 256. */
export const ShellResult = { OK: 0, FAILURE: -1, NO_SUCH_PEER: -2 } as const;
export type ShellResult = (typeof ShellResult)[keyof typeof ShellResult];

interface CommandText {
  readonly name: string;
  readonly usage: string;
  readonly description: string;
  readonly options: readonly ShellOption[];
}

/**
 * A command that contacts the servers, after the session has resolved the group (spec: shell 2.4).
 */
export interface RemoteCommand extends CommandText {
  /** Needs the leader's group info: other servers may be stale, or no longer members. */
  readonly isForLeader?: boolean;
  run(session: ShellSession, args: ShellArguments): Promise<ShellResult>;
}

/** A command that contacts no server. */
export interface LocalCommand extends CommandText {
  readonly isLocal: true;
  run(io: ConsoleIo, args: ShellArguments): Promise<ShellResult>;
}

export type ShellCommand = RemoteCommand | LocalCommand;

export interface ParentCommand {
  readonly name: string;
  readonly description: string;
  readonly commands: readonly ShellCommand[];
}

/** The context of a shell run, apart from the command's own arguments. */
export interface ShellContext {
  readonly io: ConsoleIo;
  readonly generic: GenericOptions;
}

/** `-peers` and `-groupid`, which all commands but the local ones take. */
export const SESSION_OPTIONS: readonly ShellOption[] = [
  { name: 'peers', description: 'Peer addresses seperated by comma', required: true },
  { name: 'groupid', description: 'Raft group id' },
];

const PEERS_USAGE =
  '-peers <PEER0_HOST:PEER0_PORT,PEER1_HOST:PEER1_PORT,PEER2_HOST:PEER2_PORT>' +
  ' [-groupid <RAFT_GROUP_ID>]';

/** The usage line of a command: words before and after the common options. */
export function usageOf(name: string, before: string, after: string): string {
  return [name, before, PEERS_USAGE, after].filter((part) => part !== '').join(' ');
}
