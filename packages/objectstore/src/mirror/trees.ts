/** Lists the files of a copy of the metadata, and replaces some of them in one atomic step. */
import { createHash } from 'node:crypto';
import { dirname, isWithin } from 'kontiki/internal';
import {
  codeOf,
  contentOf,
  makeDirectory,
  replaceFile,
  unlessMissing,
  writeFile,
} from '../common/files.js';
import { decodeRecord, encodeRecord } from '../db/records.js';
import { createDirectory, type StoreFileSystem } from '../rpc/file-system.js';

export interface Root {
  readonly path: string;
  readonly fs: StoreFileSystem;
}

export const FOLDER = 'folder';
export const DATABASE = 'database';
/** In place of the digest of a file with a bad sector. */
export const UNREADABLE = 'unreadable';
/** By name, such as `/om/raft`: `FOLDER`, `DATABASE`, or a digest of a file. Parents come first. */
export type Tree = ReadonlyMap<string, string>;

export const UPDATE_FOLDER = 'update';
const PLAN = 'plan';

/** Whether a name at the top of the node's directory belongs to its metadata. */
export const isMirrored = (name: string): boolean =>
  /^(node\.json(\.tmp)?|master\.key|(om|scm|datanode|s3)(\.staged)?)$/.test(name);

/** Whether a name at the top of a metadata folder belongs to its copy. */
export const isOfContents = (name: string): boolean => isMirrored(name) || name === UPDATE_FOLDER;

/** What the store only keeps for an operator stays in the copies in which it was set aside. */
const isSetAside = (name: string): boolean => /\.(former|corrupt)-\d+$/.test(name);

/** The instances of a database have the same rows in different files. */
export const isDatabase = (name: string): boolean => /^\/[^/]+\/(db|index)(\.\w+)?$/.test(name);

export interface Listing {
  /** The folders whose files are left out. Default: all databases. */
  readonly isOpaque?: (name: string) => boolean;
  /** Without it, all files have the same digest. */
  readonly hasDigests?: boolean;
}

export async function treeOf(root: Root, listing: Listing = {}): Promise<Tree> {
  const { isOpaque = isDatabase, hasDigests = false } = listing;
  const tree = new Map<string, string>();
  const visit = async (folder: string): Promise<void> => {
    const entries = await root.fs.list(root.path + folder);
    for (const entry of entries.sort((a, b) => (a.name < b.name ? -1 : 1))) {
      const name = `${folder}/${entry.name}`;
      if (folder === '' ? !isMirrored(entry.name) : isSetAside(entry.name)) continue;
      if (entry.isDirectory) tree.set(name, isOpaque(name) ? DATABASE : FOLDER);
      // A lock file names the process that has last held it.
      else if (!hasDigests || name.endsWith('.lock')) tree.set(name, 'file');
      else tree.set(name, await digestOf(root, name));
      if (tree.get(name) === FOLDER) await visit(name);
    }
  };
  await visit('');
  return tree;
}

/** A file that counts as unreadable is overwritten, so one error that passes must not decide. */
async function digestOf(root: Root, name: string): Promise<string> {
  const digest = await readDigest(root, name);
  return digest === UNREADABLE ? await readDigest(root, name) : digest;
}

async function readDigest({ fs, path }: Root, name: string): Promise<string> {
  const hash = createHash('sha1');
  try {
    for await (const part of contentOf(fs, path + name)) hash.update(part);
  } catch (error) {
    // Each copy may have a bad sector in another file, so none is given up as a whole.
    if (codeOf(error) === 'EIO') return UNREADABLE;
    throw error;
  }
  return hash.digest('hex');
}

function copyFile(from: Root, name: string, to: Root, target: string): Promise<void> {
  return writeFile(to.fs, to.path + target, async (append) => {
    for await (const part of contentOf(from.fs, from.path + name)) await append(part);
  });
}

async function syncFolders({ fs, path }: Root, names: readonly string[]): Promise<void> {
  for (const folder of new Set(names.map((name) => dirname(path + name)))) {
    await unlessMissing(fs.syncDirectory(folder));
  }
}

/** Durably copies a tree, apart from its databases, to a place that has no copy. */
export async function copyTree(from: Root, tree: Tree, to: Root): Promise<void> {
  for (const [name, kind] of tree) {
    if (kind === FOLDER) await to.fs.mkdir(to.path + name, { recursive: true, mode: 0o700 });
    else if (kind !== DATABASE) await copyFile(from, name, to, name);
  }
  await syncFolders(to, [...tree.keys()]);
}

export type Renames = readonly (readonly [from: string, to: string])[];

interface Plan {
  /** The folders that get another name before anything else changes. */
  readonly kept?: Renames;
  readonly removed: readonly string[];
  readonly folders: readonly string[];
  /** The file at each position waits in `UPDATE_FOLDER` under that number. */
  readonly files: readonly string[];
}

/**
 * Prepares the change of a copy from one tree to another, and changes no file of it. Half of such a
 * change could leave a log with a gap, so the new files are first stored aside, then a plan names
 * them, and `finishUpdate` follows that plan, also after a crash.
 */
export async function stageUpdate(
  root: Root,
  [present, wanted]: readonly [Tree, Tree],
  sourceOf: (name: string) => Root,
  kept: Renames = [],
): Promise<void> {
  const isKept = (name: string): boolean => kept.some(([from]) => isWithin(name, from));
  const changed = [...wanted].filter(([name, kind]) => present.get(name) !== kind || isKept(name));
  const plan: Plan = {
    ...(kept.length > 0 && { kept }),
    removed: [...present.keys()].filter((name) => !wanted.has(name)),
    folders: changed.flatMap(([name, kind]) => (kind === FOLDER ? name : [])),
    files: changed.flatMap(([name, kind]) => (kind === FOLDER ? [] : name)),
  };
  if (changed.length + plan.removed.length === 0) return;
  const folder = `${root.path}/${UPDATE_FOLDER}`;
  await createDirectory(root.fs, folder);
  for (const [n, name] of plan.files.entries()) {
    await copyFile(sourceOf(name), name, root, `/${UPDATE_FOLDER}/${n}`);
  }
  await root.fs.syncDirectory(folder);
  await replaceFile(root.fs, `${folder}/${PLAN}`, Buffer.from(encodeRecord(PLAN, plan)));
}

/** Follows a plan that is there, and removes what an unfinished `stageUpdate` has left. */
export async function finishUpdate(root: Root): Promise<void> {
  const { fs, path } = root;
  const folder = `${path}/${UPDATE_FOLDER}`;
  if (!(await fs.exists(folder))) return;
  const record = await unlessMissing(fs.readFile(`${folder}/${PLAN}`));
  if (record !== undefined) {
    // The process that has stored the plan may have ended before this fsync.
    await fs.syncDirectory(folder);
    const plan = decodeRecord(PLAN, Buffer.from(record).toString(), folder) as Plan;
    for (const [from, to] of plan.kept ?? []) await keep(root, from, to);
    for (const name of plan.removed) await fs.removeTree(path + name);
    for (const name of plan.folders) await makeDirectory(fs, path + name);
    for (const [n, name] of plan.files.entries()) {
      if (await fs.exists(`${folder}/${n}`)) await fs.rename(`${folder}/${n}`, path + name);
    }
    await syncFolders(root, [...plan.removed, ...plan.folders, ...plan.files]);
    await forgetPlan(fs, folder);
  }
  await fs.removeTree(folder);
  await fs.syncDirectory(path);
}

/** After a crash, `from` may already be the replacement, which must not move too. */
async function keep(root: Root, from: string, to: string): Promise<void> {
  const { fs, path } = root;
  await createDirectory(fs, dirname(path + to));
  if (!(await fs.exists(path + to))) await fs.rename(path + from, path + to);
  await syncFolders(root, [to, from]);
}

/** A plan that came back would undo later writes. */
async function forgetPlan(fs: StoreFileSystem, folder: string): Promise<void> {
  await fs.unlink(`${folder}/${PLAN}`);
  await fs.syncDirectory(folder);
}
