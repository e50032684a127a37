/** What the tests put into a MinIO, and all replies about it that they compare. */
import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { S3, type _Object as S3Object } from '@aws-sdk/client-s3';
import { statusOf } from '../../s3/test/clients/programs.test-support.js';

process.env['AWS_EC2_METADATA_DISABLED'] = 'true';
process.env['AWS_SDK_JS_NODE_VERSION_SUPPORT_WARNING_DISABLED'] = 'true';

export const ROOT = { id: 'minio-root', secret: 'minio-root-secret' };
export const KMS_KEY = `test-key:${Buffer.alloc(32, 7).toString('base64')}`;
export const VARIABLES = {
  MINIO_ROOT_USER: ROOT.id,
  MINIO_ROOT_PASSWORD: ROOT.secret,
  MINIO_KMS_SECRET_KEY: KMS_KEY,
};
const KEYS = ['alice', 'bob', 'carol', 'dave', 'alice-app', 'alice-narrow', 'root-app'];
const MIB = 1024 * 1024;

export function clientOf(endpoint: string, id = ROOT.id): S3 {
  const credentials = { accessKeyId: id, secretAccessKey: `${id}-secret` };
  return new S3({
    endpoint,
    credentials,
    region: 'us-east-1',
    forcePathStyle: true,
    maxAttempts: 1,
    // MinIO closes some connections without notice, and no request is repeated here.
    requestHandler: { httpAgent: { keepAlive: false } },
  });
}

/** It repeats after a prime number of bytes: no two slices are alike, and a fixture stays small. */
export const bytesOf = (size: number, seed: string): Buffer =>
  Buffer.alloc(size, hash('sha512', seed, 'buffer').subarray(0, 61));

const ODD_KEYS = [
  'spaces and +plus %25 &=?#.txt',
  'ünï/cödé/日本語/😀',
  'deep/xl.meta/part.1',
  '123e4567-e89b-42d3-a456-426614174000/part.1',
  '.hidden/..dots',
  `${'l'.repeat(250)}/`.repeat(3) + 'g'.repeat(250),
  'folder/',
  'folder/inside',
  'empty-folder/',
];

async function putParts(s3: S3, Bucket: string, Key: string, sizes: Record<number, number>) {
  const upload = { Bucket, Key, ChecksumAlgorithm: 'CRC32' } as const;
  const { UploadId } = await s3.createMultipartUpload({ ...upload, Metadata: { kind: 'parts' } });
  const Parts = [];
  for (const [number, size] of Object.entries(sizes)) {
    const part = { ...upload, UploadId, PartNumber: Number(number), Body: bytesOf(size, number) };
    const { ETag, ChecksumCRC32 } = await s3.uploadPart(part);
    Parts.push({ PartNumber: part.PartNumber, ETag, ChecksumCRC32 });
  }
  await s3.completeMultipartUpload({ Bucket, Key, UploadId, MultipartUpload: { Parts } });
}

export async function fillObjects(s3: S3): Promise<void> {
  let count = 0;
  const put = (Bucket: string, Key: string, size: number, more: object = {}) =>
    s3.putObject({ Bucket, Key, Body: bytesOf(size, `${count++}`), ...more });
  const setVersioning = (Status: 'Enabled' | 'Suspended') =>
    s3.putBucketVersioning({ Bucket: 'history', VersioningConfiguration: { Status } });
  for (const Bucket of ['plain', 'history', 'nothing']) await s3.createBucket({ Bucket });
  await s3.createBucket({ Bucket: 'locked', ObjectLockEnabledForBucket: true });

  await put('locked', 'ended', 9, {
    ObjectLockMode: 'COMPLIANCE',
    ObjectLockRetainUntilDate: new Date(Date.now() + 3000),
  });
  const later = { ObjectLockRetainUntilDate: new Date('2200-01-01T00:00:00Z') };
  await put('locked', 'kept', 9, { ObjectLockMode: 'COMPLIANCE', ...later });
  await put('locked', 'kept', 10, { ObjectLockMode: 'GOVERNANCE', ...later });
  await put('locked', 'held', 9, { ObjectLockLegalHoldStatus: 'ON' });
  await put('locked', 'free', 9);

  for (const key of ODD_KEYS) await put('plain', key, key.endsWith('/') ? 0 : 33);
  await put('plain', 'empty', 0);
  await put('plain', 'blocks', 2 * MIB + 12_345, { ChecksumAlgorithm: 'SHA256' });
  await put('plain', 'shrunk', 700_000);
  await put('plain', 'shrunk', 70);
  await put('plain', 'grown', 70);
  await put('plain', 'grown', 700_001);
  await put('plain', 'private/secret', 5);
  await put('plain', 'described', 100, {
    ContentType: 'text/plain; charset=utf-8',
    CacheControl: 'max-age=60',
    ContentDisposition: 'attachment; filename="a b.txt"',
    ContentEncoding: 'identity',
    ContentLanguage: 'de',
    Expires: new Date('2100-01-01T00:00:00Z'),
    Metadata: { colour: 'dark red', 'Mixed-Case': 'Value' },
    Tagging: 'team=a%20b&path=x%2Fy',
    StorageClass: 'REDUCED_REDUNDANCY',
  });
  await putParts(s3, 'plain', 'parts', { 1: 5 * MIB + 1, 2: 1000 });
  await putParts(s3, 'plain', 'one-part', { 1: 1000 });

  await put('history', 'old-null', 11);
  await put('history', 'replaced-null', 12);
  await setVersioning('Enabled');
  for (const key of ['old-null', 'replaced-null', 'many', 'deleted', 'back']) {
    await put('history', key, 13);
  }
  const { VersionId } = await put('history', 'many', 600_000);
  const TagSet = [{ Key: 'added', Value: 'later' }];
  await s3.putObjectTagging({ Bucket: 'history', Key: 'many', VersionId, Tagging: { TagSet } });
  for (let n = 0; n < 4; n++) await put('history', 'many', n);
  for (const Key of ['deleted', 'back']) await s3.deleteObject({ Bucket: 'history', Key });
  await put('history', 'back', 14);
  await setVersioning('Suspended');
  await put('history', 'replaced-null', 15);
  await put('history', 'null-marker', 16);
  await s3.deleteObject({ Bucket: 'history', Key: 'null-marker' });
}

/** Objects of each layout, with and without versions, and no checksum that could prove them. */
export async function fillLayouts(endpoint: string, changesMetadata: boolean): Promise<void> {
  const s3 = clientOf(endpoint);
  s3.config.requestChecksumCalculation = async () => 'WHEN_REQUIRED';
  const upload = async (Bucket: string, Key: string, sizes: readonly number[]) => {
    const { UploadId } = await s3.createMultipartUpload({ Bucket, Key });
    const Parts = [];
    for (const [at, size] of sizes.entries()) {
      const part = { Bucket, Key, UploadId, PartNumber: at + 1, Body: bytesOf(size, Key) };
      Parts.push({ PartNumber: at + 1, ETag: (await s3.uploadPart(part)).ETag });
    }
    await s3.completeMultipartUpload({ Bucket, Key, UploadId, MultipartUpload: { Parts } });
  };
  for (const Bucket of ['plain', 'history']) await s3.createBucket({ Bucket });
  await s3.putBucketVersioning({
    Bucket: 'history',
    VersioningConfiguration: { Status: 'Enabled' },
  });
  for (const Bucket of ['plain', 'history']) {
    // The name of a key decides its set and the order of its shards.
    for (const name of 'abc') {
      for (const size of [0, 1001, 700_001]) {
        await s3.putObject({ Bucket, Key: `${name}-${size}`, Body: bytesOf(size, name) });
      }
      await upload(Bucket, `${name}-one-part`, [1000]);
      await upload(Bucket, `${name}-parts`, [5 * MIB, 1000]);
    }
    if (!changesMetadata) continue;
    for (const { Key, VersionId } of (await s3.listObjectVersions({ Bucket })).Versions ?? []) {
      for (const query of VersionId === 'null' ? [''] : [`?versionId=${VersionId}`, '']) {
        const copy = { Bucket, Key, CopySource: `${Bucket}/${Key}${query}` };
        await s3.copyObject({ ...copy, MetadataDirective: 'REPLACE', ContentType: 'video/mp4' });
      }
    }
  }
  s3.destroy();
}

const policyOf = (...Statement: object[]): string =>
  JSON.stringify({ Version: '2012-10-17', Statement });
const rule = (Effect: string, action: string, resource: string, more: object = {}): object => ({
  Effect,
  Action: [`s3:${action}`],
  Resource: [`arn:aws:s3:::${resource}`],
  ...more,
});
const ANYONE = { Principal: { AWS: ['*'] } };

const POLICIES = {
  team: policyOf(rule('Allow', '*', 'plain/*'), rule('Allow', 'GetObject', 'history/*')),
  'no-history': policyOf(rule('Deny', '*', 'history/*')),
  narrow: policyOf(rule('Allow', 'GetObject', 'plain/private/*')),
  open: policyOf(
    rule('Allow', '*', 'plain/*', ANYONE),
    rule('Deny', 'GetObject', 'plain/private/*', ANYONE),
  ),
};
const policyFiles = Object.entries(POLICIES).map(([name, text]) => `echo '${text}' >${name}.json`);

/** Lines of bash, for the alias `old`. `$HOOK` is a URL that answers. */
export const FILL_SETTINGS = `
  ${policyFiles.join('\n')}
  mc anonymous set-json open.json old/plain; mc anonymous set download old/locked
  mc ilm rule add --expire-days 36000 --prefix desc old/plain
  mc ilm rule add --noncurrent-expire-days 36000 --noncurrent-expire-newer 2 old/history
  mc retention set --default governance 30d old/locked
  mc quota set old/plain --size 1GB; mc tag set old/plain 'cost=low'
  mc encrypt set sse-s3 old/nothing
  mc event add old/history arn:minio:sqs::hook:webhook --event put,delete --suffix .jpg
  mc admin config set old notify_webhook:stored endpoint=$HOOK auth_token=hook-token
  for user in alice bob carol dave; do mc admin user add old $user $user-secret; done
  mc admin policy create old team team.json; mc admin policy create old no-history no-history.json
  mc admin policy attach old team --user alice; mc admin policy attach old readwrite --user bob
  mc admin policy attach old readwrite --user carol; mc admin user disable old carol
  mc admin group add old limited bob; mc admin policy attach old no-history --group limited
  account() { mc admin user svcacct add old $1 --access-key $2 --secret-key $2-secret \${3:-}; }
  account alice alice-app; account alice alice-narrow --policy=narrow.json
  account ${ROOT.id} root-app
`;

/** Every store has its own. The fields that are left are compared. */
const OWN_FIELDS = ['$metadata', 'Owner', 'Body', 'Expires', 'TransitionDefaultMinimumObjectSize'];

export async function replyOf(call: Promise<object>): Promise<unknown> {
  try {
    const reply = (await call) as { Body?: { transformToByteArray(): Promise<Uint8Array> } };
    const md5 = reply.Body && hash('md5', await reply.Body.transformToByteArray());
    const without = (name: string, value: unknown) =>
      OWN_FIELDS.includes(name) ? undefined : value;
    return JSON.parse(JSON.stringify({ ...reply, md5 }, without));
  } catch (error) {
    const status = (error as { $metadata?: { httpStatusCode?: number } }).$metadata?.httpStatusCode;
    if (status === undefined) throw error;
    return status;
  }
}

export type Replies = Record<string, unknown>;

async function addListings(s3: S3, Bucket: string, replies: Replies, MaxKeys: number) {
  const { Contents = [], CommonPrefixes } = await s3.listObjectsV2({ Bucket, Delimiter: '/' });
  const all = (await s3.listObjectsV2({ Bucket })).Contents ?? [];
  const versions = [];
  for (let next: object | undefined = {}; next !== undefined; ) {
    const page = await s3.listObjectVersions({ Bucket, MaxKeys, ...next });
    versions.push(...(page.Versions ?? []), ...(page.DeleteMarkers ?? []));
    assert.ok(versions.length < 1000, `the listing of ${Bucket} does not end`);
    const { IsTruncated, NextKeyMarker: KeyMarker, NextVersionIdMarker: VersionIdMarker } = page;
    next = IsTruncated ? { KeyMarker, VersionIdMarker } : undefined;
  }
  // MinIO's listings say nothing of checksums.
  const plain = ({ ChecksumAlgorithm: _a, ChecksumType: _t, ...rest }: S3Object) => rest;
  const lists = { top: Contents.map(plain), CommonPrefixes, all: all.map(plain) };
  replies[`list ${Bucket}`] = await replyOf(Promise.resolve(lists));
  replies[`versions ${Bucket}`] = await replyOf(Promise.resolve({ all: versions.map(plain) }));
  return versions;
}

/** The replies about all buckets and versions, by a name of the request. */
export async function objectRepliesOf(endpoint: string, versionsPerPage = 1): Promise<Replies> {
  const s3 = clientOf(endpoint);
  const replies: Replies = {};
  const { Buckets = [] } = await s3.listBuckets({});
  replies['buckets'] = Buckets.map(({ Name, CreationDate }) => [Name, CreationDate?.toISOString()]);
  for (const { Name: Bucket = '' } of Buckets) {
    const versions = await addListings(s3, Bucket, replies, versionsPerPage);
    for (const { Key = '', VersionId, IsLatest, ...rest } of versions) {
      const version = { Bucket, Key, VersionId };
      const add = async (what: string, call: Promise<object>): Promise<void> => {
        replies[`${what} ${Bucket}/${Key} ${VersionId}`] = await replyOf(call);
      };
      if (IsLatest) await add('head', s3.headObject({ Bucket, Key }));
      await add('get', s3.getObject({ ...version, ChecksumMode: 'ENABLED' }));
      if (!('Size' in rest)) continue;
      await add('tags', s3.getObjectTagging(version));
      if (Number(rest.Size) > MIB) {
        await add('range', s3.getObject({ ...version, Range: `bytes=${MIB - 9}-${MIB + 9}` }));
      }
      if (Key === 'parts') await add('part', s3.getObject({ ...version, PartNumber: 2 }));
      if (Bucket !== 'locked') continue;
      await add('retention', s3.getObjectRetention(version));
      await add('hold', s3.getObjectLegalHold(version));
    }
  }
  s3.destroy();
  return replies;
}

export async function bucketRepliesOf(
  endpoint: string,
  buckets: readonly string[],
): Promise<Replies> {
  const s3 = clientOf(endpoint);
  const replies: Replies = {};
  for (const Bucket of buckets) {
    const calls = {
      versioning: s3.getBucketVersioning({ Bucket }),
      lifecycle: s3.getBucketLifecycleConfiguration({ Bucket }),
      lock: s3.getObjectLockConfiguration({ Bucket }),
      tags: s3.getBucketTagging({ Bucket }),
      encryption: s3.getBucketEncryption({ Bucket }),
      notifications: s3.getBucketNotificationConfiguration({ Bucket }),
    };
    const all = Object.entries(calls).map(async ([what, call]) => {
      replies[`${what} ${Bucket}`] = await replyOf(call);
    });
    await Promise.all(all);
  }
  s3.destroy();
  return replies;
}

/** The replies about the settings of the buckets, and who may do what. */
export async function settingRepliesOf(endpoint: string): Promise<Replies> {
  const s3 = clientOf(endpoint);
  const replies = await bucketRepliesOf(endpoint, ['plain', 'history', 'locked', 'nothing']);
  const { Policy = '' } = await s3.getBucketPolicy({ Bucket: 'locked' });
  replies['policy locked'] = JSON.parse(Policy, (_, one) =>
    Array.isArray(one) ? one.sort() : one,
  );
  const [{ VersionId } = {}] =
    (await s3.listObjectVersions({ Bucket: 'history', Prefix: 'many' })).Versions ?? [];
  s3.destroy();
  const paths = ['plain/grown', 'plain/private/secret', 'plain/private/secret?versionId=null'];
  for (const path of [...paths, 'plain', 'history/many', 'locked/free']) {
    replies[`anonymous ${path}`] = await statusOf(`${endpoint}/${path}`);
  }
  for (const id of KEYS) {
    const user = clientOf(endpoint, id);
    const calls = [
      user.listObjectsV2({ Bucket: 'plain' }),
      user.headObject({ Bucket: 'plain', Key: 'private/secret' }),
      user.listObjectsV2({ Bucket: 'history' }),
      user.headObject({ Bucket: 'history', Key: 'many', VersionId }),
      user.listObjectsV2({ Bucket: 'nothing' }),
    ];
    const results = await Promise.all(calls.map(replyOf));
    replies[`rights ${id}`] = results.map((one) => (typeof one === 'number' ? one : 200));
    user.destroy();
  }
  return replies;
}
