/**
 * Chooses new container ids and block ids (spec: O-17). An SCM that was restored from a copy cannot
 * know which ids were given out after the copy was made, nor that it was restored. So the first id
 * of each leadership lies at a random offset, and two histories use different ids.
 */
import type { Random } from 'kontiki';
import { StoreError } from '../../model/errors.js';

const ID_SPACES = {
  nextContainerId: { maxId: 2 ** 48, maxOffset: 2 ** 28 },
  nextLocalId: { maxId: Number.MAX_SAFE_INTEGER, maxOffset: 2 ** 32 },
} as const;

export type Counter = keyof typeof ID_SPACES;

/** The first of `count` new ids from `next` on. `random` draws an offset, if one is due. */
export function firstIdOf(
  counter: Counter,
  next: number,
  count: number,
  random: Pick<Random, 'nextUint32'> | undefined,
): number {
  const { maxId, maxOffset } = ID_SPACES[counter];
  const span = Math.min(maxOffset, Math.floor((maxId - next) / 1024));
  const first = next + (random !== undefined && span > 0 ? random.nextUint32() % span : 0);
  if (first + count <= maxId) return first;
  throw new StoreError('LimitExceeded', 'the cluster has used all its ids');
}
