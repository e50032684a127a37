/** Finds what can still be read in the files of a closed database, and changes none of them. */
import { namesIn } from '../../../common/files.js';
import type { DamagedFiles } from '../../salvage/damaged-files.js';
import { type DatabaseFiles, gapLayer, type Layer, type StoreFiles } from '../../salvage/layers.js';
import type { Batch } from '../types.js';
import { unlessMalformed } from './bytes.js';
import { DamagedTable } from './damaged-table.js';
import { fileName, numbersIn } from './files.js';
import { batchOf } from './inspect.js';
import { salvageRecords } from './log-file.js';
import { logsOf, type Manifest, manifestNameOf, parseManifest } from './manifest.js';

export async function salvage(directory: string, files: DamagedFiles): Promise<DatabaseFiles> {
  const witness = `${directory}/witness`;
  return {
    rows: await salvageStore(directory, files),
    witness: (await files.fs.exists(witness)) ? await salvageStore(witness, files) : undefined,
  };
}

async function salvageStore(directory: string, files: DamagedFiles): Promise<StoreFiles> {
  const manifest = await findManifest(directory, files);
  if (manifest === undefined) return await withoutManifest(directory, files);
  // The tables of level 0 overlap, and one with a higher number is newer.
  const newest = manifest.tables.filter(({ level }) => level === 0).map(({ name }) => name);
  newest.sort((a, b) => Number.parseInt(b, 10) - Number.parseInt(a, 10));
  const tables = manifest.tables.map(({ name, sizeBytes, level, firstKey, lastKey }) => {
    const rank = level === 0 ? newest.indexOf(name) : newest.length + level;
    const path = `${directory}/${name}`;
    return new DamagedTable(files, { path, sizeBytes, rank, from: firstKey, end: `${lastKey}\0` });
  });
  const logs = await logsOf(files.fs, directory, manifest);
  return { tables, batches: await batchesIn(directory, logs, files, manifest.sequence) };
}

async function findManifest(directory: string, files: DamagedFiles): Promise<Manifest | undefined> {
  const names = await namesIn(files.fs, directory);
  const current = await files.readAll(`${directory}/CURRENT`);
  const named = unlessMalformed(() => manifestNameOf(current));
  if (named === undefined) files.note(`${directory}/CURRENT`, 'names no manifest');
  const name =
    named ??
    names
      .filter((one) => /^MANIFEST-\d+$/.test(one))
      .sort()
      .at(-1);
  if (name === undefined) return undefined;
  const bytes = await files.readAll(`${directory}/${name}`);
  const manifest = unlessMalformed(() => parseManifest(name, bytes));
  // One that has lost its end names a log that was deleted, and lacks the table made from that log.
  if (manifest && names.includes(fileName(manifest.logNumber, 'log'))) return manifest;
  files.note(`${directory}/${name}`, 'is corrupt, or names a log that is missing');
  return undefined;
}

/** The sequence numbers in the tables still say which version of a key is the newest. */
async function withoutManifest(directory: string, files: DamagedFiles): Promise<StoreFiles> {
  // Nothing shows that all tables are there, so their rows need the witness.
  const tables: Layer[] = [gapLayer(0)];
  for (const number of await numbersIn(files.fs, directory, 'ldb')) {
    tables.push(await DamagedTable.unlisted(files, `${directory}/${fileName(number, 'ldb')}`));
  }
  const logs = (await numbersIn(files.fs, directory, 'log')).map((one) => fileName(one, 'log'));
  return { tables, batches: await batchesIn(directory, logs, files, Infinity) };
}

/** The first batch must not begin after `sequence`, which is the number of a change. */
async function batchesIn(
  directory: string,
  logs: readonly string[],
  files: DamagedFiles,
  sequence: number,
): Promise<(Batch | undefined)[]> {
  const batches: (Batch | undefined)[] = [];
  let [last, endsBadly] = [sequence, false];
  for (const path of logs.map((name) => `${directory}/${name}`)) {
    const found = salvageRecords(await files.readAll(path));
    for (const batch of found.records.map(batchOf)) {
      if (batch.before > last) {
        batches.push(undefined);
        files.note(path, 'lacks a batch of writes');
      }
      batches.push(batch.changes());
      last = batch.last;
    }
    if (found.endsBadly) files.note(path, 'fails a checksum');
    endsBadly = found.endsBadly || (endsBadly && found.records.length === 0);
  }
  return endsBadly ? [...batches, undefined] : batches;
}
