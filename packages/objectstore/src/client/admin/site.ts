/** The copy of a store at another site. */
import { isDeepStrictEqual } from 'node:util';
import * as v from 'valibot';
import { callback, checkOptions, filledText, flag, signal, whole } from '../../common/options.js';
import type { Promotion, SiteAccess, SiteJob, SiteStatus } from '../../rpc/api/site-api.js';
import type { ClusterClient } from '../cluster-client.js';
import { ABORTABLE, type Abortable } from '../object-options.js';

/** The target and the settings of a copy. What is left out stays as an earlier call has set it. */
export interface SetSiteOptions extends SiteAccess, Abortable {
  /** The pause between two rounds, from a second to a day. Default: a minute. */
  readonly everyMs?: number | undefined;
  /** How long a point stays after its successor was written. Default: 14 days. */
  readonly keepMs?: number | undefined;
  /** Gives the files a retention in compliance mode. The bucket must have object lock. */
  readonly isLocked?: boolean | undefined;
  /** The most bytes that are sent in a second, from 64 KiB. Default: 0, which is no limit. */
  readonly bytesPerSecond?: number | undefined;
  /**
   * The flat buckets whose objects are left out, and which arrive empty. The list replaces the
   * former one, so `[]` copies every bucket again.
   */
  readonly except?: readonly string[] | undefined;
  /**
   * Begins a new history in a copy whose latest points are not from this store's present state. Any
   * other store that writes to that copy becomes read-only. Also starts a new copy where the
   * store's own has vanished.
   */
  readonly takesOver?: boolean | undefined;
}

/** The copy in `Declarations`. A declaration never takes over a copy from another store. */
export type DeclaredSite = Omit<SetSiteOptions, 'takesOver' | 'signal'>;

/** The options of a call that waits for a round. */
export interface WaitForSiteOptions extends Abortable {
  /** Called about every second while the call waits. */
  readonly onProgress?: ((status: SiteStatus) => void) | undefined;
}

/** The options of `sync`. */
export interface SyncSiteOptions extends WaitForSiteOptions {
  /** Makes the store read-only first, so that the copy lacks no write. */
  readonly handsOver?: boolean | undefined;
}

/** The copy that a standby follows, and which of its points. By default it is the latest. */
export interface FollowSiteOptions extends SiteAccess, WaitForSiteOptions {
  /** The standby stays at the last point up to this time, in milliseconds since the epoch. */
  readonly atMs?: number | undefined;
  /** The standby applies only points that are at least this old. */
  readonly delayMs?: number | undefined;
  /** The standby applies only the points of this history. */
  readonly history?: string | undefined;
  /** Agrees that the point replaces the buckets which this store has. */
  readonly discards?: boolean | undefined;
}

/** The options of `promote`. */
export interface PromoteOptions extends WaitForSiteOptions {
  /** For a drill: the store sends neither files nor events, and the primary stays the primary. */
  readonly detaches?: boolean | undefined;
  /** Does not first apply the latest point, and so works while the target is down. */
  readonly isAsIs?: boolean | undefined;
}

const ACCESS = {
  url: v.string(),
  key: v.string(),
  credentials: v.optional(v.strictObject({ id: v.string(), secret: v.string() })),
  region: filledText,
  ca: filledText,
  allowHttp: flag,
};
export const SITE_FIELDS = {
  ...ACCESS,
  ...{ everyMs: whole, keepMs: whole, isLocked: flag, bytesPerSecond: whole },
  except: v.optional(v.array(v.string(), 'be a list of buckets, such as [cache]')),
};
const WAITING = { onProgress: callback, signal };

function accessIn({ url, key, credentials, region, ca, allowHttp }: SiteAccess): SiteAccess {
  return { url, key, credentials, region, ca, allowHttp };
}

function setJobOf(options: SetSiteOptions) {
  const { everyMs, keepMs, isLocked, bytesPerSecond, except, takesOver = false } = options;
  const settings = { everyMs, keepMs, isLocked, bytesPerSecond, except };
  return { kind: 'set', access: accessIn(options), settings, takesOver } as const;
}

/**
 * Keeps an encrypted copy of the whole store in a folder or at an S3 service, or follows the copy
 * of another store. A call that is aborted may still take effect.
 */
export class SiteCopy {
  readonly #cluster: Pick<ClusterClient, 'om' | 'runtime'>;

  /** @internal */
  constructor(cluster: Pick<ClusterClient, 'om' | 'runtime'>) {
    this.#cluster = cluster;
  }

  /** Tries the target, and starts or changes the copy. `sync` waits for its first point. */
  async set(options: SetSiteOptions): Promise<SiteStatus> {
    checkOptions('site.set', options, { ...SITE_FIELDS, takesOver: flag, signal });
    return (await this.#run(setJobOf(options), options)).site as SiteStatus;
  }

  /**
   * Resolves to whether the URL or a setting has changed.
   * @internal
   */
  async declare(declared: DeclaredSite, options: Abortable = {}): Promise<boolean> {
    const before = await this.status(options);
    const { site } = await this.#run({ ...setJobOf(declared), isDeclared: true }, options);
    return !isDeepStrictEqual([before?.url, before?.settings], [site?.url, site?.settings]);
  }

  /** Stops the copy, and deletes nothing at the target. */
  async remove(options: Abortable = {}): Promise<void> {
    checkOptions('site.remove', options, ABORTABLE);
    await this.#run({ kind: 'remove' }, options);
  }

  /**
   * Resolves when a point has all earlier writes, and rejects if that round fails. On a standby it
   * resolves when the latest point that its `atMs` or `delayMs` allows is applied.
   */
  async sync(options: SyncSiteOptions = {}): Promise<SiteStatus> {
    checkOptions('site.sync', options, { handsOver: flag, ...WAITING });
    if (options.handsOver) {
      // The store stays writable while most is sent, and if the target fails.
      if ((await this.status(abortableOf(options)))?.role === 'primary') await this.#sync(options);
      await this.#run({ kind: 'handOver' }, options);
    }
    return await this.#sync(options);
  }

  /** Makes this store a read-only standby, and resolves when it has applied its first point. */
  async follow(options: FollowSiteOptions): Promise<SiteStatus> {
    const own = { atMs: whole, delayMs: whole, history: filledText, discards: flag };
    checkOptions('site.follow', options, { ...ACCESS, ...own, ...WAITING });
    const { atMs, delayMs, history, discards = false } = options;
    const choice = { atMs, delayMs, history };
    await this.#run({ kind: 'follow', access: accessIn(options), choice, discards }, options);
    return await this.#sync(options);
  }

  /**
   * Makes a standby, or a store that has handed over, the primary of a new history. Rejects with
   * `PreconditionFailed` while `delayMs` holds back newer points. Follow again first: without
   * `delayMs` to catch up, or with `atMs` to keep the earlier state.
   */
  async promote(options: PromoteOptions = {}): Promise<Promotion> {
    checkOptions('site.promote', options, { detaches: flag, isAsIs: flag, ...WAITING });
    const { detaches = false, isAsIs = false } = options;
    const isStandby = (await this.status(abortableOf(options)))?.role === 'standby';
    if (isStandby && !isAsIs) await this.#sync(options);
    const { promotion } = await this.#run({ kind: 'promote', detaches, isAsIs }, options);
    if (promotion !== undefined) return promotion;
    // The leader that has promoted the store has failed before its reply.
    const { isFrozen = false } = await this.#cluster.om.call('getStatistics', {}, options);
    return { isFrozen, revivedKeys: [] };
  }

  /** Undefined if the store neither keeps nor follows a copy. */
  async status(options: Abortable = {}): Promise<SiteStatus | undefined> {
    checkOptions('site.status', options, ABORTABLE);
    return (await this.#cluster.om.call('describeSite', {}, options)).site;
  }

  async #sync(options: WaitForSiteOptions): Promise<SiteStatus> {
    return (await this.#run({ kind: 'sync' }, options)).site as SiteStatus;
  }

  async #run(job: SiteJob, options: WaitForSiteOptions) {
    const { om, runtime } = this.#cluster;
    const token = Buffer.from(runtime.random.bytes(12)).toString('base64url');
    for (;;) {
      const reply = await om.call('runSiteJob', { token, job }, abortableOf(options));
      if (reply.isDone) return reply;
      if (reply.site !== undefined) options.onProgress?.(reply.site);
    }
  }
}

const abortableOf = (options: Abortable): Abortable => ({ signal: options.signal });
