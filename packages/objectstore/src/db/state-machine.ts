import {
  DurableStateMachine,
  type Logger,
  type RaftStorage,
  type RoleInfo,
  type Runtime,
  type StateMachineServer,
  type TermIndex,
  type TransactionContext,
} from 'kontiki';
import { PREVIEW } from 'kontiki/internal';
import { messageOf, StoreError } from '../model/errors.js';
import { decodeJson } from '../rpc/control/control-protocol.js';
import { type CopyPage, writeCopy } from './copy.js';
import { Database, type DatabaseOptions } from './database.js';
import type { ServiceDefinition } from './definition.js';
import type { DatabaseStorage } from './engine/types.js';
import {
  type AnyCommand,
  type CommandResult,
  execute,
  findMethod,
  type LoggedCommand,
  prefetch,
  RESULTS,
} from './executor.js';
import { numberKey } from './keys.js';
import { isKnownLevel } from './levels.js';
import { type LogStart, logStartOf } from './log-start.js';
import { APPLIED, PERIOD } from './positions.js';
import { refuseIfMarked } from './rebuild.js';
import { corruption, type DatabaseError, isCorrupt } from './records.js';
import { type Submission, SubmittedCommands } from './submitted-commands.js';

/**
 * Shows the simulator each command that a member is about to apply. The function that it returns
 * gets the reply, before the next command is applied.
 */
export type CommandObserver = (
  service: string,
  command: LoggedCommand,
  database: Database,
) => ((reply: CommandResult) => void) | undefined;

export interface DatabaseStateMachineOptions {
  readonly definition: ServiceDefinition<object, object>;
  readonly directory: string;
  readonly storage: DatabaseStorage;
  readonly runtime: Runtime & { readonly observeCommand?: CommandObserver };
  readonly logger: Logger;
  readonly stamps?: DatabaseOptions['stamps'];
  /** Starts a copy of the leader's database, and returns the function that fetches its pages. */
  startCopy(leaderRaftAddress: string): Promise<() => Promise<CopyPage>>;
  /** Replaces the database, which was found corrupt at the start, or rejects. */
  rebuild(cause: DatabaseError, storage: RaftStorage, logStart: LogStart): Promise<void>;
  beforeCommand(index: number, timeMs: number): void;
  onLeadership(isLeader: boolean): void;
  onFailure(error: Error): void;
}

const NOTHING = new Uint8Array(0);

/** Keeps a service's state in a database. Members copy it row by row, through the control port. */
export class DatabaseStateMachine extends DurableStateMachine {
  readonly #options: DatabaseStateMachineOptions;
  readonly submitted = new SubmittedCommands();
  #database: Database | undefined;
  /** Set during the start, when a corrupt database can be rebuilt. */
  #starting: RaftStorage | undefined;
  #failure: Error | undefined;
  /** `lastAppliedTermIndex` names a command whose changes are not in the database yet. */
  #isApplying = false;
  #isLeader = false;

  constructor(options: DatabaseStateMachineOptions) {
    super({ logger: options.logger, fs: options.storage.fileSystem, directory: options.directory });
    this.#options = options;
  }

  /** Another object after a copy was installed. */
  get database(): Database {
    if (this.#database !== undefined) return this.#database;
    throw new StoreError('Unavailable', 'the database is being opened or replaced');
  }

  /** Undefined while the database is being opened or replaced. */
  get state(): { readonly database: Database; readonly appliedIndex: number } | undefined {
    const database = this.#failure === undefined ? this.#database : undefined;
    if (database === undefined) return undefined;
    const appliedIndex = this.lastAppliedTermIndex.index - Number(this.#isApplying);
    return { database, appliedIndex };
  }

  override async initialize(server: StateMachineServer, storage: RaftStorage): Promise<void> {
    this.#starting = storage;
    await super.initialize(server, storage);
    this.#starting = undefined;
  }

  protected async openState(directory: string): Promise<TermIndex | undefined> {
    const storage = this.#starting;
    if (storage === undefined)
      return this.#open((this.getLatestSnapshot()?.termIndex.index ?? -1) + 1);
    const logStart = await logStartOf(this.fs, storage);
    try {
      await refuseIfMarked(this.fs, directory);
      return await this.#open(logStart.index);
    } catch (error) {
      if (!isCorrupt(error)) throw error;
      await this.#options.rebuild(error, storage, logStart);
      return await this.#open(logStart.index);
    }
  }

  protected async closeState(): Promise<void> {
    const database = this.#database;
    this.#database = undefined;
    await database?.close();
  }

  /** Only the service logs commands, since it has checked them: not a Raft client. */
  override startTransaction(context: TransactionContext): void {
    const { clientRequest } = context;
    context.stateMachineContext = clientRequest && this.submitted.find(clientRequest.message);
    if (context.stateMachineContext !== undefined) return;
    context.exception = new StoreError('NotSupported', "send commands to the node's control port");
  }

  /** The reply goes into the `Submission`, since only the member that has one is waited for. */
  async applyTransaction(context: TransactionContext): Promise<Uint8Array> {
    if (this.#failure !== undefined) throw this.#failure;
    this.#isApplying = true;
    try {
      await this.database.capacity();
      await this.#apply(context);
      this.#isApplying = false;
      return NOTHING;
    } catch (error) {
      return this.#fail(error);
    }
  }

  /** A leader has prefetched before it logged. */
  [PREVIEW](logData: Uint8Array): void {
    const database = this.#database;
    if (this.#isLeader || database === undefined) return;
    try {
      const logged = decodeJson(logData) as LoggedCommand;
      void prefetch(database, this.#commandOf(logged), logged);
    } catch (error) {
      // Its apply fails in the same way, if it is ever committed.
      this.logger.log('debug', `an entry is not prefetched: ${messageOf(error)}`);
    }
  }

  /** A read is only a barrier: the service then reads the database itself. */
  query(): Uint8Array {
    if (this.#failure !== undefined) throw this.#failure;
    return NOTHING;
  }

  protected async flushState(position: TermIndex, captured: () => void): Promise<void> {
    if (this.#failure !== undefined) throw this.#failure;
    const { database } = this;
    database.write((tx) => tx.put(APPLIED, '', position));
    const period = database.get(PERIOD, '')?.number ?? 0;
    captured();
    await database.flush();
    if (period > 1) await database.discardBelow(RESULTS, numberKey(period - 1));
  }

  /**
   * The database, for a copy. Its position includes the entries that are no commands, unless a
   * command is being applied: that stores its own position together with its changes.
   */
  upToDate(): Database {
    if (this.#failure !== undefined) throw this.#failure;
    const { database, lastAppliedTermIndex: position } = this;
    if (!this.#isApplying && position.index > (database.get(APPLIED, '')?.index ?? -1)) {
      database.write((tx) => tx.put(APPLIED, '', position));
    }
    return database;
  }

  async notifyInstallSnapshotFromLeader(role: RoleInfo): Promise<TermIndex | undefined> {
    const leader = role.followerInfo?.leader.peer;
    if (leader === undefined) return undefined;
    const nextPage = await this.#options.startCopy(leader.address);
    return this.fetchCopy((incoming) => writeCopy(this.#options.storage, incoming, nextPage));
  }

  notifyLeaderReady(): void {
    this.#isLeader = true;
    this.#options.onLeadership(true);
  }

  notifyNotLeader(): void {
    this.#isLeader = false;
    this.#options.onLeadership(false);
  }

  notifyLogFailed(cause: Error): void {
    this.#options.onFailure(cause);
  }

  #commandOf(logged: LoggedCommand): AnyCommand {
    const { commands, name } = this.#options.definition;
    const command = findMethod<AnyCommand>(commands, logged.method);
    if (!isKnownLevel(logged.version) || command === undefined) {
      throw new StoreError(
        'UnsupportedFormat',
        `the ${name} log has the command ${logged.method} of version ${logged.version}, which ` +
          'this release does not know. Upgrade this node',
      );
    }
    return command;
  }

  async #apply(context: TransactionContext): Promise<void> {
    const { definition, runtime } = this.#options;
    const submission = context.stateMachineContext as Submission | undefined;
    const logged = submission?.logged ?? (decodeJson(context.logData) as LoggedCommand);
    const command = this.#commandOf(logged);
    const { term, index } = context.logEntry as TermIndex;
    this.#options.beforeCommand(index, logged.timeMs);
    const observe = runtime.observeCommand?.(definition.name, logged, this.database);
    const reply = await execute(this.database, command, logged, { term, index });
    observe?.(reply);
    if (submission !== undefined) submission.reply = reply;
  }

  /** The service reads the database past Raft, and must not do so after a failed apply. */
  #fail(error: unknown): never {
    if (this.#failure === undefined) {
      this.#failure = error instanceof Error ? error : new Error(String(error));
      this.#options.onFailure(this.#failure);
    }
    throw this.#failure;
  }

  /** The database must have the entries before `logStart`, since the log cannot replay them. */
  async #open(logStart: number): Promise<TermIndex | undefined> {
    const { directory, definition, storage, runtime, stamps } = this.#options;
    let isOpen = false;
    const database = await Database.open({
      directory,
      storage,
      runtime,
      stamps,
      format: { name: definition.name, version: definition.formatVersion },
      resident: definition.resident,
      mustExist: logStart > 0 ? 'the start of its Raft log has been purged' : undefined,
      onFailure: (error) => (isOpen ? this.#options.onFailure(error) : undefined),
    });
    let position: TermIndex | undefined;
    try {
      position = database.get(APPLIED, '');
      if ((position?.index ?? -1) + 1 < logStart) {
        throw corruption(directory, `it is older than its Raft log, which starts at ${logStart}`);
      }
    } catch (error) {
      await database.close();
      throw error;
    }
    isOpen = true;
    this.#database = database;
    return position;
  }
}
