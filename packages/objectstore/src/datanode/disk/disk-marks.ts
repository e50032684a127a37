/**
 * Tells whether a disk and the block index belong to the same moment. If one of them was restored
 * from a copy, the index may lack blocks that the disk has, or list blocks that it lacks.
 *
 * The disk bears a random mark in a file, and the index has the same mark. Both get a new one at
 * each start and stop, and within seconds after the index has flushed a change of a container. The
 * index first lists the old and the new mark, then the disk gets the new one, and then the index
 * drops the old one, so that a crash at any step leaves the disk's mark among those of the index.
 */

import { readBuffer, replaceFile, unlessMissing } from '../../common/files.js';
import { randomUuid } from '../../common/ids.js';
import type { Environment } from '../environment.js';
import { MARKS } from '../storage/rows.js';
import type { Disk } from './disk.js';
import { assertMounted } from './disk-identity.js';

type Dependencies = Pick<Environment, 'fs' | 'index' | 'runtime'>;

/** The mark of a disk that is new, or that only the first release has used. */
const NO_MARK = '';

const pathOf = (disk: Pick<Disk, 'path'>): string => `${disk.path}/mark`;

async function readMark({ fs }: Dependencies, disk: Pick<Disk, 'path'>): Promise<string> {
  return (await unlessMissing(readBuffer(fs, pathOf(disk))))?.toString('latin1', 0, 64) ?? NO_MARK;
}

export async function hasMatchingMark(deps: Dependencies, disk: Disk): Promise<boolean> {
  return (deps.index.get(MARKS, disk.id) ?? [NO_MARK]).includes(await readMark(deps, disk));
}

/** The disk whose mark in the index is the one at `path`. */
export async function diskIdByMark(deps: Dependencies, path: string): Promise<string | undefined> {
  const mark = await readMark(deps, { path });
  if (mark === NO_MARK) return undefined;
  return (await deps.index.all(MARKS)).find(([, marks]) => marks.includes(mark))?.[0];
}

/** From then on the marks match, so the consequences of a mismatch must be in the index. */
export async function renewMark(deps: Dependencies, disk: Disk): Promise<void> {
  const { fs, index, runtime } = deps;
  const marks = index.get(MARKS, disk.id) ?? [];
  const present = await readMark(deps, disk);
  // After a failed attempt, either of its two marks may be the durable one.
  const unfinished = marks.length === 2 && marks.includes(present) ? marks : undefined;
  const [old = present, next = randomUuid(runtime)] = unfinished ?? [];
  index.write((tx) => tx.put(MARKS, disk.id, [old, next]));
  await index.flush();
  // A mark in an empty mount point would let that folder pass for the disk, and the disk itself
  // would pass for an old copy when it returns.
  await replaceFile(fs, pathOf(disk), Buffer.from(next), () => assertMounted(fs, disk));
  await assertMounted(fs, disk);
  index.write((tx) => tx.put(MARKS, disk.id, [next]));
}
