/** `declare-lost`: an operator lets a node go on without the drives that it waits for (O-84b). */
import { PlaceInUse } from '../../mirror/place.js';
import { withNextStep } from '../../model/errors.js';
import type { Platform } from '../platform.js';
import { openStopped, type StoppedNode } from './stopped-node.js';

export interface LostDrives {
  /** The folders that the node waits for. Empty if it can start as it is. */
  readonly lost: readonly string[];
  /** Those with the copies of the metadata that it goes on from. */
  readonly kept: readonly string[];
}

/** Changes nothing unless `isConfirmed`. */
export async function declareLost(
  platform: Platform,
  node: StoppedNode,
  isConfirmed: boolean,
): Promise<LostDrives> {
  const directory = await openStopped(platform, node).catch((cause) => {
    if (!(cause instanceof PlaceInUse)) throw cause;
    const next =
      'If it serves, nothing needs to be done. Otherwise stop it, and repeat this command';
    throw withNextStep('PreconditionFailed', 'the node is using these drives', next, { cause });
  });
  try {
    const { copies, doubt } = directory.mirror;
    if (doubt === 'outdated' || (copies.stamp ?? directory.record) === undefined) {
      const what = 'none of these folders has the current metadata of a node';
      const next =
        'Check --disk and --dir, and mount the drives. If all current copies are lost, run ' +
        '`restore`, and leave out the --disk of each lost drive';
      throw withNextStep('PreconditionFailed', what, next);
    }
    const lost = doubt === undefined ? [] : copies.missingPaths;
    if (doubt !== undefined && isConfirmed) await copies.overrule();
    return { lost, kept: copies.members.map(({ path }) => path) };
  } finally {
    await directory.close();
  }
}
