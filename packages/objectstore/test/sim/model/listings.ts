/** The S3 listings of keys, versions and uploads (S3-42 to S3-46, S3-53, S3-56). */
import { type ListingQuery, listingOf } from '#src/om/plain-model.test-support.js';
import { authorize } from './access.js';
import { type BucketCall, bucketIn, type Handlers, type Reply } from './calls.js';
import { withoutContent } from './change.js';
import { encodePath, isoSeconds, quoted, userOf, xml } from './formats.js';
import {
  type Bucket,
  currentVersions,
  findVersion,
  SNAPSHOTS,
  snapshotPathOf,
  type Version,
} from './state.js';

/** Stands for a continuation token, whose text is the store's own affair. */
export const TOKEN = '(token)';
const REGION = { 'x-amz-bucket-region': 'us-east-1' };

/** The objects among which a listing with this prefix chooses. */
export function objectsFor(bucket: Bucket, { prefix, delimiter }: ListingQuery): Version[] {
  const path = snapshotPathOf(bucket, prefix);
  const isObject = ({ kind }: Version): boolean => kind === 'object';
  if (path === undefined) return currentVersions(bucket).filter(isObject);
  if (prefix.includes('/', SNAPSHOTS.length)) {
    const { name, versions = [] } = path.snapshot ?? {};
    const named = (one: Version) => ({ ...one, key: `${SNAPSHOTS}${name}/${one.key}` });
    return versions.filter(isObject).map(named);
  }
  // Each of these is rolled up to the name of its snapshot.
  const standIn = (name: string) =>
    withoutContent('object', `${SNAPSHOTS}${name}/-`, '') as Version;
  return delimiter === '/' ? bucket.snapshots.map(({ name }) => standIn(name)) : [];
}

/** One page, and the fields that all listings have. */
function pageOf<Item extends { readonly key: string }>(
  call: BucketCall,
  { action, after, maxName }: { action: string; after: string; maxName: string },
  entriesOf: (bucket: Bucket, query: ListingQuery) => (Item | string)[],
) {
  authorize(call, action);
  const { prefix = '', delimiter = '', 'encoding-type': EncodingType } = call.query;
  const most = Number(call.query[maxName] ?? 1000);
  const query = { prefix, delimiter, after };
  const all = most === 0 ? [] : entriesOf(bucketIn(call.second, call.found), query);
  const page = all.slice(0, most);
  const IsTruncated = all.length > most;
  const last = IsTruncated || maxName === 'max-uploads' ? page.at(-1) : undefined;
  const name = (text?: string) => (text && EncodingType ? encodePath(text) : text);
  return {
    name,
    most,
    prefix,
    count: page.length,
    items: page.filter((entry): entry is Item => typeof entry !== 'string'),
    lastName: typeof last === 'string' ? last : last?.key,
    lastItem: typeof last === 'string' ? undefined : last,
    common: { Delimiter: name(delimiter || undefined), EncodingType, IsTruncated },
    CommonPrefixes: page.flatMap((one) => (typeof one === 'string' ? [{ Prefix: name(one) }] : [])),
  };
}

function fieldsOf(bucket: Bucket, version: Version, Key: string | undefined, withOwner = true) {
  const { kind, timeMs, etag, bytes, headers, checksum } = version;
  const { owner } = bucket.settings.ownership === 'BucketOwnerEnforced' ? bucket : version;
  const StorageClass = headers['x-amz-storage-class'] ?? 'STANDARD';
  return {
    Key,
    LastModified: isoSeconds(timeMs),
    ...(kind === 'object' && { ETag: quoted(etag), Size: bytes.length, StorageClass }),
    ChecksumAlgorithm: checksum?.algorithm,
    ChecksumType: checksum?.type,
    Owner: withOwner ? userOf(owner) : undefined,
  };
}

function keysAfter(call: BucketCall, after: string) {
  return pageOf<Version>(
    call,
    { action: 'ListBucket', after, maxName: 'max-keys' },
    (bucket, query) => listingOf(objectsFor(bucket, query), query),
  );
}

function listObjects(call: BucketCall): Reply {
  const { marker = '', delimiter } = call.query;
  const page = keysAfter(call, marker);
  const ListBucketResult = {
    Name: call.bucket,
    Prefix: /[^\0-\uffff]/u.test(page.prefix) ? page.name(page.prefix) : page.prefix,
    Marker: page.name(marker),
    NextMarker: delimiter ? page.name(page.lastName) : undefined,
    MaxKeys: page.most,
    ...page.common,
    Contents: page.items.map((one) => fieldsOf(call.found, one, page.name(one.key))),
    CommonPrefixes: page.CommonPrefixes,
  };
  return { status: '200', headers: REGION, body: xml({ ListBucketResult }) };
}

/** The meaning of a call with a token is the last name of the page that gave it. */
function listObjectsV2(call: BucketCall): Reply {
  const { query } = call;
  const page = keysAfter(call, (call.meaning as string | undefined) ?? query['start-after'] ?? '');
  const withOwner = query['fetch-owner'] === 'true';
  const ListBucketResult = {
    Name: call.bucket,
    Prefix: page.name(page.prefix),
    StartAfter: page.name(query['start-after']),
    ContinuationToken: query['continuation-token'] && TOKEN,
    NextContinuationToken: page.lastName && TOKEN,
    KeyCount: page.count,
    MaxKeys: page.most,
    ...page.common,
    Contents: page.items.map((one) => fieldsOf(call.found, one, page.name(one.key), withOwner)),
    CommonPrefixes: page.CommonPrefixes,
  };
  return { status: '200', headers: REGION, body: xml({ ListBucketResult }) };
}

function listVersions(call: BucketCall): Reply {
  const { 'key-marker': after = '', 'version-id-marker': afterId = '' } = call.query;
  const options = { action: 'ListBucketVersions', after, maxName: 'max-keys' };
  const page = pageOf(call, options, (bucket, query) => {
    const position = findVersion({ versions: bucket.written }, after, afterId)?.id ?? 0;
    const all = bucket.versions
      .filter(({ kind }) => kind !== 'directory')
      .map((one) => ({ ...one, isLatest: findVersion(bucket, one.key) === one }));
    return listingOf(
      all,
      query,
      ({ id }) => bucket.settings.versioning !== undefined && id < position,
    );
  });
  const ListVersionsResult = {
    Name: call.bucket,
    Prefix: page.name(page.prefix),
    KeyMarker: page.name(after),
    VersionIdMarker: afterId,
    NextKeyMarker: page.name(page.lastName),
    NextVersionIdMarker: page.lastItem?.versionId,
    MaxKeys: page.most,
    ...page.common,
    '': page.items.map((one) => ({
      [one.kind === 'marker' ? 'DeleteMarker' : 'Version']: {
        ...fieldsOf(call.found, one, page.name(one.key)),
        VersionId: one.versionId,
        IsLatest: one.isLatest,
      },
    })),
    CommonPrefixes: page.CommonPrefixes,
  };
  return { status: '200', body: xml({ ListVersionsResult }) };
}

function listUploads(call: BucketCall): Reply {
  const { 'key-marker': after = '', 'upload-id-marker': afterId = '' } = call.query;
  const options = { action: 'ListBucketMultipartUploads', after, maxName: 'max-uploads' };
  const page = pageOf(call, options, ({ uploads }, query) =>
    listingOf(uploads, query, ({ uploadId }) => afterId !== '' && uploadId > afterId),
  );
  const ListMultipartUploadsResult = {
    Bucket: call.bucket,
    Prefix: page.name(page.prefix),
    KeyMarker: page.name(after),
    UploadIdMarker: afterId,
    NextKeyMarker: page.name(page.lastName),
    NextUploadIdMarker: page.lastItem?.uploadId,
    MaxUploads: page.most,
    ...page.common,
    Upload: page.items.map(({ key, uploadId, description, timeMs, algorithm, checksumType }) => ({
      Key: page.name(key),
      UploadId: uploadId,
      Initiator: userOf(description.owner),
      Owner: userOf(description.owner),
      StorageClass: 'STANDARD',
      Initiated: isoSeconds(timeMs),
      ChecksumAlgorithm: algorithm,
      ChecksumType: checksumType,
    })),
    CommonPrefixes: page.CommonPrefixes,
  };
  return { status: '200', body: xml({ ListMultipartUploadsResult }) };
}

export const LISTINGS: Handlers = {
  ListObjects: listObjects,
  ListObjectsV2: listObjectsV2,
  ListObjectVersions: listVersions,
  ListMultipartUploads: listUploads,
};
