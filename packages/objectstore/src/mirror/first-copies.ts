/**
 * Gives a new node its copies before it stores anything (spec: O-87a). Its disks name it as their
 * owner from its first start on, and no node could be started on them if its only copy were lost.
 *
 * 1. Each drive gets a blank stamp. A start that finds only such stamps begins again here, if they
 *    prove that the drives which it cannot read have not gone on alone.
 * 2. The first roster is announced to at least half of those drives, and stored like any other. The
 *    copies are all empty, and so are equal. A start that finds it goes on from any of them.
 */

import type { Runtime } from 'kontiki';
import { dirname } from 'kontiki/internal';
import { randomUuid } from '../common/ids.js';
import { createDirectory, type StoreFileSystem } from '../rpc/file-system.js';
import type { Mirror } from './mirror.js';
import type { Place } from './place.js';
import { type Candidate, choosePlaces } from './placement.js';
import { foundersOf } from './quorum.js';
import { blankStamp, isBlank } from './roster.js';

export interface FirstCopies {
  readonly nodeId: string;
  readonly wanted: number;
  readonly disks: readonly string[];
  readonly runtime: Runtime;
  isEmptyDisk(fs: StoreFileSystem, path: string): Promise<boolean>;
}

export async function makeFirstCopies(mirror: Mirror, request: FirstCopies): Promise<void> {
  const { copies, places, unfinishedId } = mirror;
  const { wanted, runtime } = request;
  const [sole] = copies.members as [Place];
  const named = new Set([sole, ...request.disks.map((disk) => places.ofDisk(disk))]);
  const isSingle = wanted < 2 || named.size < 2;
  if (copies.stamp !== undefined || (isSingle && unfinishedId === undefined)) return;
  // A drive that is away may have the first roster of an earlier attempt, with these ids.
  const stamp = blankStamp(unfinishedId ?? request.nodeId);
  // Such a drive may have a blank stamp too, and so may one whose write fails.
  const founders = new Set([...named].filter(({ problem }) => unfinishedId && problem));
  const prepare = async (place: Place): Promise<(Candidate & { place: Place })[]> => {
    try {
      if (place !== sole && !(await lockIfUnused(place, request))) return [];
      await place.syncPath();
      founders.add(place);
      await place.write({ ...stamp, placeId: place.id ?? randomUuid(runtime) });
      const { availableBytes: freeBytes } = await place.fs.space(place.path);
      const { device, isDirectory } = place;
      place.isClean = true;
      const isMember = place === sole;
      return [{ place, device, isDirectory, isMember, isLeaving: false, freeBytes }];
    } catch (error) {
      if (place === sole) throw error;
      place.problem = error;
      return [];
    }
  };
  const candidates = (await Promise.all([...named].map(prepare))).flat();
  const members = choosePlaces(candidates, wanted).map(({ place }) => place);
  for (const place of members) place.isClean = false;
  for (const { place } of candidates) if (!members.includes(place)) copies.witnesses.add(place);
  const entries = [...founders].map(({ id, path }) => ({ id: id ?? path, path }));
  await copies.beginEmpty(stamp, members, wanted, foundersOf(entries));
}

/** The datanode reports a disk that has other files, and `claim` keeps a folder of the user's. */
async function lockIfUnused(place: Place, { isEmptyDisk }: FirstCopies): Promise<boolean> {
  const { fs, stamp, problem } = place;
  const disk = dirname(place.path);
  if (problem !== undefined || (stamp !== undefined && !isBlank(stamp))) return false;
  if (!(await fs.exists(disk))) await createDirectory(place.parent.creator, disk, 0o777);
  if (!(await isEmptyDisk(fs, disk)) || (await place.contents()).length > 0) return false;
  await place.lock({
    async checkDisk(held) {
      if (!(await isEmptyDisk(held.fs, disk))) throw new Error('its disk is no longer empty');
    },
  });
  return true;
}
