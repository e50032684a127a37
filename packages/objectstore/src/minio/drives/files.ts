/**
 * Reads MinIO's files, and never writes. The calls are synchronous, which takes a fifth of the CPU
 * time for the many small files.
 */
import { type Dirent, lstatSync, opendirSync, readFileSync, type Stats } from 'node:fs';
import { codeOf } from '../../common/files.js';
import { messageOf, type StoreError, withNextStep } from '../../model/errors.js';
import { unreadable } from '../report.js';

/** The names of one folder that are remembered. Those beyond are looked up on the other drives. */
const MAX_SEEN_NAMES = 20_000;
const ABSENT = ['ENOENT', 'ENOTDIR'];
/** EUCLEAN and EBADMSG are how Linux' file systems report corruption. */
const CORRUPT = ['EIO', 'EUCLEAN', 'EBADMSG', 'EISDIR', 'Unknown system error -117'];

/** A corrupt file is unreadable. Any other failure would meet many files, and ends the import. */
export function failureOf(path: string, cause: unknown): StoreError {
  if ([...CORRUPT, ...ABSENT].includes(`${codeOf(cause)}`)) {
    return unreadable(messageOf(cause), cause);
  }
  return cannotRead(path, cause);
}

function cannotRead(path: string, cause: unknown): StoreError {
  const next =
    codeOf(cause) === 'EACCES'
      ? "Run the import as a user who may read MinIO's files"
      : 'Correct that, or leave out this drive, and repeat the import';
  const problem = `cannot read ${path}: ${messageOf(cause)}`;
  return withNextStep('InvalidConfiguration', problem, next, { cause, details: { mayPass: true } });
}

/** Undefined if there is nothing. It follows no link. */
export function statsOf(path: string): Stats | undefined {
  try {
    return lstatSync(path, { throwIfNoEntry: false });
  } catch (error) {
    if (ABSENT.includes(`${codeOf(error)}`)) return undefined;
    throw failureOf(path, error);
  }
}

/** Undefined if there is no file. A folder may have the name, as part of a key. */
export function readSmallFile(path: string, maxBytes: number): Buffer | undefined {
  const stats = statsOf(path);
  if (stats === undefined || stats.isDirectory()) return undefined;
  if (!stats.isFile()) throw unreadable('it is no regular file');
  if (stats.size > maxBytes) throw unreadable(`it has more than ${maxBytes} bytes`);
  try {
    return readFileSync(path);
  } catch (error) {
    throw failureOf(path, error);
  }
}

/** A folder that cannot be listed could hide any key, so that ends the import. */
export function* entriesOf(folder: string): Generator<Dirent> {
  let listing: ReturnType<typeof opendirSync> | undefined;
  try {
    listing = opendirSync(folder, { bufferSize: 128 });
    for (let entry = listing.readSync(); entry !== null; entry = listing.readSync()) yield entry;
  } catch (error) {
    if (!ABSENT.includes(`${codeOf(error)}`)) throw cannotRead(folder, error);
  } finally {
    listing?.closeSync();
  }
}

/** Yields each name that any of the folders has once, in bounded memory. */
export function* entriesOfAll(folders: readonly string[]): Generator<Dirent> {
  const seen = new Set<string>();
  for (const [at, folder] of folders.entries()) {
    for (const entry of entriesOf(folder)) {
      // A file on one drive must not hide the folder of that name on the others.
      const name = entry.isDirectory() ? `${entry.name}/` : entry.name;
      if (seen.has(name)) continue;
      const has = (other: string): boolean =>
        statsOf(`${other}/${entry.name}`)?.isDirectory() === entry.isDirectory();
      if (seen.size < MAX_SEEN_NAMES) seen.add(name);
      else if (folders.slice(0, at).some(has)) continue;
      yield entry;
    }
  }
}

/** Why an entry can be neither a key nor a part of one. */
export function oddityOf(entry: Dirent, folders: readonly string[]): string | undefined {
  if (entry.isSymbolicLink()) return 'it is a symbolic link. Store its target with `put`';
  const isFound = (folder: string): boolean => statsOf(`${folder}/${entry.name}`) !== undefined;
  if (!entry.name.includes('\ufffd') || folders.some(isFound)) return undefined;
  return 'its name is not UTF-8, as a key must be. Store it with `put` under another name';
}
