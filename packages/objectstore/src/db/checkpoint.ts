/**
 * A backup as a folder. It has the files of each database in a folder of that name, and two records
 * with a checksum: `header`, and `files` with the name, size and checksum of each other file.
 */

import type { VirtualFileSystem } from 'kontiki';
import { dirname } from 'kontiki/internal';
import * as v from 'valibot';
import { contentOf, readBuffer, unlessMissing, writeFile } from '../common/files.js';
import { crc32c } from '../model/crc.js';
import { type StoreError, withNextStep } from '../model/errors.js';
import {
  type BackupHeader,
  BackupReader,
  type DatabaseName,
  parseHeader,
  verifyBackup,
} from './backup-file.js';
import type { CheckpointFile } from './engine/types.js';
import { decodeRecord, encodeRecord, isCorrupt } from './records.js';

/** A file, and the file system that reaches it. */
export type FileAt = readonly [fs: VirtualFileSystem, path: string];

export interface BackedUpFile extends CheckpointFile {
  /** The CRC-32C of its content. Release 0.4.0 does not write it. */
  readonly crc?: number | undefined;
}

export type CheckpointFiles = Partial<Record<DatabaseName, readonly BackedUpFile[]>>;

const FILES = v.record(
  v.string(),
  v.array(
    v.object({
      name: v.pipe(v.string(), v.regex(/^(\w+\/)?\w[\w.-]*$/)),
      sizeBytes: v.number(),
      isTable: v.boolean(),
      crc: v.optional(v.number()),
    }),
  ),
);

export const brokenCheckpoint = (path: string, why: string): StoreError =>
  withNextStep(
    'Corrupt',
    `the backup ${path} is corrupt: ${why}`,
    'Use another copy, or an earlier backup',
  );

/** The folders that these files need below `root`, parents first. */
export const foldersOf = (root: string, files: readonly CheckpointFile[]): string[] => [
  ...new Set([root, ...files.map(({ name }) => dirname(`${root}/${name}`))]),
];

/** Copies the first bytes of a file, durably, and returns their checksum. */
export async function copyStart(
  from: FileAt,
  to: FileAt,
  sizeBytes: number,
  beforePart: (bytes: number) => void,
): Promise<number> {
  let [left, crc] = [sizeBytes, 0];
  await writeFile(...to, async (append) => {
    for await (const whole of left === 0 ? [] : contentOf(...from)) {
      const part = whole.subarray(0, left);
      beforePart(part.length);
      crc = crc32c(part, crc);
      await append(part);
      left -= part.length;
      if (left === 0) return;
    }
  });
  if (left > 0) throw new Error(`${from[1]} is truncated`);
  return crc;
}

export async function checksumOfFile(file: FileAt): Promise<number> {
  let crc = 0;
  for await (const part of contentOf(...file)) crc = crc32c(part, crc);
  return crc;
}

/** Writes the two records, and reads them back. */
export async function describeCheckpoint(
  [fs, path]: FileAt,
  header: BackupHeader,
  files: CheckpointFiles,
): Promise<void> {
  for (const [name, content] of Object.entries({
    files,
    header: { formatVersion: 1, ...header },
  })) {
    const bytes = Buffer.from(encodeRecord(name, content));
    await writeFile(fs, `${path}/${name}`, (append) => append(bytes));
    await readRecord(fs, path, name);
  }
}

export async function isCheckpoint(fs: VirtualFileSystem, path: string): Promise<boolean> {
  // `BackupReader` explains a path that cannot be read.
  return (await fs.stat(path).catch(() => undefined))?.isDirectory === true;
}

/** Of a backup in either form. */
export async function readBackupHeader(fs: VirtualFileSystem, path: string): Promise<BackupHeader> {
  if (!(await isCheckpoint(fs, path))) {
    await using reader = await BackupReader.open(fs, path);
    return await reader.header();
  }
  if (!(await fs.exists(`${path}/header`))) {
    const what = `cannot read the backup ${path}: it is a directory without the file \`header\``;
    throw withNextStep('InvalidArgument', what, 'Name one whole backup, such as NAME.backup');
  }
  const header = parseHeader(path, await readRecord(fs, path, 'header'));
  if (header === undefined) throw brokenCheckpoint(path, 'its header is invalid');
  return header;
}

/** What the record `files` of a checkpoint lists. */
export async function readFileList(fs: VirtualFileSystem, path: string): Promise<CheckpointFiles> {
  const content = await readRecord(fs, path, 'files');
  if (!v.is(FILES, content)) throw brokenCheckpoint(path, 'its list of files is invalid');
  return content;
}

/** Throws unless each of them is there, with its size. */
export async function readCheckpointFiles(
  fs: VirtualFileSystem,
  path: string,
  name: DatabaseName,
): Promise<readonly CheckpointFile[]> {
  const files = (await readFileList(fs, path))[name];
  if (files === undefined) throw brokenCheckpoint(path, `it lists no valid files of the ${name}`);
  for (const file of files) {
    const below = `${name}/${file.name}`;
    if ((await unlessMissing(fs.stat(`${path}/${below}`)))?.sizeBytes === file.sizeBytes) continue;
    throw brokenCheckpoint(path, `its file ${below} is missing or has another size`);
  }
  return files;
}

/** Throws if a backup has lost a file or a part of one. It reads no tables of a checkpoint. */
export async function checkComplete(fs: VirtualFileSystem, path: string): Promise<void> {
  if (!(await isCheckpoint(fs, path))) return void (await verifyBackup(fs, path));
  const { databases } = await readBackupHeader(fs, path);
  for (const name of databases) await readCheckpointFiles(fs, path, name);
}

async function readRecord(fs: VirtualFileSystem, path: string, name: string): Promise<unknown> {
  const bytes = await unlessMissing(readBuffer(fs, `${path}/${name}`));
  if (bytes === undefined) throw brokenCheckpoint(path, `its file \`${name}\` is missing`);
  try {
    return decodeRecord(name, bytes.toString(), path);
  } catch (error) {
    throw isCorrupt(error)
      ? brokenCheckpoint(path, `its file \`${name}\` fails its checksum`)
      : error;
  }
}
