/**
 * While every row of a database is still readable somewhere, a repair or a restore brings all of
 * them back, and nothing else (O-137). The bytes on the disks decide what is readable.
 */
import { SimInode } from 'kontiki/internal/simulator';
import { rowsInFiles, salvageLines } from '#src/db/engine/simulated-files.test-support.js';
import { generationInUse } from '#src/db/engine/simulated-salvage.test-support.js';
import type { StoredRow } from '#src/db/engine/types.js';
import { FLUSHES } from '#src/db/flushes.js';
import { APPLIED } from '#src/db/positions.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import type { Machine } from '../world/machine.js';
import type { Volume } from '../world/volume.js';

export const DATABASES = { om: 'om/db', scm: 'scm/db', datanode: 'datanode/index' } as const;
export type Name = keyof typeof DATABASES;

/** The files of a database in a copy or a backup, by name. */
export type Folder = ReadonlyMap<string, SimInode>;

export function folderAt({ tree }: Volume, path: string): Folder {
  const entries = tree.find(path) === undefined ? [] : [...tree.folder(path).entries];
  return new Map(entries.filter((one): one is [string, SimInode] => one[1] instanceof SimInode));
}

/** Of an intact folder. */
export const rowsIn = (folder: Folder, batches?: 'written' | 'committed'): StoredRow[] =>
  rowsInFiles((name) => folder.get(name)?.content ?? new Uint8Array(), batches);

const isCounted = ([key]: StoredRow): boolean => !key.startsWith(FLUSHES.prefix);

/**
 * Whether each row is the last readable version of its key in one of the folders. Files that a
 * compaction has removed do not count, although a power failure may have brought them back.
 */
export function areReadable(
  rows: readonly StoredRow[],
  folders: readonly Folder[],
  contentOf: (file: SimInode) => Buffer,
): boolean {
  const versions = folders.map((folder) => {
    const linesOf = (name: string): unknown[] => {
      const file = folder.get(name);
      return file === undefined ? [] : salvageLines(contentOf(file));
    };
    const isEmpty = (name: string): boolean => folder.get(name)?.sizeBytes === 0;
    const generation = generationInUse(linesOf('head')[0], [...folder.keys()], isEmpty);
    const lines = [`rows-${generation}.table`, `rows-${generation}`].flatMap(linesOf);
    return new Map(lines.flatMap((line) => (line as StoredRow[] | undefined) ?? []));
  });
  return rows.filter(isCounted).every(([key, row]) => versions.some((one) => one.get(key) === row));
}

/** A batch that a crash has interrupted was not acknowledged, so it may return or not. */
export type States = Readonly<Record<'written' | 'committed', readonly StoredRow[]>>;

/** The rows of a machine's databases before its sectors went bad, until it is ready. */
export const rowsBeforeDamage = new WeakMap<Machine, ReadonlyMap<Name, States>>();

const flushOf = (rows: readonly StoredRow[]): string | undefined =>
  rows.find((row) => !isCounted(row))?.[0];

export function readableRows(run: Run): Observer {
  return {
    onReady: (machine) => void rowsBeforeDamage.delete(machine),
    onRenamed(machine, from, to) {
      const name = /\/(om|scm|datanode)(\.staged)?\/(db|index)\.incoming$/.exec(from)?.[1] as Name;
      const before = rowsBeforeDamage.get(machine)?.get(name);
      if (before === undefined) return;
      const rows = rowsIn(folderAt(...machine.locate(to)));
      const state = flushOf(rows) === flushOf(before.written) ? before.written : before.committed;
      const [wanted, found] = [new Map(state.filter(isCounted)), new Map(rows.filter(isCounted))];
      // An earlier state gets the rest from the log, which other invariants check.
      if (found.get(APPLIED.prefix) !== wanted.get(APPLIED.prefix)) return;
      run.reach('damaged database rebuilt');
      const key = [...wanted.keys(), ...found.keys()].find((k) => wanted.get(k) !== found.get(k));
      if (key === undefined) return;
      const what = `has the row ${JSON.stringify(key)} as ${found.get(key)}`;
      run.fail('readable rows', `${to} ${what}, and it was readable as ${wanted.get(key)}`);
    },
  };
}
