/** Decides what an operator's command changes. Each function checks all that it can beforehand. */
import { isDeepStrictEqual } from 'node:util';
import { type StoreError, withNextStep } from '../model/errors.js';
import type { Configuration } from '../om/site/commands.js';
import type { SiteHost } from '../om/site/host.js';
import { countersOf } from '../om/state/counters.js';
import {
  isCovered,
  SITE,
  SITE_ROLE,
  type SiteRole,
  type SiteRow,
} from '../om/state/site-tables.js';
import { ACCESS_KEYS, type AccessKeyRow, KEYRING } from '../om/state/tables.js';
import type { Promotion, SiteAccess, SiteJob, SiteSettings } from '../rpc/api/site-api.js';
import { lackingOf } from './follow/follower.js';
import { refuseHeldBack } from './follow/held-back.js';
import { requireMasterKey } from './follow/stager.js';
import { type Connection, Copy } from './format/copy.js';
import { randomName } from './format/names.js';
import { PointRows } from './format/point-rows.js';
import { chainOf, choosePoint, requirePoint, timeText, unlessDamaged } from './format/points.js';
import { type ProbeMember, probeMembers, probeTarget, requireEmpty } from './probe.js';
import { checkedNames, findLeftOutContent } from './send/left-out.js';
import { lockUntil } from './send/outlet.js';
import { accessOf, flat, indexOf, type SiteDependencies, storedPages } from './session.js';
import { locationOf } from './targets/location.js';

const DEFAULT_SETTINGS: SiteSettings = {
  everyMs: 60_000,
  keepMs: 14 * 86_400_000,
  isLocked: false,
  bytesPerSecond: 0,
};

export type SetUpDependencies = SiteDependencies & { readonly probeMember: ProbeMember };
type Job<Kind> = Extract<SiteJob, { kind: Kind }>;
type OwnConnection = Connection & { readonly access: SiteAccess };

const refusal = (problem: string, next: string): StoreError =>
  withNextStep('PreconditionFailed', problem, next);
const needsYes = (problem: string, next: string): StoreError =>
  withNextStep('PreconditionFailed', problem, next, { details: { needsConfirmation: true } });

export const noCopy = (): StoreError =>
  refusal('this store keeps no copy at another site', 'Run `kontiki-objectstore site set` first');

type Defined<Value> = { [Name in keyof Value]: Exclude<Value[Name], undefined> };
const withoutUndefined = <Value extends object>(value: Value): Defined<Value> =>
  JSON.parse(JSON.stringify(value));

export class SetUp {
  readonly #host: SiteHost;
  readonly #deps: SetUpDependencies;
  readonly #token: string;
  readonly #site: SiteRow | undefined;
  readonly #role: SiteRole | undefined;

  constructor(host: SiteHost, deps: SetUpDependencies, token: string) {
    this.#host = host;
    this.#deps = deps;
    this.#token = token;
    this.#site = host.read((rows) => rows.get(SITE, ''));
    this.#role = host.read((rows) => rows.get(SITE_ROLE, ''));
  }

  /** Undefined if nothing is to change. */
  async set(job: Job<'set'>): Promise<Configuration | undefined> {
    const [site, role] = [this.#site, this.#role];
    if (job.isDeclared && (role === 'standby' || role === 'retired' || role === 'detached')) {
      return undefined;
    }
    if (role === 'standby') {
      const next = 'Run `site follow` to change what it follows, or `site promote` first';
      throw refusal('this store is a standby', next);
    }
    const access = this.#withFormer(job.access);
    const settings = this.#settingsOf(job);
    if (job.isDeclared && isDeepStrictEqual([access, settings], [this.#access(), site?.settings])) {
      return undefined;
    }
    return await this.#connect(access, async (connection) => {
      const found = await Copy.find(connection);
      if (found === undefined) await requireEmpty(connection);
      if (found === undefined && access.url === site?.url && !job.takesOver) {
        const next =
          'Check that its drive or share is mounted. If the copy is lost, --yes starts a new ' +
          'one there, and sends everything again';
        throw needsYes(`this store's copy at ${access.url} has vanished`, next);
      }
      const latest = (await found?.histories())?.at(-1);
      const continues = found !== undefined && (await this.#canContinue(found, latest));
      if (!continues && role === 'retired') {
        throw refusal('this store is read-only', 'Run `kontiki-objectstore site promote` first');
      }
      if (!continues && latest !== undefined && !job.takesOver) {
        const problem = `${access.url} has a copy that is not from this store as it is now`;
        const next =
          'To get its content, run `site follow`. To keep a separate copy, name another URL. ' +
          "With --yes, this store's content becomes the latest there, and any other primary " +
          'becomes read-only';
        throw needsYes(problem, next);
      }
      await probeTarget(this.#host, connection, settings.isLocked, this.#deps.probeMember);
      const copy = found ?? (await this.#create(connection, settings));
      const row = this.#row(access, copy.id, settings);
      return { serial: site?.serial, role: 'primary', site: row, continues };
    });
  }

  async follow(job: Job<'follow'>): Promise<Configuration> {
    const { choice } = job;
    const access = this.#withFormer(job.access);
    return await this.#connect(access, async (connection) => {
      const copy = await Copy.open(connection);
      const atMs = choice.delayMs === undefined ? choice.atMs : this.#host.now() - choice.delayMs;
      const { point, points } = await requirePoint(copy, { ...choice, atMs });
      const rows = await PointRows.open(copy, chainOf(points, point));
      for await (const _ of rows.scan([KEYRING.prefix])) await requireMasterKey(this.#host);
      const hasOwnRows = await this.#checkDiscard(copy, job, rows.header.timeMs);
      await probeMembers(this.#host, (one) => this.#deps.probeMember(one, access, copy.formatFile));
      const isFixed = (choice.atMs ?? choice.history) !== undefined;
      const follows = isFixed ? { ...choice, history: point.history } : choice;
      const former = this.#site;
      const { applied, completeMs } =
        former?.copyId === copy.id ? former : ({} as Partial<SiteRow>);
      const own = { follows, applied, hasOwnRows, completeMs, origin: this.#origin() };
      const site = { ...this.#row(access, copy.id, rows.header.settings), ...own };
      return { serial: former?.serial, role: 'standby', site };
    });
  }

  async promote({ detaches, isAsIs }: Job<'promote'>): Promise<[Configuration, Promotion]> {
    const site = this.#site;
    if (site === undefined || this.#role === 'primary') {
      throw refusal('this store is no standby, and takes writes already', 'Nothing was changed');
    }
    const { applied, follows } = site;
    if (this.#role === 'standby' && applied === undefined && !site.hasOwnRows) {
      const next = '`kontiki-objectstore site sync` waits for the first one';
      throw refusal('this standby has applied no point yet', next);
    }
    if (applied !== undefined && follows?.delayMs !== undefined && !isAsIs) {
      await this.#connect(accessOf(this.#host, site), async (connection) =>
        refuseHeldBack(await Copy.open(connection), applied, follows.history),
      );
    }
    const isEarlier = applied !== undefined && (follows?.atMs ?? follows?.delayMs) !== undefined;
    const revivedKeys = isEarlier && !isAsIs ? await this.#revivedKeys(site) : [];
    const { url, access, copyId, settings } = site;
    const row = { ...this.#identity(), url, access, copyId, settings, origin: this.#origin() };
    const change = { serial: site.serial, idFloor: applied?.idFloor ?? 0, freezes: isEarlier };
    const lacking = lackingOf(applied);
    const completeMs = lacking ? undefined : (applied?.timeMs ?? site.completeMs);
    const except = applied?.settings.except;
    return [
      {
        ...change,
        role: detaches ? 'detached' : 'primary',
        site: detaches ? undefined : { ...row, lacking },
      },
      { completeMs, lacking, except, isFrozen: isEarlier, revivedKeys },
    ];
  }

  handOver(): Configuration {
    const site = this.#site;
    if (site === undefined) throw noCopy();
    if (this.#role === 'standby')
      throw refusal('this store is a standby', 'Run this at the primary');
    const { serial, token } = this.#identity();
    return {
      serial: site.serial,
      role: 'retired',
      site: { ...site, serial, token },
      continues: true,
    };
  }

  remove(): Configuration {
    const [site, role] = [this.#site, this.#role];
    if (role === 'retired' || site?.applied !== undefined || site?.hasOwnRows) {
      const next = '`kontiki-objectstore site promote --detach` makes it writable, without a copy';
      throw refusal('this store is read-only', next);
    }
    return { serial: site?.serial, role: 'none', site: undefined };
  }

  /** The point that has this store's rows. */
  #origin(): SiteRow['origin'] {
    const { applied, history, last, origin } = this.#site ?? {};
    if (applied !== undefined) return { history: applied.history, number: applied.number };
    return history !== undefined && last !== undefined ? { history, number: last.number } : origin;
  }

  /** Serials also differ from those of a copy that was removed. */
  #identity() {
    const { clusterId, now } = this.#host;
    const serial = this.#host.read(indexOf) + 1;
    return { serial, token: this.#token, clusterId, sinceMs: now(), lastNumber: 0 };
  }

  #row(access: SiteAccess, copyId: string, settings: SiteSettings): SiteRow {
    const { keyring, read } = this.#host;
    const sealed = read((rows) => keyring.sealLocal(rows, JSON.stringify(access)));
    return { ...this.#identity(), url: access.url, access: sealed, copyId, settings };
  }

  #settingsOf(job: Job<'set'>): SiteSettings {
    const former = this.#site?.settings;
    const all = { ...DEFAULT_SETTINGS, ...former, ...withoutUndefined(job.settings) };
    const { except: names = [], ...settings } = all;
    const except = this.#host.read((rows) => checkedNames(rows, names, former?.except ?? []));
    return except.length === 0 ? settings : { ...settings, except };
  }

  #access(): SiteAccess | undefined {
    const text = this.#site && this.#host.keyring.unsealLocal(this.#site.access);
    return text === undefined ? undefined : JSON.parse(text);
  }

  /** What is left out stays as it is, but credentials never go to another origin. */
  #withFormer(given: SiteAccess): SiteAccess {
    const former = this.#access();
    const originOf = ({ url }: SiteAccess) => (URL.canParse(url) ? new URL(url).origin : undefined);
    const isSame = former !== undefined && originOf(former) === originOf(given);
    const access: SiteAccess = { ...(isSame && former), ...withoutUndefined(given) };
    return { ...access, url: locationOf(access).url };
  }

  async #connect<Result>(access: SiteAccess, use: (one: OwnConnection) => Promise<Result>) {
    const target = await this.#deps.openTarget(access);
    return await use({ target, access, runtime: this.#deps.runtime, signal: this.#host.signal });
  }

  async #create(connection: Connection, settings: SiteSettings): Promise<Copy> {
    const { random } = this.#deps.runtime;
    const copy = new Copy(connection, randomName(random) + randomName(random));
    const lockUntilMs = lockUntil(settings, this.#host.now());
    if (lockUntilMs !== undefined && this.#host.isTimeInDoubt()) {
      throw refusal("the store's time is in doubt", 'Settle it first: see `status`');
    }
    const options = { lockUntilMs, label: copy.id };
    await copy.writeFormat(options);
    if ((await Copy.open(connection)).id !== copy.id) {
      throw refusal('another store has begun a copy there at the same time', 'Name another URL');
    }
    await copy.repairFormat(options);
    return copy;
  }

  async #canContinue(copy: Copy, latest: string | undefined): Promise<boolean> {
    const site = this.#site;
    if (site?.copyId !== copy.id || site.clusterId !== this.#host.clusterId) return false;
    // A promoted store may not have reached the target yet. A retired one may still send.
    if (site.history === undefined || latest === undefined) return true;
    if (this.#role !== 'retired' && latest > site.history) return false;
    const later = await copy.points(site.history, site.lastNumber + 1);
    const lastNumber = this.#host.read((rows) => rows.get(SITE, '')?.lastNumber ?? 0);
    return later.every(({ number }) => number <= lastNumber);
  }

  /** Returns whether the store has rows of its own, which the first point will replace. */
  async #checkDiscard(copy: Copy, job: Job<'follow'>, timeMs: number): Promise<boolean> {
    const [host, site, role] = [this.#host, this.#site, this.#role];
    if (host.read(countersOf).buckets === 0) return site?.hasOwnRows ?? role === 'retired';
    if (site?.copyId !== copy.id) {
      const problem =
        role === 'detached'
          ? 'this store was promoted for a drill, so its buckets may have writes of their own'
          : `this store has buckets that are not from the copy at ${job.access.url}`;
      const next =
        'Follow the copy with a store that has no buckets, and start it without --bucket';
      throw refusal(problem, next);
    }
    const isSaved =
      role === 'standby' ||
      (role === 'retired' &&
        host.read(isCovered) &&
        site.last !== undefined &&
        (await copy.readPoint(site.last).catch(unlessDamaged)) !== undefined);
    if (!isSaved) {
      const next = 'Run `kontiki-objectstore site sync --hand-over` here first';
      throw refusal('this store takes writes, or has some that are in no point', next);
    }
    const leftOut = await host.read(findLeftOutContent);
    if (leftOut !== undefined) {
      const problem = `the copy leaves out the bucket ${leftOut}, so its content would be lost`;
      const next =
        'Follow the copy with an empty store. Or add that bucket to the copy first, with ' +
        '`kontiki-objectstore site set` and --no-except, and then `site sync`';
      throw refusal(problem, next);
    }
    const isSameChoice = isDeepStrictEqual(withoutUndefined(job.choice), site.follows);
    if (!job.discards && !isSameChoice) {
      const problem = `this would replace all content of this store by that of ${timeText(timeMs)}`;
      const history = site.applied?.history ?? site.history ?? site.origin?.history;
      const kept = `Its present content stays in the copy, in the history ${history}`;
      const next = `${kept}. Add --yes to go on`;
      throw needsYes(problem, next);
    }
    return role === 'retired' || site.hasOwnRows === true;
  }

  /** Somebody may have revoked a key because it was stolen. */
  #revivedKeys(site: SiteRow): Promise<string[]> {
    return this.#connect(accessOf(this.#host, site), async (connection) => {
      const copy = await Copy.open(connection);
      const chosen = await choosePoint(copy, {});
      if (chosen === undefined) return [];
      const rows = await PointRows.open(copy, chainOf(chosen.points, chosen.point));
      const latest = new Map<string, unknown>();
      for await (const [key, row] of rows.scan([ACCESS_KEYS.prefix])) latest.set(key, row);
      const revived: string[] = [];
      for await (const [key, row] of flat(storedPages(this.#host.read, [ACCESS_KEYS.prefix]))) {
        const [own, later] = [row, latest.get(key)] as [AccessKeyRow, AccessKeyRow | undefined];
        const isSame = later?.secret === own.secret && later.sealedSecret === own.sealedSecret;
        if (!own.isDisabled && (!isSame || later.isDisabled)) revived.push(own.id);
      }
      return revived;
    });
  }
}
