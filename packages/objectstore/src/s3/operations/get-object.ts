import { loanOf } from 'kontiki';
import { SMALL_BLOCK_BYTES } from '../../model/blocks.js';
import { StoreError } from '../../model/errors.js';
import type { KeyInfo, ObjectChecksum } from '../../model/namespace.js';
import { checksumHeaders, checksumValueXml, checksumXml } from '../body/checksums.js';
import { type BucketCall, hold, maySeeTags, TINY_BODY_BYTES } from '../call.js';
import { invalidArgument, S3Error } from '../errors.js';
import { httpDate, isHeaderValue, toHeaderBytes } from '../http/encoding.js';
import type { Reply } from '../http/reply.js';
import { countOf, type Headers, partNumberOf, type S3Request } from '../http/request.js';
import { element, leaf, root } from '../xml/write.js';
import { checkReadConditions, READ_CONDITIONS } from './conditions.js';
import { MAX_PAGE_ENTRIES, STORAGE_CLASS_XML } from './listing.js';
import {
  addMetadata,
  cachingHeaders,
  expirationHeaders,
  objectOf,
  STORED_HEADERS,
  versionHeaders,
} from './object-headers.js';

const ATTRIBUTES = ['ETag', 'Checksum', 'ObjectParts', 'StorageClass', 'ObjectSize'];

/** The bytes of an object that a request asks for. */
interface Selection {
  readonly start: number;
  /** Exclusive. */
  readonly end: number;
  readonly isPartial: boolean;
  /** Of exactly these bytes. */
  readonly checksum: ObjectChecksum | undefined;
}

/** Undefined for a range that is to be ignored. Throws InvalidRange. */
export function parseRange(text: string, size: number): { start: number; end: number } | undefined {
  const [, first = '', last = ''] = /^bytes=(\d*)-(\d*)$/i.exec(text) ?? [];
  if (first === '' ? last === '' : last !== '' && Number(last) < Number(first)) return undefined;
  const start = first === '' ? Math.max(0, size - Number(last)) : Number(first);
  const end = first === '' || last === '' ? size : Math.min(size, Number(last) + 1);
  if (start < size) return { start, end };
  // Any suffix of an empty object is all of it, which no Content-Range can describe.
  if (first === '' && Number(last) > 0) return undefined;
  throw new S3Error('InvalidRange', 'The requested range is not satisfiable', {
    fields: { RangeRequested: text, ActualObjectSize: size },
    headers: ['Content-Range', `bytes */${size}`],
  });
}

function selectPart(object: KeyInfo, partNumber: number): Selection {
  const { parts = [object] } = object;
  const part = parts[partNumber - 1];
  if (part === undefined) {
    throw new S3Error('InvalidPart', `The object has only ${parts.length} parts.`, {
      fields: { PartNumberRequested: partNumber, ActualPartCount: parts.length },
    });
  }
  const start = parts.slice(0, partNumber - 1).reduce((sum, { size }) => sum + size, 0);
  const { checksum: whole } = object;
  const checksum = whole && part.checksum && { ...part.checksum, type: whole.type };
  // No Content-Range can describe an empty part.
  return { start, end: start + part.size, isPartial: part.size > 0, checksum };
}

function select(request: S3Request, object: KeyInfo): Selection {
  const { size, checksum } = object;
  const text = request.headers.get('range');
  const partNumber = partNumberOf(request);
  if (partNumber !== undefined) {
    if (text === undefined) return selectPart(object, partNumber);
    throw new S3Error('InvalidRequest', 'A request cannot have both a Range and a partNumber.');
  }
  const ifRange = request.headers.get('if-range');
  const isSame =
    ifRange === undefined || [`"${object.etag}"`, httpDate(object.modifiedMs)].includes(ifRange);
  const range = text !== undefined && isSame ? parseRange(text, size) : undefined;
  if (range === undefined) return { start: 0, end: size, isPartial: false, checksum };
  const isWhole = range.end - range.start === size;
  return { ...range, isPartial: true, checksum: isWhole ? checksum : undefined };
}

function overridesOf({ request, accessKey }: BucketCall): Headers | undefined {
  let overrides: Map<string, string> | undefined;
  for (const [parameter, text] of request.query) {
    const name = parameter.startsWith('response-') ? parameter.slice('response-'.length) : '';
    if (!STORED_HEADERS.has(name)) continue;
    if (accessKey === undefined) {
      throw new S3Error('InvalidRequest', `An anonymous request cannot use ${parameter}.`);
    }
    const value = toHeaderBytes(text);
    if (!isHeaderValue(value)) throw invalidArgument(parameter, 'No header can have this value.');
    overrides = (overrides ?? new Map()).set(name, value);
  }
  return overrides;
}

/** GetObject and HeadObject. It writes the response itself, unless the object is not modified. */
export async function getObject(call: BucketCall): Promise<Reply | undefined> {
  const { request, bucket, exchange } = call;
  const object = objectOf(call);
  const headers = versionHeaders(bucket, object.versionId);
  headers.push('ETag', `"${object.etag}"`, 'Last-Modified', httpDate(object.modifiedMs));
  if (checkReadConditions(request.headers, READ_CONDITIONS, object) !== undefined) {
    return { status: 304, headers: headers.concat(cachingHeaders(object)) };
  }
  const selection = select(request, object);
  const { start, end, isPartial } = selection;
  headers.push('Accept-Ranges', 'bytes');
  addMetadata(headers, object, overridesOf(call));
  if (isPartial) headers.push('Content-Range', `bytes ${start}-${end - 1}/${object.size}`);
  if (object.tags?.length && maySeeTags(call, bucket)) {
    headers.push('x-amz-tagging-count', String(object.tags.length));
  }
  if (object.parts && request.query.has('partNumber')) {
    headers.push('x-amz-mp-parts-count', String(object.parts.length));
  }
  if (request.headers.get('x-amz-checksum-mode')?.toUpperCase() === 'ENABLED') {
    headers.push(...checksumHeaders(selection.checksum));
  }
  if (bucket.lifecycle && !request.query.has('versionId')) {
    headers.push(...expirationHeaders(bucket, object));
  }

  if (request.method === 'HEAD' || start === end) {
    exchange.begin(isPartial ? 206 : 200, headers, end - start);
    await exchange.end();
  } else if (end - start <= SMALL_BLOCK_BYTES) {
    if (object.size > TINY_BODY_BYTES) await hold(call, call.services.buffers);
    await sendBytes(call, object, selection, headers, undefined);
  } else {
    const { signal } = exchange;
    await call.services.transfers.run(() => sendBytes(call, object, selection, headers, signal));
  }
  return undefined;
}

/** The head waits for the first bytes, so that a read that fails at once gets a real status. */
async function sendBytes(
  { services, exchange }: BucketCall,
  object: KeyInfo,
  { start, end, isPartial }: Selection,
  headers: readonly string[],
  signal: AbortSignal | undefined,
): Promise<void> {
  let remaining = end - start;
  let last: Uint8Array | undefined;
  for await (const bytes of services.data.read(object.blocks, { start, end, signal })) {
    if (exchange.status === 0) exchange.begin(isPartial ? 206 : 200, headers, end - start);
    remaining -= bytes.length;
    if (remaining > 0) await exchange.write(bytes, () => loanOf(bytes)?.release());
    else last ??= bytes;
  }
  if (remaining !== 0) throw new StoreError('Internal', `a read was off by ${remaining} bytes`);
  await exchange.end(last);
  loanOf(last)?.release();
}

export function getObjectAttributes(call: BucketCall): Reply {
  const { headers } = call.request;
  const names = headers.get('x-amz-object-attributes')?.split(/ *, */) ?? [];
  if (names.length === 0 || !names.every((name) => ATTRIBUTES.includes(name))) {
    const message = `x-amz-object-attributes must name some of ${ATTRIBUTES.join(', ')}.`;
    throw invalidArgument('x-amz-object-attributes', message);
  }
  const object = objectOf(call);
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
    STORAGE_CLASS_XML,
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
