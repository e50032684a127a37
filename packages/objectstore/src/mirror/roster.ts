/**
 * Which folders of a node hold its metadata, and which of several copies is the current one
 * (spec: O-83). Pure.
 *
 * A *place* is a folder that may hold a copy: `--dir`, or `metadata` on a disk. The *roster* lists
 * the places whose copies get every write. Each place stores the roster in its file `mirror.json`,
 * also one without a copy, so that an outdated copy is known as such while the current ones are
 * away.
 *
 * A new roster is first *announced* to all its members, by adding its generation to their history,
 * and only then stored as their roster. So whichever member survives a crash knows every generation
 * that another may have begun to use. `quorum.ts` says who else must have the announcement.
 */
import * as v from 'valibot';
import { decodeRecord, encodeRecord } from '../db/records.js';
import { StoreError } from '../model/errors.js';

export const STAMP_FILE = 'mirror.json';

const FORMAT_VERSION = 1;
/** No checksum covers the version, so later formats skip what one flipped bit makes of it. */
const FLIPPED_VERSIONS: readonly unknown[] = [undefined, 0, 3, 5, 9];
/** A copy that has missed more generations than this is set aside instead of being removed. */
const MAX_HISTORY = 256;

const ROSTER = v.object({
  /** The time at which it was made, or later: it always exceeds the one before. */
  generation: v.number(),
  /** The ids of the places that have a current copy. */
  members: v.array(v.string()),
  /** How many copies the node should have. */
  wanted: v.number(),
  /** It has never had as many since that number rose, so no failure explains the lack. */
  isGrowing: v.optional(v.boolean()),
  /** It has not had as many since a full drive lost its copy, which is no failure either. */
  wasFull: v.optional(v.boolean()),
  /** How many drives may replace it. Release 0.3.0 leaves it out. */
  quorum: v.optional(v.number()),
  /** Every place that stores rosters. */
  places: v.array(
    v.object({
      id: v.string(),
      device: v.string(),
      /** A place on a disk is looked for here if a start does not name it. */
      path: v.optional(v.string()),
      /** Where `--dir` was. It is used only if a start names it. */
      directory: v.optional(v.string()),
    }),
  ),
  /** The last `--dir` that stored a roster, and where its file system was mounted. */
  lastDirectory: v.optional(v.object({ path: v.string(), mountPoint: v.string() })),
});

const STAMP = v.object({
  /** The same in all places of a node: the id that it had, or was to get, with its first stamp. */
  nodeId: v.string(),
  placeId: v.string(),
  roster: ROSTER,
  /** The generations that led to `roster`, its own, and one that was announced after it. */
  history: v.array(v.number()),
  /** The rosters that may follow `roster`. */
  announced: v.optional(v.array(ROSTER)),
});

export type Roster = v.InferOutput<typeof ROSTER>;
/** The content of `mirror.json`. */
export type Stamp = v.InferOutput<typeof STAMP>;

export function encodeStamp(stamp: Stamp): Uint8Array {
  const record = encodeRecord(STAMP_FILE, stamp);
  return Buffer.from(`${JSON.stringify({ formatVersion: FORMAT_VERSION, record })}\n`);
}

/** Undefined if it is corrupt. */
export function decodeStamp(path: string, bytes: Uint8Array): Stamp | undefined {
  let version: unknown;
  try {
    const { formatVersion, record } = JSON.parse(Buffer.from(bytes).toString());
    version = formatVersion;
    const isKnown = version === FORMAT_VERSION || FLIPPED_VERSIONS.includes(version);
    const stamp = isKnown && decodeRecord(STAMP_FILE, record, path);
    if (v.is(STAMP, stamp)) return stamp;
  } catch {
    return undefined;
  }
  const what = `${path} has the unknown format version ${JSON.stringify(version)}`;
  throw new StoreError('UnsupportedFormat', `${what}. Start the release that wrote it`);
}

export function historyOf(...histories: readonly (readonly number[])[]): number[] {
  return [...new Set(histories.flat())].sort((a, b) => a - b).slice(-MAX_HISTORY);
}

/** What the places of a new node store before its first roster. Every roster is later. */
export function blankStamp(nodeId: string): Omit<Stamp, 'placeId'> {
  return { nodeId, roster: { generation: 0, members: [], wanted: 1, places: [] }, history: [] };
}

export const isBlank = ({ roster }: Pick<Stamp, 'roster'>): boolean => roster.members.length === 0;

/** Whether a place had a whole copy when it stored this stamp. */
export const isOfCopy = ({ placeId, roster }: Stamp): boolean => roster.members.includes(placeId);

/** Whether a copy has every write up to the end of this roster's time. */
export const isCurrent = ({ placeId, history, roster }: Stamp, latest: Roster): boolean =>
  latest.members.includes(placeId) &&
  history.includes(latest.generation) &&
  roster.generation <= latest.generation;

/**
 * Whether the copies with this history have all that a place has. Otherwise it has taken writes
 * under a roster that they have never heard of, and must not be overwritten (spec: O-85).
 */
export const isCovered = (stamp: Stamp, history: readonly number[]): boolean =>
  !isOfCopy(stamp) || history.includes(stamp.roster.generation);

/**
 * Whether a copy of the same node is known to have run without those that have this stamp. One that
 * is older than their whole history may only have been away for long.
 */
export function hasDiverged(stamp: Stamp | undefined, own: Omit<Stamp, 'placeId'>): boolean {
  if (stamp?.nodeId !== own.nodeId || isCovered(stamp, own.history)) return false;
  return own.history.length < MAX_HISTORY || stamp.roster.generation > (own.history[0] ?? 0);
}
