/** The bytes in packs that no row names, and when they are worth a compaction (spec: O-143). */
import { loadMany } from '../../db/load-many.js';
import type { Environment } from '../environment.js';
import type { Container } from './container.js';
import { keyOf, PACKS } from './rows.js';

const LIVE_RATIO = 0.5;
/** Each byte that is freed may then cost nine that are written. */
const LIVE_RATIO_WHEN_SHORT = 0.9;

/** Whether compaction moves this pack to `set-aside`, and so frees nothing (spec: O-13a). */
export const isPreserved = ({ row }: Container, pack: number): boolean =>
  row.preservedPacks !== undefined && pack <= row.preservedPacks;

/** A pack of this size is compacted when at most so many of its bytes are live. */
export function mostLiveBytesOf(container: Container, pack: number, sizeBytes: number): number {
  const { isShortOfSpace, freeBytes = 0 } = container.disk ?? {};
  // Its copy takes more space until an operator cleans up, so it must leave the reserve alone.
  if (isPreserved(container, pack)) return Math.min(sizeBytes * LIVE_RATIO, freeBytes);
  return sizeBytes * (isShortOfSpace ? LIVE_RATIO_WHEN_SHORT : LIVE_RATIO);
}

/**
 * Orders packs by the space that their compaction needs. On a full drive, the first block that
 * cannot be written ends the compaction, so the packs that need no space come first (spec: O-143a).
 */
export async function emptiestFirst(
  { index }: Environment,
  { id }: Container,
  packs: readonly number[],
): Promise<number[]> {
  const keys = packs.map((pack) => keyOf(id, pack));
  const rows = await loadMany(index, PACKS, keys);
  const sized = packs.map((pack, n) => ({ pack, liveBytes: rows[n]?.[0] ?? 0 }));
  return sized.sort((a, b) => a.liveBytes - b.liveBytes).map(({ pack }) => pack);
}

/** Deletions count what they leave behind. This also finds the rest, such as unused trailers. */
export async function measureDeadBytes(
  { fs, index }: Environment,
  container: Container,
): Promise<void> {
  let deadBytes = 0;
  for (const pack of await container.packs.list()) {
    const { sizeBytes } = await fs.stat(container.packs.pathOf(pack));
    const [liveBytes = 0] = (await index.load(PACKS, keyOf(container.id, pack))) ?? [];
    deadBytes += Math.max(0, sizeBytes - liveBytes);
  }
  container.recordFiles({ deadBytes });
}
