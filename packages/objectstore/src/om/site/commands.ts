/** The commands by which the leader keeps a copy at another site. The network cannot call them. */
import { loopSize } from '../../common/loop-size.js';
import type { Command, Commands } from '../../db/definition.js';
import { numberKey } from '../../db/keys.js';
import { readEach } from '../../db/load-many.js';
import type { Reader, Transaction } from '../../db/types.js';
import { StoreError } from '../../model/errors.js';
import type { WrittenData } from '../../rpc/api/om-api.js';
import type { LackingObjects } from '../../rpc/api/site-api.js';
import type { Empty } from '../../rpc/control/service.js';
import { addCount, countersOf } from '../state/counters.js';
import {
  APPLYING,
  type ApplyingRow,
  CHANGED,
  COPIED,
  isCovered,
  type LastPoint,
  LEFT_OUT,
  type LeftOutBucket,
  NOTES,
  type Place,
  SITE,
  SITE_LEVEL,
  SITE_ROLE,
  type SiteRole,
  type SiteRow,
} from '../state/site-tables.js';
import { BLOCKS, FROZEN, type StoredBlock } from '../state/tables.js';
import { blockKeyOf, setPlace } from './copied.js';
import { noteChanges } from './guard.js';
import { countLeftOut, setLeftOut } from './left-out.js';
import {
  adoptBlocks,
  applyStaged,
  dropLeftovers,
  prefetchRows,
  type StagedChange,
  stageRows,
} from './staging.js';

/** More ids than one history gives out. A store can be promoted about 8,000 times. */
export const ID_RANGE = 2 ** 40;
const MIN_NOTES_LIMIT = loopSize(4_000_000, 400);
const NOTES_STEP_ROWS = loopSize(200, 7);

interface Fenced {
  /** The serial number of the `SiteRow` under which the work began. */
  readonly serial: number;
}

/** The same for work that also runs after the copy was removed. */
interface MaybeFenced {
  readonly serial: number | undefined;
}

export interface Configuration {
  /** The serial number of the `SiteRow` on which the leader has decided, if there was one. */
  readonly serial: number | undefined;
  readonly role: SiteRole;
  readonly site: SiteRow | undefined;
  /** The store continues its history, so what rounds have stored meanwhile stays. */
  readonly continues?: boolean | undefined;
  /** For a promotion: the store gives out ids above this one, and above its own. */
  readonly idFloor?: number | undefined;
  readonly freezes?: boolean | undefined;
}

export interface CompletedPoint extends LastPoint {
  /** 0 for a base. */
  readonly parent: number;
  readonly startedMs: number;
  readonly rows: number;
  /** The `total` of the notes at the point. */
  readonly notes: number;
  readonly lacking?: LackingObjects | undefined;
}

type Patch = { readonly [Name in keyof SiteRow]?: SiteRow[Name] };
export type FetchedBlock = readonly [data: WrittenData, origin: Place | 'lacking' | 'lost'];

export interface SiteCommands {
  configureSite(args: Configuration): Empty;
  /** Sets fields of the `SiteRow`, and removes those of `unset`. */
  patchSite(args: Fenced & { set?: Patch; unset?: readonly (keyof SiteRow)[] }): Empty;
  /** Makes the store read-only, because another has been promoted. */
  retireSite(args: Fenced & { supersededBy: string }): Empty;
  startNotes(args: Fenced): Empty;
  /** Removes a page of the notes up to a log entry, and returns where the next page begins. */
  dropNotes(args: { upToIndex: number; from: string }): { next?: string };
  /** Lists rows whose blocks a point lacks, so that the next round tries them again. */
  noteAgain(args: Fenced & { keys: readonly string[] }): Empty;
  setLeftOut(args: MaybeFenced & { buckets: readonly LeftOutBucket[] }): Empty;
  countLeftOut(args: MaybeFenced): Empty;
  notePlaces(args: Fenced & { places: readonly (readonly [StoredBlock, Place])[] }): Empty;
  /** Gives a point its number, which no other point gets (spec: O-202). */
  beginPoint(args: Fenced): { number: number };
  completePoint(args: Fenced & { point: CompletedPoint }): Empty;
  adoptBlocks(args: Fenced & { blocks: readonly FetchedBlock[] }): Empty;
  stageRows(args: Fenced & { changes: readonly StagedChange[] }): Empty;
  /** With `begin` it starts to apply the staged rows, and without it continues. */
  applyStaged(args: Fenced & { begin?: Omit<ApplyingRow, 'from'> }): { isDone: boolean };
  /** Frees a page of what a standby has fetched or staged for a point that it does not apply. */
  dropLeftovers(args: MaybeFenced): { isDone: boolean };
}

const changedMeanwhile = (): StoreError =>
  new StoreError('PreconditionFailed', 'the copy was set up anew meanwhile: try again');

function siteOf(rows: Pick<Reader, 'get'>, { serial }: Fenced): SiteRow {
  const site = rows.get(SITE, '');
  if (site?.serial !== serial) throw changedMeanwhile();
  return site;
}

function requireSerial(rows: Pick<Reader, 'get'>, { serial }: MaybeFenced): void {
  if (rows.get(SITE, '')?.serial !== serial) throw changedMeanwhile();
}

function configure(tx: Transaction, args: Configuration): void {
  const [former, formerRole] = [tx.get(SITE, ''), tx.get(SITE_ROLE, '')];
  if (former?.serial !== args.serial || tx.get(APPLYING, '')) throw changedMeanwhile();
  const { role, site } = args;
  if (role === 'standby' && formerRole !== 'standby' && countersOf(tx).buckets > 0) {
    // The leader has checked the same, but a write may have come in between (spec: O-207).
    if (formerRole !== 'retired' || !isCovered(tx)) throw changedMeanwhile();
  }
  if (site === undefined) tx.delete(SITE, '');
  else if (args.continues && former !== undefined) {
    const { serial, token, url, access, settings } = site;
    const isSameLock =
      settings.isLocked === former.settings.isLocked && settings.keepMs === former.settings.keepMs;
    const lockedUntilMs = isSameLock ? former.lockedUntilMs : undefined;
    // No point has a bucket that was left out until now.
    const hasGrown = former.settings.except?.some((name) => !settings.except?.includes(name));
    const completeMs = hasGrown ? undefined : former.completeMs;
    tx.put(SITE, '', {
      ...former,
      serial,
      token,
      url,
      access,
      settings,
      lockedUntilMs,
      completeMs,
    });
  } else tx.put(SITE, '', site);
  if (!args.continues) tx.delete(NOTES, '');
  // A standby does not keep the counts of left-out rows, so a primary begins them anew.
  if (!args.continues && tx.get(LEFT_OUT, '')) setLeftOut(tx, []);
  // A round may have found a newer history since the leader looked.
  tx.put(SITE_ROLE, '', args.continues && formerRole === 'retired' ? formerRole : role);
  if (args.idFloor !== undefined) {
    const { lastId } = countersOf(tx);
    addCount(tx, 'lastId', Math.max(lastId, args.idFloor) + ID_RANGE - lastId);
  }
  if (args.freezes) tx.put(FROZEN, '', true);
}

/** A point that does not build on the last one is whole, but the next cannot build on it. */
function completePoint(tx: Transaction, site: SiteRow, point: CompletedPoint): void {
  const { number, file, index, timeMs, lastId, startedMs, rows, lacking } = point;
  let { base } = site;
  if (point.parent === 0) base = { file, startedMs, rows, laterPoints: 0, laterRows: 0 };
  else if (base === undefined || point.parent !== site.last?.number) return;
  else base = { ...base, laterPoints: base.laterPoints + 1, laterRows: base.laterRows + rows };
  const completeMs = lacking ? site.completeMs : Math.max(site.completeMs ?? 0, timeMs);
  const last = { number, file, index, timeMs, lastId };
  tx.put(SITE, '', { ...site, last, base, completeMs, lacking });
  const notes = tx.get(NOTES, '');
  if (notes === undefined || notes.fromIndex > index) return;
  const limit = Math.max(MIN_NOTES_LIMIT, 2 * base.rows);
  const waitingMs = lacking ? notes.waitingMs : timeMs;
  tx.put(NOTES, '', { ...notes, covered: point.notes, limit, waitingMs });
}

function command<Args, Result>(
  apply: Command<Args, Result>['apply'],
  prefetch?: Command<Args, Result>['prefetch'],
): Command<Args, Result> {
  return { since: SITE_LEVEL, parse: (args) => args as Args, apply, ...(prefetch && { prefetch }) };
}

export const siteCommands: Commands<SiteCommands> = {
  configureSite: command((tx, args) => {
    configure(tx, args);
    return {};
  }),
  patchSite: command((tx, args) => {
    const site = { ...siteOf(tx, args), ...args.set };
    for (const name of args.unset ?? []) Reflect.deleteProperty(site, name);
    tx.put(SITE, '', site);
    return {};
  }),
  retireSite: command((tx, args) => {
    tx.put(SITE, '', { ...siteOf(tx, args), supersededBy: args.supersededBy });
    tx.put(SITE_ROLE, '', 'retired');
    return {};
  }),
  startNotes: command((tx, args, { index, timeMs }) => {
    const limit = Math.max(MIN_NOTES_LIMIT, 2 * (siteOf(tx, args).base?.rows ?? 0));
    if (tx.get(NOTES, '') !== undefined) return {};
    tx.put(NOTES, '', { fromIndex: index, total: 0, covered: 0, limit, waitingMs: timeMs });
    return {};
  }),
  dropNotes: command(async (tx, { upToIndex, from }) => {
    const range = { from, to: numberKey(upToIndex + 1), isBulk: true };
    const page = await tx.scan(CHANGED, range).take(NOTES_STEP_ROWS);
    for (const [key] of page) tx.delete(CHANGED, key);
    return page.length < NOTES_STEP_ROWS ? {} : { next: `${page.at(-1)?.[0]}\0` };
  }),
  noteAgain: command((tx, args, context) => {
    siteOf(tx, args);
    noteChanges(tx, new Set(args.keys), context);
    return {};
  }),
  setLeftOut: command((tx, args) => {
    requireSerial(tx, args);
    setLeftOut(tx, args.buckets);
    return {};
  }),
  countLeftOut: command(async (tx, args, context) => {
    requireSerial(tx, args);
    noteChanges(tx, await countLeftOut(tx), context);
    return {};
  }),
  notePlaces: command(
    async (tx, args) => {
      siteOf(tx, args);
      for (const [block, place] of args.places) {
        // Nothing would ever delete the place of a block that is forgotten already.
        if (await tx.load(BLOCKS, blockKeyOf(block))) await setPlace(tx, block, place);
      }
      return {};
    },
    (reader, { places }) =>
      readEach(
        places.map(([block]) => blockKeyOf(block)),
        (key) => Promise.all([reader.load(BLOCKS, key), reader.load(COPIED, key)]),
      ),
  ),
  beginPoint: command((tx, args) => {
    const site = siteOf(tx, args);
    const number = site.lastNumber + 1;
    tx.put(SITE, '', { ...site, lastNumber: number });
    return { number };
  }),
  completePoint: command((tx, args) => {
    completePoint(tx, siteOf(tx, args), args.point);
    return {};
  }),
  adoptBlocks: command(async (tx, args, { level }) => {
    siteOf(tx, args);
    await adoptBlocks(tx, args.blocks, level);
    return {};
  }),
  stageRows: command(
    async (tx, args, { timeMs }) => {
      siteOf(tx, args);
      if (tx.get(APPLYING, '') !== undefined) throw changedMeanwhile();
      await stageRows(tx, args.changes, timeMs);
      return {};
    },
    (reader, { changes }) => prefetchRows(reader, changes),
  ),
  applyStaged: command(async (tx, args, { timeMs }) => {
    const site = siteOf(tx, args);
    const applying = tx.get(APPLYING, '') ?? (args.begin && { ...args.begin, from: '' });
    return { isDone: applying === undefined || (await applyStaged(tx, site, applying, timeMs)) };
  }),
  dropLeftovers: command(async (tx, args, { timeMs }) => {
    requireSerial(tx, args);
    if (tx.get(APPLYING, '')) throw changedMeanwhile();
    return { isDone: await dropLeftovers(tx, timeMs) };
  }),
};
