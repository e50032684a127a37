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
 * that another may have begun to use.
 */
import * as v from 'valibot';
import { decodeRecord, encodeRecord } from '../../db/records.js';
import { StoreError } from '../../model/errors.js';

export const STAMP_FILE = 'mirror.json';

const FORMAT_VERSION = 1;
/** A copy that has missed more generations than this is set aside instead of being removed. */
const MAX_HISTORY = 256;

const ROSTER = v.object({
  /** The time at which it was made, or later: it always exceeds the one before. */
  generation: v.number(),
  /** The ids of the places that have a current copy. */
  members: v.array(v.string()),
  /** How many copies the node should have. */
  wanted: v.number(),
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
  let content: { formatVersion?: unknown; stamp: unknown };
  try {
    const { formatVersion, record } = JSON.parse(Buffer.from(bytes).toString());
    content = { formatVersion, stamp: decodeRecord(STAMP_FILE, record, path) };
  } catch {
    return undefined;
  }
  if (v.is(STAMP, content.stamp)) return content.stamp;
  const what = `${path} has the unknown format version ${content.formatVersion}`;
  throw new StoreError('UnsupportedFormat', `${what}. Start the release that wrote it`);
}

export function historyOf(...histories: readonly (readonly number[])[]): number[] {
  return [...new Set(histories.flat())].sort((a, b) => a - b).slice(-MAX_HISTORY);
}

/** What the places of a new node store before its first roster. Every roster is later. */
export function blankStamp(nodeId: string): Omit<Stamp, 'placeId'> {
  return { nodeId, roster: { generation: 0, members: [], wanted: 1, places: [] }, history: [] };
}

export const isBlank = ({ roster }: Stamp): boolean => roster.members.length === 0;

/** Whether a place had a whole copy when it stored this stamp. */
export const isOfCopy = ({ placeId, roster }: Stamp): boolean => roster.members.includes(placeId);

/** Whether a copy has every write up to the end of this roster's time. */
export const isCurrent = ({ placeId, history }: Stamp, latest: Roster): boolean =>
  latest.members.includes(placeId) && history.includes(latest.generation);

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

/**
 * Whether the places that are away may know of a later roster than `latest`, and so of writes that
 * no copy here has. Any later roster was announced to a member of this one, and stored on all
 * drives that worked (spec: O-84).
 */
export function mayBeOutdated(latest: Roster, found: readonly Stamp[]): boolean {
  return missingDrives(latest, found) >= latest.wanted;
}

/**
 * Whether the places that are away were enough to start the node without those that are here. That
 * cannot be told from their failure, which the node must survive (spec: O-84a).
 */
export const mayHaveRunApart = (latest: Roster, found: readonly Stamp[]): boolean =>
  missingDrives(latest, found) > 0;

/** How many drives are away, or 0 if all members or most drives are here. */
function missingDrives(latest: Roster, found: readonly Stamp[]): number {
  const isHere = (id: string): boolean => found.some(({ placeId }) => placeId === id);
  if (latest.members.every(isHere)) return 0;
  const hasDevices = new Set(latest.places.map(({ device }) => device)).size > 1;
  const count = (places: Roster['places']): number =>
    new Set(places.map(({ id, device }) => (hasDevices ? device : id))).size;
  const all = count(latest.places);
  const present = count(latest.places.filter(({ id }) => isHere(id)));
  return 2 * present <= all ? all - present : 0;
}
