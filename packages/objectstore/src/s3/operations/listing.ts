/** The listings of objects, versions and multipart uploads. */
import { isVersionId, type KeySummary } from '../../model/namespace.js';
import type { ListArgs, Listing } from '../../rpc/api/om-api.js';
import { type BucketCall, hold, refOf } from '../call.js';
import { compact } from '../compact.js';
import { invalidArgument } from '../errors.js';
import { compareUtf8, isoDate, uriEncodePath } from '../http/encoding.js';
import type { Reply } from '../http/reply.js';
import { countOf, invalidVersionId } from '../http/request.js';
import { element, escapeXml, etagXml, leaf, root, userXml } from '../xml/write.js';
import { regionHeaders } from './region.js';

export const MAX_PAGE_ENTRIES = 1000;
export const STORAGE_CLASS_XML = '<StorageClass>STANDARD</StorageClass>';
export const storageClassXml = ({ storageClass }: KeySummary): string =>
  storageClass === undefined ? STORAGE_CLASS_XML : leaf('StorageClass', storageClass);
const TOKEN_VERSION = '1';

/** A continuation token is the last name of its page, so every gateway understands it. */
export function encodeToken(after: string): string {
  return TOKEN_VERSION + Buffer.from(after).toString('base64url');
}

export function decodeToken(token: string | undefined): string | undefined {
  if (token === undefined || token === '') return undefined;
  const after = Buffer.from(token.slice(1), 'base64url').toString();
  if (encodeToken(after) === token) return after;
  throw invalidArgument('continuation-token', 'The continuation token is not one of ours.');
}

/** The parameters that all listings have, and the elements that answer them. */
class ListRequest {
  readonly #call: BucketCall;
  readonly #isEncoded: boolean;
  readonly prefix: string;
  readonly #delimiter: string | undefined;
  readonly maxEntries: number;

  constructor(call: BucketCall, maxName: string) {
    const { query } = call.request;
    const encoding = query.get('encoding-type');
    if (encoding !== undefined && encoding !== 'url') {
      throw invalidArgument('encoding-type', 'The only encoding type is url.');
    }
    this.#call = call;
    this.#isEncoded = encoding !== undefined;
    this.prefix = query.get('prefix') ?? '';
    this.#delimiter = query.get('delimiter') || undefined;
    this.maxEntries = countOf(query, maxName) ?? MAX_PAGE_ENTRIES;
  }

  get hasDelimiter(): boolean {
    return this.#delimiter !== undefined;
  }

  async fetch<Item>(
    after: string | undefined,
    list: (args: ListArgs) => Promise<Listing<Item>>,
  ): Promise<Listing<Item>> {
    const limit = Math.min(this.maxEntries, MAX_PAGE_ENTRIES);
    if (limit === 0) return { items: [], prefixes: [], isTruncated: false };
    await hold(this.#call, this.#call.services.buffers);
    const { prefix } = this;
    return list(
      compact({ ...refOf(this.#call), prefix, delimiter: this.#delimiter, after, limit }),
    );
  }

  /** An element whose text is a key or a part of one. */
  name(tag: string, text: string | undefined): string {
    if (text === undefined) return '';
    return `<${tag}>${this.#isEncoded ? uriEncodePath(text) : escapeXml(text)}</${tag}>`;
  }

  commonXml({ isTruncated }: Listing<unknown>): string {
    return (
      this.name('Delimiter', this.#delimiter) +
      (this.#isEncoded ? leaf('EncodingType', 'url') : '') +
      leaf('IsTruncated', isTruncated)
    );
  }

  prefixesXml({ prefixes }: Listing<unknown>): string {
    return prefixes.map((one) => element('CommonPrefixes', this.name('Prefix', one))).join('');
  }

  objectXml(object: KeySummary, withOwner: boolean): string {
    const { key, modifiedMs, etag, size, checksum } = object;
    const { bucket } = this.#call;
    const { owner } = bucket.objectOwnership === 'BucketOwnerEnforced' ? bucket : object;
    let xml = `${this.name('Key', key)}<LastModified>${isoDate(modifiedMs)}</LastModified>`;
    if (!object.isDeleteMarker)
      xml += `${etagXml(etag)}<Size>${size}</Size>${storageClassXml(object)}`;
    if (checksum !== undefined) {
      xml += `<ChecksumAlgorithm>${checksum.algorithm}</ChecksumAlgorithm>`;
      xml += `<ChecksumType>${checksum.type}</ChecksumType>`;
    }
    return withOwner ? xml + userXml('Owner', owner) : xml;
  }

  contentsXml(page: Listing<KeySummary>, withOwner: boolean): string {
    let xml = '';
    for (const item of page.items) xml += `<Contents>${this.objectXml(item, withOwner)}</Contents>`;
    return xml + this.prefixesXml(page);
  }
}

/** Where a truncated page ends. */
function endOf<Item extends { key: string }>(page: Listing<Item>): { name?: string; item?: Item } {
  return page.isTruncated ? lastOf(page) : {};
}

/** The last entry of a page: an item, or a common prefix. */
function lastOf<Item extends { key: string }>(page: Listing<Item>): { name?: string; item?: Item } {
  const item = page.items.at(-1);
  const name = page.prefixes.at(-1);
  if (item !== undefined && compareUtf8(item.key, name ?? '') > 0) return { name: item.key, item };
  return compact({ name });
}

export async function listObjects(call: BucketCall): Promise<Reply> {
  const list = new ListRequest(call, 'max-keys');
  const marker = call.request.query.get('marker') ?? '';
  const page = await list.fetch(marker, (args) => call.om.call('listKeys', args));
  // boto3 does not decode this one element, so it is encoded only if XML cannot carry it.
  const isPlain = !/[^\t\n\r -\ufffd]/.test(list.prefix);
  const xml = root(
    'ListBucketResult',
    leaf('Name', call.bucket.name),
    isPlain ? leaf('Prefix', list.prefix) : list.name('Prefix', list.prefix),
    list.name('Marker', marker),
    list.name('NextMarker', list.hasDelimiter ? endOf(page).name : undefined),
    leaf('MaxKeys', list.maxEntries),
    list.commonXml(page),
    list.contentsXml(page, true),
  );
  return { xml, headers: regionHeaders(call.bucket) };
}

export async function listObjectsV2(call: BucketCall): Promise<Reply> {
  const { query } = call.request;
  if (query.get('list-type') !== '2') throw invalidArgument('list-type', 'list-type must be 2.');
  const list = new ListRequest(call, 'max-keys');
  const fetchOwner = query.get('fetch-owner')?.toLowerCase() ?? 'false';
  if (fetchOwner !== 'true' && fetchOwner !== 'false') {
    throw invalidArgument('fetch-owner', 'fetch-owner must be true or false.');
  }
  const token = query.get('continuation-token');
  const startAfter = query.get('start-after');
  const after = decodeToken(token) ?? startAfter;
  const page = await list.fetch(after, (args) => call.om.call('listKeys', args));
  const next = endOf(page).name;
  const xml = root(
    'ListBucketResult',
    leaf('Name', call.bucket.name),
    list.name('Prefix', list.prefix),
    list.name('StartAfter', startAfter),
    leaf('ContinuationToken', token),
    leaf('NextContinuationToken', next && encodeToken(next)),
    leaf('KeyCount', page.items.length + page.prefixes.length),
    leaf('MaxKeys', list.maxEntries),
    list.commonXml(page),
    list.contentsXml(page, fetchOwner === 'true'),
  );
  return { xml, headers: regionHeaders(call.bucket) };
}

export async function listObjectVersions(call: BucketCall): Promise<Reply> {
  const { query } = call.request;
  const list = new ListRequest(call, 'max-keys');
  const keyMarker = query.get('key-marker') ?? '';
  const afterVersionId = query.get('version-id-marker') || undefined;
  if (afterVersionId !== undefined && keyMarker === '') {
    throw invalidArgument('version-id-marker', 'A version-id-marker needs a key-marker.');
  }
  if (afterVersionId !== undefined && !isVersionId(afterVersionId)) {
    throw invalidVersionId('version-id-marker');
  }
  const page = await list.fetch(keyMarker, (args) =>
    call.om.call('listVersions', { ...args, ...compact({ afterVersionId }) }),
  );
  const end = endOf(page);
  const xml = root(
    'ListVersionsResult',
    leaf('Name', call.bucket.name),
    list.name('Prefix', list.prefix),
    list.name('KeyMarker', keyMarker),
    leaf('VersionIdMarker', afterVersionId ?? ''),
    list.name('NextKeyMarker', end.name),
    leaf('NextVersionIdMarker', end.item?.versionId),
    leaf('MaxKeys', list.maxEntries),
    list.commonXml(page),
    page.items.map((item) =>
      element(
        item.isDeleteMarker ? 'DeleteMarker' : 'Version',
        list.objectXml(item, true),
        leaf('VersionId', item.versionId),
        leaf('IsLatest', item.isLatest),
      ),
    ),
    list.prefixesXml(page),
  );
  return { xml };
}

export async function listMultipartUploads(call: BucketCall): Promise<Reply> {
  const { query } = call.request;
  const list = new ListRequest(call, 'max-uploads');
  const keyMarker = query.get('key-marker') ?? '';
  const afterUploadId = (keyMarker && query.get('upload-id-marker')) || undefined;
  const page = await list.fetch(keyMarker, (args) =>
    call.om.call('listMultipartUploads', { ...args, ...compact({ afterUploadId }) }),
  );
  const end = lastOf(page);
  const xml = root(
    'ListMultipartUploadsResult',
    leaf('Bucket', call.bucket.name),
    list.name('Prefix', list.prefix),
    list.name('KeyMarker', keyMarker),
    leaf('UploadIdMarker', afterUploadId ?? ''),
    list.name('NextKeyMarker', end.name),
    leaf('NextUploadIdMarker', end.item?.uploadId),
    leaf('MaxUploads', list.maxEntries),
    list.commonXml(page),
    page.items.map((upload) =>
      element(
        'Upload',
        list.name('Key', upload.key),
        leaf('UploadId', upload.uploadId),
        userXml('Initiator', upload.owner),
        userXml('Owner', upload.owner),
        STORAGE_CLASS_XML,
        leaf('Initiated', isoDate(upload.createdMs)),
        leaf('ChecksumAlgorithm', upload.checksumAlgorithm),
        leaf('ChecksumType', upload.checksumType),
      ),
    ),
    list.prefixesXml(page),
  );
  return { xml };
}
