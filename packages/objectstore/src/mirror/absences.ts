/**
 * Tells whether a copy that was away at a startup had come further than those that the node has
 * continued from (spec: O-85c). A roster cannot tell: an image of a drive from the last moments
 * before a crash has the same mirror record as the drive itself.
 */
import { readStoredLog } from 'kontiki';
import { namesIn } from '../common/files.js';
import type { Absence, SharedStamp, Stamp } from './roster.js';
import type { Root } from './trees.js';

type Logs = Absence['logs'];

/** A node forgets an absent copy after so many later ones. Only the rosters then judge it. */
const MAX_ABSENCES = 32;

/** Where each Raft log of the OM and the SCM ends. Rejects if one cannot be read. */
async function logsIn({ fs: fileSystem, path }: Root): Promise<Logs> {
  const logs: Logs = {};
  for (const parent of ['/om/raft', '/scm/raft']) {
    for (const group of await namesIn(fileSystem, path + parent)) {
      const name = `${parent}/${group}`;
      if (!(await fileSystem.exists(`${path}${name}/current`))) continue;
      const from = Number.MAX_SAFE_INTEGER - 1;
      const { last } = await readStoredLog(path + name, { from, fileSystem });
      if (last !== undefined) logs[name] = [last.term, last.index];
    }
  }
  return logs;
}

/**
 * The absences that a node stores when it continues from `members`, whose files are equal. A copy
 * that was absent at an earlier startup keeps its first entry.
 */
export async function absencesAfter(
  { roster, announced = [], absences = [], progress = 0 }: SharedStamp,
  members: readonly (Root & { readonly id: string | undefined })[],
): Promise<Absence[]> {
  const expectedIds = [roster, ...announced].flatMap((one) => one.members);
  const isAbsent = (id: string): boolean => !members.some((one) => one.id === id);
  const earlier = absences.filter(
    ({ placeId }, n) =>
      isAbsent(placeId) && absences.findIndex((one) => one.placeId === placeId) === n,
  );
  const ids = [...new Set(expectedIds)].filter(
    (id) => isAbsent(id) && !earlier.some(({ placeId }) => placeId === id),
  );
  if (ids.length === 0) return earlier;
  // If these logs are corrupt, their role reports it, and any absent copy counts as further.
  const logs = await logsIn(members[0] as Root).catch(() => ({}));
  const added = ids.map((placeId) => ({ placeId, generation: roster.generation, progress, logs }));
  return [...earlier, ...added].slice(-MAX_ABSENCES);
}

/** Whether a copy that was away has a log entry which the node lacked when it continued. */
export async function mayBeFurther(copy: Root, stamp: Stamp, own: SharedStamp): Promise<boolean> {
  const absence = own.absences?.find(({ placeId }) => placeId === stamp.placeId);
  // A copy that has never heard of that roster is from an earlier time.
  if (absence === undefined || !stamp.history.includes(absence.generation)) return false;
  // A log that cannot be read is no proof that it has nothing new.
  const logs = await logsIn(copy).catch(() => undefined);
  if (logs === undefined) return true;
  return Object.entries(logs).some(([name, [term, index]]) => {
    const [ownTerm, ownIndex] = absence.logs[name] ?? [0, -1];
    return (term - ownTerm || index - ownIndex) > 0;
  });
}
