import { dirname } from 'node:path';
import { messageOf, toError } from '../common/errors.js';
import type { StateMachineBody } from '../proto/wire/types.js';
import { RaftIOException } from '../protocol/exceptions.js';
import type { TermIndex } from '../protocol/term-index.js';
import { DurableStateMachine } from '../statemachine/durable-state-machine.js';
import { REFUSED_CODE } from '../statemachine/refused-code.js';
import type { CodeInfo, TransactionContext } from '../statemachine/types.js';
import { StorageCorruptedError } from '../storage/errors.js';
import { joinPath } from '../storage/paths.js';
import { describeEntry, Interpreter } from '../typed/interpreter.js';
import { type Program, programAt } from '../typed/program.js';
import type { TypedMachineOptions } from '../typed/types.js';
import { Checkpoints } from './checkpoints.js';
import { type Driver, sqliteCodeOf } from './driver.js';
import { JobThread } from './job-thread.js';
import { DATABASE_FILE } from './own-tables.js';
import { initialSession } from './session.js';
import { SqliteState } from './state.js';

interface Opened {
  readonly path: string;
  readonly state: SqliteState;
  readonly checkpoints: Checkpoints;
}

function corruptionOf(thrown: unknown, path: string): StorageCorruptedError | undefined {
  const isCorrupt = /^SQLITE_(CORRUPT|NOTADB)$/.test(sqliteCodeOf(thrown) ?? '');
  return isCorrupt ? new StorageCorruptedError(path, undefined, messageOf(thrown)) : undefined;
}

/** Runs a definition whose state is in SQLite. */
export class SqliteStateMachine extends DurableStateMachine {
  readonly codeInfo: CodeInfo;
  readonly digestApi = {
    sizeBytes: 0,
    digest: (captured: () => void, signal: AbortSignal): Promise<string> =>
      this.#inThread(signal, async (thread) => {
        await thread.run('beginRead');
        captured();
        return thread.run('digest');
      }),
  };
  readonly #newest: Program;
  readonly #driver: Driver;
  readonly #interpreter: Interpreter;
  /** The threads of the copies and the digest that are running. */
  readonly #readers = new Set<JobThread>();
  #opened: Opened | undefined;

  constructor(program: Program, driver: Driver, { fileSystem, logger }: TypedMachineOptions) {
    super({ ...(fileSystem && { fs: fileSystem }), ...(logger && { logger }) });
    this.#newest = program;
    this.#driver = driver;
    this.#interpreter = new Interpreter(program, {
      logger: this.logger,
      state: () => this.#open.state,
      server: () => this.server,
      appliedIndex: () => this.#open.state.position.index,
    });
    this.codeInfo = this.#interpreter.codeInfo;
    this.durableApi.findReply = (clientId, callId) => {
      const state = this.#opened?.state;
      return state?.session.must(() => state.replies.find(clientId, callId));
    };
    // Fail now, not on every server at the first command.
    for (let one: Program | undefined = program; one !== undefined; one = one.previous)
      initialSession(driver, one).close();
  }

  get [REFUSED_CODE](): Error | undefined {
    return this.#opened?.state.session.refusal;
  }

  override startTransaction(context: TransactionContext): Promise<void> | void {
    return this.#unlessFailed(this.#interpreter.startTransaction(context));
  }

  applyTransaction(context: TransactionContext): Promise<Uint8Array> | Uint8Array {
    const { state, checkpoints } = this.#open;
    if (checkpoints.pause !== undefined)
      return checkpoints.pause.then(() => this.applyTransaction(context));
    return state.session.must(() => {
      const { logEntry = this.lastAppliedTermIndex, body } = context;
      state.advanceTo(logEntry);
      const message = this.#interpreter.applyTransaction(context);
      if (state.session.failure !== undefined) throw state.session.failure;
      if (body !== undefined)
        state.replies.add(body.clientId, body.callId, { logIndex: logEntry.index, message });
      return message;
    });
  }

  query(message: Uint8Array): Promise<Uint8Array> | Uint8Array {
    return this.#unlessFailed(this.#interpreter.query(message));
  }

  override toStateMachineLogEntryString({ logData }: StateMachineBody): string {
    return describeEntry(logData);
  }

  protected async openState(directory: string): Promise<TermIndex> {
    const path = joinPath(directory, DATABASE_FILE);
    const shared = { driver: this.#driver, path, onFailure: (error: Error) => this.#fail(error) };
    let state: SqliteState | undefined;
    const checkpoints = new Checkpoints({
      ...shared,
      isRead: () => this.#readers.size > 0,
      commit: () => state?.commit(),
    });
    try {
      state = new SqliteState({
        ...shared,
        server: this.server,
        onCommit: () => checkpoints.check(),
      });
      if (state.version > 0) programAt(this.#newest, state.version);
      this.digestApi.sizeBytes = (await this.fs.stat(path)).sizeBytes;
    } catch (error) {
      state?.close();
      throw corruptionOf(error, path) ?? error;
    }
    this.#opened = { path, state, checkpoints };
    return state.position;
  }

  /** What a checkpoint has taken from the write-ahead log is synced already. */
  protected async flushState(position: TermIndex, captured: () => void): Promise<void> {
    const { path, state, checkpoints } = this.#open;
    await checkpoints.pause;
    state.advanceTo(position);
    state.commit();
    captured();
    // Never open the database itself: closing it would release the locks of SQLite.
    const file = await this.fs.open(`${path}-wal`, 'r+');
    try {
      await file.sync();
    } finally {
      await file.close();
    }
    await this.fs.syncDirectory(dirname(path));
  }

  protected override copyState(directory: string, signal: AbortSignal): Promise<TermIndex> {
    return this.#inThread(signal, (thread) =>
      thread.run('copy', joinPath(directory, DATABASE_FILE)),
    );
  }

  /** The last connection that closes runs a checkpoint, so that is the thread's if there is one. */
  protected async closeState(): Promise<void> {
    const { state, checkpoints } = this.#open;
    // Whoever started a reader gets its error.
    await Promise.allSettled([
      checkpoints.stop(),
      ...[...this.#readers].map((thread) => thread.close()),
    ]);
    this.#opened = undefined;
    try {
      state.close();
    } finally {
      await checkpoints.close();
    }
  }

  get #open(): Opened {
    if (this.#opened !== undefined) return this.#opened;
    throw new RaftIOException('the database is closed, or being replaced');
  }

  #fail(error: Error): void {
    if (this.#opened !== undefined) this.#opened.state.session.failure ??= error;
    this.server.fail?.(corruptionOf(error, this.#opened?.path ?? DATABASE_FILE) ?? error);
  }

  /** A failure of this member is no reply. After this exception the client tries another member. */
  #unlessFailed<Result>(result: Promise<Result> | Result): Promise<Result> | Result {
    if (result instanceof Promise) return result.then((settled) => this.#unlessFailed(settled));
    const { failure } = this.#open.state.session;
    if (failure === undefined) return result;
    this.#fail(failure);
    throw new RaftIOException(`the database has failed: ${failure.message}`, { cause: failure });
  }

  async #inThread<Result>(
    signal: AbortSignal,
    read: (thread: JobThread) => Promise<Result>,
  ): Promise<Result> {
    const { path, state, checkpoints } = this.#open;
    signal.throwIfAborted();
    const thread = new JobThread(this.#driver, path);
    this.#readers.add(thread);
    signal.addEventListener('abort', thread.abort);
    try {
      state.commit();
      return await read(thread);
    } catch (error) {
      if (state.session.failure ?? corruptionOf(error, path)) this.#fail(toError(error));
      throw error;
    } finally {
      signal.removeEventListener('abort', thread.abort);
      await thread.close().finally(() => this.#readers.delete(thread));
      checkpoints.check();
    }
  }
}
