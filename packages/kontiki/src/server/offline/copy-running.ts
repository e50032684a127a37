import { InvalidArgumentError } from '../../common/errors.js';
import { systemCodeOf } from '../../runtime/vfs/errors.js';
import type { VirtualFile, VirtualFileSystem } from '../../runtime/vfs/types.js';
import { DURABLE_STATE } from '../../statemachine/state-directory.js';
import { TEMPORARY_SUFFIX } from '../../storage/atomic-file.js';
import { copyOpenFile } from '../../storage/copy-file.js';
import { parseSegmentName } from '../../storage/log/segment-format.js';
import { dirname, join } from '../../storage/paths.js';
import { readSegment } from './read-segment.js';
import { requestCopy } from './request-copy.js';

const BLOCK_BYTES = 1 << 20;

interface Tree {
  readonly directories: string[];
  readonly files: string[];
}

/** The relative paths of a storage root, sorted, without unfinished files. */
async function treeOf(
  fs: VirtualFileSystem,
  locate: (path: string) => string,
  exclude: (path: string) => boolean,
): Promise<Tree> {
  const tree: Tree = { directories: [''], files: [] };
  for (const below of tree.directories) {
    for (const { name, isDirectory } of await fs.list(locate(below))) {
      const path = below === '' ? name : `${below}/${name}`;
      if (exclude(path) || name.endsWith(TEMPORARY_SUFFIX)) continue;
      (isDirectory ? tree.directories : tree.files).push(path);
    }
  }
  return { directories: tree.directories.sort(), files: tree.files.sort() };
}

async function haveSameStart(a: VirtualFile, b: VirtualFile, length: number): Promise<boolean> {
  const [ofA, ofB] = [Buffer.alloc(BLOCK_BYTES), Buffer.alloc(BLOCK_BYTES)];
  for (let at = 0, count = 0; at < length; at += count) {
    count = await a.read(ofA.subarray(0, Math.min(BLOCK_BYTES, length - at)), at);
    if (count === 0 || (await b.read(ofB.subarray(0, count), at)) !== count) return false;
    if (ofA.compare(ofB, 0, count, 0, count) !== 0) return false;
  }
  return true;
}

/**
 * Truncates the copy of the open segment after its last whole record. False if the source no longer
 * starts with these records, because a new leader has replaced some.
 */
async function finishSegment(
  fs: VirtualFileSystem,
  source: VirtualFile,
  path: string,
): Promise<boolean> {
  let hasData = false;
  const { totalBytes, name } = await readSegment(path, {
    fs,
    onEntry: (entry) => {
      hasData ||= entry.hasData;
    },
  });
  if (hasData) {
    throw new InvalidArgumentError(
      'this log has state machine data, which an online backup cannot copy ' +
        'consistently: stop the server for the backup',
    );
  }
  if (name.endIndex !== undefined) return true;
  const copy = await fs.open(path, 'r+');
  try {
    await copy.truncate(totalBytes);
    await copy.sync();
    return await haveSameStart(copy, source, totalBytes);
  } finally {
    await copy.close();
  }
}

/**
 * Copies the storage root of a running server, as a crash could have left it. It opens all files
 * first, so a later purge or snapshot takes nothing away; only the open segment changes in place.
 * A durable state does too, so a copy by its server takes its place.
 * Returns the number of bytes, or undefined if the server interfered and the caller should retry.
 */
export async function copyRunning(
  fs: VirtualFileSystem,
  from: string,
  to: string,
  exclude: (path: string) => boolean,
): Promise<number | undefined> {
  const own = join(from, 'sm');
  const state = (await fs.exists(join(own, DURABLE_STATE))) ? await requestCopy(fs, from) : own;
  const locate = (path: string): string =>
    /^sm(\/|$)/.test(path) ? state + path.slice('sm'.length) : join(from, path);
  const sources = new Map<string, VirtualFile>();
  try {
    let tree: Tree;
    try {
      tree = await treeOf(fs, locate, exclude);
      for (const path of tree.files) sources.set(path, await fs.open(locate(path), 'r'));
      if (JSON.stringify(await treeOf(fs, locate, exclude)) !== JSON.stringify(tree))
        return undefined;
      // The database was being replaced a moment ago.
      if (tree.directories.some((path) => path.includes(`/${DURABLE_STATE}`))) return undefined;
    } catch (error) {
      if (systemCodeOf(error) === 'ENOENT') return undefined;
      throw error;
    }
    const directories = tree.directories.map((path) => join(to, path));
    for (const directory of directories) await fs.mkdir(directory, { recursive: true });
    let bytes = 0;
    for (const [path, source] of sources) {
      const target = join(to, path);
      await copyOpenFile(fs, source, target);
      const isSegment =
        dirname(path) === 'current' && parseSegmentName(path.slice('current/'.length));
      if (isSegment && !(await finishSegment(fs, source, target))) return undefined;
      bytes += (await fs.stat(target)).sizeBytes;
    }
    for (const directory of directories) await fs.syncDirectory(directory);
    return bytes;
  } finally {
    await Promise.all([...sources.values()].map((file) => file.close()));
  }
}
