/**
 * Keeps a copy of the metadata that has fallen behind until its successor is verified and in use
 * (spec: O-85b). If the current copies are lost meanwhile, `restore` continues from it.
 *
 * The copy waits in `copy.outdated-G`, where G is the generation of its last roster:
 *
 * 1. `copy.outdated-G.open` is created. While a folder has that suffix, the metadata beside it
 *    belongs to the outdated copy too.
 * 2. The mirror record ceases to claim the copy.
 * 3. The metadata moves into the folder, and the folder loses its suffix.
 *
 * After a crash, the next attempt to use the metadata folder repeats step 1 or finishes step 3.
 */
import { join } from 'kontiki/internal';
import { namesIn } from '../common/files.js';
import { createDirectory } from '../rpc/file-system.js';
import type { Place } from './place.js';

const NAME = /^copy\.outdated-(\d+)(\.open)?$/;
const OPEN = '.open';

export const isOutdatedCopy = (name: string): boolean => NAME.test(name);

async function outdatedIn({ fs, path }: Place): Promise<string[]> {
  return (await namesIn(fs, path)).filter(isOutdatedCopy).sort();
}

/** Step 1, for a folder whose record claims a copy. That copy has succeeded any earlier one. */
export async function beginToKeep(
  place: Place,
  generation: number,
  history: readonly number[],
): Promise<void> {
  await discardOutdated(place, history);
  await createDirectory(place.fs, join(place.path, `copy.outdated-${generation}${OPEN}`));
}

/** Step 3, if it is due. */
export async function finishKeeping(place: Place): Promise<void> {
  const name = (await outdatedIn(place)).at(-1);
  place.outdatedCopy = name && join(place.path, name.replace(OPEN, ''));
  if (name?.endsWith(OPEN) !== true) return;
  const open = join(place.path, name);
  await place.moveContentsTo(open);
  await place.fs.rename(open, open.slice(0, -OPEN.length));
  await place.fs.syncDirectory(place.path);
}

/** Makes the outdated copy the content of its metadata folder again, for `restore`. */
export async function putBackOutdated(place: Place): Promise<void> {
  const { fs, path } = place;
  let open = join(path, (await outdatedIn(place)).at(-1) as string);
  if (!open.endsWith(OPEN)) {
    // Half a copy cannot start a node, but it may have later rows.
    await place.setAside();
    await fs.rename(open, open + OPEN);
    open += OPEN;
    await place.fs.syncDirectory(path);
  }
  for (const name of await namesIn(fs, open)) await fs.rename(join(open, name), join(path, name));
  await fs.syncDirectory(path);
}

/**
 * Removes the outdated copies that the current ones descend from, and sets any other aside. The
 * caller knows that their successor is in use.
 */
export async function discardOutdated(place: Place, history: readonly number[]): Promise<void> {
  const { fs, path } = place;
  for (const name of await outdatedIn(place)) {
    const folder = join(path, name);
    const names = await namesIn(fs, folder);
    if (names.length > 0 && !history.includes(Number(NAME.exec(name)?.[1]))) {
      await place.nameAsFormer(folder);
      continue;
    }
    // Where operations go by path, a drive with another copy may have been mounted here since.
    await place.check();
    // What a crash leaves must not pass for a node's directory.
    await fs.removeTree(join(folder, 'node.json'));
    await fs.syncDirectory(folder);
    for (const one of names) await fs.removeTree(join(folder, one));
    await fs.removeTree(folder);
  }
}
