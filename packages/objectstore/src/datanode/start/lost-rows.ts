/**
 * Gives a restored block index the rows that it lacks, as far as its disks allow (spec: O-137b).
 * It changes no file. The pieces of a shard are found by their trailers at the next startup, in the
 * same way as after a crash; see `piece-recovery.ts`.
 */
import type { Database } from '../../db/database.js';
import { numberKey, numberOfKey } from '../../db/keys.js';
import type { DamagedFiles } from '../../db/salvage/damaged-files.js';
import { raiseLevel } from '../level.js';
import { type Manifest, parseManifest, TRAILER_VERSION } from '../storage/manifest.js';
import {
  BLOCKS,
  CONTAINERS,
  type ContainerRow,
  keyOf,
  MANIFEST,
  TOMBSTONE,
} from '../storage/rows.js';
import { TRAILER_LEVEL } from '../storage/trailers.js';

/** What the SCM knows of a replica or a shard. */
export type Provenance = Pick<ContainerRow, 'origin' | 'shard'>;

export interface LostRows {
  /** Undefined for a container that the SCM does not know. */
  provenanceOf(id: number): Provenance | undefined;
  /** The ranges of stored keys in which the index may have lost rows. */
  readonly ranges: readonly (readonly [from: string, end: string])[];
}

interface Restore {
  readonly index: Database;
  readonly files: DamagedFiles;
}

/** `disks` are the paths by their ids. */
export async function findLostRows(
  restore: Restore,
  disks: ReadonlyMap<string, string>,
  { provenanceOf, ranges }: LostRows,
): Promise<void> {
  const { index, files } = restore;
  const isDamaged = damageTestOf(ranges);
  for (const [diskId, path] of disks) {
    for (const name of (await files.namesIn(`${path}/containers`)) ?? []) {
      if (!/^[1-9]\d*$/.test(name)) continue;
      const [id, directory] = [Number(name), `${path}/containers/${name}`];
      const stored = await index.load(CONTAINERS, numberKey(id));
      const row = stored ?? (await newRow(restore, [id, diskId, directory], provenanceOf(id)));
      if (row === undefined || row.state === 'copying' || row.state === 'deleted') continue;
      const hasLostRows = stored === undefined || isDamaged(id);
      if (!hasLostRows && (row.shard === undefined || row.state === 'closed')) continue;
      if (hasLostRows) await addManifestRows(restore, id, directory);
      // The files may still have blocks that were deleted, so the SCM repeats its deletions.
      const deletionSequence = hasLostRows ? 0 : row.deletionSequence;
      const search = row.shard && { unindexedFrom: 0 };
      index.write((tx) =>
        tx.put(CONTAINERS, numberKey(id), { ...row, deletionSequence, ...search }),
      );
      await index.capacity();
    }
  }
}

/** Whether a container may have lost the row of a block. */
function damageTestOf(ranges: LostRows['ranges']): (id: number) => boolean {
  const prefixOf = (id: number): string => BLOCKS.prefix + numberKey(id);
  const ids = new Set<number>();
  const wide = ranges.filter(([from, end]) => {
    const id = numberOfKey(from, BLOCKS.prefix.length);
    if (!from.startsWith(prefixOf(id)) || !end.startsWith(prefixOf(id))) return true;
    ids.add(id);
    return false;
  });
  const overlapping = wide.filter(([from, end]) => from < prefixOf(2 ** 52) && end > prefixOf(0));
  return (id) =>
    ids.has(id) || overlapping.some(([from, end]) => from < prefixOf(id + 1) && end > prefixOf(id));
}

async function manifestIn(
  files: DamagedFiles,
  directory: string,
  id: number,
): Promise<Manifest | undefined> {
  if ((await files.namesIn(directory))?.includes(MANIFEST) !== true) return undefined;
  return parseManifest(await files.readAll(`${directory}/${MANIFEST}`), id);
}

/** A folder with an intact manifest needs none, since startup adopts it. */
async function newRow(
  { index, files }: Restore,
  [id, diskId, directory]: readonly [number, string, string],
  provenance: Provenance | undefined,
): Promise<ContainerRow | undefined> {
  if (provenance === undefined || (await manifestIn(files, directory, id))) return undefined;
  const blocks = await index.all(BLOCKS, numberKey(id));
  // The files of a replica do not have the checksums of its blocks.
  if (provenance.shard === undefined && blocks.length === 0) return undefined;
  const commits = blocks.map(([, block]) => (block === TOMBSTONE ? 0 : block[0]));
  const commitSequenceId = commits.reduce((a, b) => Math.max(a, b), 0);
  const totals = { usedBytes: 0, blockCount: 0, idSum: 0, deletionSequence: 0, scrubbedAtMs: 0 };
  return { state: 'open', diskId, ...provenance, commitSequenceId, ...totals };
}

async function addManifestRows({ index, files }: Restore, id: number, directory: string) {
  const manifest = await manifestIn(files, directory, id);
  if (manifest === undefined) return;
  if (manifest.formatVersion === TRAILER_VERSION) raiseLevel(index, TRAILER_LEVEL);
  const present = new Set((await index.all(BLOCKS, numberKey(id))).map(([key]) => key));
  index.write((tx) => {
    for (const [localId, block] of manifest.blocks) {
      if (!present.has(keyOf(id, localId))) tx.put(BLOCKS, keyOf(id, localId), block);
    }
  });
}
