/** Set-ups for MinIO make a bucket with `mkdir` at the top of a drive. */

import { accessSync, constants, existsSync, opendirSync, readdirSync } from 'node:fs';
import type { Logger } from 'kontiki';
import { badArgument, lineOf } from 'kontiki/cli';
import { isWithin, join, resolve } from 'kontiki/internal';
import { codeOf } from '../../common/files.js';
import { MINIO_FOLDER, STORE_FOLDER } from '../../model/minio-volume.js';
import { isHanging } from '../../node/startup/folder-looks.js';
import { isBucketName } from '../../s3/http/request.js';
import { isOwnEntry, type NodeFolder } from './own-entries.js';

const MAX_BUCKETS = 1000;
/** A directory with more entries than this is not empty, whatever they are. */
const MAX_ENTRIES = 100;
const MAX_NAMED = 10;

type Verdict = 'bucket' | 'has-files' | 'bad-name' | 'drive';

function isReadable(path: string): boolean {
  try {
    accessSync(path, constants.R_OK);
    return true;
  } catch (error) {
    if (codeOf(error) === 'EACCES') return false;
    throw error;
  }
}

/** It has only subdirectories, and hidden files such as `.gitkeep`. */
function isEmpty(path: string): boolean {
  const waiting = [path];
  let count = 0;
  for (const folder of waiting) {
    if (!isReadable(folder)) return false;
    const entries = opendirSync(folder);
    try {
      for (let entry = entries.readSync(); entry !== null; entry = entries.readSync()) {
        if (++count > MAX_ENTRIES) return false;
        if (entry.isDirectory()) waiting.push(join(folder, entry.name));
        else if (!entry.name.startsWith('.')) return false;
      }
    } finally {
      entries.closeSync();
    }
  }
  return true;
}

function judge(
  { path, kind }: NodeFolder,
  inUse: readonly string[],
  only?: ReadonlySet<string>,
): Map<string, Verdict> {
  const verdicts = new Map<string, Verdict>();
  const isOfMinio = existsSync(join(path, MINIO_FOLDER));
  // Before the first start, even a directory named `blocks` or `backups` is the user's.
  const hasNode = !isOfMinio && existsSync(join(path, kind === 'disk' ? 'disk.json' : 'node.json'));
  for (const entry of readdirSync(path, { withFileTypes: true })) {
    const { name } = entry;
    if (only?.has(name) === false) continue;
    const folder = resolve(path, name);
    if (!entry.isDirectory() || name.startsWith('.') || name === 'lost+found') continue;
    if (inUse.some((one) => isWithin(one, folder))) continue;
    // The import has made this bucket, and it may have been deleted since.
    if (isOfMinio && existsSync(join(path, MINIO_FOLDER, 'buckets', name))) continue;
    const isOwn = isOwnEntry(kind, name);
    if (isOwn && hasNode) continue;
    const isDrive = [MINIO_FOLDER, STORE_FOLDER].some((one) => existsSync(join(folder, one)));
    if (isDrive) verdicts.set(name, 'drive');
    else if (isEmpty(folder)) verdicts.set(name, isBucketName(name) ? 'bucket' : 'bad-name');
    else if (!isOfMinio && !isOwn) verdicts.set(name, 'has-files');
  }
  return verdicts;
}

/** The names of the empty directories at the top of the drives, or of those in `only`. */
export function directoryBuckets(
  drives: readonly NodeFolder[],
  logger: Logger,
  only?: ReadonlySet<string>,
): string[] {
  const inUse = drives.map(({ path }) => resolve(path));
  const verdicts = drives.flatMap((drive) => {
    if (drives.length > 1 && isHanging(drive.path)) return [];
    try {
      return [...judge(drive, inUse, only)];
    } catch (error) {
      // A node starts although some of its drives have failed.
      if (codeOf(error) !== 'ENOENT') {
        logger.log('warn', `the directories of ${drive.path} become no buckets: ${lineOf(error)}`);
      }
      return [];
    }
  });
  const namesWith = (wanted: Verdict): string[] =>
    [...new Set(verdicts.filter(([, one]) => one === wanted).map(([name]) => name))].sort();
  const warn = (verdict: Verdict, what: string, next: string): void => {
    const names = namesWith(verdict);
    const shown = names.slice(0, MAX_NAMED).map((name) => JSON.stringify(name));
    if (names.length > MAX_NAMED) shown.push(`and ${names.length - MAX_NAMED} more`);
    if (names.length > 0) logger.log('warn', `${what}: ${shown.join(', ')}. ${next}`);
  };
  warn(
    'has-files',
    'the files in these directories are not served',
    'Upload them with `kontiki-objectstore put -r`',
  );
  warn(
    'drive',
    "these directories are drives of MinIO's, whose data is not served",
    'Name them in the command, and not the folder above them',
  );
  warn(
    'bad-name',
    'these directories become no buckets',
    'Name them with 3 to 63 of a-z, 0-9, "." and "-"',
  );
  const buckets = namesWith('bucket');
  if (buckets.length <= MAX_BUCKETS) return buckets;
  const what = `${buckets.length} empty directories would become buckets`;
  throw badArgument(`${what}, and at most ${MAX_BUCKETS} can: remove some, or check the path`);
}
