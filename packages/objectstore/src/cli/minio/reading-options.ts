/** What the reading of MinIO's drives takes from the variables of this process. */
import type { ReadingOptions } from '../../minio/configuration.js';
import type { Report } from '../../minio/report.js';
import { parseMasterKeys } from '../../model/master-keys.js';
import { minioRoot, variable } from '../node/minio-environment.js';
import { masterKeysIn } from '../text-files.js';

/** MinIO's, if it was given none. */
const DEFAULT_ROOT = { id: 'minioadmin', secret: 'minioadmin' };

export function readingOptions(report: Report, signal: AbortSignal): ReadingOptions {
  const key = variable('MINIO_KMS_SECRET_KEY');
  const masterKeys = parseMasterKeys(key ? masterKeysIn('MINIO_KMS_SECRET_KEY', key) : []);
  const secrets = { root: minioRoot() ?? DEFAULT_ROOT, masterKeys };
  return { secrets, variables: process.env, report, signal };
}
