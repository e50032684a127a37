/** Keeps a new node out of MinIO's drives, where its folders would become buckets of MinIO's. */
import { join, resolve } from 'kontiki/internal';
import { withNextStep } from '../../model/errors.js';
import { STORE_FOLDER } from '../../model/minio-volume.js';
import { lookAtFolder } from './folder-looks.js';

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
