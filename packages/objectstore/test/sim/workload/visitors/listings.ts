/** The S3 listings of visitors. Each follows its pages while the others go on writing. */
import { compareBytes } from '#src/om/plain-model.test-support.js';
import { texts } from '#src/s3/test/http-client.test-support.js';
import { type Draws, type Errand, PREFIX, VERSIONS } from './draws.js';
import type { Sent, Visitor } from './visitor.js';

const MAX_PAGES = 4;

type Position = Pick<Sent, 'query' | 'meaning'>;
/** The last text of an element in a page. */
type Page = (element: string) => string | undefined;

async function follow(
  visitor: Visitor,
  sent: Omit<Sent, 'method'>,
  nextOf: (page: Page, lastName: string) => Position,
): Promise<void> {
  const decode = sent.query?.['encoding-type'] ? decodeURIComponent : (text: string) => text;
  let position: Position = {};
  for (let count = 0; count < MAX_PAGES; count++) {
    const query = { ...sent.query, ...position.query };
    const document = await visitor.send({ ...sent, ...position, method: 'GET', query });
    if (!/<IsTruncated>true|<\/Buckets><ContinuationToken>/.test(document ?? '')) return;
    const page: Page = (element) => texts(document!, element).map(decode).at(-1);
    const names = [page('Key') ?? '', page('Prefix') ?? ''];
    position = nextOf(page, names.sort(compareBytes)[1]!);
  }
}

function listingOf(draw: Draws, maxName: string, snapshotPercent = 0, bucket = draw.bucket()) {
  const { prefix, delimiter, after } = draw.listing(bucket, snapshotPercent);
  const query = {
    prefix: prefix || undefined,
    delimiter: delimiter || undefined,
    'encoding-type': draw.maybe(30, 'url'),
    [maxName]: draw.chance(4) ? 0 : draw.one([1, 2, 2, 3, 5, undefined]),
  };
  return { bucket, query, after: after || undefined };
}

function listObjects(visitor: Visitor, draw: Draws): Promise<void> {
  const { bucket, query, after } = listingOf(draw, 'max-keys', 20);
  const sent = { operation: 'ListObjects', bucket, query: { ...query, marker: after } };
  return follow(visitor, sent, (page) => ({
    query: { marker: page('NextMarker') ?? page('Key') },
  }));
}

function listObjectsV2(visitor: Visitor, draw: Draws): Promise<void> {
  const { bucket, query, after } = listingOf(draw, 'max-keys', 20);
  const own = { 'list-type': 2, 'start-after': after, 'fetch-owner': draw.maybe(30, 'true') };
  const sent = { operation: 'ListObjectsV2', bucket, query: { ...query, ...own } };
  return follow(visitor, sent, (page, lastName) => ({
    query: { 'continuation-token': page('NextContinuationToken') },
    meaning: lastName,
  }));
}

function listVersions(visitor: Visitor, draw: Draws): Promise<void> {
  const { bucket, query, after } = listingOf(draw, 'max-keys', 0, draw.maybe(30, VERSIONS));
  const own = { versions: '', 'key-marker': after };
  const sent = { operation: 'ListObjectVersions', bucket, query: { ...query, ...own } };
  return follow(visitor, sent, (page) => ({
    query: {
      'key-marker': page('NextKeyMarker'),
      'version-id-marker': page('NextVersionIdMarker'),
    },
  }));
}

function listUploads(visitor: Visitor, draw: Draws): Promise<void> {
  const { bucket, query, after } = listingOf(draw, 'max-uploads');
  const own = { uploads: '', 'key-marker': after };
  const sent = { operation: 'ListMultipartUploads', bucket, query: { ...query, ...own } };
  return follow(visitor, sent, (page) => ({
    query: { 'key-marker': page('NextKeyMarker'), 'upload-id-marker': page('NextUploadIdMarker') },
  }));
}

function listBuckets(visitor: Visitor, draw: Draws): Promise<void> {
  const query = {
    prefix: PREFIX + draw.one(['', '', 'b']),
    'max-buckets': draw.one([1, 2, 3, 99]),
  };
  return follow(visitor, { operation: 'ListBuckets', bucket: '', query }, (page) => ({
    query: { 'continuation-token': page('ContinuationToken') },
    meaning: page('Name'),
  }));
}

export const LISTING_ERRANDS: readonly Errand[] = [
  { name: 'ListObjects', weight: 18, run: listObjects },
  { name: 'ListObjectsV2', weight: 22, run: listObjectsV2 },
  { name: 'ListObjectVersions', weight: 22, run: listVersions },
  { name: 'ListMultipartUploads', weight: 14, run: listUploads },
  { name: 'ListBuckets', weight: 4, run: listBuckets },
];
