/**
 * The format of the file `mirror.json`, and what it says about a copy (spec: O-83). Pure.
 *
 * A *metadata folder* (`Place`) may hold a copy of the node's metadata. It is `--dir`, or the
 * folder `metadata` of a disk. The *roster* lists the folders whose copies get every write, which
 * are its *members*. Every metadata folder stores the roster in its *mirror record* (`Stamp`), also
 * a *vote-only folder*, which has no copy. So an outdated copy is recognized even while the current
 * copies are away.
 *
 * A new roster is stored in two steps. First it is *announced*: each of its members adds the new
 * generation to its history. Only then do they store it as their roster. So a member that survives
 * a crash knows every generation under which another member may have taken writes. `quorum.ts` says
 * which other folders must have the announcement.
 *
 * A roster may last for months, and an image of a drive from that time has the same roster as the
 * drive. The *progress counter* tells them apart. It rises every few seconds while the metadata
 * changes: first in all members, and then other folders record that all members have reached it.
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
  /** The time at which the roster was made, or later. It always exceeds that of the one before. */
  generation: v.number(),
  /** The ids of the folders that have a current copy. */
  members: v.array(v.string()),
  /** How many copies the node should have. */
  wanted: v.number(),
  /** The node has fewer copies than `wanted`, and no failure of a drive explains that. */
  isGrowing: v.optional(v.boolean()),
  /** The node has had fewer copies than `wanted` since a full drive lost its copy. */
  wasFull: v.optional(v.boolean()),
  /** How many drives it takes to replace this roster. Release 0.3.0 leaves the number out. */
  quorum: v.optional(v.number()),
  /** The members and the vote-only folders. */
  places: v.array(
    v.object({
      id: v.string(),
      device: v.string(),
      /** A startup looks for the folder here if no `--disk` names its disk. */
      path: v.optional(v.string()),
      /** Where `--dir` was. A startup uses that folder only if `--dir` names it. */
      directory: v.optional(v.string()),
    }),
  ),
  /** The last `--dir` that stored a roster, and where its file system was mounted. */
  lastDirectory: v.optional(v.object({ path: v.string(), mountPoint: v.string() })),
});

/** A copy that was away at a startup, and how far the node's other copies had come by then. */
const ABSENCE = v.object({
  placeId: v.string(),
  /** That of the roster which the startup found. */
  generation: v.number(),
  progress: v.number(),
  /** The term and the index of the last entry of each Raft log, by the name of its folder. */
  logs: v.record(v.string(), v.tuple([v.number(), v.number()])),
});

const STAMP = v.object({
  /** The same in all folders of a node: the id that it had, or was to get, at its first record. */
  nodeId: v.string(),
  placeId: v.string(),
  roster: ROSTER,
  /** The generations that led to `roster`, its own, and one that was announced after it. */
  history: v.array(v.number()),
  /** The rosters that may follow `roster`. */
  announced: v.optional(v.array(ROSTER)),
  /** The progress counter. Releases up to 0.4.0 leave out this field and the next two. */
  progress: v.optional(v.number()),
  /** A value of the progress counter that every member of `roster` has durably stored. */
  commonProgress: v.optional(v.number()),
  absences: v.optional(v.array(ABSENCE)),
});

export type Roster = v.InferOutput<typeof ROSTER>;
export type Absence = v.InferOutput<typeof ABSENCE>;
/** A mirror record: the content of `mirror.json`. */
export type Stamp = v.InferOutput<typeof STAMP>;
/** The part of a mirror record that is the same in all folders of a running node. */
export type SharedStamp = Omit<Stamp, 'placeId'>;

export function encodeStamp(stamp: Stamp): Uint8Array {
  const record = encodeRecord(STAMP_FILE, stamp);
  return Buffer.from(`${JSON.stringify({ formatVersion: FORMAT_VERSION, record })}\n`);
}

/** Undefined if the record is corrupt. */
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

/** What the folders of a new node store before its first roster. Every roster is later. */
export function blankStamp(nodeId: string): SharedStamp {
  return { nodeId, roster: { generation: 0, members: [], wanted: 1, places: [] }, history: [] };
}

export const isBlank = ({ roster }: Pick<Stamp, 'roster'>): boolean => roster.members.length === 0;

/** Whether a folder had a whole copy when it stored this record. The record *claims* that copy. */
export const isOfCopy = ({ placeId, roster }: Stamp): boolean => roster.members.includes(placeId);

/** Whether a roster names this copy, was announced to it, and is the last one that it knows. */
export const isCurrent = ({ placeId, history, roster }: Stamp, latest: Roster): boolean =>
  latest.members.includes(placeId) &&
  history.includes(latest.generation) &&
  roster.generation <= latest.generation;

/**
 * Divides the copies that pass for current under a roster. An *image* has a lower progress counter
 * than one of the records says that it has stored, so its drive has gone back (spec: O-83b).
 */
export function splitByProgress(
  roster: Roster,
  stamps: readonly Stamp[],
): { current: Stamp[]; images: Stamp[] } {
  const ofRoster = stamps.filter((stamp) => stamp.roster.generation === roster.generation);
  const reached = Math.max(0, ...ofRoster.map(({ commonProgress = 0 }) => commonProgress));
  const isImage = ({ progress = reached }: Stamp): boolean => progress < reached;
  const copies = stamps.filter((stamp) => isCurrent(stamp, roster));
  return { current: copies.filter((one) => !isImage(one)), images: copies.filter(isImage) };
}

/** Whether a copy that was away proves that the node has continued from an image of a drive. */
const isAhead = ({ placeId, commonProgress = 0 }: Stamp, { absences = [] }: SharedStamp): boolean =>
  absences.some((one) => one.placeId === placeId && one.progress < commonProgress);

/**
 * Whether the records show that the current copies, which share `own`, descend from a folder's
 * copy. Any other copy may have writes that they lack, and must not be erased (spec: O-85).
 */
export const isCovered = (stamp: Stamp, own: SharedStamp): boolean =>
  !isOfCopy(stamp) || (own.history.includes(stamp.roster.generation) && !isAhead(stamp, own));

/**
 * Whether a copy of the same node is known to have writes that the current copies lack. A copy that
 * is older than their whole history may only have been away for long.
 */
export function hasDiverged(stamp: Stamp | undefined, own: SharedStamp): boolean {
  if (stamp?.nodeId !== own.nodeId || isCovered(stamp, own)) return false;
  return own.history.length < MAX_HISTORY || stamp.roster.generation >= (own.history[0] ?? 0);
}
