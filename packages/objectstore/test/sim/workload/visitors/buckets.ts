/** The S3 requests of visitors about buckets and their settings. */
import { operationOf, UNSET_SETTINGS } from '../../model/buckets.js';
import type { Settings } from '../../model/state.js';
import { SETTING_KINDS } from './documents.js';
import { BRIEF, type Draws, type Errand, LOCKED, PLAIN, TREE, VERSIONS } from './draws.js';
import type { Visitor } from './visitor.js';

export function createBucket(visitor: Visitor, bucket: string, hasLock: boolean): Promise<unknown> {
  const headers = { 'x-amz-bucket-object-lock-enabled': hasLock ? 'true' : undefined };
  return visitor.send({ operation: 'CreateBucket', method: 'PUT', bucket, headers });
}

/** One bucket never has versions, and one never has a lock, since neither can be turned off. */
function bucketFor(draw: Draws, name: keyof Settings): string {
  if (name === 'versioning')
    return draw.one([VERSIONS, VERSIONS, VERSIONS, LOCKED, TREE, ...BRIEF]);
  return name === 'lock' ? draw.one([LOCKED, LOCKED, LOCKED, PLAIN, ...BRIEF]) : draw.bucket();
}

export function changeSetting(
  visitor: Visitor,
  draw: Draws,
  name: keyof Settings,
  bucket = bucketFor(draw, name),
): Promise<unknown> {
  const kind = SETTING_KINDS[name]!;
  const sent = { bucket, query: { [kind.subresource]: '' } };
  if (draw.chance(kind.deletePercent) || (name === 'isEncrypted' && !draw.hasBytes)) {
    return visitor.send({ ...sent, operation: `Delete${operationOf(name)}`, method: 'DELETE' });
  }
  const operation = `Put${operationOf(name)}`;
  return visitor.send({ ...sent, operation, method: 'PUT', ...kind.draw(draw, bucket) });
}

function read(name: string, weight: number, queryOf: (draw: Draws) => string): Errand {
  return {
    name,
    weight,
    run(visitor, draw) {
      const query = Object.fromEntries(new URLSearchParams(queryOf(draw)));
      const method = name.startsWith('Head') ? 'HEAD' : 'GET';
      return visitor.send({ operation: name, method, bucket: draw.bucket(), query });
    },
  };
}

const SETTING_ERRANDS = Object.entries(SETTING_KINDS).flatMap(([key, kind]): Errand[] => {
  const name = key as keyof Settings;
  return [
    read(`Get${operationOf(name)}`, 3, () => kind.subresource),
    {
      name: `Put${operationOf(name)}`,
      weight: kind.weight,
      run: (visitor, draw) => changeSetting(visitor, draw, name),
    },
  ];
});

function putAcl(visitor: Visitor, draw: Draws): Promise<unknown> {
  const sent = {
    operation: 'PutBucketAcl',
    method: 'PUT',
    bucket: draw.bucket(),
    query: { acl: '' },
  };
  return visitor.send({ ...sent, headers: { 'x-amz-acl': draw.acl() } });
}

function preflight(visitor: Visitor, draw: Draws): Promise<unknown> {
  const headers = {
    origin: draw.one(['https://a.test', 'https://b.test', 'https://c.test']),
    'access-control-request-method': draw.one(['GET', 'PUT', 'DELETE']),
  };
  return visitor.send({ operation: 'Preflight', method: 'OPTIONS', ...draw.place(), headers });
}

/** It empties the bucket first, or the deletion would hardly ever succeed. */
async function deleteBucket(visitor: Visitor, draw: Draws): Promise<unknown> {
  const bucket = draw.one(BRIEF);
  for (const { key, versionId } of draw.stateOf(bucket)?.versions.slice(0, draw.one([0, 4, 4])) ??
    []) {
    await visitor.send({
      operation: 'DeleteObject',
      method: 'DELETE',
      bucket,
      key,
      query: { versionId },
    });
  }
  return await visitor.send({ operation: 'DeleteBucket', method: 'DELETE', bucket });
}

export const BUCKET_ERRANDS: readonly Errand[] = [
  ...SETTING_ERRANDS,
  {
    name: 'CreateBucket',
    weight: 10,
    run: (visitor, draw) => createBucket(visitor, draw.one(BRIEF), draw.chance(10)),
  },
  { name: 'DeleteBucket', weight: 6, run: deleteBucket },
  { name: 'PutBucketAcl', weight: 7, run: putAcl },
  { name: 'Preflight', weight: 5, run: preflight },
  {
    name: 'Sts',
    weight: 1,
    run: (visitor) =>
      visitor.send({
        operation: 'Sts',
        method: 'GET',
        bucket: '',
        query: { Action: 'GetCallerIdentity' },
      }),
  },
  read('HeadBucket', 3, () => ''),
  read('GetBucketAcl', 3, () => 'acl'),
  read('GetBucketLocation', 2, () => 'location'),
  read('GetBucketPolicyStatus', 3, () => 'policyStatus'),
  read('GetUnsetSetting', 2, (draw) => draw.one(Object.keys(UNSET_SETTINGS))),
  read('ListenNotification', 1, () => 'events=unknown'),
];
