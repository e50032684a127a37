/**
 * With `x-minio-force-delete`, MinIO permanently removes all versions of a key, and everything
 * below the key as a folder. This store does the first, and refuses the second.
 */
import type { KeyToDelete } from '../../rpc/api/om-api.js';
import { authorize } from '../access.js';
import { type BucketCall, refOf } from '../call.js';
import { invalidArgument, notImplemented, S3Error } from '../errors.js';
import { FORCE_DELETE } from '../minio-extensions.js';

const MAX_VERSIONS = 1000;

/** The header's values are those that Go takes for a boolean. */
export function isForced({ request }: BucketCall): boolean {
  const value = request.headers.get(FORCE_DELETE) || 'false';
  if (/^(1|t|true|0|f|false)$/i.test(value)) return /^[1t]/i.test(value);
  throw invalidArgument(FORCE_DELETE, `${FORCE_DELETE} must be true or false.`);
}

/** What must be deleted in the place of `asked`. Each version needs its own right. */
export async function forcedKeys(call: BucketCall, asked: KeyToDelete): Promise<KeyToDelete[]> {
  const { bucket, services } = call;
  if (bucket.objectLock !== undefined) {
    throw new S3Error('InvalidRequest', `A bucket with object lock takes no ${FORCE_DELETE}.`);
  }
  const { key } = asked;
  const method = bucket.versioning ? 'listVersions' : 'listKeys';
  const list = async (prefix: string, limit: number, after = '') =>
    (await services.om.call(method, { ...refOf(call), prefix, limit, after })).items;
  const below = await list(key.endsWith('/') ? key : `${key}/`, 1, key);
  if (below.length > 0) {
    throw notImplemented(`${FORCE_DELETE} for a folder. List its objects, and use DeleteObjects`);
  }
  if (!bucket.versioning) return [asked];
  const versions = (await list(key, MAX_VERSIONS + 1)).filter((one) => one.key === key);
  const isNarrowed = (asked.versionId ?? asked.ifMatch) !== undefined;
  if (versions.length > (isNarrowed ? 1 : MAX_VERSIONS)) {
    const what = isNarrowed ? 'with a version or a condition' : `beyond ${MAX_VERSIONS} versions`;
    throw notImplemented(`${FORCE_DELETE} ${what}. List the versions, and delete each`);
  }
  if (asked.versionId !== undefined) return [asked];
  // Oldest first, so that a failure brings no earlier version back.
  return versions.reverse().map(({ versionId }) => {
    authorize(call, 'DeleteObjectVersion', { values: { 's3:VersionId': versionId } });
    return { ...asked, versionId };
  });
}
