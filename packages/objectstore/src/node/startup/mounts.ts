/**
 * Keeps a new node out of the mount points of drives that are not mounted yet (spec: O-87c). An
 * empty folder proves nothing, so the evidence is `/etc/fstab`, and the note of earlier starts.
 */
import { readFile } from 'node:fs/promises';
import posix from 'node:path/posix';
import { NULL_LOGGER, nodeRuntime } from 'kontiki';
import { isWithin } from 'kontiki/internal';
import { unlessMissing } from '../../common/files.js';
import { messageOf, withNextStep } from '../../model/errors.js';
import { mountOf, unescapePath } from '../../rpc/devices.js';
import type { NodeOptions } from '../config/options.js';
import { withDrives } from './drive-wait.js';
import { lookAtFolder } from './folder-looks.js';
import { addNotes, type MountNotes, notesPathOf, readNotes } from './mount-notes.js';

const FSTAB = '/etc/fstab';

/** The mount points in the text of `/etc/fstab`, which says nothing of their folders. */
export function pointsOfFstab(text: string): MountNotes {
  const entries = [...text.matchAll(/^[ \t]*[^#\s]\S*[ \t]+(\/\S*)[ \t]+(?!swap\b)\S/gm)];
  return Object.fromEntries(
    entries.map(([, point = '']) => [posix.resolve(unescapePath(point)), '']),
  );
}

/** The expected mount points above these paths that lack their drives. */
export function unmountedAmong(
  expected: MountNotes,
  paths: readonly string[],
  mountinfo: string,
): string[] {
  const isUnmounted = ([point, root]: [string, string]): boolean =>
    paths.some((path) => {
      const now = isWithin(path, point) ? mountOf(mountinfo, path) : undefined;
      if (now === undefined || now.point !== point)
        return now !== undefined && now.point.length < point.length;
      // A container is given the empty mount point instead, which lies deeper in its file system.
      return root !== '' && now.root !== root && (root === '/' || now.root.endsWith(root));
    });
  return Object.entries(expected)
    .filter(isUnmounted)
    .map(([point]) => point);
}

/** Resolves when a folder holds a store, or when no drive is known to be missing. */
export async function untilMounted(options: NodeOptions): Promise<void> {
  if (process.platform !== 'linux') return;
  const { directory = [], disks = [], logger = NULL_LOGGER, signal } = options;
  /** A node also runs in a sandbox that hides these files, and with a read-only home. */
  const ifPossible = async <Result>(step: () => Promise<Result> | Result) => {
    try {
      return await step();
    } catch (error) {
      logger.log('info', `drives that are not mounted may go unnoticed: ${messageOf(error)}`);
      return undefined;
    }
  };
  const textOf = async (path: string): Promise<string> =>
    (await ifPossible(() => unlessMissing(readFile(path, 'utf8')))) ?? '';
  const notesPath = await ifPossible(() => notesPathOf(process.env));
  await withDrives({ runtime: nodeRuntime(), logger, signal, options }, async () => {
    const looks = await Promise.all([directory, disks].flat().map(lookAtFolder));
    const paths = looks.flatMap(({ realPath }) => realPath ?? []);
    const mountinfo = await textOf('/proc/self/mountinfo');
    const notes = (notesPath && (await ifPossible(() => readNotes(notesPath)))) || {};
    const unmounted = unmountedAmong(notes, paths, mountinfo);
    if (!looks.some((one) => one.isNodes || one.hasStoreFolder || one.minioDrive)) {
      refuse(unmountedAmong(pointsOfFstab(await textOf(FSTAB)), paths, mountinfo), FSTAB);
      refuse(unmounted, `${notesPath}`);
    }
    const mounts = paths.flatMap((path) => mountOf(mountinfo, path) ?? []);
    const drives = mounts.filter(({ point }) => point !== '/' && !unmounted.includes(point));
    const added = Object.fromEntries(drives.map(({ point, root }) => [point, root]));
    if (notesPath !== undefined) await ifPossible(() => addNotes(notesPath, notes, added));
  });
}

function refuse(points: readonly string[], evidence: string): void {
  if (points.length === 0) return;
  const what = `its folders hold no store, and no drive is mounted at ${points.join(', ')}`;
  const other = evidence === FSTAB ? `take them out of ${FSTAB}` : `delete ${evidence}`;
  const next = `Mount them. To found a new store there without drives, ${other}`;
  throw withNextStep('Unavailable', what, next, { details: { awaitsDrives: true } });
}
