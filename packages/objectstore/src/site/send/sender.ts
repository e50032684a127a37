/**
 * The rounds of a primary. A round writes a point with the changes since the last one. Bases and
 * audits take long in a large store, so one of them runs beside the rounds, which keep building on
 * the former base until the new one is complete.
 */
import { loopSize } from '../../common/loop-size.js';
import { messageOf, withNextStep } from '../../model/errors.js';
import { countersOf } from '../../om/state/counters.js';
import { canContinue, isCovered, SITE_ROLE, type SiteRow } from '../../om/state/site-tables.js';
import type { HistoryFile } from '../format/contents.js';
import type { Copy } from '../format/copy.js';
import { historyAfter } from '../format/names.js';
import { unlessDamaged } from '../format/points.js';
import { indexOf, Rounds, Scope, type Session } from '../session.js';
import { Audit } from './audit.js';
import { leaveOut } from './left-out.js';
import { dropNotes, dropUnusedNotes } from './notes.js';
import { Outlet } from './outlet.js';
import { PointWriter } from './point-writer.js';

const HOUR_MS = 3_600_000;
const DAY_MS = 24 * HOUR_MS;
/** A reader fetches each point of a chain. */
const MAX_POINTS_IN_CHAIN = loopSize(12_000, 12);
/** The changes of a small store outweigh its base soon, and a base is no cheaper for that. */
const MIN_OUTWEIGHING_ROWS = loopSize(100_000, 100);
/** A reader's work grows with the square of the changed rows that follow a base. */
const MAX_OUTWEIGHING_ROWS = 5_000_000;
const RETRY_MS = loopSize(600_000, 5000);

interface Background {
  readonly base: PointWriter | undefined;
  readonly scope: Scope;
  /** Resolves to its failure, if it has one. */
  readonly ended: Promise<Error | undefined>;
}

export class Sender {
  readonly rounds: Rounds;
  readonly #session: Session;
  readonly #outlet: Outlet;
  readonly #everyMs: number;
  #background: Background | undefined;
  #backgroundFailure: { readonly error: Error; readonly atMs: number } | undefined;

  constructor(session: Session) {
    this.rounds = new Rounds(session);
    this.#session = session;
    this.#outlet = new Outlet(session);
    this.#everyMs = session.site.settings.everyMs;
  }

  get failure(): Error | undefined {
    return this.rounds.failure ?? this.#backgroundFailure?.error;
  }

  get leftBytes(): number | undefined {
    return this.#background?.base?.leftBytes;
  }

  async run(): Promise<void> {
    await this.rounds.run(
      (isAsked) => this.#round(isAsked),
      () => this.#everyMs,
    );
    await this.#background?.ended;
  }

  get #isRetired(): boolean {
    return this.#session.host.read((rows) => rows.get(SITE_ROLE, '') === 'retired');
  }

  async #round(isAsked: boolean): Promise<void> {
    const session = this.#session;
    const { host } = session;
    if (session.site.clusterId !== host.clusterId) throw restored();
    await leaveOut(session, session.site.settings.except ?? []);
    if (this.#background?.base === undefined) await dropUnusedNotes(session);
    if (isAsked) this.#outlet.unreadable.clear();
    const askedIndex = host.read(indexOf);
    if (isAsked || this.#isPointDue()) {
      await this.#writePoint();
      // A base that was on its way has an earlier view than the caller waits for.
      while (isAsked && (session.site.last?.index ?? -1) <= askedIndex) await this.#writePoint();
    }
    this.#startBackground(await session.copy());
  }

  #isPointDue(): boolean {
    const { host, site } = this.#session;
    if (!host.read(isCovered) || this.rounds.failure !== undefined) return true;
    // An idle store writes a point too, which shows that it can, and finds a newer history.
    const idleMs = Math.min(HOUR_MS, site.settings.keepMs / 4);
    return !this.#isRetired && Math.abs(host.now() - (site.last?.timeMs ?? 0)) >= idleMs;
  }

  async #writePoint(): Promise<void> {
    const session = this.#session;
    const copy = await this.#checkTarget();
    const { last } = session.site;
    if (last !== undefined && session.host.read(canContinue)) {
      await new PointWriter(this.#outlet, copy, last).write();
    } else {
      if (this.#background?.base === undefined) {
        this.#background?.scope[Symbol.dispose]();
        await this.#background?.ended;
      }
      const failure = await (this.#background ?? this.#startBase(copy)).ended;
      if (failure !== undefined) throw failure;
    }
    const needed = [session.site.last?.index ?? -1, this.#background?.base?.notesIndex ?? Infinity];
    await dropNotes(session, Math.min(...needed));
  }

  /** Checks that the target has this copy, and that no other store has continued it. */
  async #checkTarget(): Promise<Copy> {
    const session = this.#session;
    let copy = await session.copy();
    const histories = await copy.histories();
    if (!histories.includes(session.site.history ?? '')) {
      copy = await session.copy(true);
      await this.#writeHistory(copy, histories.at(-1));
    }
    const { history = '', last } = session.site;
    for (const other of this.#isRetired ? [] : histories.filter((one) => one > history)) {
      // Only a store that has the copy key can make this one read-only.
      if ((await copy.readHistory(other).catch(unlessDamaged)) === undefined) continue;
      await session.log('retireSite', { supersededBy: other });
      const text = `another store was promoted, in the history ${other}, so this one is read-only`;
      session.deps.logger.log('warn', text);
    }
    const points = await copy.points(history, last?.number);
    if ((points.at(-1)?.number ?? 0) > session.site.lastNumber) throw diverged();
    if (last === undefined) return copy;
    const isThere =
      points.some(({ file }) => file === last.file) ||
      (await copy.readPoint(last).catch(unlessDamaged)) !== undefined;
    if (!isThere || (await this.#outlet.basePacks(copy)) === undefined) {
      await session.log('patchSite', { unset: ['last', 'completeMs'] });
    }
    return copy;
  }

  /** The name is logged first, so that a new leader writes the same file. */
  async #writeHistory(copy: Copy, latest: string | undefined): Promise<void> {
    const session = this.#session;
    if (session.site.history === undefined) {
      const history = historyAfter(latest, session.deps.runtime.random);
      await session.log('patchSite', { set: { history } });
    }
    const { history = '', origin, sinceMs } = session.site;
    if ((await copy.readHistory(history).catch(unlessDamaged)) !== undefined) return;
    const firstId = session.host.read(countersOf).lastId;
    const file: HistoryFile = { createdMs: sinceMs, origin, firstId };
    await this.#outlet.writeJson(copy, `histories/${history}`, JSON.stringify(file));
  }

  #startBackground(copy: Copy): void {
    const { host, site, deps } = this.#session;
    if (this.#background !== undefined || this.#isRetired || site.last === undefined) return;
    const sinceFailureMs =
      deps.runtime.clock.nowMs() - (this.#backgroundFailure?.atMs ?? -Infinity);
    if (sinceFailureMs < Math.min(RETRY_MS, site.settings.keepMs / 8)) return;
    const sinceSampleMs = Math.abs(host.now() - (site.sampledMs ?? site.sinceMs));
    const isSampleDue = sinceSampleMs >= Math.min(DAY_MS, site.settings.keepMs);
    const isAudited = site.auditedBase === site.base?.file;
    // An audit that fails again and again must not keep bases from being written.
    if (isBaseDue(site, host.now()) && (isAudited || this.#backgroundFailure !== undefined)) {
      this.#startBase(copy);
    } else if (!isAudited || isSampleDue) {
      // A sample that fails again and again must not hold up the expiry and the locks.
      const isSampled = isSampleDue && (isAudited || this.#backgroundFailure === undefined);
      this.#start(undefined, (signal) => new Audit(this.#outlet, copy, signal).run(isSampled));
    }
  }

  #startBase(copy: Copy): Background {
    const base = new PointWriter(this.#outlet, copy, undefined);
    return this.#start(base, () => base.write());
  }

  #start(base: PointWriter | undefined, work: (signal: AbortSignal) => Promise<void>): Background {
    const { signal, deps } = this.#session;
    const scope = new Scope(signal);
    const run = async (): Promise<Error | undefined> => {
      try {
        await deps.task.run(1, () => work(scope.signal));
        this.#backgroundFailure = undefined;
        return undefined;
      } catch (error) {
        if (scope.signal.aborted) return scope.signal.reason;
        const text = `${base ? 'a base' : 'the verification'} of the copy has failed`;
        deps.logger.log(this.#backgroundFailure ? 'debug' : 'warn', `${text}: ${messageOf(error)}`);
        this.#backgroundFailure = { error: error as Error, atMs: deps.runtime.clock.nowMs() };
        return error as Error;
      } finally {
        scope[Symbol.dispose]();
        this.#background = undefined;
      }
    };
    this.#background = { base, scope, ended: run() };
    return this.#background;
  }
}

export function isBaseDue({ base, settings, lockedUntilMs = 0 }: SiteRow, nowMs: number): boolean {
  // Locks are extended after a base.
  if (settings.isLocked && lockedUntilMs < nowMs + settings.keepMs) return true;
  if (base === undefined || base.laterPoints >= MAX_POINTS_IN_CHAIN) return true;
  const mostRows = Math.min(MAX_OUTWEIGHING_ROWS, Math.max(MIN_OUTWEIGHING_ROWS, base.rows));
  if (base.laterRows > mostRows) return true;
  return nowMs - base.startedMs >= Math.min(7 * DAY_MS, settings.keepMs / 2);
}

const TAKE_OVER =
  'If this store is to be the primary, run `kontiki-objectstore site set` with --yes, which ' +
  'begins a new history. Otherwise run `kontiki-objectstore site remove`';

const restored = (): Error =>
  withNextStep(
    'PreconditionFailed',
    'this store was restored from a backup of its metadata, so it has stopped sending',
    TAKE_OVER,
  );

const diverged = (): Error =>
  withNextStep(
    'PreconditionFailed',
    'the copy has points that this store does not know, so it is an earlier state or a clone',
    TAKE_OVER,
  );
