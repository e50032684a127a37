/** Writes a primary's files, within its rate and with its lock. */
import { Throttle } from '../../common/tasks.js';
import { withNextStep } from '../../model/errors.js';
import type { BaseRow } from '../../om/state/site-tables.js';
import type { KeyRow } from '../../om/state/tables.js';
import type { SiteSettings } from '../../rpc/api/site-api.js';
import type { PointHeader } from '../format/contents.js';
import type { Copy, WriteOptions } from '../format/copy.js';
import { FileTable } from '../format/file-table.js';
import { FileIds, seriesTimeOf } from '../format/names.js';
import { unlessDamaged } from '../format/points.js';
import type { Session } from '../session.js';
import { COPY_LABEL, SLICE_BYTES } from '../targets/target.js';
import { Unreadable } from './unreadable.js';

const MAX_LABELS = 16;

/**
 * A file is locked for twice `keepMs`, because later points need it too. Bases are at most half of
 * `keepMs` apart, and the locks are extended after them (spec: O-210).
 */
export function lockUntil({ isLocked, keepMs }: SiteSettings, nowMs: number): number | undefined {
  return isLocked ? nowMs + 2 * keepMs : undefined;
}

/** What a base says about the packs at the target. */
export class BasePacks {
  readonly file: string;
  /** The packs that the next base replaces. */
  readonly sparse: FileTable;
  readonly #named: FileTable;
  readonly #startedMs: number;

  constructor({ file, startedMs }: Pick<BaseRow, 'file' | 'startedMs'>, header: PointHeader) {
    this.file = file;
    this.sparse = new FileTable().addAll(header.sparsePacks ?? []);
    this.#named = new FileTable().addAll(header.packs);
    this.#startedMs = startedMs;
  }

  /** Any other pack may expire at any moment, as that of a left-out bucket does (spec: O-204). */
  keeps(pack: string): boolean {
    return this.#named.has(pack) || seriesTimeOf(pack) >= this.#startedMs;
  }
}

export class Outlet {
  readonly session: Session;
  readonly ids: FileIds;
  readonly unreadable: Unreadable;
  /** Spares reading the last base again. */
  base: BasePacks | undefined;
  readonly #throttle: Throttle | undefined;
  /** The id of this store's copy, and those of the copies that it holds for other stores. */
  readonly #labels: Set<string>;

  constructor(session: Session) {
    const { host, deps, site } = session;
    const { bytesPerSecond } = site.settings;
    this.session = session;
    this.ids = new FileIds(deps.runtime.random, host.now, site.base?.startedMs ?? 0);
    this.unreadable = new Unreadable(deps.runtime.clock);
    this.#throttle = bytesPerSecond > 0 ? new Throttle(deps.runtime, bytesPerSecond) : undefined;
    this.#labels = new Set([site.copyId]);
  }

  /** For each file anew. */
  get options(): WriteOptions {
    const { session } = this;
    return {
      lockUntilMs: lockUntil(session.site.settings, session.host.now()),
      label: [...this.#labels].join(','),
      pace: async (bytes) => {
        await this.limit(bytes);
        session.movedBytes += bytes;
      },
    };
  }

  /** Undefined if the store has no base, or if its file is damaged. */
  async basePacks(copy: Copy): Promise<BasePacks | undefined> {
    const { base } = this.session.site;
    if (base === undefined) return undefined;
    if (this.base?.file === base.file) return this.base;
    const header = await copy.readPoint(base).catch(unlessDamaged);
    this.base = header && new BasePacks(base, header);
    return this.base;
  }

  /** Waits until the rate allows these bytes. All transfers take turns, a slice at a time. */
  async limit(bytes: number): Promise<void> {
    for (let left = bytes; left > 0; left -= SLICE_BYTES)
      await this.#throttle?.take(Math.min(left, SLICE_BYTES), this.session.signal);
  }

  /** A store that does not trust its clock could lock a file for years, which nobody can undo. */
  checkClock(): void {
    if (!this.session.site.settings.isLocked || !this.session.host.isTimeInDoubt()) return;
    const next = '`kontiki-objectstore status` says how to settle the time';
    throw withNextStep(
      'PreconditionFailed',
      "no file is locked while the store's time is in doubt",
      next,
    );
  }

  async writePack(copy: Copy, id: string, plain: Buffer): Promise<void> {
    this.checkClock();
    await copy.writeBytes(`packs/${id}`, plain, this.options);
  }

  async writeJson(copy: Copy, name: string, json: string): Promise<void> {
    this.checkClock();
    await copy.writeJson(name, json, this.options);
  }

  /** Stores that copy each other's copies would fill up. A file says which copies it contains. */
  refuseOwnFile(row: unknown): void {
    const metadata = (row as KeyRow | undefined)?.attrs?.metadata;
    const ids = metadata?.find(([name]) => name === COPY_LABEL)?.[1].split(',');
    if (ids?.includes(this.session.site.copyId)) {
      const problem = 'this store holds files of its own copy, so the copy would grow without end';
      const next =
        "Leave out the bucket that has the other store's copy: run `kontiki-objectstore site " +
        'set` with --except BUCKET, at both stores';
      throw withNextStep('InvalidConfiguration', problem, next);
    }
    for (const id of ids ?? []) {
      if (this.#labels.size < MAX_LABELS && /^[0-9a-f]{24}$/.test(id)) this.#labels.add(id);
    }
  }
}
