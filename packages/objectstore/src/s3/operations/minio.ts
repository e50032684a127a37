/** The paths below `/minio/` that set-ups bring from MinIO. */
import { S3_VOLUME } from '../../model/namespace.js';
import { CURRENT } from '../../rpc/api/om-api.js';
import { METRICS_PATH, serveMetrics } from '../admin/metrics.js';
import type { Call, Services } from '../call.js';
import type { Reply } from '../http/reply.js';
import type { S3Request } from '../http/request.js';

const HEALTH = /^health\/(live|ready|cluster(?:\/read)?)$/;
const ADMIN = /^(admin|kms)\/v\d/;
/** A bearer token, or the empty region of the admin API's clients. No client of S3 sends these. */
const NOT_OF_S3 = /^Bearer |\/\d{8}\/\/s3\/aws4_request/i;
const TIMEOUT_MS = 2000;

/** The admin API is authenticated like S3, so the handler has a route for it. */
export type MinioPath =
  | { readonly operation: 'Admin' }
  | { readonly operation: 'Health' | 'Metrics'; serve(client: Call['client']): Promise<Reply> };

export function isMinioPath({ bucket, key, isVirtualHost }: S3Request): boolean {
  if (bucket !== 'minio' || isVirtualHost) return false;
  return [HEALTH, ADMIN, METRICS_PATH].some((path) => path.test(key));
}

/**
 * Undefined if the request is one for the bucket `minio`. Such a bucket takes precedence for what
 * could be a request of S3, so whoever creates it cannot turn off the admin API.
 */
export async function minioPathOf(
  services: Services,
  request: S3Request,
): Promise<MinioPath | undefined> {
  const { method, key, headers } = request;
  const args = { volume: S3_VOLUME, bucket: 'minio', ...CURRENT };
  const [found] = await Promise.allSettled([
    services.om.call('lookup', args, { timeoutMs: TIMEOUT_MS }),
  ]);
  const hasBucket = found.status === 'fulfilled' && found.value.bucket !== undefined;
  if (hasBucket && !NOT_OF_S3.test(headers.get('authorization') ?? '')) return undefined;
  if (ADMIN.test(key)) return { operation: 'Admin' };
  if (method !== 'GET' && method !== 'HEAD') return undefined;
  return HEALTH.test(key)
    ? { operation: 'Health', serve: () => checkHealth(services, request, found) }
    : { operation: 'Metrics', serve: (client) => serveMetrics({ services, request, client }) };
}

async function checkHealth(
  services: Services,
  request: S3Request,
  found: PromiseSettledResult<unknown>,
): Promise<Reply> {
  const [, check] = HEALTH.exec(request.key) ?? [];
  if (check === 'live') return {};
  const [ready] =
    found.status === 'rejected' ? [found] : await Promise.allSettled([services.checkReady?.()]);
  if (ready.status === 'rejected') return { status: 503 };
  // MinIO answers this with 412 if the node must not be stopped.
  const isAsking = check === 'cluster' && request.query.get('maintenance') === 'true';
  return isAsking && !(await services.isSafeToStop?.()) ? { status: 412 } : {};
}
