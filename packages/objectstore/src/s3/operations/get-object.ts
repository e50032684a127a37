import { readContent } from '../../client/data/encryption.js';
import { forVersion } from '../../model/access/actions.js';
import { isStoreError } from '../../model/errors.js';
import { isWantedByRule } from '../../model/events.js';
import { type KeyInfo, STORAGE_CLASS } from '../../model/namespace.js';
import { may } from '../access.js';
import { checksumHeaders, checksumValueXml, checksumXml } from '../body/checksums.js';
import { type Download, sendContent } from '../body/download.js';
import { type BucketCall, refOf, TINY_BODY_BYTES } from '../call.js';
import { invalidArgument, S3Error } from '../errors.js';
import { httpDate, isHeaderValue, toHeaderBytes } from '../http/encoding.js';
import type { Reply } from '../http/reply.js';
import { countOf, type Headers } from '../http/request.js';
import { element, leaf, root } from '../xml/write.js';
import { checkReadConditions, READ_CONDITIONS } from './conditions.js';
import { openCipher, STORE_KEY_HEADERS, storeHeaders } from './encryption.js';
import { MAX_PAGE_ENTRIES, storageClassXml } from './listing.js';
import {
  addMetadata,
  cachingHeaders,
  expirationHeaders,
  objectOf,
  STORED_HEADERS,
  versionHeaders,
} from './object-headers.js';
import { lockHeaders } from './object-lock.js';
import { partCountOf, select } from './ranges.js';

const ATTRIBUTES = ['ETag', 'Checksum', 'ObjectParts', 'StorageClass', 'ObjectSize'];

/** Anyone can write a public URL, so none may make a browser show what it would have saved. */
function isHarmlessOverride(name: string, text: string, { headers = [] }: KeyInfo): boolean {
  if (name !== 'content-disposition') return false;
  return /^attachment *(;|$)/i.test(text) || !headers.some(([stored]) => stored === name);
}

function overridesOf({ request, accessKey }: BucketCall, object: KeyInfo): Headers | undefined {
  let overrides: Map<string, string> | undefined;
  for (const [parameter, text] of request.query) {
    const name = parameter.startsWith('response-') ? parameter.slice('response-'.length) : '';
    if (!STORED_HEADERS.has(name)) continue;
    if (accessKey === undefined && !isHarmlessOverride(name, text, object)) {
      throw new S3Error('InvalidRequest', `An anonymous request cannot use ${parameter}.`);
    }
    const value = toHeaderBytes(text);
    if (!isHeaderValue(value)) throw invalidArgument(parameter, 'No header can have this value.');
    overrides = (overrides ?? new Map()).set(name, value);
  }
  return overrides;
}

/** GetObject and HeadObject. It writes the response itself, unless the object is not modified. */
export function getObject(call: BucketCall): Reply | Promise<undefined> {
  const { request, bucket, exchange } = call;
  const object = objectOf(call);
  const ofWrite = STORE_KEY_HEADERS.find((name) => request.headers.has(name));
  if (ofWrite !== undefined) throw invalidArgument(ofWrite, `A read takes no ${ofWrite}.`);
  const encryption = openCipher(call, object.cipher);
  const headers = versionHeaders(bucket, object.versionId);
  headers.push('ETag', `"${object.etag}"`, 'Last-Modified', httpDate(object.modifiedMs));
  if (checkReadConditions(request.headers, READ_CONDITIONS, object) !== undefined) {
    return { status: 304, headers: headers.concat(cachingHeaders(object)) };
  }
  const selection = select(request, object);
  const { start, end, isPartial } = selection;
  headers.push('Accept-Ranges', 'bytes');
  addMetadata(headers, object, overridesOf(call, object));
  if (isPartial) headers.push('Content-Range', `bytes ${start}-${end - 1}/${object.size}`);
  headers.push(...tagHeaders(call, object));
  if (object.storageClass) headers.push(STORAGE_CLASS, object.storageClass);
  if (object.encryption) headers.push(...(encryption?.headers ?? storeHeaders(object.kms)));
  if (object.lock) headers.push(...lockHeaders(call, object));
  if (request.query.has('partNumber') && partCountOf(object) > 0) {
    headers.push('x-amz-mp-parts-count', String(partCountOf(object)));
  }
  if (request.headers.get('x-amz-checksum-mode')?.toUpperCase() === 'ENABLED') {
    headers.push(...checksumHeaders(selection.checksum));
  }
  if (bucket.lifecycle && !request.query.has('versionId')) {
    headers.push(...expirationHeaders(bucket, object));
  }

  const begin = (): void => exchange.begin(isPartial ? 206 : 200, headers, end - start);
  const download: Download = {
    start,
    end: request.method === 'HEAD' ? start : end,
    begin,
    read: (range) => readContent(call.services.data, object, encryption?.dataKey, range),
    confirm: () =>
      end - start > TINY_BODY_BYTES ? call.rights.confirm(call.accessKey) : undefined,
  };
  if (!bucket.notifications) return sendContent(call, download);
  return noteAccess(call, object).then(() => sendContent(call, download));
}

/** MinIO's clients ask for the tags themselves, as in `mc cp --preserve`. */
function tagHeaders(call: BucketCall, { tags }: KeyInfo): string[] {
  const { query, headers } = call.request;
  if (!tags?.length || !may(call, forVersion('GetObjectTagging', query.get('versionId'))))
    return [];
  const count = ['x-amz-tagging-count', String(tags.length)];
  if (headers.get('x-amz-tagging-directive') !== 'ACCESS') return count;
  return [
    ...count,
    'x-amz-tagging',
    tags.map((tag) => tag.map(encodeURIComponent).join('=')).join('&'),
  ];
}

/** A read is logged only if a rule of the bucket asks for its event. */
async function noteAccess(call: BucketCall, { key, versionId }: KeyInfo): Promise<void> {
  const method = call.request.method === 'HEAD' ? 'Head' : 'Get';
  const event = { name: `ObjectAccessed:${method}`, key };
  if (!call.bucket.notifications?.some((rule) => isWantedByRule(rule, event, call.level))) return;
  await call.om.call('noteAccess', { ...refOf(call), key, versionId, method }).catch((error) => {
    // It was deleted since it was looked up, and can still be read.
    if (!isStoreError(error, 'NoSuchKey', 'NoSuchVersion')) throw error;
  });
}

export function getObjectAttributes(call: BucketCall): Reply {
  const { headers } = call.request;
  const names = headers.get('x-amz-object-attributes')?.split(/ *, */) ?? [];
  if (names.length === 0 || !names.every((name) => ATTRIBUTES.includes(name))) {
    const message = `x-amz-object-attributes must name some of ${ATTRIBUTES.join(', ')}.`;
    throw invalidArgument('x-amz-object-attributes', message);
  }
  const object = objectOf(call);
  openCipher(call, object.cipher);
  const reply = versionHeaders(call.bucket, object.versionId);
  reply.push('Last-Modified', httpDate(object.modifiedMs));
  if (checkReadConditions(headers, READ_CONDITIONS, object) !== undefined) {
    return { status: 304, headers: [...reply, 'ETag', `"${object.etag}"`] };
  }
  // Here Amazon shows a composite checksum without the count of its parts.
  const { checksum } = object;
  const bare = checksum && { ...checksum, value: checksum.value.replace(/-\d+$/, '') };
  const elements = [
    leaf('ETag', object.etag),
    bare ? element('Checksum', checksumXml(bare)) : '',
    partsXml(object, headers),
    storageClassXml(object),
    leaf('ObjectSize', object.size),
  ].filter((_xml, index) => names.includes(ATTRIBUTES[index] ?? ''));
  return { headers: reply, xml: root('GetObjectAttributesResponse', elements) };
}

function partsXml({ parts }: KeyInfo, headers: Headers): string {
  const maxParts = countOf(headers, 'x-amz-max-parts') ?? MAX_PAGE_ENTRIES;
  const marker = countOf(headers, 'x-amz-part-number-marker') ?? 0;
  if (parts === undefined) return '';
  // The parts of an object count from 1, as in `partNumber`, whatever gaps their upload had.
  const rest = parts.map((part, index) => ({ ...part, partNumber: index + 1 })).slice(marker);
  const page = rest.slice(0, Math.min(maxParts, MAX_PAGE_ENTRIES));
  return element(
    'ObjectParts',
    leaf('PartsCount', parts.length),
    leaf('PartNumberMarker', marker),
    leaf('NextPartNumberMarker', page.at(-1)?.partNumber),
    leaf('MaxParts', maxParts),
    leaf('IsTruncated', page.length < rest.length),
    page.map(({ partNumber, size, checksum }) =>
      element(
        'Part',
        leaf('PartNumber', partNumber),
        leaf('Size', size),
        checksumValueXml(checksum),
      ),
    ),
  );
}
