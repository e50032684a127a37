/** Relates the versions of one key in the store to those on MinIO's drives. */
import { isImportedVersionId, type KeySummary, NULL_VERSION } from '../../model/namespace.js';
import { MAX_RESTORE_HISTORY } from '../../rpc/om/imports.js';
import type { SourceVersion } from '../drives/source.js';
import { millisecondsOf } from '../drives/values.js';

type Stored = Pick<KeySummary, 'versionId' | 'modifiedMs'>;

export interface Position {
  readonly history: readonly Stored[];
  readonly newer: number;
  readonly replacesMarker: boolean;
}

export const KEY_HAS_CHANGED = 'its key has changed here since the import';

export class KeyHistory {
  /** What clients have written since the import. */
  readonly later: readonly KeySummary[];
  readonly #versions: readonly SourceVersion[];
  readonly #stored: readonly KeySummary[];
  readonly #imported = new Map<SourceVersion, KeySummary>();
  /** The delete marker that the import has put in the place of the newest version. */
  readonly #standIn: KeySummary | undefined;

  /** `versions` begins with the oldest, and `stored` with the newest. */
  constructor(
    versions: readonly SourceVersion[],
    stored: readonly KeySummary[],
    finishedMs: number,
  ) {
    this.#versions = versions;
    this.#stored = stored;
    const others = new Map(stored.map((one) => [one.versionId, one]));
    for (const version of versions) {
      const { versionId, modifiedNs } = version;
      const one = others.get(versionId);
      // Only its time tells a null version from the one that has replaced it.
      const isOther = versionId === NULL_VERSION && one?.modifiedMs !== millisecondsOf(modifiedNs);
      if (one === undefined || isOther) continue;
      this.#imported.set(version, one);
      others.delete(versionId);
    }
    const own = [...others.values()].filter(({ versionId }) => !isImportedVersionId(versionId));
    this.#standIn = own.find(
      (one) => one.isDeleteMarker && one.versionId !== NULL_VERSION && one.modifiedMs < finishedMs,
    );
    this.later = own.filter((one) => one !== this.#standIn);
  }

  importOf(version: SourceVersion): KeySummary | undefined {
    return this.#imported.get(version);
  }

  /**
   * Whether a client's deletion of this missing version could have left no trace. Deleting a key
   * without versions leaves none, a lone delete marker expires, and a null version is replaced in
   * place by one that can be deleted in turn.
   */
  mayHideDeletionOf({ versionId }: SourceVersion): boolean {
    return versionId === NULL_VERSION || this.#stored.length === 0;
  }

  /** Where a version that was left out belongs, or why it must stay out. */
  positionOf(version: SourceVersion): Position | string {
    const stored = this.#stored;
    const standIns = this.#standIn === undefined ? 0 : 1;
    if (stored.length > this.#imported.size + standIns) return KEY_HAS_CHANGED;
    if (stored.length > MAX_RESTORE_HISTORY)
      return `its key has more than ${MAX_RESTORE_HISTORY} versions`;
    const history = stored.map(({ versionId, modifiedMs }) => ({ versionId, modifiedMs }));
    const above = this.#versions.slice(this.#versions.indexOf(version) + 1);
    if (above.length === 0) {
      // A client has removed the stand-in, to make an older version the current one.
      if (stored[0] !== undefined && !stored[0].isDeleteMarker) return KEY_HAS_CHANGED;
      return { history, newer: 0, replacesMarker: standIns > 0 };
    }
    const newer = standIns + above.filter((one) => this.#imported.has(one)).length;
    if (newer === 0) return 'it would be served in the place of a newer version';
    return { history, newer, replacesMarker: false };
  }
}
