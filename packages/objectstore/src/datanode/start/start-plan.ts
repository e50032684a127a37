/**
 * What a start does with each folder that it finds in `containers`, and with each row of the block
 * index. Pure. The spec has the same two tables, with the reason for each line (spec: O-13h).
 */
import type { ContainerRow } from '../storage/rows.js';

export interface FoundFolder {
  readonly diskId: string;
  /** Whether the disk and the block index are of the same moment; see `disk-marks.ts`. */
  readonly hasMatchingMark: boolean;
  /** The row of the container whose id is exactly the folder's name. */
  readonly row: ContainerRow | undefined;
  /** Of the folder that the row names. `missing`: its disk works. `away`: its disk does not. */
  readonly home: 'found' | 'missing' | 'away';
  /** `manifest`: one that is intact, and of this container. The last two are no folders. */
  readonly content: 'nothing' | 'files' | 'manifest' | 'file with an id' | 'other file';
}

export type FolderAction =
  | 'set aside'
  | 'use'
  | 'use and verify'
  | 'ignore'
  | 'adopt by manifest'
  | 'adopt if it has blocks'
  | 'keep until the copy is verified'
  | 'remove like its copy'
  | 'keep';

export function judgeFolder(found: FoundFolder): FolderAction {
  const { diskId, row, home, content } = found;
  if (content === 'file with an id') return 'set aside';
  if (content === 'other file') return 'keep';
  if (row?.diskId === diskId) return found.hasMatchingMark ? 'use' : 'use and verify';
  if (content === 'nothing') return 'ignore';
  if (row === undefined) return content === 'manifest' ? 'adopt by manifest' : 'keep';
  if (row.wasEmptied && row.replacedDiskId === diskId) return 'remove like its copy';
  if (row.state === 'copying' || row.state === 'deleted') return 'keep';
  if (row.isWrittenOff === true) return 'adopt if it has blocks';
  if (home === 'missing') return 'use and verify';
  // If the copy's own disk is of another time than the index, the row may be wrong about this.
  const isReplaced = home === 'found' && row.replacedDiskId === diskId && row.scrubbedAtMs !== 0;
  return isReplaced ? 'keep until the copy is verified' : 'keep';
}

export type RowAction = 'delete' | 'close' | 'none';

export function judgeRow({ state, shard }: Pick<ContainerRow, 'state' | 'shard'>): RowAction {
  if (state === 'copying') return 'delete';
  return shard !== undefined && (state === 'open' || state === 'sealed') ? 'close' : 'none';
}
