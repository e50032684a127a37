import { messageOf, toError } from '../common/errors.js';
import type { StateMachineBody } from '../proto/wire/types.js';
import { RaftIOException } from '../protocol/exceptions.js';
import type { TermIndex } from '../protocol/term-index.js';
import { Semaphore } from '../runtime/semaphore.js';
import { DurableStateMachine } from '../statemachine/durable-state-machine.js';
import { OUTCOMES } from '../statemachine/outcomes.js';
import { REFUSED_CODE } from '../statemachine/refused-code.js';
import type { CodeInfo, StateMachineDigestApi, TransactionContext } from '../statemachine/types.js';
import { StorageCorruptedError } from '../storage/errors.js';
import { dirname, join } from '../storage/paths.js';
import { describeEntry, Interpreter } from '../typed/interpreter.js';
import { parseEntry, timeOf } from '../typed/messages.js';
import { outcomeHashOf } from '../typed/outcome-hash.js';
import { type Program, programAt } from '../typed/program.js';
import type { TypedMachineOptions } from '../typed/types.js';
import { Checkpoints } from './checkpoints.js';
import { type Driver, sqliteCodeOf } from './driver.js';
import { commonRules, featuresOf, markRules, type Rules, rulesOf } from './entry-rules.js';
import { forgetLostDatabase, requireOwnDatabase } from './file-identity.js';
import { inThread, prepareThread, type RunJob } from './job-thread.js';
import { missingColumnsText } from './missing-columns.js';
import { DATABASE_FILE } from './own-tables.js';
import { initialSession } from './session.js';
import { SqliteState } from './state.js';
import { offerDirectory } from './temporary-files.js';

/** So many copies, and so many digests, run at once for all databases of the process. */
const READS_MAX = 2;
const copyPermits = new Semaphore(READS_MAX);
let digestCount = 0;

interface Opened {
  readonly path: string;
  readonly state: SqliteState;
  readonly checkpoints: Checkpoints;
  /** The copies and the digest that are running. */
  readonly reads: Map<AbortController, Promise<unknown>>;
  readonly withdrawDirectory: () => void;
}

function corruptionOf(thrown: unknown, path: string): StorageCorruptedError | undefined {
  const isCorrupt = /^SQLITE_(CORRUPT|NOTADB)$/.test(sqliteCodeOf(thrown) ?? '');
  return isCorrupt ? new StorageCorruptedError(path, undefined, messageOf(thrown)) : undefined;
}

/** Runs a definition whose state is in SQLite. */
export class SqliteStateMachine extends DurableStateMachine {
  readonly codeInfo: CodeInfo;
  readonly digestApi: StateMachineDigestApi = {
    digest: (captured, signal) => this.#digest(captured, signal),
  };
  readonly [OUTCOMES] = { lastHash: 0, coversChanges: true };
  readonly #newest: Program;
  readonly #driver: Driver;
  readonly #interpreter: Interpreter;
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
    const { label, features } = this.#interpreter.codeInfo;
    this.codeInfo = {
      label: `${label} (SQLite ${driver.sqliteVersion})`,
      features: new Set([...features, ...featuresOf(driver)]),
    };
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
    const started = this.#unlessFailed(this.#interpreter.startTransaction(context));
    return started instanceof Promise
      ? started.then(() => this.#admit(context))
      : this.#admit(context);
  }

  applyTransaction(context: TransactionContext): Promise<Uint8Array> | Uint8Array {
    const { state, checkpoints } = this.#open;
    if (checkpoints.pause !== undefined)
      return checkpoints.pause.then(() => this.applyTransaction(context));
    return state.session.must(() => {
      const { logEntry = this.lastAppliedTermIndex, body } = context;
      const entry = parseEntry(context.logData);
      state.session.useRules(rulesOf(entry), Math.max(state.nowMs, timeOf(entry)));
      state.beginEntry(logEntry);
      const { changes } = state.session;
      const message = changes.during(() => this.#interpreter.applyTransaction(context));
      this[OUTCOMES].lastHash = outcomeHashOf(message, this.#newest.codec, changes.sum);
      if (state.session.failure !== undefined) throw state.session.failure;
      if (body !== undefined)
        state.replies.add(body.clientId, body.callId, { logIndex: logEntry.index, message });
      state.endEntry();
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
    const path = join(directory, DATABASE_FILE);
    const shared = { driver: this.#driver, path, onFailure: (error: Error) => this.#fail(error) };
    const reads: Opened['reads'] = new Map();
    let state: SqliteState | undefined;
    const checkpoints = new Checkpoints({
      ...shared,
      isRead: () => reads.size > 0,
      commit: () => state?.commit(),
    });
    await forgetLostDatabase(this.fs, path);
    const withdrawDirectory = offerDirectory(this.#driver, directory);
    try {
      state = new SqliteState({
        ...shared,
        server: this.server,
        commonRules: () => this.#commonRules(),
        onCommit: () => checkpoints.check(),
      });
      const { fs, logger } = this;
      await requireOwnDatabase({ fs, logger }, state.session.connection, path, () =>
        this.#sync(path),
      );
      if (state.version > 0) this.#checkDefinition(state);
      this.durableApi.sizeBytes = (await this.fs.stat(path)).sizeBytes;
    } catch (error) {
      withdrawDirectory();
      state?.close();
      throw corruptionOf(error, path) ?? error;
    }
    this.#opened = { path, state, checkpoints, reads, withdrawDirectory };
    prepareThread(this.#driver);
    return state.position;
  }

  /** What a checkpoint has taken from the write-ahead log is synced already. */
  protected async flushState(position: TermIndex, captured: () => void): Promise<void> {
    const { path, state, checkpoints } = this.#open;
    await checkpoints.pause;
    state.advanceTo(position);
    state.commit();
    captured();
    await this.#sync(path);
    this.durableApi.sizeBytes = (await this.fs.stat(path)).sizeBytes;
  }

  async #sync(path: string): Promise<void> {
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
    const copy = (run: RunJob): Promise<TermIndex> => run('copy', join(directory, DATABASE_FILE));
    return copyPermits.run(() => this.#read(signal, copy));
  }

  protected async closeState(): Promise<void> {
    const { state, checkpoints, reads, withdrawDirectory } = this.#open;
    this.#opened = undefined;
    withdrawDirectory();
    for (const closing of reads.keys()) closing.abort();
    // Whoever started a read gets its error.
    await Promise.allSettled(reads.values());
    await checkpoints.close(() => state.close());
  }

  #commonRules(): Rules {
    return commonRules(this.#driver, this.server.codeOfPeers?.().values());
  }

  /** Completes the log entry that the interpreter has made of a request. */
  #admit(context: TransactionContext): void {
    if (context.exception === undefined)
      markRules(parseEntry(context.logData), this.#commonRules());
  }

  /** Throws StateVersionError. A command may have dropped a table, so that only gets a warning. */
  #checkDefinition({ session, version }: SqliteState): void {
    const program = programAt(this.#newest, version);
    const missing = missingColumnsText(session.connection, this.#driver, program);
    if (missing === undefined) return;
    const next = `If you have changed version ${version}, undo that, and add one with "migrate"`;
    this.logger.log('warn', `${missing}. ${next}`);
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

  /** Commands would wait with it for a thread, so it rather leaves this round out. */
  async #digest(captured: () => void, signal: AbortSignal): Promise<string | undefined> {
    if (digestCount >= READS_MAX) return undefined;
    digestCount++;
    try {
      return await this.#read(signal, async (run) => {
        await run('beginRead');
        captured();
        return run('digest');
      });
    } finally {
      digestCount--;
    }
  }

  async #read<Result>(
    signal: AbortSignal,
    work: (run: RunJob) => Promise<Result>,
  ): Promise<Result> {
    const { path, state, checkpoints, reads } = this.#open;
    const closing = new AbortController();
    try {
      state.commit();
      const result = inThread(this.#driver, path, work, AbortSignal.any([signal, closing.signal]));
      reads.set(closing, result);
      return await result;
    } catch (error) {
      if (state.session.failure ?? corruptionOf(error, path)) this.#fail(toError(error));
      throw error;
    } finally {
      reads.delete(closing);
      checkpoints.check();
    }
  }
}
