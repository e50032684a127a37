import {
  BaseStateMachine,
  type Logger,
  type RaftStorage,
  type RoleInfo,
  type Runtime,
  type SnapshotInfo,
  type StateMachineServer,
  type TermIndex,
  type TransactionContext,
} from 'kontiki';
import { StoreError } from '../model/errors.js';
import { decodeJson, encodeJson } from '../rpc/control/control-protocol.js';
import { type CopyPage, installCopy, receiveCopy, recoverCopy } from './copy.js';
import { Database, type DatabaseOptions } from './database.js';
import type { ServiceDefinition } from './definition.js';
import type { DatabaseStorage } from './engine/types.js';
import {
  type AnyCommand,
  APPLIED,
  type CommandResult,
  execute,
  findMethod,
  type LoggedCommand,
  PERIOD,
  RESULTS,
} from './executor.js';
import { numberKey } from './keys.js';
import { isKnownLevel } from './levels.js';
import { type LogStart, logStartOf } from './log-start.js';
import { refuseIfMarked } from './rebuild.js';
import { corruption, type DatabaseError, isCorrupt } from './records.js';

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

function encodeResult(reply: CommandResult, observe: ReturnType<CommandObserver>): Uint8Array {
  observe?.(reply);
  return encodeJson(reply);
}

/**
 * Keeps a service's state in a database, together with the position of the last applied entry. A
 * snapshot is therefore a flush, and a restart replays only the entries after the last one.
 */
export class DatabaseStateMachine extends BaseStateMachine {
  readonly #options: DatabaseStateMachineOptions;
  /** The commands that this member submitted, by their bytes, which it need not parse again. */
  readonly submitted = new WeakSet<Uint8Array>();
  #database: Database | undefined;
  #snapshot: TermIndex | undefined;
  #copy: TermIndex | undefined;
  #failure: Error | undefined;
  /** `lastAppliedTermIndex` names a command whose changes are not in the database yet. */
  #isApplying = false;

  constructor(options: DatabaseStateMachineOptions) {
    super({ logger: options.logger, sequentialApplies: true });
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
    return database && { database, appliedIndex: this.lastAppliedTermIndex.index };
  }

  override async initialize(_server: StateMachineServer, storage: RaftStorage): Promise<void> {
    const { directory } = this.#options;
    const { fileSystem } = this.#options.storage;
    const logStart = await logStartOf(fileSystem, storage);
    await recoverCopy(fileSystem, directory);
    try {
      await refuseIfMarked(fileSystem, directory);
      await this.#open(logStart.index);
    } catch (error) {
      if (!isCorrupt(error)) throw error;
      await this.#options.rebuild(error, storage, logStart);
      await this.#open(logStart.index);
    }
  }

  override async reinitialize(): Promise<void> {
    const copy = this.#copy;
    this.#copy = undefined;
    if (copy === undefined || copy.index <= this.lastAppliedTermIndex.index) return;
    await this.close();
    await installCopy(this.#options.storage.fileSystem, this.#options.directory);
    await this.#open(copy.index + 1);
  }

  override async close(): Promise<void> {
    const database = this.#database;
    this.#database = undefined;
    await database?.close();
  }

  /** Only the service logs commands, since it has checked them: not a Raft client. */
  override startTransaction(context: TransactionContext): void {
    if (context.clientRequest !== undefined && this.submitted.has(context.clientRequest.message)) {
      return;
    }
    context.exception = new StoreError('NotSupported', "send commands to the node's control port");
  }

  applyTransaction(context: TransactionContext): Promise<Uint8Array> | Uint8Array {
    if (this.#failure !== undefined) throw this.#failure;
    try {
      const full = this.database.capacity();
      const reply =
        full === undefined ? this.#apply(context) : full.then(() => this.#apply(context));
      return reply instanceof Promise ? this.#finishApply(reply) : reply;
    } catch (error) {
      return this.#fail(error);
    }
  }

  /** A read is only a barrier: the service then reads the database itself. */
  query(): Uint8Array {
    if (this.#failure !== undefined) throw this.#failure;
    return NOTHING;
  }

  override async takeSnapshot(captured?: () => void): Promise<number> {
    if (this.#failure !== undefined) throw this.#failure;
    const { database, lastAppliedTermIndex: position } = this;
    if (position.index < 0) return -1;
    database.write((tx) => tx.put(APPLIED, '', position));
    const period = database.get(PERIOD, '')?.number ?? 0;
    captured?.();
    await database.flush();
    this.#snapshot = position;
    if (period > 1) await database.discardBelow(RESULTS, numberKey(period - 1));
    return position.index;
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

  override getLatestSnapshot(): SnapshotInfo | undefined {
    return this.#snapshot === undefined ? undefined : { termIndex: this.#snapshot, files: [] };
  }

  async notifyInstallSnapshotFromLeader(role: RoleInfo): Promise<TermIndex | undefined> {
    const leader = role.followerInfo?.leader.peer;
    if (leader === undefined) return undefined;
    this.#copy = undefined;
    const nextPage = await this.#options.startCopy(leader.address);
    this.#copy = await receiveCopy(this.#options.storage, this.#options.directory, nextPage);
    return this.#copy;
  }

  notifyLeaderReady(): void {
    this.#options.onLeadership(true);
  }

  notifyNotLeader(): void {
    this.#options.onLeadership(false);
  }

  notifyLogFailed(cause: Error): void {
    this.#options.onFailure(cause);
  }

  #apply({ logEntry, logData }: TransactionContext): Promise<Uint8Array> | Uint8Array {
    const { commands, name } = this.#options.definition;
    const logged = decodeJson(logData) as LoggedCommand;
    const command = findMethod<AnyCommand>(commands, logged.method);
    if (logEntry === undefined || !isKnownLevel(logged.version) || command === undefined) {
      throw new StoreError(
        'UnsupportedFormat',
        `the ${name} log has the command ${logged.method} of version ${logged.version}, which ` +
          'this release does not know. Upgrade this node',
      );
    }
    const position = { term: logEntry.term, index: logEntry.index };
    this.#options.beforeCommand(position.index, logged.timeMs);
    const observe = this.#options.runtime.observeCommand?.(name, logged, this.database);
    const reply = execute(this.database, command, logged, position);
    if (reply instanceof Promise) return reply.then((one) => encodeResult(one, observe));
    return encodeResult(reply, observe);
  }

  #finishApply(reply: Promise<Uint8Array>): Promise<Uint8Array> {
    this.#isApplying = true;
    return reply.then(
      (bytes) => {
        this.#isApplying = false;
        return bytes;
      },
      (error) => this.#fail(error),
    );
  }

  /** Raft counts a rejected apply as applied, so nothing may be applied or read after it. */
  #fail(error: unknown): never {
    if (this.#failure === undefined) {
      this.#failure = error instanceof Error ? error : new Error(String(error));
      this.#options.onFailure(this.#failure);
    }
    throw this.#failure;
  }

  /** The database must have the entries before `logStart`, since the log cannot replay them. */
  async #open(logStart: number): Promise<void> {
    const { directory, definition, storage, runtime, stamps } = this.#options;
    let isOpen = false;
    const database = await Database.open({
      directory,
      storage,
      runtime,
      stamps,
      format: { name: definition.name, version: definition.formatVersion },
      mustExist: logStart > 0 ? 'the start of its Raft log has been purged' : undefined,
      onFailure: (error) => (isOpen ? this.#options.onFailure(error) : undefined),
    });
    try {
      this.#snapshot = database.get(APPLIED, '');
      if ((this.#snapshot?.index ?? -1) + 1 < logStart) {
        throw corruption(directory, `it is older than its Raft log, which starts at ${logStart}`);
      }
    } catch (error) {
      await database.close();
      throw error;
    }
    isOpen = true;
    this.#database = database;
    if (this.#snapshot !== undefined) this.setLastAppliedTermIndex(this.#snapshot);
  }
}
