/** The random requests of a history that write objects and the settings of buckets. */
import { createHash, hash } from 'node:crypto';
import type { S3 } from '@aws-sdk/client-s3';
import type { SeededRandom } from 'kontiki/testing';
import type { Judge } from './judge.test-support.js';

export interface Scene {
  readonly random: SeededRandom;
  readonly s3: S3;
  readonly judge: Judge;
  /** The MD5 of each object that was uploaded. */
  readonly uploaded: Set<string>;
}

/** By name, with how often each is chosen. MinIO may refuse any of them. */
export type Steps = Record<string, readonly [weight: number, (scene: Scene) => Promise<unknown>]>;

export const BUCKETS = ['plain', 'history', 'locked'] as const;
const KEYS = ['a.txt', 'b', 'in/c.log', 'in/deep/d', 'ü &<+%.json', 'parts'] as const;
const MIB = 1024 * 1024;
/** Around the limits of a package of DARE, of inline data and of a block. */
const SIZES = [0, 1, 100, 5000, 65_536, 65_537, 131_072, 300_000, MIB, 2 * MIB + 1] as const;
const FAR = new Date('2200-01-01T00:00:00Z');

const objectOf = (random: SeededRandom) => ({
  Bucket: random.pick(BUCKETS),
  Key: random.pick(KEYS),
});

/** Stretches of noise and of repetitions, so that a compressor uses all that it has. */
function bodyOf(random: SeededRandom, size: number): Buffer {
  const body = Buffer.alloc(size);
  for (let at = 0; at < size; ) {
    const end = Math.min(size, at + 1 + random.below(random.pick([20, 600, 200_000])));
    if (random.chance(30)) body.copy(body, at, random.below(at + 1), at);
    else body.fill(random.bytes(random.pick([1, 7, 300, 70_000])), at, end);
    at = end;
  }
  return body;
}

function headersOf(random: SeededRandom) {
  const sometimes = <Fields>(fields: Fields) => (random.chance(20) ? fields : {});
  const word = `w${random.below(100)}`;
  return {
    ContentType: random.pick(['text/plain', 'video/mp4', 'application/json']),
    ...sometimes({ CacheControl: 'max-age=9', ContentLanguage: 'de' }),
    ...sometimes({ ContentDisposition: `attachment; filename="${word} x"`, Expires: FAR }),
    ...sometimes({ Metadata: { mtime: `${random.nextUint32()}`, 'Mixed-Case': `${word}, b` } }),
    ...sometimes({ Tagging: `team=${word}%20x` }),
    ...sometimes({ StorageClass: random.pick(['STANDARD', 'REDUCED_REDUNDANCY'] as const) }),
    ...sometimes(
      random.pick([
        { ServerSideEncryption: 'AES256' },
        { ServerSideEncryption: 'aws:kms', SSEKMSKeyId: 'test-key' },
        { ServerSideEncryption: 'aws:kms', SSEKMSEncryptionContext: btoa('{"z":"1","a":"<"}') },
      ] as const),
    ),
  };
}

async function someVersion({ random, s3 }: Scene, Bucket: string = random.pick(BUCKETS)) {
  const { Versions = [], DeleteMarkers = [] } = await s3.listObjectVersions({ Bucket });
  const { Key = 'b', VersionId } = random.pick([...Versions, ...DeleteMarkers]) ?? {};
  return { Bucket, Key, VersionId: random.chance(50) ? VersionId : undefined };
}

function put({ random, s3, uploaded }: Scene) {
  const ChecksumAlgorithm = random.pick([undefined, undefined, 'CRC32', 'SHA256'] as const);
  const Body = bodyOf(random, random.pick(SIZES));
  uploaded.add(hash('md5', Body));
  return s3.putObject({ ...objectOf(random), ...headersOf(random), ChecksumAlgorithm, Body });
}

async function upload({ random, s3, uploaded }: Scene) {
  const object = objectOf(random);
  const start = { ...object, ChecksumAlgorithm: random.pick([undefined, 'CRC32'] as const) };
  const { UploadId } = await s3.createMultipartUpload({ ...start, ...headersOf(random) });
  const sizes = [
    ...(random.chance(60) ? [5 * MIB + random.below(3)] : []),
    random.pick(SIZES) || 1,
  ];
  const Parts = [];
  const md5 = createHash('md5');
  for (const [at, size] of sizes.entries()) {
    const part = { ...start, UploadId, PartNumber: at + 1, Body: bodyOf(random, size) };
    const { ETag, ChecksumCRC32 } = await s3.uploadPart(part);
    md5.update(part.Body);
    Parts.push({ PartNumber: at + 1, ETag, ChecksumCRC32 });
  }
  uploaded.add(md5.digest('hex'));
  if (random.chance(10)) return;
  await s3.completeMultipartUpload({ ...object, UploadId, MultipartUpload: { Parts } });
}

async function copy(scene: Scene) {
  const { random, s3 } = scene;
  const { Bucket, Key, VersionId } = await someVersion(scene);
  const query = VersionId ? `?versionId=${VersionId}` : '';
  await s3.copyObject({
    ...(random.chance(60) ? { Bucket, Key } : objectOf(random)),
    CopySource: `${Bucket}/${encodeURIComponent(Key)}${query}`,
    ...(random.chance(75) && { MetadataDirective: 'REPLACE', ...headersOf(random) }),
  });
}

async function tag(scene: Scene) {
  const { random, s3 } = scene;
  const version = await someVersion(scene);
  const TagSet = [{ Key: 'later', Value: `a/${random.below(9)} +` }];
  if (random.chance(25)) await s3.deleteObjectTagging(version);
  else await s3.putObjectTagging({ ...version, Tagging: { TagSet } });
}

async function lock(scene: Scene) {
  const { random, s3 } = scene;
  const version = await someVersion(scene, 'locked');
  const LegalHold = { Status: random.pick(['ON', 'OFF'] as const) };
  const Retention = {
    Mode: random.pick(['GOVERNANCE', 'COMPLIANCE'] as const),
    RetainUntilDate: FAR,
  };
  if (random.chance(50)) await s3.putObjectLegalHold({ ...version, LegalHold });
  else await s3.putObjectRetention({ ...version, Retention });
}

function configure({ random, judge }: Scene) {
  const bucket = `old/${random.pick(BUCKETS)}`;
  const command = random.pick([
    'version enable old/history',
    'version suspend old/history',
    `encrypt set sse-s3 ${bucket}`,
    `encrypt clear ${bucket}`,
    `tag set ${bucket} cost=${random.below(9)}`,
    `ilm rule add --noncurrent-expire-days 30000 --prefix in/ ${bucket}`,
    'retention set --default governance 30d old/locked',
  ]);
  judge.trace.push(`mc ${command}`);
  return judge.shell.sh(`mc ${command}`);
}

export const OBJECT_STEPS: Steps = {
  put: [20, put],
  folder: [
    1,
    ({ random, s3 }) =>
      s3.putObject({ ...objectOf(random), Key: 'folder/', Body: Buffer.alloc(0) }),
  ],
  upload: [4, upload],
  copy: [12, copy],
  tag: [4, tag],
  lock: [3, lock],
  configure: [5, configure],
  delete: [7, async (scene) => scene.s3.deleteObject(await someVersion(scene))],
};
