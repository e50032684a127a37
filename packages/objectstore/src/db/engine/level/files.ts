/** The files in the folder of a LevelDB database. */

import type { VirtualFileSystem } from 'kontiki';
import { codeOf, namesIn, readBuffer } from '../../../common/files.js';
import { allFinished } from '../../../common/tasks.js';
import { corruption } from '../../records.js';
import { MalformedFile } from './bytes.js';
import { verifyTable } from './table-file.js';

type Kind = 'log' | 'ldb';

export const fileName = (number: number, kind: Kind): string =>
  `${`${number}`.padStart(6, '0')}.${kind}`;

/** The numbers of the logs or the tables, in ascending order. */
export async function numbersIn(
  fs: VirtualFileSystem,
  directory: string,
  kind: Kind,
): Promise<number[]> {
  const pattern = new RegExp(`^\\d+\\.${kind}$`);
  const names = (await namesIn(fs, directory)).filter((name) => pattern.test(name));
  return names.map((name) => Number.parseInt(name, 10)).sort((a, b) => a - b);
}

let checkCount = 0;

/** How many files and pages of rows this process has found intact. */
export const passedChecks = (): number => checkCount;
export const noteCheck = (): void => void checkCount++;

/** Runs the check of a file. One that is malformed or missing makes the database corrupt. */
export async function checkFile<Result>(
  directory: string,
  name: string,
  check: (path: string) => Promise<Result>,
): Promise<Result> {
  try {
    const result = await check(`${directory}/${name}`);
    noteCheck();
    return result;
  } catch (error) {
    if (codeOf(error) === 'ENOENT')
      throw corruption(directory, `its file ${name} is missing`, error);
    if (!(error instanceof MalformedFile)) throw error;
    throw corruption(directory, `its file ${name} ${error.message}`);
  }
}

export function parseFile<Content>(
  fs: VirtualFileSystem,
  directory: string,
  name: string,
  parse: (file: Buffer) => Content,
): Promise<Content> {
  return checkFile(directory, name, async (path) => parse(await readBuffer(fs, path)));
}

export function checkTable(fs: VirtualFileSystem, directory: string, name: string): Promise<void> {
  return checkFile(directory, name, async (path) => {
    const file = await fs.open(path, 'r');
    try {
      await verifyTable(file, await file.size());
    } finally {
      await file.close();
    }
  });
}

const FILES_AT_A_TIME = 8;

/** A large database has thousands of tables. */
export async function forEachFile<File>(
  files: readonly File[],
  use: (file: File) => Promise<void>,
): Promise<void> {
  for (let at = 0; at < files.length; at += FILES_AT_A_TIME) {
    await allFinished(files.slice(at, at + FILES_AT_A_TIME).map(use));
  }
}
