import { InvalidArgumentError, toError } from '../common/errors.js';
import type { Timer } from '../common/runtime.js';
import type { TermIndex } from '../protocol/term-index.js';
import type { StateMachineServer } from '../statemachine/types.js';
import type { StateAccess, TypedState } from '../typed/interpreter.js';
import type { Handler, Program } from '../typed/program.js';
import type { Driver, Statement } from './driver.js';
import { missingColumnsText } from './missing-columns.js';
import { openTables, WRITE_HEADER } from './own-tables.js';
import { limitRowids } from './rowid-limit.js';
import { initialSession, Session } from './session.js';
import { StoredReplies } from './stored-replies.js';

/** The commands of this time share a transaction, which writes each page once. */
const COMMIT_MS = 100;
const REPLIES_MS = 60_000;

export interface SqliteStateOptions {
  readonly driver: Driver;
  readonly path: string;
  readonly server: Pick<StateMachineServer, 'retryCacheExpiryMs' | 'runtime'>;
  onCommit(): void;
  onFailure(error: Error): void;
}

/**
 * The open database of a typed state machine. A transaction holds whole commands, their replies and
 * the position of the last one. No reply waits for its commit: after a crash, the Raft log has the
 * commands that are missing.
 */
export class SqliteState implements TypedState {
  version: number;
  nowMs: number;
  position: TermIndex;
  readonly session: Session;
  readonly replies: StoredReplies;
  readonly #options: SqliteStateOptions;
  readonly #writeHeader: Statement;
  /** Set while a transaction is open. */
  #commitTimer: Timer | undefined;

  constructor(options: SqliteStateOptions) {
    const { driver, path, server } = options;
    this.#options = options;
    this.session = new Session(driver, path);
    const { connection } = this.session;
    try {
      const { version, nowMs, position } = openTables(connection, path);
      [this.version, this.nowMs, this.position] = [version, nowMs, position];
      limitRowids(connection);
      this.#writeHeader = connection.prepare(WRITE_HEADER);
      this.replies = new StoredReplies(
        connection,
        server.runtime.clock,
        server.retryCacheExpiryMs ?? REPLIES_MS,
      );
    } catch (error) {
      this.session.close();
      throw error;
    }
  }

  create({ initial }: Program): void {
    this.session.change('initial', [initial], true);
  }

  migrate(steps: readonly ((state: unknown) => unknown)[], isTrial: boolean, to: Program): void {
    const requireColumns = (): void => {
      const missing = missingColumnsText(this.session.connection, this.#options.driver, to);
      if (missing !== undefined) throw new InvalidArgumentError(`afterwards ${missing}`);
    };
    this.advanceTo(this.position);
    this.session.change('migrate', isTrial ? [...steps, requireColumns] : steps, !isTrial);
  }

  access(program: Program, kind: Handler['kind']): StateAccess {
    if (this.version > 0) return this.session.begin(kind);
    const empty = initialSession(this.#options.driver, program);
    return { ...empty.begin(kind), end: () => empty.close() };
  }

  /** Opens a transaction if there is none. The entry at `position` must be applied at once. */
  advanceTo({ term, index }: TermIndex): void {
    this.position = { term, index };
    if (this.#commitTimer !== undefined) return;
    this.session.must(() => this.session.connection.exec('BEGIN IMMEDIATE'));
    this.#commitTimer = this.#options.server.runtime.timers.schedule(COMMIT_MS, () => {
      try {
        this.commit();
      } catch (error) {
        this.#options.onFailure(toError(error));
      }
    });
  }

  /** Makes all commands so far visible to other connections. It does not fsync. */
  commit(): void {
    this.session.must(() => {
      if (this.#commitTimer === undefined) return;
      this.#commitTimer.cancel();
      this.#commitTimer = undefined;
      const { connection } = this.session;
      if (!connection.isInTransaction) throw new Error('SQLite has rolled back applied commands');
      this.replies.beforeCommit();
      this.#writeHeader.run(this.position.term, this.position.index, this.version, this.nowMs);
      connection.exec('COMMIT');
      this.#options.onCommit();
    });
  }

  /** After a failure, the open transaction is rolled back. */
  close(): void {
    try {
      if (this.session.failure === undefined) this.commit();
    } finally {
      this.#commitTimer?.cancel();
      this.session.close();
    }
  }
}
