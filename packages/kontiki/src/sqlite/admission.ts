/**
 * A member whose disk fills within a command can only stop, and so would the next. So the leader
 * logs only commands that fit on every disk. It tries them out, and where that would cost too much,
 * it writes a limit into the entry, which every member applies alike.
 */
import { messageOf } from '../common/errors.js';
import { RaftIOException } from '../protocol/exceptions.js';
import type { StateMachineServer, TransactionContext } from '../statemachine/types.js';
import { LoggedContext } from '../typed/context.js';
import { DatabaseFullError } from '../typed/errors.js';
import { requireSynchronous } from '../typed/interpreter.js';
import {
  encodeRequest,
  encodeResult,
  MIGRATE,
  parseEntry,
  type Request,
  requestHead,
  timeOf,
} from '../typed/messages.js';
import { type Program, programAt } from '../typed/program.js';
import { refusalOf } from '../typed/thrown.js';
import { decodeInput, handlerOf } from '../typed/validate.js';
import type { Checkpoints } from './checkpoints.js';
import type { DiskSpace } from './disk-space.js';
import { markRules, markWriteLimit, type Rules, rulesOf } from './entry-rules.js';
import type { GroupSpace } from './group-space.js';
import { prepareSampler } from './space-sampler.js';
import type { SqliteState } from './state.js';
import {
  CommandRecord,
  DELETION_BYTES,
  entryLimitOf,
  isGrowth,
  quickLimitsOf,
  type Sizes,
  type TrialKind,
} from './trial-plan.js';
import { NO_WRITE_LIMITS, type WriteLimits } from './write-meter.js';

/** How long a command that does not fit waits for the members to report what earlier ones took. */
const REPORTS_MS = 5000;
const POLL_MS = 100;
const REFUSALS_MAX = 64;

/** What `Admission` uses of its state machine. */
export interface AdmissionHost {
  readonly newest: Program;
  readonly server: StateMachineServer;
  readonly state: SqliteState;
  readonly checkpoints: Checkpoints;
  readonly space: DiskSpace;
  readonly group: GroupSpace;
  commonRules(): Rules;
}

/** Starts a transaction again from its request, since the state may have changed meanwhile. */
type Restart = () => Promise<void> | void;

/** The command for which the others wait. */
interface Turn {
  readonly context: TransactionContext;
  /** Set if it is logged, and will block the members. */
  isSlow: boolean;
  /** Set if it does not fit, but may after the members' next reports. */
  awaitsReports: boolean;
}

export class Admission {
  readonly #host: AdmissionHost;
  readonly #records = new Map<string, CommandRecord>();
  /** A client repeats a call whose trial was long, and must not cause a second one. */
  readonly #refusals = new Map<string, DatabaseFullError>();
  readonly #hasAwaitedReports = new WeakSet<TransactionContext>();
  /** Set while commands must wait. It never rejects. */
  #closed: Promise<unknown> | undefined;
  #turn: Turn | undefined;

  constructor(host: AdmissionHost) {
    this.#host = host;
  }

  /**
   * Completes the log entry that the interpreter has made of a request, or refuses it. Throws the
   * failure of the member.
   */
  admit(context: TransactionContext, restart: Restart): Promise<void> | void {
    const { checkpoints, group, server, space } = this.#host;
    const entry = parseEntry(context.logData);
    const rules = this.#host.commonRules();
    markRules(entry, rules);
    // `checkStateMachine` has no group, and takes no writes of the state machine.
    if (entry.name === MIGRATE || server.codeOfPeers === undefined) return;
    const turn = this.#turn?.context === context ? this.#turn : undefined;
    if (turn === undefined && this.#closed !== undefined) return this.#whenOpen(restart);
    // A follower of 0.4.0 expects no silence, so a long trial would cost each leader its term.
    if (!rules.isRevised && group.shortIds.length === 0) return;
    const sizes = { roomBytes: group.roomBytes, databaseBytes: space.databaseBytes };
    const nowMs = server.runtime.clock.nowMs();
    const kind = turn === undefined ? this.#recordOf(entry.name).kindAt(nowMs, sizes) : 'alone';
    if (kind !== 'alone') markWriteLimit(entry, entryLimitOf(sizes));
    if (kind === 'untried') return;
    if (checkpoints.pause !== undefined) return checkpoints.pause.then(restart);
    const verdict = this.#refusals.get(callOf(context)) ?? this.#judge(entry, kind, sizes, turn);
    if (verdict === 'unknown') return this.#takeTurn(context, entry.version, restart);
    if (verdict === 'fits' || verdict === 'later') return;
    context.exception = refusalOf(verdict);
    if (turn === undefined) return;
    if (this.#refusals.size >= REFUSALS_MAX) this.#refusals.clear();
    this.#refusals.set(callOf(context), verdict);
  }

  /** Call it after each command, on every member, so that a new leader knows the commands too. */
  applied(name: string): void {
    const { meter } = this.#host.state.session;
    if (meter.isOpenEnded) this.#recordOf(name).sawOpenEnded();
    if (meter.isExceeded) this.#recordOf(name).sawExcess();
  }

  #recordOf(name: string): CommandRecord {
    const record = this.#records.get(name) ?? new CommandRecord();
    this.#records.set(name, record);
    return record;
  }

  async #whenOpen(restart: Restart): Promise<void> {
    while (this.#closed !== undefined) await this.#closed;
    return restart();
  }

  #judge(
    entry: Request,
    kind: TrialKind,
    { roomBytes }: Sizes,
    turn: Turn | undefined,
  ): 'fits' | 'unknown' | 'later' | DatabaseFullError {
    const { group, server, state } = this.#host;
    if (turn === undefined && (kind === 'alone' || entry.version !== state.version))
      return 'unknown';
    const [{ clock }, { shortIds }] = [server.runtime, group];
    const [record, quick] = [this.#recordOf(entry.name), quickLimitsOf(roomBytes)];
    const commitMs = clock.nowMs();
    state.commit();
    const fromMs = clock.nowMs();
    const limits = turn === undefined ? record.quickLimitsAt(fromMs, roomBytes) : NO_WRITE_LIMITS;
    const growthBytes = shortIds.length > 0 ? DELETION_BYTES : roomBytes;
    const usage = this.#tryOut(entry, limits, { growthBytes, isSampled: turn !== undefined });
    const tookMs = clock.nowMs() - fromMs;
    const { meter } = state.session;
    const isSmall =
      !meter.isExceeded &&
      meter.rows <= quick.rows &&
      Math.max(meter.bytes, usage.ownBytes, Math.abs(usage.grownBytes) / 4) <= quick.bytes;
    const isQuick = isSmall && tookMs <= quick.ms;
    if (meter.isOpenEnded) record.sawOpenEnded();
    record.tried(clock.nowMs(), clock.nowMs() - commitMs, isQuick);
    if (turn === undefined && tookMs > (server.electionTimeoutMs ?? 0) / 2)
      record.sawBlocking(clock.nowMs(), tookMs);
    if (turn === undefined && !isQuick) return 'unknown';
    if (shortIds.length > 0 && isGrowth(usage, roomBytes)) {
      return new DatabaseFullError(
        `the disk of ${shortIds.join(', ')} is nearly full, and ${entry.name} would add data: ` +
          'delete rows, or enlarge the volume',
      );
    }
    if (turn === undefined || isQuick) return 'fits';
    // Other programs disturb the measurement, and near a full disk there is no margin for that.
    const neededBytes = Math.max(usage.neededBytes, shortIds.length > 0 ? -usage.grownBytes : 0);
    if (neededBytes <= roomBytes) {
      turn.isSlow = true;
      group.reserve(state.position.index, neededBytes);
      return 'fits';
    }
    turn.awaitsReports = group.awaitsReports && !this.#hasAwaitedReports.has(turn.context);
    const advice = 'change fewer rows with each command, or enlarge the volume';
    return turn.awaitsReports ? 'later' : group.refusal(entry.name, advice);
  }

  #tryOut(
    entry: Request,
    limits: WriteLimits,
    options: { readonly growthBytes: number; readonly isSampled: boolean },
  ) {
    const { newest, state } = this.#host;
    const { session, trials } = state;
    const program = programAt(newest, entry.version);
    const { run } = handlerOf(program, 'command', entry.name);
    const nowMs = Math.max(state.nowMs, timeOf(entry));
    const context = new LoggedContext(entry, nowMs, state.position.index + 1);
    const before = { ...session.writes };
    let [hasThrown, replyBytes] = [false, 0];
    session.useRules(rulesOf(entry), nowMs);
    const cost = trials.run({ ...options, limits }, () => {
      const access = session.begin('command', program);
      try {
        const result = run(access.root, decodeInput(entry, program), context);
        requireSynchronous(result, entry.name);
        replyBytes = encodeResult(result, program.codec).length;
      } catch {
        // Its caller learns of the error when the command is applied.
        hasThrown = session.failure === undefined;
      }
      trials.noteSize();
      access.end();
    });
    // The entry goes into the Raft log, and the reply into the database.
    const ownBytes = entry.bytes.length + 2 * replyBytes;
    return {
      ownBytes,
      grownBytes: cost.grownBytes,
      neededBytes: cost.neededBytes + ownBytes,
      hasThrown,
      hasInserted: session.writes.insertions > before.insertions,
      hasDeleted: session.writes.deletions > before.deletions,
    };
  }

  /**
   * A trial proves something only for the state that the command will meet. So new commands wait
   * while the leader logs an entry without effect, after whose apply no command is in flight.
   */
  async #takeTurn(context: TransactionContext, version: number, restart: Restart): Promise<void> {
    const { group, server } = this.#host;
    const turn: Turn = { context, isSlow: false, awaitsReports: false };
    const endSilence = server.announceSilence?.();
    prepareSampler();
    const tried = (async () => {
      await this.#drain(version).catch((cause) => {
        // The client tries again, as after any loss of the leadership.
        throw new RaftIOException(`the command was interrupted: ${messageOf(cause)}`, { cause });
      });
      this.#turn = turn;
      await restart();
    })();
    this.#closed = Promise.allSettled([tried]).then(async () => {
      this.#turn = undefined;
      if (!turn.isSlow) endSilence?.(false);
      // The server appends the command before any timer runs.
      await this.#sleep(0);
      this.#closed = undefined;
      if (!turn.isSlow) return;
      void Promise.allSettled([this.#writeNothing(version)]).then(() => endSilence?.(true));
    });
    await tried;
    if (!turn.awaitsReports) return;
    this.#hasAwaitedReports.add(context);
    for (let ms = 0; ms < REPORTS_MS && group.awaitsReports; ms += POLL_MS)
      await this.#sleep(POLL_MS);
    await restart();
  }

  /** Applies the commands in flight, and measures the space that they have left. */
  async #drain(version: number): Promise<void> {
    const { checkpoints, group, space, state } = this.#host;
    await this.#writeNothing(version);
    state.commit();
    await checkpoints.settle();
    await space.measureAgain();
    group.refresh();
  }

  #writeNothing(version: number): Promise<unknown> {
    const { newest, server } = this.#host;
    return server.write(encodeRequest(requestHead(version, MIGRATE), null, newest.codec));
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.#host.server.runtime.timers.schedule(ms, resolve));
  }
}

function callOf({ clientRequest }: TransactionContext): string {
  return `${clientRequest?.clientId.uuid} ${clientRequest?.callId}`;
}
