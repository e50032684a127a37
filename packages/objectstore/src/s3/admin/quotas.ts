/** `mc quota`. It sets the bytes of a bucket's quota, and leaves a limit on keys as it is. */
import * as v from 'valibot';
import { type BucketInfo, S3_VOLUME } from '../../model/namespace.js';
import { CURRENT } from '../../rpc/api/om-api.js';
import { noSuchBucket } from '../call.js';
import { notImplemented } from '../errors.js';
import type { Reply } from '../http/reply.js';
import { type AdminCall, jsonReply, optionalText, parseBody } from './admin-call.js';
import { AdminError } from './errors.js';

const amount = v.pipe(v.number(), v.safeInteger(), v.minValue(0));
const QUOTA = v.object({
  quota: v.nullish(amount),
  size: v.nullish(amount),
  rate: v.nullish(amount, 0),
  requests: v.nullish(amount, 0),
  quotatype: optionalText,
});

async function requireBucket(call: AdminCall): Promise<BucketInfo> {
  const name = call.parameter('bucket');
  const { bucket } = await call.om.call('lookup', { volume: S3_VOLUME, bucket: name, ...CURRENT });
  if (bucket === undefined) throw noSuchBucket(name);
  return bucket;
}

export async function getQuota(call: AdminCall): Promise<Reply> {
  const bytes = (await requireBucket(call)).quota?.bytes;
  const type = bytes !== undefined && { quotatype: 'hard' };
  return jsonReply({ quota: bytes ?? 0, size: bytes ?? 0, rate: 0, requests: 0, ...type });
}

export async function setQuota(call: AdminCall): Promise<Reply> {
  const { quota, size, rate, requests, quotatype } = parseBody(await call.readText(), QUOTA);
  const bucket = await requireBucket(call);
  if (rate > 0 || requests > 0 || !/^(hard)?$/.test(quotatype)) {
    throw notImplemented('any quota but a hard one on the size');
  }
  if ((size ?? quota ?? undefined) === undefined) {
    throw new AdminError('InvalidArgument', 'give the size, or 0 to remove the quota');
  }
  const bytes = size || quota;
  const { keys } = bucket.quota ?? {};
  const next = { ...(bytes && { bytes }), ...(keys !== undefined && { keys }) };
  const ref = { ...call.caller, volume: S3_VOLUME, bucket: bucket.name, bucketId: bucket.id };
  const isEmpty = Object.keys(next).length === 0;
  await call.om.call('updateBucket', {
    ...ref,
    ...(isEmpty ? { unset: ['quota'] } : { set: { quota: next } }),
  });
  return {};
}
