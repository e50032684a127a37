import { messageOf, toError } from '../common/errors.js';
import type { StateMachineBody } from '../proto/wire/types.js';
import { RaftIOException } from '../protocol/exceptions.js';
import type { TermIndex } from '../protocol/term-index.js';
import { Semaphore } from '../runtime/semaphore.js';
import { DurableStateMachine } from '../statemachine/durable-state-machine.js';
import { OUTCOMES } from '../statemachine/outcomes.js';
import { REFUSED_CODE } from '../statemachine/refused-code.js';
import type {
  CodeInfo,
  StateMachineDigestApi,
  StateMachineServer,
  TransactionContext,
} from '../statemachine/types.js';
import { StorageCorruptedError } from '../storage/errors.js';
import { dirname, join } from '../storage/paths.js';
import type { RaftStorage } from '../storage/types.js';
import { DatabaseFullError } from '../typed/errors.js';
import { describeEntry, Interpreter } from '../typed/interpreter.js';
import { isMigrateRequest, MIGRATE, parseEntry, timeOf } from '../typed/messages.js';
import { outcomeHashOf } from '../typed/outcome-hash.js';
import { type Program, programAt } from '../typed/program.js';
import type { TypedMachineOptions } from '../typed/types.js';
import { Admission } from './admission.js';
import { Checkpoints } from './checkpoints.js';
import { DiskSpace } from './disk-space.js';
import { type Driver, sqliteCodeOf } from './driver.js';
import { commonRules, featuresOf, type Rules, rulesOf, writeLimitsOf } from './entry-rules.js';
import { forgetLostDatabase, requireOwnDatabase } from './file-identity.js';
import { GroupSpace } from './group-space.js';
import { inThread, prepareThread, type RunJob } from './job-thread.js';
import { DATABASE_FILE } from './own-tables.js';
import { schemaGapsOf } from './schema-gaps.js';
import { initialSession } from './session.js';
import { SlowQueries } from './slow-queries.js';
import { SqliteState } from './state.js';
import { offerDirectory } from './temporary-files.js';

/** So many copies, and so many digests, run at once for all databases of the process. */
const READS_MAX = 2;
const copyPermits = new Semaphore(READS_MAX);
let digestCount = 0;
/** A checkpoint runs as soon as it would make the file this much smaller. */
const SURPLUS_BYTES = 1024 * 1024;
/** A command that blocks for this long gets a warning, and at ten times that an error. */
const BLOCKING_MS = 1000;

interface Opened {
  readonly path: string;
  readonly state: SqliteState;
  readonly checkpoints: Checkpoints;
  readonly space: DiskSpace;
  readonly admission: Admission;
  readonly slowQueries: SlowQueries;
  /** The copies, the digest and the slow query that are running. */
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
  #currentDirectory = '';

  constructor(program: Program, driver: Driver, { fileSystem, logger }: TypedMachineOptions) {
    super({ ...(fileSystem && { fs: fileSystem }), ...(logger && { logger }) });
    this.#newest = program;
    this.#driver = driver;
    this.#interpreter = new Interpreter(program, {
      logger: this.logger,
      state: () => this.#open.state,
      server: () => this.server,
      appliedIndex: () => this.#open.state.position.index,
      runSlow: (one, work) => this.#open.slowQueries.run(one, work),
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

  /** @internal */
  get migrationFailure(): string | undefined {
    return this.#opened && this.#interpreter.migrationFailure;
  }

  override initialize(server: StateMachineServer, storage: RaftStorage): Promise<void> {
    this.#currentDirectory = storage.currentDirectory;
    return super.initialize(server, storage);
  }

  override startTransaction(context: TransactionContext): Promise<void> | void {
    const request = context.logData;
    const restart = (): Promise<void> | void => {
      context.logData = request;
      return this.startTransaction(context);
    };
    // A checkpoint that has begun to write would give up during the trial of a long migration.
    const pause = this.#opened?.checkpoints.pause;
    if (pause !== undefined && isMigrateRequest(request)) return pause.then(restart);
    const started = this.#unlessFailed(this.#interpreter.startTransaction(context));
    return started instanceof Promise
      ? started.then(() => this.#admit(context, restart))
      : this.#admit(context, restart);
  }

  applyTransaction(context: TransactionContext): Promise<Uint8Array> | Uint8Array {
    const { state, checkpoints } = this.#open;
    if (checkpoints.pause !== undefined)
      return checkpoints.pause.then(() => this.applyTransaction(context));
    return state.session.must(() => this.#apply(context));
  }

  #apply(context: TransactionContext): Uint8Array {
    const { state, admission } = this.#open;
    const { session, version } = state;
    const { logEntry = this.lastAppliedTermIndex, body } = context;
    const entry = parseEntry(context.logData);
    const fromMs = performance.now();
    session.useRules(rulesOf(entry), Math.max(state.nowMs, timeOf(entry)));
    state.beginEntry(logEntry);
    const message = session.observe(writeLimitsOf(entry), () =>
      this.#interpreter.applyTransaction(context, entry),
    );
    this[OUTCOMES].lastHash = outcomeHashOf(message, this.#newest.codec, session.changes.sum);
    admission.applied(entry.name);
    if (session.failure !== undefined) throw session.failure;
    if (body !== undefined)
      state.replies.add(body.clientId, body.callId, { logIndex: logEntry.index, message });
    state.endEntry();
    if (version === state.version) this.#logBlocking(entry.name, performance.now() - fromMs);
    else if (version > 0) this.#checkDefinition(state, 'error', 'Add a version that creates them');
    return message;
  }

  #logBlocking(name: string, tookMs: number): void {
    if (tookMs < BLOCKING_MS || name === MIGRATE) return;
    const text = `the command ${name} has blocked the server for ${Math.round(tookMs / 1000)} s`;
    const level = tookMs < 10 * BLOCKING_MS ? 'warn' : 'error';
    this.logger.log(level, `${text}: change fewer rows with each command, or add an index`);
  }

  query(message: Uint8Array): Promise<Uint8Array> | Uint8Array {
    const reply = this.#interpreter.query(message);
    const session = this.#opened?.state.session;
    if (session?.failure === undefined || !session.isQueryAtFault) return this.#unlessFailed(reply);
    // Its caller gets the error, and does not take the query to another member.
    session.isQueryAtFault = false;
    this.#fail(session.failure);
    return reply;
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
    const space = this.#spaceOf(path);
    const group = new GroupSpace(this.server, () => ({
      isShort: space.isShort,
      roomBytes: space.roomBytes,
      roomIndex: space.measuredIndex,
    }));
    const rules = { group, commonRules: () => this.#commonRules() };
    await forgetLostDatabase(this.fs, path);
    const withdrawDirectory = offerDirectory(this.#driver, directory);
    try {
      state = new SqliteState({
        ...shared,
        server: this.server,
        ...rules,
        mayShrink: () => reads.size === 0 && checkpoints.pause === undefined,
        onCommit: () => {
          checkpoints.check();
          void this.#opened?.space.measure();
        },
      });
      const files = { fs: this.fs, logger: this.logger, currentDirectory: this.#currentDirectory };
      await requireOwnDatabase(files, state.session.connection, path, () => this.#sync(path));
      const { version } = state;
      const next = `If you have changed version ${version}, undo that, and add one with "migrate"`;
      if (version > 0) this.#checkDefinition(state, 'warn', next);
      this.durableApi.sizeBytes = (await this.fs.stat(path)).sizeBytes;
    } catch (error) {
      withdrawDirectory();
      state?.close();
      throw corruptionOf(error, path) ?? error;
    }
    const parts = { state, checkpoints, space };
    const admission = new Admission({
      ...parts,
      newest: this.#newest,
      server: this.server,
      ...rules,
    });
    const slowQueries = this.#slowQueriesOf(path);
    this.#opened = { ...parts, path, admission, slowQueries, reads, withdrawDirectory };
    prepareThread(this.#driver);
    await space.measure();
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
    return copyPermits.run(() =>
      this.#open.space.forCopy((full) => this.#read(AbortSignal.any([signal, full]), copy)),
    );
  }

  protected async closeState(): Promise<void> {
    const { state, checkpoints, space, slowQueries, reads, withdrawDirectory } = this.#open;
    this.#opened = undefined;
    space.close();
    withdrawDirectory();
    for (const closing of reads.keys()) closing.abort();
    // Whoever started a read gets its error.
    await Promise.allSettled(reads.values());
    await slowQueries.close();
    await checkpoints.close(() => state.close());
  }

  #spaceOf(path: string): DiskSpace {
    const onMeasured = (sizeBytes: number): void => {
      const { checkpoints, space, state } = this.#open;
      const { databaseBytes, copyBytes, isShort: isShortOfSpace } = space;
      const room = { bytes: space.roomBytes, index: space.measuredIndex };
      Object.assign(this.durableApi, { sizeBytes, copyBytes, room, isShortOfSpace });
      state.shrink();
      if (sizeBytes - databaseBytes >= SURPLUS_BYTES && !state.pages.hasSurplus)
        checkpoints.force();
    };
    const { fs, logger, server } = this;
    const sizes = () => this.#open.state.pages;
    const committedIndex = () => this.#open.state.committedIndex;
    const { runtime } = server;
    return new DiskSpace({ fs, logger, runtime, path, committedIndex, sizes, onMeasured });
  }

  #slowQueriesOf(path: string): SlowQueries {
    return new SlowQueries({
      driver: this.#driver,
      path,
      timers: this.server.runtime.timers,
      hasTables: () => this.#open.state.version > 0,
      whileReading: async (work) => {
        await this.#open.checkpoints.settle();
        const error = new DatabaseFullError(
          'the query was ended, since its temporary files, or the writes during it, have nearly ' +
            'filled the disk: sort fewer rows, add an index, or enlarge the volume',
        );
        return this.#open.space.guard(error, (full) =>
          this.#whileReading((closing) => work(AbortSignal.any([full, closing]))),
        );
      },
      onCorruption: (error) => this.#fail(error),
    });
  }

  #commonRules(): Rules {
    return commonRules(this.#driver, this.server.codeOfPeers?.().values());
  }

  #admit(context: TransactionContext, restart: () => Promise<void> | void): Promise<void> | void {
    if (context.exception !== undefined) return;
    const { admission } = this.#open;
    try {
      return admission.admit(context, restart);
    } catch (error) {
      this.#fail(toError(error));
      return this.#unlessFailed(undefined);
    }
  }

  /** Throws StateVersionError. A command may have dropped a table, so that is only logged. */
  #checkDefinition({ session, version }: SqliteState, level: 'warn' | 'error', next: string): void {
    const gaps = schemaGapsOf(session.connection, this.#driver, programAt(this.#newest, version));
    const gap = gaps.columns ?? gaps.definitions;
    if (gap !== undefined) this.logger.log(level, `${gap}. ${next}`);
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
        // A member of 0.4.0 could compare no other digest with its own.
        return run('digest', this.#commonRules().isRevised ? 'sqlite-2' : 'sqlite-1');
      });
    } finally {
      digestCount--;
    }
  }

  async #read<Result>(
    signal: AbortSignal,
    work: (run: RunJob) => Promise<Result>,
  ): Promise<Result> {
    const { path } = this.#open;
    return this.#whileReading((closing) =>
      inThread(this.#driver, path, work, AbortSignal.any([signal, closing])),
    );
  }

  /** Lets another connection read all commands so far. The signal aborts when this one closes. */
  async #whileReading<Result>(work: (closing: AbortSignal) => Promise<Result>): Promise<Result> {
    const { path, state, checkpoints, reads } = this.#open;
    const closing = new AbortController();
    try {
      state.commit();
      const result = work(closing.signal);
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
