/** The stored state of the copy at another site. All these tables are empty below level 5. */
import { type Reader, residentTable, table } from '../../db/types.js';
import type {
  FollowChoice,
  LackingObjects,
  SiteSettings,
  SiteVerification,
} from '../../rpc/api/site-api.js';
import type { StoredBlock } from './tables.js';

export const SITE_LEVEL = 5;

/** A JSON text, which is sealed under that master key if it names one. */
export interface SealedText {
  readonly masterKeyId?: string | undefined;
  readonly text: string;
}

export interface PointRef {
  readonly history: string;
  readonly number: number;
}

/** The point on which the next one builds. */
export interface LastPoint {
  readonly number: number;
  /** The point's file at the target. */
  readonly file: string;
  /** The entry of this store's log at which it was taken. */
  readonly index: number;
  readonly timeMs: number;
  /** The highest id that the store had given out by then. */
  readonly lastId: number;
}

/** The latest complete base. */
export interface BaseRow {
  readonly file: string;
  /** Files that were written after this time may be needed although no point names them yet. */
  readonly startedMs: number;
  readonly rows: number;
  /** The points that have built on it since, and their rows. */
  readonly laterPoints: number;
  readonly laterRows: number;
}

/** The point that a standby has. */
export interface AppliedPoint extends PointRef {
  readonly file: string;
  readonly timeMs: number;
  readonly settings: SiteSettings;
  /**
   * The serial number of the `SiteRow` under which the point was applied. After `follow`, all rows
   * are compared.
   */
  readonly serial: number;
  readonly lacking?: LackingObjects | undefined;
  /** What damaged packs have cost since all rows were last compared. */
  readonly unfetched?: LackingObjects | undefined;
  /** No history that was known then has given out an id from a range that begins above this. */
  readonly idFloor: number;
}

export interface SiteRow {
  /** Grows with each command of the operator. Work that began before one is refused after it. */
  readonly serial: number;
  /** Identifies that command, so that its repetition changes nothing. */
  readonly token: string;
  /** A store that is restored from a backup of its metadata has another id, and does not send. */
  readonly clusterId: string;
  readonly url: string;
  /** The `SiteAccess`. */
  readonly access: SealedText;
  readonly copyId: string;
  readonly settings: SiteSettings;
  /** When the store began to send, or to follow. */
  readonly sinceMs: number;
  /** The history that this store writes. The first round chooses it. */
  readonly history?: string | undefined;
  /** The point from which that history continues. */
  readonly origin?: PointRef | undefined;
  /** The highest number that was given to a point of that history. */
  readonly lastNumber: number;
  /** Absent if the next point must be a base. */
  readonly last?: LastPoint | undefined;
  readonly base?: BaseRow | undefined;
  /** The base after which the target was last verified and cleaned up. */
  readonly auditedBase?: string | undefined;
  readonly completeMs?: number | undefined;
  readonly lacking?: LackingObjects | undefined;
  /** Packs that are at the target, and are corrupt. */
  readonly corruptPacks?: readonly string[] | undefined;
  readonly verification?: SiteVerification | undefined;
  /** When a share of the files was last read back. */
  readonly sampledMs?: number | undefined;
  readonly lockedUntilMs?: number | undefined;
  readonly supersededBy?: string | undefined;
  readonly follows?: FollowChoice | undefined;
  readonly applied?: AppliedPoint | undefined;
  /** A standby has the rows from when it was the primary, and has applied no point since. */
  readonly hasOwnRows?: boolean | undefined;
}

/**
 * `none` is a store that has had a copy. `detached` is one that was promoted for a drill, and
 * queues no events.
 */
export type SiteRole = 'primary' | 'retired' | 'standby' | 'none' | 'detached';

export interface NotesRow {
  /** Every change in a later entry of the log is in `CHANGED`, or in a complete point. */
  readonly fromIndex: number;
  /** How many changes were noted, and how many of those the last point has. */
  readonly total: number;
  readonly covered: number;
  /** If more than this many changes wait, noting stops, and the next point is a base. */
  readonly limit: number;
  /** No change that waits is older than this. */
  readonly waitingMs: number;
}

export interface LeftOutBucket {
  readonly id: number;
  readonly volumeId: number;
  readonly name: string;
}

export interface LeftOutRow {
  readonly buckets: readonly LeftOutBucket[];
  /** How many unfinished multipart uploads those buckets have. */
  readonly uploads: number;
  /** The key at which the counting of their rows continues. Absent when all are counted. */
  readonly from?: string | undefined;
}

/** A block at the target: its name, which is the same at every site, and where its bytes are. */
export type Place = readonly [name: string, pack: string, offset: number, length: number];

/** With the fields that a row needs to name the block, beside its id and its length. */
export type CopiedRow = readonly [place: Place, commitSequenceId: number, digest?: number];

/** The fields of `Counters` that belong to the carried rows. */
export interface CarriedCounters {
  readonly lastId: number;
  readonly volumes: number;
  readonly buckets: number;
  readonly accessKeys: number;
  readonly accessKeysEver: number;
  readonly multipartUploads: number;
  readonly garbage: number;
}

export interface ApplyingRow {
  readonly point: AppliedPoint;
  readonly counters: CarriedCounters;
  /** The key of `STAGED` at which the next step continues. */
  readonly from: string;
}

/** Under the empty key, while there is a target. */
export const SITE = residentTable<SiteRow>('site');
/** Under the empty key. Absent in a store that has never had a copy. */
export const SITE_ROLE = residentTable<SiteRole>('siterole');
/** Under the empty key, while changes are noted. */
export const NOTES = residentTable<NotesRow>('notes');
/** By log entry and running number: the whole keys of the carried rows that a command changed. */
export const CHANGED = table<readonly string[]>('changed');
/** Under the empty key, while buckets are left out of the copy or the two next tables have rows. */
export const LEFT_OUT = residentTable<LeftOutRow>('leftout');
/** By the whole key of a left-out row: the id of the list or the upload that the row holds. */
export const LEFT_OUT_HOLDERS = table<number>('leftholder');
/** By the id of a list or an upload: how many rows of `LEFT_OUT_HOLDERS` have that id. */
export const LEFT_OUT_COUNTS = table<number>('leftcount');
/** By container id and local id. The row is deleted with its block. */
export const COPIED = table<CopiedRow>('copied');
/** By name: the key in `COPIED` of a block that has its name from another store. */
export const BLOCK_NAMES = table<string>('copiedname');
/** By container id and local id: one reference to a fetched block that no row names yet. */
export const FETCHED = table<StoredBlock>('fetched');
/**
 * By the whole key of a carried row: what that row is in the point that a standby prepares. No
 * `row` is a deletion. A staged row holds one reference to each block that it names.
 */
export const STAGED = table<{ readonly row?: unknown }>('staged');
/** Under the empty key, while only a part of the staged rows is applied. */
export const APPLYING = residentTable<ApplyingRow>('applying');

type Rows = Pick<Reader, 'get'>;

/** Whether the carried rows may change only by following a copy. */
export function isReadOnlySite(rows: Rows): boolean {
  const role = rows.get(SITE_ROLE, '');
  return role === 'standby' || role === 'retired';
}

/** Whether the last point has every change. */
export function isCovered(rows: Rows): boolean {
  const notes = rows.get(NOTES, '');
  return canContinue(rows) && notes?.total === notes?.covered;
}

/** Whether the changes since the last point are known, so that the next need not be a base. */
export function canContinue(rows: Rows): boolean {
  const [notes, last] = [rows.get(NOTES, ''), rows.get(SITE, '')?.last];
  return notes !== undefined && last !== undefined && notes.fromIndex <= last.index;
}
