/**
 * Finds the current copies of a node's metadata at startup. It gathers the facts about every
 * metadata folder, lets `startup-decision.ts` decide, and locks the folders that were chosen.
 */

import { join } from 'kontiki/internal';
import { codeOf, namesIn } from '../common/files.js';
import { isStoreError, messageOf, StoreError, withNextStep } from '../model/errors.js';
import { isOutdatedCopy, putBackOutdated } from './outdated-copy.js';
import { type Place, PlaceInUse } from './place.js';
import type { SharedStamp } from './roster.js';
import {
  type Decision,
  type Doubt,
  decideStartup,
  type Found,
  type Identity,
  pathsToRead,
  withDamagedRecords,
} from './startup-decision.js';
import { drivesMissing, errorOf, unusable } from './startup-errors.js';
import type { Root } from './trees.js';

export interface SurveyRequest {
  readonly directory: Place | undefined;
  readonly disks: readonly Place[];
  /** Takes the latest copy that is here, even if a later one is away. */
  readonly isForced: boolean;
  /** The folder of a disk is not created: it could lie in an empty mount point. */
  readonly needsFolders?: boolean;
  /** The id of the node that this process has run on these folders. No other is started. */
  readonly formerId?: string | undefined;
  placeAt(path: string): Place;
  /** Undefined if the folder has no `node.json` that can be read. */
  identify(place: Root): Promise<Identity | undefined>;
}

export interface Survey {
  /** The current copies, which are locked. */
  readonly members: readonly Place[];
  /** The copies that must be dropped because they have gone back. They are locked too. */
  readonly images?: readonly Place[];
  /** Undefined for a single copy that has no roster. */
  readonly stamp?: SharedStamp;
  readonly doubt?: Doubt | undefined;
  /** The id in the blank records of a first startup that has ended before it stored anything. */
  readonly unfinishedId?: string | undefined;
  /** The folders that do not count, because their mirror records are corrupt. */
  readonly damaged: readonly string[];
}

type Choice = Omit<Survey, 'damaged'>;

export const placeOfDisk = (disk: string): string => join(disk, 'metadata');

export async function survey(request: SurveyRequest): Promise<Survey> {
  const found = await gather(request);
  const choice = await choose(request, found);
  const isUnused = (path: string): boolean => !choice.members.includes(request.placeAt(path));
  return { ...choice, damaged: withDamagedRecords(found).filter(isUnused) };
}

async function choose(request: SurveyRequest, found: readonly Found[]): Promise<Choice> {
  const { directory, isForced, placeAt } = request;
  const placesOf = (folders: readonly Found[]) => folders.map(({ path }) => placeAt(path));
  let decision = decideStartup(found, isForced);
  if (decision.kind === 'copies') {
    const chosen = placesOf([...decision.members, ...decision.images]);
    await Promise.all(chosen.filter((place) => place !== directory).map(lock));
    // A folder that cannot be locked is left out. No further folder is chosen for that.
    const locked = found.map((one) => ({ ...one, problem: placeAt(one.path).problem }));
    decision = decideStartup(locked, isForced);
  }
  switch (decision.kind) {
    case 'copies':
      return {
        ...decision,
        members: placesOf(decision.members),
        images: placesOf(decision.images),
      };
    case 'sole-copy': {
      const members = [await lockSole(request, placeAt(decision.folder.path))];
      return { members, unfinishedId: decision.unfinishedId };
    }
    case 'no-copy':
      return await beginAgain(request, decision);
    default:
      throw errorOf(decision);
  }
}

/** Reads the folders that the command line names, and those that their rosters name. */
async function gather(request: SurveyRequest): Promise<Found[]> {
  const { directory, disks, placeAt } = request;
  const named = [...(directory ? [directory] : []), ...disks];
  await Promise.all(named.map(read));
  if (request.formerId !== undefined) await checkIsFormer(request, named);
  if (directory !== undefined) await lock(directory);
  const found = await Promise.all(named.map((place) => describe(request, place, true)));
  for (let paths = pathsToRead(found); paths.length > 0; paths = pathsToRead(found)) {
    const unnamed = paths.map((path) => placeAt(path));
    await Promise.all(unnamed.map(read));
    found.push(...(await Promise.all(unnamed.map((place) => describe(request, place, false)))));
  }
  if (found.every(({ isNamed, stamp }) => isNamed || stamp === undefined)) return found;
  const traced = found.map(async (one) => ({
    ...one,
    originalPath: await originalOf(one, placeAt),
  }));
  return await Promise.all(traced);
}

async function describe(request: SurveyRequest, place: Place, isNamed: boolean): Promise<Found> {
  const { path, isDirectory, stamp } = place;
  const identify = () =>
    request.identify(place).catch((error) => {
      // The disk may be another node's. A copy of this node is refused when it is opened.
      if (isDirectory || !isStoreError(error, 'UnsupportedFormat')) throw error;
      return undefined;
    });
  const list = () =>
    namesIn(place.fs, path).catch((error) => {
      place.problem = error;
      return [];
    });
  const [identity, names = []] =
    place.problem === undefined ? await Promise.all([identify(), list()]) : [];
  return { path, isDirectory, isNamed, stamp, identity, names, problem: place.problem };
}

/** See `Found.originalPath`. */
async function originalOf(
  { path, stamp, isNamed }: Found,
  placeAt: SurveyRequest['placeAt'],
): Promise<string | undefined> {
  const entry = stamp?.roster.places.find(({ id }) => id === stamp.placeId);
  const formerPath = entry?.path ?? entry?.directory ?? path;
  if (!isNamed || formerPath === path) return undefined;
  const original = placeAt(formerPath);
  await read(original);
  return original.id === stamp?.placeId ? formerPath : undefined;
}

/**
 * Folders without a node are drives that are missing (spec: O-88d). This check comes before the
 * lock of `--dir`, which would create that folder.
 */
async function checkIsFormer(request: SurveyRequest, places: readonly Place[]): Promise<void> {
  const identities = await Promise.all(places.map(request.identify));
  const paths = places.map(({ path }) => path);
  const other = paths[identities.findIndex((one) => one && one.id !== request.formerId)];
  if (other !== undefined) {
    const next = 'If its drive was mounted after this node started, only start the node again';
    throw withNextStep('Unavailable', `${other} now has the metadata of another node`, next);
  }
  if (!identities.some(Boolean)) throw drivesMissing(paths, 'none', { unusable: places });
}

/** A folder that cannot be read is left out, with its problem. */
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

async function lockSole({ directory, needsFolders }: SurveyRequest, sole: Place): Promise<Place> {
  const { reader, path: disk } = sole.parent;
  if (needsFolders && sole !== directory && !sole.problem && !(await reader.exists(disk))) {
    const what = `no disk has the metadata of a node, and ${disk} does not exist`;
    throw withNextStep('InvalidArgument', what, 'Name all its disks, and mount the drives');
  }
  if (sole !== directory) await lock(sole);
  if (sole.problem === undefined) return sole;
  throw unusable(sole, sole === directory ? 'Name a writable one' : undefined);
}

/** Prefers a folder with an outdated copy, and then an empty one. */
async function beginAgain(
  { directory, placeAt }: SurveyRequest,
  { folders, otherwise }: Extract<Decision, { kind: 'no-copy' }>,
): Promise<Choice> {
  const places = folders.map(({ path }) => placeAt(path));
  await Promise.all(places.filter((place) => place !== directory).map(lock));
  const usable = places.filter(({ problem }) => problem === undefined);
  // The names of outdated copies sort by their age.
  const [, holder] =
    folders
      .flatMap(({ path, names }) => names.filter(isOutdatedCopy).map((name) => [name, path]))
      .filter(([, path]) => usable.some((place) => place.path === path))
      .sort()
      .at(-1) ?? [];
  if (holder !== undefined) {
    await putBackOutdated(placeAt(holder));
    return { members: [placeAt(holder)], doubt: 'outdated' };
  }
  for (const place of usable) {
    const isFree = place === directory || (await place.contents()).every(isStaged);
    if (isFree) return { members: [place] };
  }
  const [first] = usable;
  if (first === undefined) throw errorOf(otherwise);
  // Half a copy cannot start a node, but it is all that is left of the metadata.
  await first.setAside();
  return { members: [first] };
}

const isStaged = (name: string): boolean => name.endsWith('.staged');
