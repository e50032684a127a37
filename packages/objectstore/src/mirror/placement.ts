/** Chooses the places for the copies of a node's metadata (spec: O-87). Pure. */
import { joinOverlapping } from '../rpc/api/drives.js';

export interface Candidate {
  readonly device: string;
  /** It is `--dir`. */
  readonly isDirectory: boolean;
  readonly isMember: boolean;
  /** Its disk has failed or is being emptied, so it keeps its copy only if no other can take it. */
  readonly isLeaving: boolean;
  readonly freeBytes: number;
}

/**
 * The failure domain of each place: its device, or on a machine with only one, the place itself.
 */
export function domainsOf(places: readonly Pick<Candidate, 'device'>[]): readonly string[] {
  const devices = joinOverlapping(places.map(({ device }) => device));
  return new Set(devices).size > 1 ? devices : devices.map((_, n) => `${n}`);
}

/** Up to `wanted` candidates, each in a failure domain of its own. */
export function choosePlaces<One extends Candidate>(
  candidates: readonly One[],
  wanted: number,
): One[] {
  const ranked = candidates.toSorted(
    (a, b) =>
      Number(a.isLeaving) - Number(b.isLeaving) ||
      Number(b.isDirectory) - Number(a.isDirectory) ||
      Number(b.isMember) - Number(a.isMember) ||
      b.freeBytes - a.freeBytes,
  );
  const domains = domainsOf(ranked);
  return ranked.filter((_, n) => domains.indexOf(domains[n] as string) === n).slice(0, wanted);
}
