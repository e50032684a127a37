/** Looks at the folders of a node before their drives have queues, with a deadline. */

import { readFile, realpath, stat } from 'node:fs/promises';
import { basename, dirname, isWithin, join, resolve } from 'kontiki/internal';
import { FINISHED_FILE, MINIO_FOLDER, STORE_FOLDER } from '../../model/minio-volume.js';

export interface FolderLook {
  readonly path: string;
  /** Absolute, and without links. Absent if the folder does not answer. */
  readonly realPath?: string;
  /** A node has used it. */
  readonly isNodes?: boolean;
  /** The UUIDs in that node's file. The folders of one store have some in common. */
  readonly ids?: readonly string[];
  /** The drive of MinIO's that it is, or in one of whose buckets it would lie. */
  readonly minioDrive?: string | undefined;
  /** When MinIO last started or wrote there. */
  readonly minioMs?: number | undefined;
  readonly hasStoreFolder?: boolean;
  /** When the import into that was finished. */
  readonly importedMs?: number | undefined;
}

const NODE_FILES = ['node.json', 'disk.json', 'blocks/disk.json'];
const PATIENCE_MS = 5000;

/** Each call that hangs keeps one of Node's threads, so such a folder is asked only once. */
const hanging = new Set<string>();

export const isHanging = (path: string): boolean =>
  [...hanging].some((folder) => isWithin(resolve(path), resolve(folder)));

/** Keeps this process from asking a folder that hangs for another. */
export const noteHanging = (path: string): void => void hanging.add(path);

/** A drive that fails is reported when the node opens it, and the node may do without it. */
const timeOf = (...path: string[]): Promise<number | undefined> =>
  stat(join(...path)).then(
    ({ mtimeMs }) => mtimeMs,
    () => undefined,
  );
const has = async (...path: string[]): Promise<boolean> => (await timeOf(...path)) !== undefined;
const idsIn = (file: string): Promise<string[]> =>
  readFile(file, 'utf8').then(
    (text) => text.match(/[\da-f-]{36}/g) ?? [],
    () => [],
  );

/** Where a folder is, or would be created. */
function realPathOf(path: string): Promise<string> {
  return realpath(path).catch(async () =>
    path === dirname(path) ? path : join(await realPathOf(dirname(path)), basename(path)),
  );
}

async function look(path: string): Promise<FolderLook> {
  const realPath = await realPathOf(resolve(path));
  for (const name of NODE_FILES)
    if (await has(path, name))
      return { path, realPath, isNodes: true, ids: await idsIn(join(path, name)) };
  let minioDrive: string | undefined;
  for (let one = resolve(path); minioDrive === undefined; one = dirname(one)) {
    if (await has(one, MINIO_FOLDER)) minioDrive = one;
    if (one === dirname(one) || basename(one).startsWith('.')) break;
  }
  return {
    path,
    realPath,
    minioDrive,
    minioMs: await timeOf(path, MINIO_FOLDER, 'tmp'),
    hasStoreFolder: await has(path, STORE_FOLDER),
    importedMs: await timeOf(path, STORE_FOLDER, FINISHED_FILE),
  };
}

/** Of a folder that does not answer in time, nothing is known. */
export function lookAtFolder(path: string): Promise<FolderLook> {
  if (isHanging(path)) return Promise.resolve({ path });
  return new Promise((done) => {
    const timer = setTimeout(() => {
      hanging.add(path);
      done({ path });
    }, PATIENCE_MS);
    void look(path).then((found) => {
      clearTimeout(timer);
      hanging.delete(path);
      done(found);
    });
  });
}
