/**
 * Decides from which copies of the metadata a node starts (spec: O-83 to O-87a). Pure.
 *
 * `survey.ts` gathers the facts before the decision, and carries it out afterwards. The questions
 * come in this order:
 *
 * 1. Which node do the folders belong to? `--dir` decides, and otherwise most of the disks do.
 * 2. Has that node ever stored a roster? If not, it is new or has a single copy.
 * 3. Was the store restored in `--dir` alone? Then the copies on the disks are superseded.
 * 4. Is a named folder a clone, whose roster leads to the disks of its original?
 * 5. Do the drives that are present prove that they have the latest roster? See `quorum.ts`.
 */
import { dirname } from 'kontiki/internal';
import { isOutdatedCopy } from './outdated-copy.js';
import { pathsBeyond, provesUnfinished, standingOf } from './quorum.js';
import {
  historyOf,
  isBlank,
  isOfCopy,
  type Roster,
  type SharedStamp,
  STAMP_FILE,
  type Stamp,
  splitByProgress,
} from './roster.js';
import { isOfContents } from './trees.js';

/** What `node.json` says of the metadata in a folder. */
export interface Identity {
  readonly id: string;
  readonly clusterId: string | undefined;
  /** The clusters that its own succeeds. */
  readonly formerIds: readonly string[];
}

/** The facts about one metadata folder. */
export interface Found {
  readonly path: string;
  /** The folder is `--dir`. */
  readonly isDirectory: boolean;
  /** The command line names the folder or its disk. Other folders are known from a roster. */
  readonly isNamed: boolean;
  /** Its mirror record, unless that is missing, corrupt or unreadable. */
  readonly stamp: Stamp | undefined;
  /** Why the folder cannot be read or locked. */
  readonly problem: unknown;
  readonly identity: Identity | undefined;
  /** The names of its files and folders. */
  readonly names: readonly string[];
  /** Where its roster has last seen this folder, if a folder with the same id is still there. */
  readonly originalPath?: string | undefined;
}

/** The best copy on the drives that are present. */
export type BestCopy = 'latest' | 'outdated' | 'none';

/** Why only an operator may start from these copies: later ones may exist, or are known to. */
export type Doubt = 'unproven' | 'outdated';

export type Refusal =
  /** Each group has the disks of one node, and none has most of them. */
  | { readonly kind: 'several-nodes'; readonly groups: readonly (readonly string[])[] }
  | { readonly kind: 'clone'; readonly clone: Found; readonly foreignDisk: string }
  /** A folder that cannot be read may hold the node, which must not be created a second time. */
  | { readonly kind: 'unreadable'; readonly folder: Found }
  /** The only current copies cannot be locked. */
  | { readonly kind: 'unwritable'; readonly folder: Found }
  | {
      readonly kind: 'drives-missing';
      readonly paths: readonly string[];
      readonly best: BestCopy;
      /** Those of `paths` that are present, but have gone back to an earlier image. */
      readonly images: readonly string[];
      /** The folders that cannot be read or locked. */
      readonly unusable: readonly Found[];
      /** The folders whose mirror record is there, but is corrupt. */
      readonly damaged: readonly string[];
    };

export type Decision =
  | Refusal
  /** The node is new, or has a single copy and no roster. */
  | { readonly kind: 'sole-copy'; readonly folder: Found; readonly unfinishedId?: string }
  /** Only in a forced startup: no copy is left, and the node begins again in one of these. */
  | { readonly kind: 'no-copy'; readonly folders: readonly Found[]; readonly otherwise: Refusal }
  | {
      readonly kind: 'copies';
      /** The current copies, `--dir` first. */
      readonly members: readonly Found[];
      /** Copies that have gone back to an earlier image. They vote, and are then dropped. */
      readonly images: readonly Found[];
      /** The record that the members share, with the history of all of them. */
      readonly stamp: SharedStamp;
      readonly doubt: Doubt | undefined;
    };

type Stamped = Found & { readonly stamp: Stamp };

const hasRoster = (one: Found): one is Stamped => one.stamp !== undefined && !isBlank(one.stamp);
const isUsable = ({ problem }: Found): boolean => problem === undefined;

/** The paths of the folders whose mirror record is there, but is corrupt. */
export const withDamagedRecords = (found: readonly Found[]): string[] =>
  found
    .filter(({ stamp, names }) => stamp === undefined && names.includes(STAMP_FILE))
    .map(({ path }) => path);

/** A forced startup, as by `restore`, takes the best copy that is present. */
export function decideStartup(found: readonly Found[], isForced: boolean): Decision {
  const named = found.filter(({ isNamed }) => isNamed);
  const owner = ownerOf(named);
  if (typeof owner === 'object') return owner;
  const stamped = foldersOfNode(found, owner);
  const [latest] = stamped;
  if (latest === undefined || isBlank(latest.stamp)) return withoutRoster(named);
  const directory = named.find(({ isDirectory }) => isDirectory);
  const { identity: former } = stamped.find(({ stamp }) => isOfCopy(stamp)) ?? latest;
  if (directory?.identity && !directory.stamp && former && supersedes(directory.identity, former)) {
    return { kind: 'sole-copy', folder: directory };
  }
  const clone = named.find(({ originalPath }) => originalPath !== undefined);
  const unnamed = stamped.find(({ isNamed }) => !isNamed);
  if (clone && unnamed) return { kind: 'clone', clone, foreignDisk: dirname(unnamed.path) };
  return chooseCopies(found, stamped, isForced);
}

/** The folders that the latest roster names, and that have not been read yet. */
export function pathsToRead(found: readonly Found[]): string[] {
  const owner = ownerOf(found.filter(({ isNamed }) => isNamed));
  const stamped = typeof owner === 'object' ? [] : foldersOfNode(found, owner);
  return (stamped[0]?.stamp.roster.places ?? [])
    .filter(({ id }) => !stamped.some(({ stamp }) => stamp.placeId === id))
    .flatMap(({ path }) => path ?? [])
    .filter((path) => !found.some((one) => one.path === path));
}

/** The id in the mirror records of the node that is being started. */
function ownerOf(named: readonly Found[]): string | undefined | Refusal {
  const directory = named.find(({ isDirectory }) => isDirectory);
  if (directory !== undefined && hasRoster(directory)) return directory.stamp.nodeId;
  const disks = named.filter(hasRoster);
  const id = directory?.identity?.id;
  if (id !== undefined) return disks.find((one) => one.identity?.id === id)?.stamp.nodeId ?? id;
  // The datanode reports the disks of the other nodes.
  const ids = [...new Set(disks.map(({ stamp }) => stamp.nodeId))];
  const groups = ids.map((one) => disks.filter(({ stamp }) => stamp.nodeId === one));
  const most = groups.find((group) => 2 * group.length > disks.length);
  if (disks.length === 0 || most !== undefined) return most?.[0]?.stamp.nodeId;
  return { kind: 'several-nodes', groups: groups.map((one) => one.map((d) => dirname(d.path))) };
}

/** The folders with a record of this node, the latest first. Of a folder and its clone, one. */
function foldersOfNode(found: readonly Found[], nodeId: string | undefined): Stamped[] {
  const own = found.filter((one): one is Stamped => !!one.stamp && one.stamp.nodeId === nodeId);
  const sorted = own.toSorted(
    ({ stamp: a }, { stamp: b }) =>
      b.roster.generation - a.roster.generation || (b.progress ?? 0) - (a.progress ?? 0),
  );
  return sorted.filter(
    ({ stamp }, n) => sorted.findIndex((one) => one.stamp.placeId === stamp.placeId) === n,
  );
}

/** Whether a node was restored or recovered, and the other one does not descend from it. */
function supersedes({ clusterId, formerIds }: Identity, other: Identity): boolean {
  return formerIds.length > 0 && ![other.clusterId, ...other.formerIds].includes(clusterId);
}

/**
 * The node may be on a drive that cannot be read. Only the blank record of an unfinished first
 * startup proves that it is not, so without one the unreadable folder is chosen, and then refused.
 */
function withoutRoster(named: readonly Found[]): Decision {
  const blanks = named.filter((one) => one.stamp && isBlank(one.stamp) && isUsable(one));
  const unreadable = named.filter((one) => !isUsable(one));
  const stamps = blanks.flatMap(({ stamp }) => stamp ?? []);
  // Drives may have failed just after their blank records, and the others continued without them.
  if (stamps.length > 0 && !provesUnfinished(stamps, unreadable.length)) {
    return { kind: 'unreadable', folder: unreadable[0] as Found };
  }
  const directory = named.find(({ isDirectory }) => isDirectory);
  const holders = directory ? [directory] : named.filter(({ names }) => names.some(isOfContents));
  const folder =
    holders.find(isUsable) ?? blanks[0] ?? directory ?? unreadable.at(-1) ?? (named[0] as Found);
  const unfinishedId = stamps[0]?.nodeId;
  return { kind: 'sole-copy', folder, ...(unfinishedId && { unfinishedId }) };
}

function chooseCopies(
  found: readonly Found[],
  stamped: readonly Stamped[],
  isForced: boolean,
): Decision {
  const directory = found.find(({ isDirectory }) => isDirectory);
  // A node without any copy begins again in `--dir`, or else on one of its disks.
  const spare: readonly Found[] = directory ? [directory] : stamped;
  const stamps = stamped.map(({ stamp }) => stamp);
  const foldersOf = (some: readonly Stamp[]) => stamped.filter((one) => some.includes(one.stamp));
  const standing = standingOf(stamps);
  const { latest, announced, isProven, isHere } = standing;
  const hasLatest = standing.current.length > 0;
  const older = stamps.find(isOfCopy)?.roster;
  const hasOutdated = older ?? spare.some(({ names }) => names.some(isOutdatedCopy));
  const absent = pathsBeyond([latest, ...announced], isHere);
  // Unlike `standing.images`, these include the images from before the latest roster. A folder
  // that has got a new copy since its image has also got another id.
  const goneBack = stamped.filter(({ stamp, path }) =>
    latest.places.some(({ id }) => id === stamp.placeId)
      ? latest.members.includes(stamp.placeId) && !standing.current.includes(stamp)
      : absent.includes(path) && stamp.roster.generation < latest.generation,
  );
  const missing: Refusal = {
    kind: 'drives-missing',
    paths: absent,
    best: hasLatest ? 'latest' : hasOutdated ? 'outdated' : 'none',
    images: goneBack.map(({ path }) => path),
    unusable: found.filter((one) => !isUsable(one)),
    damaged: withDamagedRecords(found),
  };
  if (!isForced && !isProven) return missing;
  const roster = hasLatest ? latest : (older ?? latest);
  const current = foldersOf(hasLatest ? standing.current : furthestUnder(roster, stamps));
  const [first] = current;
  if (first === undefined) {
    const paths = pathsBeyond([latest], (id) => !latest.members.includes(id));
    return { kind: 'no-copy', folders: spare, otherwise: { ...missing, paths } };
  }
  const members = current
    .filter(isUsable)
    .sort((a, b) => Number(b.isDirectory) - Number(a.isDirectory));
  if (members.length === 0) return { kind: 'unwritable', folder: first };
  const own = members.map(({ stamp }) => stamp);
  // The proof shows that no write was acknowledged under an announced roster.
  const unused = isProven ? announced.map(({ generation }) => generation) : [];
  const stamp: SharedStamp = {
    nodeId: first.stamp.nodeId,
    roster,
    history: historyOf(unused, ...own.map(({ history }) => history)),
    announced,
    progress: Math.max(...own.map(({ progress = 0 }) => progress)),
    absences: own.flatMap(({ absences = [] }) => absences),
  };
  const voting = isProven ? standing.images.filter(({ placeId }) => isHere(placeId)) : [];
  const doubt = isProven ? undefined : hasLatest ? 'unproven' : 'outdated';
  return { kind: 'copies', members, images: foldersOf(voting).filter(isUsable), stamp, doubt };
}

/** The best of the copies that a roster names, although the other folders know of later ones. */
function furthestUnder(roster: Roster, stamps: readonly Stamp[]): Stamp[] {
  const copies = stamps.filter(({ placeId }) => roster.members.includes(placeId));
  return splitByProgress(roster, copies).current;
}
