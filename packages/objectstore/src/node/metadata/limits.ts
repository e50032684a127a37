/** What a node refuses, or reports, while the drives of its metadata are full or silent. */
import type { Mirror } from '../../mirror/mirror.js';
import type { Place } from '../../mirror/place.js';
import { StoreError, withNextStep } from '../../model/errors.js';

/** The paths of such places, if the node cannot do without them. */
function neededAmong({ copies }: Mirror, isOut: (place: Place) => boolean): string | undefined {
  if (!copies.members.some(isOut) || copies.canDoWithout(isOut)) return undefined;
  return copies.voters.flatMap((place) => (isOut(place) ? place.path : [])).join(', ');
}

/** Leaves the last space to deletions (spec: O-88c). */
export function refusalOfUploads(mirror: Mirror): StoreError | undefined {
  const paths = neededAmong(mirror, ({ ballast }) => ballast.isShort);
  if (paths === undefined) return undefined;
  const what = `too little space is left for the metadata in ${paths}`;
  return withNextStep('ClusterFull', what, 'Delete objects, or free space there');
}

export function checkDrivesAnswer(mirror: Mirror): void {
  const paths = neededAmong(mirror, ({ drive }) => drive.isOverdue);
  if (paths === undefined) return;
  throw new StoreError('Unavailable', `the node waits for drives that do not answer: ${paths}`);
}
