import type { ArgsOf, ResultOf } from '../rpc/control/service.js';
import type { Reader, ResidentTable, Savepoints, Transaction } from './types.js';

export interface CommandContext<Prepared> {
  /** The cluster's time when the leader logged the command. It may go backwards. */
  readonly timeMs: number;
  /** The level of the rules that this entry is applied by; see `levels.ts`. */
  readonly level: number;
  /** The index of the log entry. */
  readonly index: number;
  /** The result of `prepare`. */
  readonly prepared: Prepared;
}

export interface Command<Args, Result, Prepared = undefined> {
  /** The level that brought it. Until the group has that level, a call fails as `NotSupported`. */
  readonly since?: number | ((args: Args) => number);
  /** Checks arguments from the network before they are logged. Throws `InvalidArgument`. */
  parse(args: unknown): Args;
  /** Runs on the leader, and returns what is logged in place of arguments that hold a secret. */
  conceal?(args: Args, rows: Pick<Reader, 'get'>): Args;
  /** Runs on the leader before logging, for what is not deterministic. Returns a JSON value. */
  prepare?(args: Args): Prepared | Promise<Prepared>;
  /** Loads rows that `apply` will read, so that the commands after it need not wait for those. */
  prefetch?(reader: Reader, args: Args): Promise<unknown>;
  /**
   * Runs on every member, one command at a time, and must be deterministic. A StoreError is the
   * command's result and discards its changes. Any other error stops this member.
   */
  apply(
    tx: Transaction & Savepoints,
    args: Args,
    context: CommandContext<Prepared>,
  ): Result | Promise<Result>;
  /** Runs after `apply` threw a StoreError, in a transaction that is kept. */
  onRefusal?(
    tx: Transaction & Savepoints,
    args: Args,
    context: CommandContext<Prepared>,
  ): void | Promise<void>;
}

export interface Query<Args, Result> {
  parse(args: unknown): Args;
  run(reader: Reader, args: Args): Result | Promise<Result>;
}

export type Commands<Api> = {
  // biome-ignore lint/suspicious/noExplicitAny: each command has its own type of prepared value
  readonly [Name in keyof Api]: Command<ArgsOf<Api, Name>, ResultOf<Api, Name>, any>;
};

export type Queries<Api> = {
  readonly [Name in keyof Api]: Query<ArgsOf<Api, Name>, ResultOf<Api, Name>>;
};

/** A replicated service whose state is a database. */
export interface ServiceDefinition<CommandApi, QueryApi> {
  readonly name: 'om' | 'scm';
  /** Of the rows. A database of another version is refused. */
  readonly formatVersion: number;
  readonly resident?: readonly ResidentTable<unknown>[];
  readonly commands: Commands<CommandApi>;
  readonly queries: Queries<QueryApi>;
}
