/**
 * The paths below `/minio/` that set-ups bring from MinIO. A bucket of that name takes precedence.
 */
import { S3_VOLUME } from '../../model/namespace.js';
import { CURRENT } from '../../rpc/api/om-api.js';
import type { Services } from '../call.js';
import type { Reply } from '../http/reply.js';
import type { S3Request } from '../http/request.js';

const HEALTH = /^health\/(live|ready|cluster(?:\/read)?)$/;
const TIMEOUT_MS = 2000;

export function isMinioPath({ bucket, key, isVirtualHost }: S3Request): boolean {
  return (
    bucket === 'minio' && !isVirtualHost && (HEALTH.test(key) || /^(admin|kms)\/v\d/.test(key))
  );
}

/** Undefined if the request is one for the bucket `minio`. */
export async function serveMinioPath(
  services: Services,
  request: S3Request,
): Promise<Reply | undefined> {
  const args = { volume: S3_VOLUME, bucket: 'minio', ...CURRENT };
  const [found] = await Promise.allSettled([
    services.om.call('lookup', args, { timeoutMs: TIMEOUT_MS }),
  ]);
  if (found.status === 'fulfilled' && found.value.bucket !== undefined) return undefined;
  const [, check] = HEALTH.exec(request.key) ?? [];
  if (check === undefined) {
    const Message =
      'This store does not support `mc admin`. Use `kontiki-objectstore key`, `webhook` and ' +
      '`status`, or declare users and policies in a file (--declare).';
    return { status: 501, json: JSON.stringify({ Code: 'NotImplemented', Message }) };
  }
  if (request.method !== 'GET' && request.method !== 'HEAD') return undefined;
  if (check === 'live') return {};
  const [ready] =
    found.status === 'rejected' ? [found] : await Promise.allSettled([services.checkReady?.()]);
  if (ready.status === 'rejected') return { status: 503 };
  // MinIO answers this with 412 if the node must not be stopped.
  const isAsking = check === 'cluster' && request.query.get('maintenance') === 'true';
  return isAsking && !(await services.isSafeToStop?.()) ? { status: 412 } : {};
}
