/** Reads MinIO's files, and never writes. No call blocks, so that all drives can seek at once. */
import { type Dirent, lstat, readFile, type Stats } from 'node:fs';
import { opendir } from 'node:fs/promises';
import { codeOf } from '../../common/files.js';
import { messageOf, type StoreError } from '../../model/errors.js';
import { unreadable } from '../report.js';
import { cannotRead, eachInTime, inTime } from './deadline.js';

/** The names of one folder that are remembered. Those beyond are looked up on the other drives. */
const MAX_SEEN_NAMES = 20_000;
const BATCH_ENTRIES = 128;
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

/** Undefined if there is nothing. It follows no link. */
export const statsOf = (path: string): Promise<Stats | undefined> =>
  inTime(path, () => readStats(path));

function readStats(path: string): Promise<Stats | undefined> {
  return new Promise((resolve, reject) =>
    lstat(path, (error, stats) => {
      if (error === null) resolve(stats);
      else if (ABSENT.includes(`${error.code}`)) resolve(undefined);
      else reject(failureOf(path, error));
    }),
  );
}

export interface SmallFile {
  readonly size: number;
  read(): Promise<Buffer>;
}

/** Undefined if there is no file. A folder may have the name, as part of a key. */
export async function findSmallFile(
  path: string,
  maxBytes: number,
): Promise<SmallFile | undefined> {
  const stats = await statsOf(path);
  if (stats === undefined || stats.isDirectory()) return undefined;
  if (!stats.isFile()) throw unreadable('it is no regular file');
  if (stats.size > maxBytes) throw unreadable(`it has more than ${maxBytes} bytes`);
  const read = (): Promise<Buffer> =>
    new Promise((resolve, reject) =>
      readFile(path, (error, bytes) => (error ? reject(failureOf(path, error)) : resolve(bytes))),
    );
  return { size: stats.size, read: () => inTime(path, read) };
}

export async function readSmallFile(path: string, maxBytes: number): Promise<Buffer | undefined> {
  return await (await findSmallFile(path, maxBytes))?.read();
}

/** A folder that cannot be listed could hide any key, so that ends the import. */
async function* readBatches(folder: string): AsyncGenerator<Dirent[], undefined> {
  const batch: Dirent[] = [];
  try {
    for await (const entry of await opendir(folder, { bufferSize: BATCH_ENTRIES })) {
      if (batch.push(entry) === BATCH_ENTRIES) yield batch.splice(0);
    }
  } catch (error) {
    if (!ABSENT.includes(`${codeOf(error)}`)) throw cannotRead(folder, error);
  }
  yield batch;
}

const batchesOf = (folder: string) => eachInTime(folder, readBatches(folder));

export async function* entriesOf(folder: string): AsyncGenerator<Dirent> {
  for await (const batch of batchesOf(folder)) yield* batch;
}

/** Yields each name that any of the folders has once, in bounded memory. */
export async function* entriesOfAll(
  folders: readonly string[],
  maxSeenNames = MAX_SEEN_NAMES,
): AsyncGenerator<Dirent> {
  const seen = new Set<string>();
  const isNew = async (entry: Dirent, at: number): Promise<boolean> => {
    // A file on one drive must not hide the folder of that name on the others.
    const name = entry.isDirectory() ? `${entry.name}/` : entry.name;
    if (seen.has(name)) return false;
    if (seen.size < maxSeenNames) {
      seen.add(name);
      return true;
    }
    for (const other of folders.slice(0, at)) {
      const stats = await statsOf(`${other}/${entry.name}`);
      if (stats?.isDirectory() === entry.isDirectory()) return false;
    }
    return true;
  };
  const listings = folders.map(batchesOf);
  try {
    // Nearly every folder ends with its first batch.
    const firsts = await Promise.all(listings.map((listing) => listing.next()));
    for (const [at, listing] of listings.entries()) {
      for (let batch = firsts[at]?.value; batch; batch = (await listing.next()).value) {
        const areNew = await Promise.all(batch.map((entry) => isNew(entry, at)));
        yield* batch.filter((_, index) => areNew[index]);
      }
    }
  } finally {
    await Promise.all(listings.map((listing) => listing.return(undefined)));
  }
}

/** The sorted names of the folders and links that any of these folders has. */
export async function foldersIn(folders: readonly string[]): Promise<string[]> {
  const names = new Set<string>();
  for await (const entry of entriesOfAll(folders)) {
    if (entry.isDirectory() || entry.isSymbolicLink()) names.add(entry.name);
  }
  return [...names].sort();
}

/** Why an entry can be neither a key nor a part of one. */
export async function oddityOf(
  entry: Dirent,
  folders: readonly string[],
): Promise<string | undefined> {
  if (entry.isSymbolicLink()) return 'it is a symbolic link. Store its target with `put`';
  if (!entry.name.includes('\ufffd')) return undefined;
  const found = await Promise.all(folders.map((folder) => statsOf(`${folder}/${entry.name}`)));
  if (found.some(Boolean)) return undefined;
  return 'its name is not UTF-8, as a key must be. Store it with `put` under another name';
}
