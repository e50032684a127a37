/** Finds the delete markers whose removal brings deleted keys back (spec: O-151). */
import type { KeySummary } from '../../model/namespace.js';
import type { KeyToDelete, Page } from '../../rpc/api/om-api.js';

export interface Undeletion {
  /** For each deleted key: its markers above its newest object, oldest first. */
  readonly markers: ReadonlyMap<string, readonly KeyToDelete[]>;
  /** The next page begins after all versions of this key. */
  readonly after: string | undefined;
  /** A key whose markers fill the whole page. */
  readonly buried: string | undefined;
}

/**
 * `page` is one of `listVersions` that begins with the newest version of a key. An upload may take
 * the id `null` from a marker meanwhile, so each removal holds only for a marker.
 */
export function planUndeletion({ items, isTruncated }: Page<KeySummary>): Undeletion {
  const markers = new Map<string, KeyToDelete[]>();
  let open: KeyToDelete[] = [];
  let settled: string | undefined;
  for (const { key, versionId, isDeleteMarker } of items) {
    if (key === settled) continue;
    // Markers without an object below them hide nothing.
    if (open[0] !== undefined && open[0].key !== key) [settled, open] = [open[0].key, []];
    if (isDeleteMarker) {
      open.unshift({ key, versionId, ifMarker: true });
      continue;
    }
    if (open.length > 0) markers.set(key, open);
    [settled, open] = [key, []];
  }
  const buried = isTruncated && settled === undefined ? open[0]?.key : undefined;
  return { markers, after: isTruncated ? (settled ?? buried) : undefined, buried };
}
