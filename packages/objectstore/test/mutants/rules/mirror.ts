/**
 * Each of these takes out one rule of the copies of a node's metadata, or of a drive's deadline.
 */
import type { Row } from '../fixes.js';

export const MIRROR_ROWS: readonly Row[] = [
  [
    'mirror: a write is answered before the roster without a failed copy is stored',
    'mirror/copies.ts',
    'await this.#storing',
    'undefined',
  ],
  [
    'mirror: a node starts although the missing drives may have run alone',
    'mirror/quorum.ts',
    '!isQuorumOf(roster, (id) => !has(id))',
    'true',
  ],
  [
    'foreign drives: a held folder is changed by its path',
    'drive/held-folder.ts',
    "this.#state === 'released' ? byPath : pin.fs",
    'byPath',
  ],
  [
    'foreign drives: any disk gets a copy of the metadata',
    'node/metadata/admission.ts',
    '!owner.ownsDisk(disk.id)',
    'false',
  ],
  [
    'foreign drives: any --dir gets a copy of the metadata',
    'node/metadata/admission.ts',
    '!place.isDirectory',
    'true',
  ],
  ['mirror: a node keeps one copy too few', 'node/metadata/wish.ts', 'parity + 1', 'parity'],
  [
    'mirror: a new copy misses the writes during its making',
    'mirror/mirrored-rows.ts',
    'this.#forward(batch)',
    'undefined',
  ],
  [
    'mirror: a database that lacks the last batch at a start stays behind',
    'mirror/mirrored-rows.ts',
    'lag === 0',
    'true',
  ],
  [
    'mirror: the logs are not made equal at a start',
    'mirror/reconcile.ts',
    'best.size === 0',
    'true',
  ],
  [
    'mirror: an image of a drive passes for current',
    'mirror/roster.ts',
    'progress < reached',
    'false',
  ],
  [
    'mirror: an image from before a stop passes for current',
    'mirror/mirror.ts',
    'this.copies.recordProgress(true)',
    'Promise.resolve()',
  ],
  [
    'mirror: a late copy is replaced although it has come further',
    'mirror/new-copy.ts',
    'mayBeFurther(place, stamp, own)',
    'false',
  ],
  [
    'mirror: a copy is erased before its successor is made',
    'mirror/new-copy.ts',
    'beginToKeep(place, stamp.roster.generation, own.history)',
    'undefined',
  ],
  [
    'mirror: a killed host costs its copy',
    'mirror/copy-engine.ts',
    'isLost(this.#hostsOfRows.get(rows)?.ending)',
    'false',
  ],
  [
    'mirror: a new database is not compared',
    'mirror/mirrored-rows.ts',
    'this.#compare(target, beforePage)',
    'undefined',
  ],
  [
    'mirror: a corrupt log is copied over an intact one',
    'mirror/reconcile.ts',
    'compare(b.rank, a.rank)',
    'compare(a.rank, b.rank)',
  ],
];
