import { InvalidArgumentError, toError } from '../common/errors.js';
import type { Timer } from '../common/runtime.js';
import type { TermIndex } from '../protocol/term-index.js';
import type { StateMachineServer } from '../statemachine/types.js';
import type { StateAccess, TypedState } from '../typed/interpreter.js';
import type { Handler, Program } from '../typed/program.js';
import type { Driver, Statement } from './driver.js';
import type { Rules } from './entry-rules.js';
import type { GroupSpace } from './group-space.js';
import { openTables, WRITE_HEADER } from './own-tables.js';
import { Pages } from './pages.js';
import { schemaGapsOf } from './schema-gaps.js';
import { initialSession, Session } from './session.js';
import { StoredReplies } from './stored-replies.js';
import { Trials } from './trial.js';
import { NO_WRITE_LIMITS } from './write-meter.js';

/** The commands of this time share a transaction, which writes each page once. */
const COMMIT_MS = 100;
const REPLIES_MS = 60_000;

export interface SqliteStateOptions {
  readonly driver: Driver;
  readonly path: string;
  readonly server: Pick<StateMachineServer, 'electionTimeoutMs' | 'retryCacheExpiryMs' | 'runtime'>;
  /** The rules that all members can follow now. */
  commonRules(): Rules;
  readonly group: Pick<GroupSpace, 'refusal' | 'reserve' | 'roomBytes'>;
  /** Whether pages may be moved now, which adds to the write-ahead log. */
  mayShrink(): boolean;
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
  committedIndex: number;
  readonly session: Session;
  readonly replies: StoredReplies;
  readonly pages: Pages;
  readonly trials: Trials;
  readonly #options: SqliteStateOptions;
  readonly #writeHeader: Statement;
  /** Set while a transaction is open. */
  #commitTimer: Timer | undefined;
  /** The last entry that is applied completely. */
  #settled: TermIndex;
  #hasForeignKeys = true;

  constructor(options: SqliteStateOptions) {
    const { driver, path, server } = options;
    this.#options = options;
    this.session = new Session(driver, path, server.electionTimeoutMs);
    const { connection } = this.session;
    try {
      const { version, nowMs, position } = openTables(connection, path);
      [this.version, this.nowMs, this.position] = [version, nowMs, position];
      this.#settled = position;
      this.committedIndex = position.index;
      this.session.adoptSchema();
      this.pages = new Pages(connection);
      this.trials = new Trials(this.session, this.pages, path);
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

  create(program: Program): void {
    this.session.change('initial', [program.initial], {
      program,
      turnOffForeignKeys: () => this.#setForeignKeys(false),
    });
  }

  migrate(steps: readonly ((state: unknown) => unknown)[], isTrial: boolean, to: Program): void {
    if (isTrial) this.#tryMigration(steps, to);
    else {
      this.session.change('migrate', steps, {
        program: to,
        // The trial has checked them, and an error now would stop every member.
        skipsCheck: true,
        turnOffForeignKeys: () => this.#setForeignKeys(false),
      });
    }
  }

  #tryMigration(steps: readonly ((state: unknown) => unknown)[], to: Program): void {
    const { session, trials } = this;
    const { commonRules, driver, group, server } = this.#options;
    const lastStep = (): void => {
      trials.noteSize();
      const missing = schemaGapsOf(session.connection, driver, to).columns;
      if (missing !== undefined) throw new InvalidArgumentError(`afterwards ${missing}`);
    };
    this.commit();
    session.useRules(commonRules(), Math.max(this.nowMs, server.runtime.clock.wallTimeMs()));
    const { roomBytes } = group;
    const options = { limits: NO_WRITE_LIMITS, growthBytes: roomBytes, isSampled: true };
    const { neededBytes } = trials.run(options, () =>
      session.change('migrate', [...steps, lastStep], {
        program: to,
        isTrial: true,
        turnOffForeignKeys: () => trials.turnOffForeignKeys(),
      }),
    );
    const what = `the migration to version ${to.version}`;
    if (neededBytes > roomBytes) throw group.refusal(what, 'delete rows, or enlarge the volume');
    group.reserve(this.position.index, neededBytes);
  }

  access(program: Program, kind: Handler['kind']): StateAccess {
    this.#setForeignKeys(true);
    if (this.version > 0) return this.session.begin(kind, program);
    const empty = initialSession(this.#options.driver, program);
    return { ...empty.begin(kind, program), end: () => empty.close() };
  }

  /** Opens a transaction if there is none. Apply the entry at once, and then call `endEntry`. */
  beginEntry({ term, index }: TermIndex): void {
    this.position = { term, index };
    this.#begin();
  }

  endEntry(): void {
    this.#settled = this.position;
    this.#setForeignKeys(true);
  }

  /** Moves to a position up to which nothing is left to apply, in an open transaction. */
  advanceTo(position: TermIndex): void {
    this.beginEntry(position);
    this.endEntry();
  }

  /**
   * SQLite changes this setting only between transactions. If that is between a migration and the
   * command of the same entry, the commit has the new version and the previous position. After a
   * crash the entry then runs again, without its migration.
   */
  #setForeignKeys(isOn: boolean): void {
    if (isOn === this.#hasForeignKeys) return;
    this.commit();
    this.session.must(() => this.session.connection.exec(`PRAGMA foreign_keys = ${isOn}`));
    this.#hasForeignKeys = isOn;
    this.#begin();
  }

  #begin(): void {
    if (this.#commitTimer !== undefined) return;
    this.session.must(() => this.session.connection.exec('BEGIN IMMEDIATE'));
    this.#commitTimer = this.#options.server.runtime.timers.schedule(COMMIT_MS, () => {
      try {
        if (this.#shouldShrink()) this.session.must(() => this.pages.release());
        this.commit();
        this.shrink();
      } catch (error) {
        this.#options.onFailure(toError(error));
      }
    });
  }

  /** Gives unused pages back in the background, a few with each commit. */
  shrink(): void {
    if (this.#shouldShrink()) this.#begin();
  }

  #shouldShrink(): boolean {
    return this.#options.mayShrink() && this.session.must(() => this.pages.hasSurplus);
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
      this.#writeHeader.run(this.#settled.term, this.#settled.index, this.version, this.nowMs);
      connection.exec('COMMIT');
      this.committedIndex = this.#settled.index;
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
