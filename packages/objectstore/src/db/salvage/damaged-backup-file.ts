/** Finds the pages that can still be read in a backup that is a single file. */
import {
  type BackupPage,
  type DatabaseName,
  decodeFrame,
  FIRST_FRAME_AT,
  FRAME_HEADER_BYTES,
} from '../backup-file.js';
import type { DamagedFiles } from './damaged-files.js';
import { type DatabaseFiles, END, gapLayer, type Layer, type Version } from './layers.js';

/** A damaged frame costs its own page. If its length is damaged too, it costs the later pages. */
export async function salvageBackupFile(
  path: string,
  name: DatabaseName,
  files: DamagedFiles,
): Promise<DatabaseFiles> {
  const sizeBytes = await files.sizeOf(path);
  const tables: Layer[] = [];
  let [from, isGap] = ['', false];
  for (let [at, number] = [FIRST_FRAME_AT, 0]; ; number++) {
    const length = (await files.read(path, at, at + FRAME_HEADER_BYTES)).readUInt32BE(0);
    const [start, end, own] = [at, at + FRAME_HEADER_BYTES + length, number];
    const load = async () =>
      decodeFrame(own, await files.read(path, start, end)) as Partial<BackupPage> | undefined;
    const isLost = length === 0 || end > sizeBytes;
    const frame = isLost ? undefined : await load();
    if (frame === undefined) files.note(path, `is corrupt near byte ${start}`);
    // The first frame is the header.
    isGap ||= isLost || (frame === undefined && number > 0);
    if (isLost || (frame !== undefined && 'isEnd' in frame)) break;
    at = end;
    if (frame === undefined) continue;
    const [first] = (frame.database === name && frame.rows?.[0]) || [];
    // The pages of the OM come before those of the SCM.
    if (name === 'om' && frame.database === 'scm') break;
    if (name === 'scm' && frame.database === 'om') isGap = false;
    if (first === undefined) continue;
    if (isGap) tables.push(gapLayer(0, from, first));
    [from, isGap] = [`${frame.rows?.at(-1)?.[0]}\0`, false];
    const read = async () => {
      const rows = (await load())?.rows;
      const versions = rows?.map(([key, record]): Version => [key, record, 0]) ?? [];
      return { versions, end: END, isGap: rows === undefined };
    };
    tables.push({ rank: 0, from: first, end: from, read });
  }
  return { rows: { tables: isGap ? [...tables, gapLayer(0, from)] : tables, batches: [] } };
}
