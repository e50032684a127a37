/** Keeps a new node out of MinIO's drives, where its folders would become buckets of MinIO's. */
import { stat } from 'node:fs/promises';
import { basename, dirname, join, resolve } from 'node:path';
import { withNextStep } from '../../model/errors.js';
import { FINISHED_FILE, MINIO_FOLDER, STORE_FOLDER } from '../../model/minio-volume.js';

export interface FolderLook {
  readonly path: string;
  /** A node has used it. */
  readonly isNodes?: boolean;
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

/** A drive that fails is reported when the node opens it, and the node may do without it. */
const timeOf = (...path: string[]): Promise<number | undefined> =>
  stat(join(...path)).then(
    ({ mtimeMs }) => mtimeMs,
    () => undefined,
  );
const has = async (...path: string[]): Promise<boolean> => (await timeOf(...path)) !== undefined;

async function look(path: string): Promise<FolderLook> {
  for (const name of NODE_FILES) if (await has(path, name)) return { path, isNodes: true };
  let minioDrive: string | undefined;
  for (let one = resolve(path); minioDrive === undefined; one = dirname(one)) {
    if (await has(one, MINIO_FOLDER)) minioDrive = one;
    if (one === dirname(one) || basename(one).startsWith('.')) break;
  }
  return {
    path,
    minioDrive,
    minioMs: await timeOf(path, MINIO_FOLDER, 'tmp'),
    hasStoreFolder: await has(path, STORE_FOLDER),
    importedMs: await timeOf(path, STORE_FOLDER, FINISHED_FILE),
  };
}

/** Of a folder that does not answer in time, nothing is known. */
export function lookAtFolder(path: string): Promise<FolderLook> {
  if (hanging.has(path)) return Promise.resolve({ path });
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

export async function refuseMinioFolders(folders: readonly string[]): Promise<void> {
  for (const found of await Promise.all(folders.map(lookAtFolder))) {
    const { path, minioDrive, hasStoreFolder } = found;
    if (hasStoreFolder === true) {
      const what = `${path} ${minioDrive ? 'holds the data of MinIO' : 'was a drive of MinIO'}`;
      const next = `The store on that drive is in ${join(path, STORE_FOLDER)}: name that`;
      throw withNextStep('InvalidConfiguration', what, next);
    }
    if (minioDrive === undefined) continue;
    const where = resolve(path) === minioDrive ? path : `${path} lies in ${minioDrive}, which`;
    const next = 'Name another folder, and bring the data with `kontiki-objectstore import-minio`';
    throw withNextStep('InvalidConfiguration', `${where} holds the data of MinIO`, next);
  }
}
