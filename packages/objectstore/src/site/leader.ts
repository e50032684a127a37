/** What the OM's leader does for the copy: it runs the rounds, and the operator's commands. */
import { sleep, within } from '../common/time.js';
import {
  isStoreError,
  messageOf,
  notYetUsable,
  StoreError,
  withNextStep,
} from '../model/errors.js';
import type { Configuration } from '../om/site/commands.js';
import type { SiteHost, SiteLeader } from '../om/site/host.js';
import {
  APPLYING,
  isCovered,
  NOTES,
  SITE,
  SITE_LEVEL,
  SITE_ROLE,
  type SiteRow,
} from '../om/state/site-tables.js';
import type {
  Promotion,
  SiteDescription,
  SiteJob,
  SiteJobReply,
  SiteStatus,
} from '../rpc/api/site-api.js';
import { upgradeNeeded } from '../rpc/api/upgrade.js';
import type { ControlRequest } from '../rpc/control/control-protocol.js';
import { dropLeftovers, Follower, lackingOf } from './follow/follower.js';
import { parseJob } from './jobs.js';
import { leaveOut } from './send/left-out.js';
import { dropUnusedNotes } from './send/notes.js';
import { Sender } from './send/sender.js';
import { Scope, Session } from './session.js';
import { noCopy, SetUp, type SetUpDependencies } from './set-up.js';

const WATCH_MS = 1000;
/** A client repeats a call that takes two seconds. */
const REPLY_MS = 1000;
const MAX_JOBS = 64;
const FOLLOW_ATTEMPTS = 4;

type Outcome = { readonly promotion?: Promotion | undefined } | { readonly error: unknown };

/** The work that follows from one command of the operator. */
interface Work {
  readonly serial: number | undefined;
  readonly scope: Scope;
  readonly session: Session;
  readonly rounds: Sender | Follower | undefined;
  readonly ended: Promise<unknown>;
}

export class Leader implements SiteLeader {
  readonly #host: SiteHost;
  readonly #deps: SetUpDependencies;
  /** By token, oldest first. */
  readonly #jobs = new Map<string, Promise<Outcome>>();
  /** Changes of the set-up take turns. */
  #changing: Promise<unknown> = Promise.resolve();
  #work: Work | undefined;

  constructor(host: SiteHost, deps: SetUpDependencies) {
    this.#host = host;
    this.#deps = deps;
  }

  async run(): Promise<void> {
    const { signal } = this.#host;
    while (!signal.aborted) {
      try {
        this.#currentWork();
        await this.#reseal();
      } catch (error) {
        if (!isStoreError(error)) throw error;
        this.#deps.logger.log('debug', `the copy is not looked after: ${error.message}`);
      }
      // It rejects only when the signal aborts.
      await sleep(this.#deps.runtime, WATCH_MS, signal).catch(() => undefined);
    }
    await this.#work?.ended;
  }

  async handle({ method, args }: ControlRequest): Promise<SiteJobReply | SiteDescription> {
    if (method === 'describeSite') {
      const isDetached = this.#host.read((rows) => rows.get(SITE_ROLE, '')) === 'detached';
      return { site: this.#status(), ...(isDetached && { isDetached }) };
    }
    const { token, job } = parseJob(args);
    if (this.#host.level() < SITE_LEVEL) throw upgradeNeeded('om', 'a copy at another site');
    const isNew = !this.#jobs.has(token);
    const running = this.#jobs.get(token) ?? this.#start(token, job);
    const outcome = await within(this.#deps.runtime, REPLY_MS, running);
    if (outcome === undefined) return { isDone: false, isNew, site: this.#status() };
    if (!('error' in outcome)) return { isDone: true, site: this.#status(), ...outcome };
    const { error } = outcome;
    if (!isStoreError(error, 'Unavailable')) throw error;
    // The client repeats a call that fails as unavailable, which suits the store and not a target.
    if (error.details['isOfTarget']) throw notYetUsable(error.message, error);
    this.#jobs.delete(token);
    throw error;
  }

  #start(token: string, job: SiteJob): Promise<Outcome> {
    const work = job.kind === 'sync' ? this.#sync() : this.#change(token, job);
    const outcome = work.then(
      (promotion): Outcome => ({ promotion }),
      (error): Outcome => ({ error }),
    );
    for (const oldest of this.#jobs.keys()) {
      if (this.#jobs.size >= MAX_JOBS) this.#jobs.delete(oldest);
    }
    this.#jobs.set(token, outcome);
    return outcome;
  }

  async #sync(): Promise<undefined> {
    const rounds = this.#currentWork()?.rounds;
    if (rounds === undefined) throw noCopy();
    if (rounds instanceof Sender) await this.#host.settleFiles();
    await rounds.rounds.ask();
    const lacking = rounds instanceof Sender && this.#status()?.lacking;
    if (!lacking) return undefined;
    const problem = `the point lacks the bytes of ${lacking.keys.join(', ')}, which cannot be read`;
    throw withNextStep('Corrupt', problem, 'Run `kontiki-objectstore status` and `fsck`');
  }

  #change(token: string, job: SiteJob): Promise<Promotion | undefined> {
    const result = this.#changing.then(() =>
      job.kind === 'follow' ? this.#follow(token, job) : this.#configure(token, job),
    );
    // The caller of each change gets its failure.
    this.#changing = result.catch(() => undefined);
    return result;
  }

  /**
   * A retired store still moves inline bytes to blocks, for example for a client of Ozone. It may
   * follow a copy only when a point has those changes too, so it sends them and tries again.
   */
  async #follow(token: string, job: SiteJob): Promise<Promotion | undefined> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#configure(token, job);
      } catch (error) {
        const hasUnsent = this.#host.read(
          (rows) => rows.get(SITE_ROLE, '') === 'retired' && !isCovered(rows),
        );
        const isRefused = isStoreError(error, 'PreconditionFailed');
        if (!hasUnsent || !isRefused || attempt === FOLLOW_ATTEMPTS) throw error;
      }
      await this.#sync();
    }
  }

  async #configure(token: string, job: SiteJob): Promise<Promotion | undefined> {
    if (this.#site()?.token === token) return undefined;
    const setUp = new SetUp(this.#host, this.#deps, token);
    const [configuration, promotion] = await this.#decide(setUp, job);
    if (configuration === undefined) return undefined;
    this.#host.signal.throwIfAborted();
    await this.#host.om.call('configureSite', configuration);
    this.#currentWork();
    return promotion;
  }

  async #decide(
    setUp: SetUp,
    job: SiteJob,
  ): Promise<readonly [Configuration | undefined, Promotion?]> {
    if (this.#host.read((rows) => rows.get(APPLYING, ''))) {
      throw new StoreError(
        'Unavailable',
        'the standby is applying a point, and finishes that first',
      );
    }
    if (job.kind === 'set') return [await setUp.set(job)];
    if (job.kind === 'follow') return [await setUp.follow(job)];
    if (job.kind === 'promote') return await setUp.promote(job);
    return [job.kind === 'handOver' ? setUp.handOver() : setUp.remove()];
  }

  #site(): SiteRow | undefined {
    return this.#host.read((rows) => rows.get(SITE, ''));
  }

  /** Ends the work of an earlier set-up, and begins that of the present one after it. */
  #currentWork(): Work | undefined {
    const [host, former, site] = [this.#host, this.#work, this.#site()];
    const role = host.read((rows) => rows.get(SITE_ROLE, ''));
    if (role === undefined || host.signal.aborted) return undefined;
    if (former !== undefined && former.serial === site?.serial) return former;
    former?.scope[Symbol.dispose]();
    const scope = new Scope(host.signal);
    const session = new Session(host, this.#deps, scope.signal, site?.serial);
    const rounds = site && (role === 'standby' ? new Follower(session) : new Sender(session));
    const run = async (): Promise<void> => {
      await former?.ended;
      await Promise.all([this.#tidy(session, role === 'standby'), rounds?.run()]);
    };
    this.#work = { serial: site?.serial, scope, session, rounds, ended: run() };
    return this.#work;
  }

  /** Frees what an earlier role has left. */
  async #tidy(session: Session, isStandby: boolean): Promise<void> {
    const { signal, deps } = session;
    while (!signal.aborted) {
      try {
        if (!isStandby) await dropLeftovers(session);
        if (!isStandby && session.serial !== undefined) return;
        await leaveOut(session, []);
        await dropUnusedNotes(session);
        return;
      } catch (error) {
        deps.logger.log('debug', `what a copy has left is not freed yet: ${messageOf(error)}`);
      }
      // It rejects only when the signal aborts.
      await sleep(deps.runtime, 10 * WATCH_MS, signal).catch(() => undefined);
    }
  }

  /** The copy key and the credentials follow a rotation of the master key. */
  async #reseal(): Promise<void> {
    const { keyring, read } = this.#host;
    const site = this.#site();
    const wanted = site && read((rows) => keyring.sharedId(rows));
    if (site === undefined || wanted === undefined || wanted === site.access.masterKeyId) return;
    const text = keyring.unsealLocal(site.access);
    if (text === undefined) return;
    const access = read((rows) => keyring.sealLocal(rows, text));
    await this.#host.om.call('patchSite', { serial: site.serial, set: { access } });
  }

  #status(): SiteStatus | undefined {
    const [host, work, site] = [this.#host, this.#currentWork(), this.#site()];
    if (site === undefined || work?.rounds === undefined) return undefined;
    const { rounds, session } = work;
    const { url, settings, sinceMs, applied } = site;
    const common = { url, settings, movedBytes: session.movedBytes };
    const since = (...timesMs: (number | undefined)[]): number =>
      Math.max(0, host.now() - Math.max(...timesMs.map((one) => one ?? 0)));
    if (rounds instanceof Follower) {
      const lacking = lackingOf(applied);
      const isFixed = site.follows?.atMs !== undefined && applied?.serial === site.serial;
      const appliedMs = applied && applied.timeMs + (site.follows?.delayMs ?? 0);
      return {
        ...{
          role: 'standby',
          ...common,
          history: applied?.history,
          follows: site.follows,
          lacking,
        },
        completeMs: lacking ? undefined : (applied?.timeMs ?? site.completeMs),
        waitedMs: isFixed ? 0 : since(sinceMs, appliedMs, rounds.currentMs),
        failure: rounds.rounds.failure?.message,
      };
    }
    const { history, completeMs, lacking, verification, supersededBy } = site;
    const isRetired = host.read((rows) => rows.get(SITE_ROLE, '')) === 'retired';
    const failure = rounds.failure?.message;
    // While the target fails, nobody knows whether it still has the last point.
    const isCurrent = host.read(isCovered) && rounds.rounds.failure === undefined;
    const notes = host.read((rows) => (isCovered(rows) ? undefined : rows.get(NOTES, '')));
    const waitingMs = site.last === undefined ? undefined : notes?.waitingMs;
    return {
      ...{ role: isRetired ? 'retired' : 'primary', ...common, history, completeMs },
      waitedMs: isCurrent ? 0 : since(sinceMs, completeMs, waitingMs),
      ...{ leftBytes: rounds.leftBytes, failure, lacking, verification, supersededBy },
      lockedUntilMs: settings.isLocked ? site.lockedUntilMs : undefined,
    };
  }
}
