/** Finds the copies of the metadata that may have changes which the current ones lack. */
import { basename } from 'kontiki/internal';
import { namesIn } from '../common/files.js';
import type { Copies } from './copies.js';
import { DIVERGED_FILE, FORMER_COPY, type Place } from './place.js';
import type { HasRecord } from './reconcile.js';
import { hasDiverged } from './roster.js';

export interface FormerCopy {
  readonly path: string;
  /** The node has run on it apart from the current copies (spec: O-85a). */
  readonly isDiverged: boolean;
}

/** Those that were set aside, and those that are yet to be, in the places that answer. */
export async function formerCopiesIn(
  places: readonly Place[],
  { stamp, members, witnesses }: Copies,
  hasRecord: HasRecord,
): Promise<FormerCopy[]> {
  const found: FormerCopy[] = [];
  for (const place of places.filter(({ drive }) => drive.pace === 'prompt')) {
    const { fs, path } = place;
    if (members.includes(place) || witnesses.has(place)) {
      for (const name of (await namesIn(fs, path)).filter((one) => FORMER_COPY.test(one))) {
        const isDiverged = await fs.exists(`${path}/${name}/${DIVERGED_FILE}`);
        found.push({ path: `${path}/${name}`, isDiverged });
      }
    } else if (stamp !== undefined && hasDiverged(place.stamp, stamp) && (await hasRecord(place))) {
      found.push({ path, isDiverged: true });
    }
  }
  return found;
}

export function describeDivergence(node: string, path: string): { what: string; next: string } {
  const what =
    `${node} has run on some of its drives without the others. The writes that it acknowledged ` +
    'there are missing from the store, unless other nodes have them. Their metadata is kept in ' +
    path;
  const next = FORMER_COPY.test(basename(path))
    ? 'To get them back on a single node, follow docs/objectstore/split-brain.md. ' +
      'In a cluster, or to continue without them, move that folder out of the store, and keep it'
    : 'Keep that drive. Once the node can write to it, `status` reports a folder and the next step';
  return { what, next };
}

export function divergenceText(path: string): string {
  const { what, next } = describeDivergence('this node', path);
  return `${what}. ${next}`;
}
