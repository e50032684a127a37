/** Prepares a place for the node's use, and fills it with a copy while the node runs. */
import type { Logger, Runtime } from 'kontiki';
import { randomUuid } from '../common/ids.js';
import { logEvent } from '../common/log-events.js';
import { assertRule } from '../model/rules.js';
import { mayBeFurther } from './absences.js';
import type { Copies } from './copies.js';
import { divergenceText } from './former-copies.js';
import { databasesOf } from './mirrored-rows.js';
import { beginToKeep, finishKeeping } from './outdated-copy.js';
import type { Admission, Place } from './place.js';
import {
  hasDiverged,
  isCovered,
  isOfCopy,
  type Roster,
  type SharedStamp,
  STAMP_FILE,
} from './roster.js';
import { copyTree, type Tree, treeOf } from './trees.js';

export interface CopyContext {
  readonly copies: Copies;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  admissionTo(place: Place): Admission;
}

/** A copy leaves this much of its drive to the logs and databases that are there already. */
const MIN_FREE_BYTES = 2 * 1024 * 1024;

/**
 * Makes a metadata folder vote-only. A copy in it is kept as an outdated one if the current copies
 * are known to have all its writes, and is set aside otherwise (spec: O-85). Only what an
 * unfinished copy has left is removed.
 */
export async function claim(context: CopyContext, place: Place): Promise<void> {
  const { copies } = context;
  assertRule(!copies.members.includes(place), 'O-85', `the copy in ${place.path} is in use`);
  // A copy that was dropped may have to vote for the roster without it.
  await copies.change(() => undefined);
  // A witness keeps its id, and so its vote, for as long as its copy takes.
  if (copies.witnesses.has(place)) {
    await place.check();
    await place.write({ ...(copies.stamp as SharedStamp), placeId: place.id as string });
  } else await takeOver(context, place);
  await finishKeeping(place);
  await place.clear();
  place.problem = undefined;
  copies.witnesses.add(place);
}

async function takeOver(context: CopyContext, place: Place): Promise<void> {
  const { copies, runtime, logger } = context;
  await place.lock(context.admissionTo(place));
  const own = copies.stamp as SharedStamp;
  checkMounted(place, own.roster);
  const { stamp } = place;
  const isKnown = stamp?.nodeId === own.nodeId && isCovered(stamp, own);
  if (!isKnown || (await mayBeFurther(place, stamp, own))) {
    const isDiverged = hasDiverged(stamp, own);
    const isRecordDamaged = !stamp && (await place.fs.exists(`${place.path}/${STAMP_FILE}`));
    const folder = await place.setAside(isDiverged);
    const event = logEvent({ code: 'metadata-set-aside' });
    const unknown = isRecordDamaged ? `with a damaged ${STAMP_FILE}` : 'of another history';
    const what = isKnown ? 'that may have later changes' : unknown;
    const text = `${place.path} had metadata ${what}, which is kept in ${folder}`;
    if (folder !== undefined) logger.log('warn', text, event);
    if (folder !== undefined && isDiverged) logger.log('error', divergenceText(folder));
  } else if (isOfCopy(stamp) && (await place.contents()).length > 0) {
    await beginToKeep(place, stamp.roster.generation, own.history);
  }
  await place.syncPath();
  // With a new id, no roster that a crash may bring back names this place as a member.
  await place.write({ ...own, placeId: randomUuid(runtime) });
}

/** The return of the drive would hide a copy in its empty mount point (spec: O-87b). */
function checkMounted({ path, mountPoint = path }: Place, { lastDirectory }: Roster): void {
  if (lastDirectory?.path !== path || mountPoint.length >= lastDirectory.mountPoint.length) return;
  throw new Error(`no drive is mounted at ${lastDirectory.mountPoint}`);
}

function checkSameFiles(source: Tree, copy: Tree): void {
  const [name] = [...source].find(([one, digest]) => copy.get(one) !== digest) ?? [];
  if (name !== undefined) throw new Error(`its new ${name.slice(1)} differs from its source`);
}

/**
 * The databases are copied while the node goes on. The logs and the other files are small, and are
 * copied while their changes wait. That takes an fsync for each file and folder, so the databases
 * go on flushing, also to the new copy, and wait only for the new roster.
 * Each part is compared with its source before the roster names the copy (spec: O-86d). A crash
 * before the new roster leaves a vote-only folder with some files.
 */
export async function makeCopy(context: CopyContext, place: Place): Promise<void> {
  const { copies, signal } = context;
  const checkSpace = async (): Promise<void> => {
    signal.throwIfAborted();
    const { availableBytes } = await place.fs.space(place.path);
    if (availableBytes >= MIN_FREE_BYTES) return;
    throw Object.assign(new Error('it has no space for a copy'), { code: 'ENOSPC' });
  };
  await claim(context, place);
  place.isClean = false;
  try {
    for (const rows of databasesOf(copies)) await rows.copyTo(place, checkSpace);
    await copies.files.paused(async () => {
      const open = databasesOf(copies);
      const source = copies.readable[0] as Place;
      const isOpaque = (name: string): boolean => open.some((rows) => rows.name === name);
      const listing = { isOpaque, hasDigests: true };
      const tree = await treeOf(source, listing);
      await copyTree(source, tree, place);
      checkSameFiles(tree, await treeOf(place, listing));
      // A source that was emptied or unmounted meanwhile would have given too few files.
      await source.check();
      await copies.batches.paused(async () => {
        // A database that was closed meanwhile refuses: its copy may lack the last batch.
        for (const holder of new Set([...copies.holders, ...open])) await holder.attach(place);
        if (!copies.members.includes(source)) {
          throw new Error(`its source ${source.path} has failed`);
        }
        await copies.admit(place);
      });
    });
  } catch (error) {
    if (copies.members.includes(place)) throw error;
    for (const holder of copies.holders) holder.detach(place);
    await Promise.all(databasesOf(copies).map((rows) => rows.settled()));
    // Half a copy may have filled the drive. If this fails too, the next claim removes it.
    if (!signal.aborted) await Promise.allSettled([place.clear()]);
    throw error;
  }
}
