/** At a start, reads all places, and finds the current copies of the node's metadata. */

import { dirname, join } from 'kontiki/internal';
import { codeOf } from '../common/files.js';
import { permissionAdviceFor } from '../drive/errors.js';
import { isStoreError, messageOf, problemOf, StoreError, withNextStep } from '../model/errors.js';
import { type Place, PlaceInUse } from './place.js';
import { pathsBeyond, provesUnfinished, standingOf } from './quorum.js';
import { historyOf, isBlank, isCurrent, isOfCopy, type Roster, type Stamp } from './roster.js';
import type { Root } from './trees.js';

/** What `node.json` says of the metadata in a place. */
export interface Identity {
  readonly id: string;
  readonly clusterId: string | undefined;
  /** The clusters that its own succeeds. */
  readonly formerIds: readonly string[];
}

export interface SurveyRequest {
  readonly directory: Place | undefined;
  readonly disks: readonly Place[];
  /** Takes the latest copy that is here, even if a later one is away. */
  readonly isForced: boolean;
  /** The folder of a disk is not created: it could lie in an empty mount point. */
  readonly needsFolders?: boolean;
  /** The id of the node that this process has run on these places. No other is started. */
  readonly formerId?: string | undefined;
  placeAt(path: string): Place;
  /** Undefined if the place has no `node.json` that can be read. */
  identify(place: Root): Promise<Identity | undefined>;
}

export interface Survey {
  /** They are locked. */
  readonly members: readonly Place[];
  /** With the history of all of them. Undefined for a single copy that has never had a roster. */
  readonly stamp: Stamp | undefined;
  /** Only a forced survey takes these copies: later ones may be away, or are known to be. */
  readonly doubt?: 'unproven' | 'outdated' | undefined;
  /** The id in the blank stamps of a first start that has ended before it stored anything. */
  readonly unfinishedId?: string;
}

export const placeOfDisk = (disk: string): string => join(disk, 'metadata');

type Stamped = Place & { readonly stamp: Stamp };

const generationOf = ({ stamp }: Stamped): number => stamp.roster.generation;

export async function survey(request: SurveyRequest): Promise<Survey> {
  const { directory, disks, identify } = request;
  const places = [...(directory ? [directory] : []), ...disks];
  await Promise.all(places.map(read));
  if (request.formerId !== undefined) await checkIsFormer(request, places);
  if (directory !== undefined) await lock(directory);
  const own =
    directory?.problem === undefined ? directory && (await identify(directory)) : undefined;
  const stamped = await withUnnamed(request, places, await ownerOf(request, own));
  const [latest] = stamped;
  if (latest === undefined || isBlank(latest.stamp)) return await withoutRoster(request, places);
  if (directory !== undefined && own !== undefined && directory.stamp === undefined) {
    // The store was restored in that directory without these disks.
    const former = await identify(stamped.find(({ stamp }) => isOfCopy(stamp)) ?? latest);
    if (former && supersedes(own, former)) return { members: [directory], stamp: undefined };
  }
  await checkNoClone(request, places, stamped);
  return await currentCopies(request, stamped);
}

/** Places without a node are drives that are missing (spec: O-88d). */
async function checkIsFormer(request: SurveyRequest, places: readonly Place[]): Promise<void> {
  const identities = await Promise.all(places.map(request.identify));
  const paths = places.map(({ path }) => path);
  const other = paths[identities.findIndex((one) => one && one.id !== request.formerId)];
  if (other !== undefined) {
    const next = 'If its drive was mounted after this node started, only start the node again';
    throw withNextStep('Unavailable', `${other} now has the metadata of another node`, next);
  }
  if (!identities.some(Boolean)) throw drivesMissing(paths, 'none');
}

/** It was restored or recovered, and the other does not descend from it. */
function supersedes({ clusterId, formerIds }: Identity, other: Identity): boolean {
  return formerIds.length > 0 && ![other.clusterId, ...other.formerIds].includes(clusterId);
}

/** A place that cannot be read is left out, with its problem. */
async function read(place: Place): Promise<void> {
  await place.read().catch((error) => {
    if (isStoreError(error, 'UnsupportedFormat')) throw error;
    place.problem = error;
  });
}

async function lock(place: Place): Promise<void> {
  if (place.problem !== undefined) return;
  await place.lock().catch((error) => {
    if (error instanceof PlaceInUse) throw error;
    if (codeOf(error) === 'KONTIKI_FILE_LOCK_UNSUPPORTED')
      throw new StoreError('InvalidConfiguration', messageOf(error), { cause: error });
    place.problem = error;
  });
}

const hasRoster = (place: Place): place is Stamped =>
  place.stamp !== undefined && !isBlank(place.stamp);

/** The id in the stamps of the node whose directory has this identity. */
async function ownerOf(
  { directory, disks, identify }: SurveyRequest,
  own: Identity | undefined,
): Promise<string | undefined> {
  if (directory !== undefined && hasRoster(directory)) return directory.stamp.nodeId;
  const stamped = disks.filter(hasRoster);
  if (own === undefined) return ownerOfMost(stamped);
  for (const place of stamped) {
    if ((await identify(place))?.id === own.id) return place.stamp.nodeId;
  }
  return own.id;
}

/** The node that most of the disks belong to. The datanode reports the others. */
function ownerOfMost(stamped: readonly Stamped[]): string | undefined {
  const ownedBy = ({ stamp }: Stamped) =>
    stamped.filter((one) => one.stamp.nodeId === stamp.nodeId);
  const most = stamped.find((place) => 2 * ownedBy(place).length > stamped.length);
  if (stamped.length === 0 || most !== undefined) return most?.stamp.nodeId;
  const groups = stamped.map((place) => ownedBy(place).map(({ path }) => dirname(path)));
  const names = [...new Set(groups.map((paths) => paths.join(' and ')))].join('; ');
  const what = `the disks belong to different nodes (${names})`;
  const next =
    'Give each node only its own disks. If all are of one node, which once started before they ' +
    'were mounted, follow "Drives that were mounted late" in the runbook';
  throw new StoreError('InvalidConfiguration', `${what}. ${next}`);
}

/** A copy that is started beside its original must not take the original's other disks. */
async function checkNoClone(
  { placeAt }: SurveyRequest,
  named: readonly Place[],
  stamped: readonly Stamped[],
): Promise<void> {
  const unnamed = stamped.find((place) => !named.includes(place));
  if (unnamed === undefined) return;
  for (const { id, path, stamp } of named) {
    const entry = stamp?.roster.places.find((one) => one.id === id);
    const formerPath = entry?.path ?? entry?.directory ?? path;
    if (formerPath === path) continue;
    const original = placeAt(formerPath);
    await read(original);
    if (original.id !== id) continue;
    const what = `${path} is a copy of ${formerPath}, and would change the disk`;
    const next = 'Name each disk with --disk: the copies for a trial, or else the real ones';
    throw new StoreError('InvalidConfiguration', `${what} ${dirname(unnamed.path)}. ${next}`);
  }
}

/** The places with a stamp of the node, the latest first. A start need not name every disk. */
async function withUnnamed(
  { placeAt }: SurveyRequest,
  named: readonly Place[],
  nodeId: string | undefined,
): Promise<Stamped[]> {
  const places = new Set(named);
  for (;;) {
    const stamped = [...places]
      .filter((place): place is Stamped => nodeId !== undefined && place.stamp?.nodeId === nodeId)
      .sort((a, b) => generationOf(b) - generationOf(a));
    const unnamed = (stamped[0]?.stamp.roster.places ?? [])
      .filter(({ id }) => !stamped.some((place) => place.id === id))
      .flatMap(({ path }) => (path === undefined ? [] : placeAt(path)))
      .filter((place) => !places.has(place));
    // Of two places with one id, one was copied from the other.
    const isFirst = ({ id }: Place, n: number) => stamped.findIndex((one) => one.id === id) === n;
    if (unnamed.length === 0) return stamped.filter(isFirst);
    await Promise.all(unnamed.map(read));
    for (const place of unnamed) places.add(place);
  }
}

/** For a node that has never had a second copy, or that is new. */
async function withoutRoster(request: SurveyRequest, places: readonly Place[]): Promise<Survey> {
  const blanks = places.filter(({ stamp, problem }) => stamp && isBlank(stamp) && !problem);
  const unreadable = places.filter(({ problem }) => problem !== undefined);
  const stamps = blanks.flatMap(({ stamp }) => stamp ?? []);
  // Drives may have failed just after their stamps, and the others have gone on without them.
  if (stamps.length > 0 && !provesUnfinished(stamps, unreadable.length)) {
    throw unusable(unreadable[0] as Place, REPAIR_OR_REPLACE);
  }
  const sole = await soleCopy(request, blanks[0]);
  const unfinishedId = blanks[0]?.stamp?.nodeId;
  return { members: [sole], stamp: undefined, ...(unfinishedId && { unfinishedId }) };
}

/**
 * The node may be on a drive that cannot be read, and must not be founded a second time. Only a
 * place with a `blank` stamp proves that it is not.
 */
async function soleCopy(
  { directory, disks, needsFolders }: SurveyRequest,
  blank: Place | undefined,
): Promise<Place> {
  let sole = directory;
  for (const place of directory === undefined ? disks : []) {
    if (place.problem === undefined && (await place.contents()).length === 0) continue;
    if (sole === undefined || sole.problem !== undefined) sole = place;
  }
  if (sole === undefined || sole.problem !== undefined) sole = blank ?? sole ?? (disks[0] as Place);
  const { reader, path: disk } = sole.parent;
  if (needsFolders && sole !== directory && !sole.problem && !(await reader.exists(disk))) {
    const what = `no disk has the metadata of a node, and ${disk} does not exist`;
    throw withNextStep('InvalidArgument', what, 'Name all its disks, and mount the drives');
  }
  if (sole !== directory) await lock(sole);
  if (sole.problem === undefined) return sole;
  const advice = permissionAdviceFor(sole.problem);
  if (sole !== directory) throw unusable(sole, advice ?? REPAIR_OR_REPLACE);
  throw unusable(sole, 'Name a writable one');
}

const REPAIR_OR_REPLACE =
  'Repair that drive. If the node has never been ready, you can leave it out or replace it';

function unusable({ path, problem: cause }: Place, next: string): StoreError {
  const what = `cannot use the directory ${path}: ${messageOf(cause)}`;
  return new StoreError('InvalidConfiguration', `${what}. ${next}`, { cause });
}

/** Where a node that has no copy left begins again: in `--dir`, or else on one of its disks. */
async function freePlace(
  { directory }: SurveyRequest,
  stamped: readonly Stamped[],
): Promise<Place | undefined> {
  if (directory !== undefined) return directory.problem === undefined ? directory : undefined;
  await Promise.all(stamped.map(lock));
  const usable = stamped.filter(({ problem }) => problem === undefined);
  for (const place of usable) {
    if ((await place.contents()).every((name) => name.endsWith('.staged'))) return place;
  }
  // Half a copy cannot start a node, but it is all that is left of the metadata.
  await usable[0]?.setAside();
  return usable[0];
}

async function currentCopies(request: SurveyRequest, stamped: readonly Stamped[]): Promise<Survey> {
  const { directory, isForced } = request;
  const stamps = stamped.map(({ stamp }) => stamp);
  const { latest, announced, isProven, isHere } = standingOf(stamps);
  const hasLatest = stamps.some((stamp) => isCurrent(stamp, latest));
  const here = stamps.find(isOfCopy)?.roster;
  if (!isForced && !isProven) {
    const paths = pathsBeyond([latest, ...announced], isHere);
    throw drivesMissing(paths, hasLatest ? 'latest' : here ? 'outdated' : 'none');
  }
  const roster = hasLatest ? latest : (here ?? latest);
  const current = stamped.filter(({ stamp }) => isCurrent(stamp, roster));
  await Promise.all(current.filter((place) => place !== directory).map(lock));
  const members = current
    .filter(({ problem }) => problem === undefined)
    .sort((a, b) => Number(b.isDirectory) - Number(a.isDirectory));
  const [first] = members;
  if (first === undefined) {
    const free = isForced && current.length === 0 ? await freePlace(request, stamped) : undefined;
    if (free !== undefined) return { members: [free], stamp: undefined };
    throw noCopy(current, latest);
  }
  // The proof shows that no write was acknowledged under an announced roster.
  const unused = isProven ? announced.map(({ generation }) => generation) : [];
  const history = historyOf(unused, ...members.map(({ stamp }) => stamp.history));
  const doubt = isProven ? undefined : hasLatest ? 'unproven' : 'outdated';
  return { members, stamp: { ...first.stamp, roster, history, announced }, doubt };
}

/** Makes a start wait. `copy` is the best that the drives which are here have. */
export function drivesMissing(
  paths: readonly string[],
  copy: 'latest' | 'outdated' | 'none',
): StoreError {
  const which = `those last seen at ${paths.join(', ')}, whatever is mounted there now`;
  const what = `too many drives of this node are missing or cannot be used: ${which}`;
  const command =
    copy === 'latest'
      ? "run `kontiki-objectstore declare-lost` with all of this node's --disk and --dir"
      : '`kontiki-objectstore restore` goes on from the latest copy or backup that is left';
  const why = `They ${copy === 'latest' ? 'may ' : ''}have writes that the others lack`;
  const next = `${why}, so mount them. If they are permanently lost, ${command}`;
  const details = { awaitsDrives: true, isMetadataLost: copy === 'none' };
  return withNextStep('Unavailable', what, next, { details });
}

function noCopy(current: readonly Place[], latest: Roster): StoreError {
  const [found] = current;
  if (found === undefined) {
    return drivesMissing(
      pathsBeyond([latest], (id) => !latest.members.includes(id)),
      'none',
    );
  }
  const what = `the metadata in ${found.path} cannot be written: ${problemOf(found.problem)}`;
  const next =
    permissionAdviceFor(found.problem) ??
    'Repair that drive, or copy that folder to another and name it with --dir';
  const details = { awaitsDrives: true };
  return withNextStep('Unavailable', what, next, { cause: found.problem, details });
}
