/** What a node refuses, or reports, while the drives of its metadata are full or silent. */
import type { Mirror } from '../../mirror/mirror.js';
import type { Place } from '../../mirror/place.js';
import { StoreError } from '../../model/errors.js';

/** The paths of such places, if the node cannot do without them. */
function neededAmong({ copies }: Mirror, isOut: (place: Place) => boolean): string | undefined {
  if (!copies.members.some(isOut) || copies.canDoWithout(isOut)) return undefined;
  return copies.voters.flatMap((place) => (isOut(place) ? place.path : [])).join(', ');
}

/** The folders whose last space must be left to deletions (spec: O-88c). */
export const shortOfSpace = (mirror: Mirror): string | undefined =>
  neededAmong(mirror, ({ ballast }) => ballast.isShort);

export function checkDrivesAnswer(mirror: Mirror): void {
  const paths = neededAmong(mirror, ({ drive }) => drive.isOverdue);
  if (paths === undefined) return;
  throw new StoreError('Unavailable', `the node waits for drives that do not answer: ${paths}`);
}
