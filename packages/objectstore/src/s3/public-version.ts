/**
 * Applications for MinIO put the version id of an upload into its public URL. While that version is
 * current, the URL shows nothing that the one without the id does not (S3-71g).
 */
import { decideDenial } from '../model/access/decide.js';
import { S3_VOLUME } from '../model/namespace.js';
import { CURRENT } from '../rpc/api/om-api.js';
import { may, requestOf } from './access.js';
import type { BucketCall } from './call.js';

/** Whether a download without credentials lacks only an `Allow` of `s3:GetObjectVersion`. */
export function isPublicIfCurrent(call: BucketCall): boolean {
  const { accessKey, object } = call;
  if (accessKey !== undefined || object === undefined || object.isDeleteMarker) return false;
  if (may(call, 'GetObjectVersion') || !may(call, 'GetObject')) return false;
  return decideDenial(requestOf(call, 'GetObjectVersion')) === undefined;
}

export async function isCurrent({ services, request, bucket, object }: BucketCall) {
  const name = { volume: S3_VOLUME, bucket: request.bucket ?? bucket.name, key: request.key };
  const { key } = await services.om.call('lookup', { ...name, ...CURRENT, withoutUsage: true });
  return key !== undefined && key.versionId === object?.versionId;
}
