/** Asks the store and MinIO the same, and decides which differences are faults. */
import type { S3 } from '@aws-sdk/client-s3';
import type { Identities } from '../../identities.js';
import type { Remark } from '../../report.js';
import { bucketRepliesOf, clientOf, type Replies, replyOf } from '../content.test-support.js';
import { differencesOf } from '../differences.test-support.js';
import { BUCKETS } from './object-steps.test-support.js';
import { ANYONE } from './requests.test-support.js';
import { rightsAt } from './rights.test-support.js';

export interface Endpoints {
  readonly ours: string;
  readonly minios: string;
}

interface Version {
  readonly Bucket: string;
  readonly Key: string;
  readonly VersionId: string;
}

async function versionsAt(s3: S3, Bucket: string): Promise<Map<string, Version>> {
  const { Versions = [], DeleteMarkers = [] } = await s3.listObjectVersions({ Bucket });
  return new Map(
    [...Versions, ...DeleteMarkers].map(({ Key = '', VersionId = '' }) => [
      `${Bucket}/${Key} ${VersionId}`,
      { Bucket, Key, VersionId },
    ]),
  );
}

/** MinIO ends some failed downloads early, and sends the error of others with the status 200. */
async function download(s3: S3, request: Parameters<S3['getObject']>[0]): Promise<unknown> {
  const reply = await replyOf(s3.getObject(request)).catch((error) => `broken: ${error.message}`);
  return reply instanceof Object && !('ETag' in reply) ? 'broken' : reply;
}

async function repliesAbout(s3: S3, version: Version, name: string): Promise<Replies> {
  const get = await download(s3, { ...version, ChecksumMode: 'ENABLED' });
  if (!(get instanceof Object)) return { [`get ${name}`]: get };
  const { ETag } = get as { ETag: string };
  return {
    [`get ${name}`]: get,
    [`tags ${name}`]: await replyOf(s3.getObjectTagging(version)),
    ...(ETag.includes('-2') && {
      [`get part of ${name}`]: await download(s3, { ...version, PartNumber: 2 }),
    }),
  };
}

async function metadataOf(s3: S3, version: Version, name: string): Promise<Replies> {
  return {
    [`get head of ${name}`]: await replyOf(s3.headObject({ ...version, ChecksumMode: 'ENABLED' })),
    [`tags ${name}`]: await replyOf(s3.getObjectTagging(version)),
  };
}

async function currentVersion(s3: S3, { Bucket, Key }: Version): Promise<unknown> {
  const reply = await replyOf(s3.headObject({ Bucket, Key }));
  return reply instanceof Object ? ((reply as Partial<Version>).VersionId ?? 'null') : reply;
}

const hasNote = (remarks: readonly Remark[], bucket: string, words: string): boolean =>
  remarks.some(({ subject, text }) => subject === `the bucket ${bucket}` && text.includes(words));

/** A copy in one part shows the checksum of its source's parts, which the import must name. */
function dropCopiedChecksum(reply: Replies, version: Version, remarks: readonly Remark[]): void {
  const isNamed = remarks.some(
    ({ subject, versionId, text }) =>
      subject === `${version.Bucket}/${version.Key}` &&
      versionId === version.VersionId &&
      text.endsWith('x-amz-checksum'),
  );
  const hasTwoParts = (field: string): boolean => `${reply[field]}`.includes('-2');
  if (isNamed && hasTwoParts('ChecksumCRC32') && !hasTwoParts('ETag'))
    delete reply['ChecksumCRC32'];
}

/** MinIO enforces a lock that was copied into any bucket. Here the bucket needs object lock. */
function expectNamedLock(bucket: string, remarks: readonly Remark[], minios: Replies): void {
  const isNamed = hasNote(remarks, bucket, 'gets object lock');
  const downloads = Object.entries(minios).filter(([name]) => name.startsWith(`get ${bucket}/`));
  if (!isNamed || !JSON.stringify(downloads).includes('"ObjectLock')) return;
  minios[`lock ${bucket}`] = { ObjectLockConfiguration: { ObjectLockEnabled: 'Enabled' } };
  minios[`versioning ${bucket}`] = { Status: 'Enabled' };
}

/**
 * MinIO's downloads judge, since its listings are not exact after a drive was absent. Some copies
 * leave a version that MinIO itself cannot serve as it was uploaded,
 * and only such a one may be left out.
 */
export async function objectDifferences(
  at: Endpoints,
  remarks: readonly Remark[],
  uploaded: ReadonlySet<string>,
): Promise<string[]> {
  const [store, minio] = [clientOf(at.ours), clientOf(at.minios)];
  const ours = await bucketRepliesOf(at.ours, BUCKETS);
  const minios = await bucketRepliesOf(at.minios, BUCKETS);
  const leftOut = remarks.filter(({ kind }) => kind === 'left-out');
  for (const bucket of BUCKETS) {
    const [here, there] = [await versionsAt(store, bucket), await versionsAt(minio, bucket)];
    ours[`order ${bucket}`] = [...here.keys()].filter((name) => there.has(name));
    minios[`order ${bucket}`] = [...there.keys()].filter((name) => here.has(name));
    for (const [name, version] of new Map([...there, ...here])) {
      const path = `${bucket}/${version.Key}`;
      const named = leftOut.filter(({ subject }) => subject === path);
      const isStandIn = /^[0-9a-f]+$/.test(version.VersionId);
      if (named.length > 0 && isStandIn) continue;
      const expected = await repliesAbout(minio, version, name);
      const isServed = uploaded.has(`${(expected[`get ${name}`] as Replies)['md5']}`);
      if (!isServed && named.some(({ versionId }) => versionId === version.VersionId)) continue;
      dropCopiedChecksum(expected[`get ${name}`] as Replies, version, remarks);
      const found = await repliesAbout(store, version, name);
      // After a null version was replaced, MinIO may fail to read shards that are intact.
      const isRescued =
        expected[`get ${name}`] === 503 &&
        uploaded.has(`${(found[`get ${name}`] as Replies)['md5']}`);
      Object.assign(ours, isRescued ? await metadataOf(store, version, name) : found);
      Object.assign(minios, isRescued ? await metadataOf(minio, version, name) : expected);
      const current = await currentVersion(minio, version);
      const isLost = named.some(
        ({ versionId }) => typeof current === 'number' || versionId === current,
      );
      ours[`current ${path}`] = await currentVersion(store, version);
      minios[`current ${path}`] = isLost ? 404 : current;
    }
    expectNamedLock(bucket, remarks, minios);
  }
  // The oldest release stores the checksum of an upload in parts, and does not show it.
  return differencesOf(ours, minios).filter(
    (one) => !/ChecksumCRC32: ".*-\d", undefined$/.test(one),
  );
}

/** Each exception is one that the manual's page on the import states. */
export async function rightDifferences(
  at: Endpoints,
  remarks: readonly Remark[],
  { users, accounts, policies }: Identities,
): Promise<string[]> {
  const [ours, minios] = [await rightsAt(at.ours), await rightsAt(at.minios)];
  const texts = [...policies.values(), ...accounts.map(({ limitPolicy }) => limitPolicy)];
  const deniesListing = /"Deny","Action":\[[^\]]*"s3:ListBucket/.test(texts.join());
  const isPublic = (right: string): boolean => minios.has(right.replace(/^\S+/, ANYONE));
  const mayBeLost = (right: string): boolean => {
    const [id, action = '', bucket = ''] = right.split(/[ /]/);
    const subjects =
      id === ANYONE ? [`the policy of ${bucket}`] : [`the user ${id}`, `the service account ${id}`];
    const isNamed = remarks.some(
      (one) => one.kind === 'left-out' && subjects.includes(one.subject),
    );
    const userId = accounts.find((one) => one.id === id)?.parentId ?? id;
    const groups = users.find((one) => one.id === userId)?.groups ?? [];
    if (isNamed || groups.some(({ isDisabled }) => isDisabled)) return true;
    // MinIO lets either action allow this, even if the other is denied.
    if (action === 'list-versions' && id !== ANYONE) return deniesListing;
    if (action === 'get-version' && ours.has(right.replace('-version', ''))) return false;
    if (id !== ANYONE) return false;
    if (/^get(-own)?$/.test(action)) return hasNote(remarks, bucket, 'without s3:GetObject,');
    return action.includes('version');
  };
  const gained = [...ours].filter((one) => !minios.has(one) && !isPublic(one));
  const lost = [...minios].filter((one) => !ours.has(one) && !mayBeLost(one));
  return Object.entries({ gained, lost }).flatMap(([how, rights]) =>
    rights.length === 0 ? [] : `rights ${how}: ${rights.join(', ')}`,
  );
}
