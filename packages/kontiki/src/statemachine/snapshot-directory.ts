import { createHash } from 'node:crypto';
import { InvalidArgumentError } from '../common/errors.js';
import type { TermIndex } from '../protocol/term-index.js';
import type { VirtualFileSystem } from '../runtime/vfs/types.js';
import { StorageCorruptedError } from '../storage/errors.js';
import { basename, dirname, join } from '../storage/paths.js';
import { digestFile, formatMd5Line, MD5_SUFFIX, parseMd5Line } from './md5.js';
import { parseSnapshotFileName, snapshotFileName } from './simple-snapshot-storage.js';
import { inBlocks, type SnapshotContent } from './snapshot-content.js';
import type { SnapshotFile } from './types.js';

/** A file to write into a multi-file snapshot. */
export interface SnapshotFileSource {
  /**
   * A relative path such as `tables/users.db`: at most 200 ASCII letters, digits and `_.=@+-`, with
   * `/` between its parts. No part may be `.` or `..`, or end in `.md5` or `.md5.tmp`.
   */
  readonly name: string;
  readonly content: Uint8Array | SnapshotContent;
}

/** The files to write into a snapshot: at least one, and at most 100,000. */
export type SnapshotFileSources = Iterable<SnapshotFileSource> | AsyncIterable<SnapshotFileSource>;

/** A stored file of a multi-file snapshot. */
export interface NamedSnapshotFile extends SnapshotFile {
  /** The name that it was saved under. */
  readonly name: string;
}

const DIRECTORY_SUFFIX = '.d';
const NAME_LENGTH_MAX = 200;
const FILES_MAX = 100_000;
const NAME_PART = /^[\w.=@+-]+$/;
/** A server that receives a file writes its MD5 file next to it, through a temporary name. */
const RESERVED_PART = /^\.\.?$|\.md5(?:\.tmp)?$/i;

/** The name of the directory that holds the state after `termIndex`. */
export function snapshotDirectoryName(termIndex: TermIndex): string {
  return snapshotFileName(termIndex) + DIRECTORY_SUFFIX;
}

/** The position in a snapshot directory's name; undefined for any other name. */
export function parseSnapshotDirectoryName(name: string): TermIndex | undefined {
  if (!name.endsWith(DIRECTORY_SUFFIX)) return undefined;
  return parseSnapshotFileName(name.slice(0, -DIRECTORY_SUFFIX.length));
}

/** Creates `directory` with the files and their MD5 files, and fsyncs everything in it. */
export async function writeSnapshotDirectory(
  fs: VirtualFileSystem,
  directory: string,
  sources: SnapshotFileSources,
): Promise<void> {
  const names = new Set<string>();
  const parents = new Set([directory]);
  for await (const { name, content } of sources) {
    requireValidName(name);
    if (names.size === FILES_MAX) {
      throw new InvalidArgumentError(`a snapshot has at most ${FILES_MAX} files: combine some`);
    }
    const path = join(directory, name);
    const clashes = names.has(name) || parents.has(path);
    if (clashes || ancestorsOf(name).some((ancestor) => names.has(ancestor))) {
      throw new InvalidArgumentError(
        `the snapshot file "${name}" clashes with an earlier one: give each file its own name`,
      );
    }
    names.add(name);
    for (const ancestor of ancestorsOf(name)) parents.add(join(directory, ancestor));
    await fs.mkdir(dirname(path), { recursive: true });
    const chunks = content instanceof Uint8Array ? [content] : content;
    const digest = await writeFile(fs, path, inBlocks(chunks));
    const line = new TextEncoder().encode(formatMd5Line(digest, basename(path)));
    await writeFile(fs, path + MD5_SUFFIX, [line]);
  }
  if (names.size === 0) {
    throw new InvalidArgumentError('a snapshot needs at least one file, which may be empty');
  }
  for (const parent of parents) await fs.syncDirectory(parent);
}

/**
 * Lists a snapshot's files by name, without their MD5 files. Rejects with StorageCorruptedError
 * when an MD5 file has lost its file, or when there are no files.
 */
export async function listSnapshotDirectory(
  fs: VirtualFileSystem,
  directory: string,
): Promise<NamedSnapshotFile[]> {
  const names = new Set((await treeOf(fs, directory)).names);
  const files: NamedSnapshotFile[] = [];
  for (const name of [...names].sort()) {
    const path = join(directory, name);
    if (!name.endsWith(MD5_SUFFIX)) {
      const line = names.has(name + MD5_SUFFIX) ? await fs.readFile(path + MD5_SUFFIX) : undefined;
      const digest = parseMd5Line(new TextDecoder().decode(line), basename(path));
      files.push({ name, path, sizeBytes: (await fs.stat(path)).sizeBytes, digest });
    } else if (!names.has(name.slice(0, -MD5_SUFFIX.length))) {
      const missing = path.slice(0, -MD5_SUFFIX.length);
      throw new StorageCorruptedError(missing, undefined, 'it is missing');
    }
  }
  if (files.length === 0) throw new StorageCorruptedError(directory, undefined, 'it has no files');
  return files;
}

/** The files and folders below `directory`, by relative names. A folder's name ends in a slash. */
export async function treeOf(
  fs: VirtualFileSystem,
  directory: string,
): Promise<{ readonly names: string[]; readonly prefixes: string[] }> {
  const names: string[] = [];
  const prefixes = [''];
  for (const prefix of prefixes) {
    for (const { name, isDirectory } of await fs.list(join(directory, prefix))) {
      if (isDirectory) prefixes.push(`${prefix}${name}/`);
      else names.push(prefix + name);
    }
  }
  return { names, prefixes };
}

/**
 * Makes a snapshot of the files in `directory`. Rejects with InvalidArgumentError for a bad name.
 */
export async function addMd5Files(
  fs: VirtualFileSystem,
  directory: string,
  signal: AbortSignal,
): Promise<void> {
  for (const name of (await treeOf(fs, directory)).names) {
    requireValidName(name);
    const path = join(directory, name);
    const line = formatMd5Line(await digestFile(fs, path, signal), basename(path));
    await writeFile(fs, path + MD5_SUFFIX, [new TextEncoder().encode(line)]);
  }
}

/** Leaves only the files that a state machine wrote, durably. */
export async function removeMd5Files(fs: VirtualFileSystem, directory: string): Promise<void> {
  const { names, prefixes } = await treeOf(fs, directory);
  for (const name of names) if (name.endsWith(MD5_SUFFIX)) await fs.unlink(join(directory, name));
  for (const prefix of prefixes) await fs.syncDirectory(join(directory, prefix.slice(0, -1)));
}

/** Writes and fsyncs a new file, and returns its MD5. */
async function writeFile(
  fs: VirtualFileSystem,
  path: string,
  blocks: SnapshotContent,
): Promise<Uint8Array> {
  const hash = createHash('md5');
  // Exclusive, because two names may be one file where the file system ignores case.
  const file = await fs.open(path, 'wx');
  try {
    let position = 0;
    for await (const block of blocks) {
      hash.update(block);
      await file.writev([block], position);
      position += block.length;
    }
    await file.sync();
  } finally {
    await file.close();
  }
  return new Uint8Array(hash.digest());
}

/** `a` and `a/b` for `a/b/c`. */
function ancestorsOf(name: string): string[] {
  const parts = name.split('/');
  return parts.slice(1).map((_, i) => parts.slice(0, i + 1).join('/'));
}

function requireValidName(name: string): void {
  const isValid = (part: string) => NAME_PART.test(part) && !RESERVED_PART.test(part);
  if (name.length <= NAME_LENGTH_MAX && name.split('/').every(isValid)) return;
  throw new InvalidArgumentError(
    `${JSON.stringify(name)} is not a valid snapshot file name: use a relative path of at most ` +
      `${NAME_LENGTH_MAX} letters, digits and _.=@+- whose parts do not end in .md5 or .md5.tmp`,
  );
}
