/** A start without flags leaves a store in the default directory, which must not hide another. */
import { resolve } from 'kontiki/internal';
import { withNextStep } from '../../model/errors.js';
import { lookAtFolder } from '../../node/startup/folder-looks.js';
import { untilMounted } from '../../node/startup/mounts.js';

/** For a start that has taken `directory` only because it exists. */
export async function checkDefaultDirectory({
  directory,
  ...rest
}: Parameters<typeof untilMounted>[0]): Promise<void> {
  const { disks = [] } = rest;
  if (directory === undefined || disks.length === 0) return;
  const { ids: own = [] } = await lookAtFolder(directory);
  if (own.length === 0) return;
  await untilMounted(rest);
  const ofDisks = (await Promise.all(disks.map(lookAtFolder))).flatMap(({ ids = [] }) => ids);
  if (ofDisks.length === 0 || ofDisks.some((id) => own.includes(id))) return;
  const what = `${resolve(directory)}, the default of --dir, holds another store than the disks`;
  const next = 'To start the store of the disks, move that folder away. Otherwise give it as --dir';
  throw withNextStep('InvalidConfiguration', what, next);
}
