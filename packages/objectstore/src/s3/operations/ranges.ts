/** Which bytes of an object a request asks for. */
import type { ObjectChecksum } from '../../model/namespace.js';
import type { FoundKey, Selection } from '../../rpc/api/om-api.js';
import { S3Error } from '../errors.js';
import { httpDate, parseHttpDate } from '../http/encoding.js';
import { partNumberOf, type S3Request } from '../http/request.js';

/** The bytes of an object that a request asks for. */
interface Selected {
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

function selectPart(object: FoundKey, partNumber: number): Selected {
  const { parts = [object], extent } = object;
  const count = partCountOf(object) || 1;
  const isSelected = (extent?.partCount ?? 0) > 0;
  const part = parts[isSelected ? 0 : partNumber - 1];
  if (part === undefined) {
    throw new S3Error('InvalidPart', `The object has only ${count} parts.`, {
      fields: { PartNumberRequested: partNumber, ActualPartCount: count },
    });
  }
  const before = isSelected ? [] : parts.slice(0, partNumber - 1);
  const start = before.reduce((sum, { size }) => sum + size, extent?.partsOffset ?? 0);
  const { checksum: whole } = object;
  const checksum = whole && part.checksum && { ...part.checksum, type: whole.type };
  // No Content-Range can describe an empty part.
  return { start, end: start + part.size, isPartial: part.size > 0, checksum };
}

export function select(request: S3Request, object: FoundKey): Selected {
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

export function partCountOf({ extent, parts }: FoundKey): number {
  return extent?.partCount ?? parts?.length ?? 0;
}

/** Asks the OM for at least what `select` will choose. That is where a wrong request is refused. */
export function selectionOf({ headers, query, method }: S3Request): Selection {
  const partNumber = query.get('partNumber');
  if (partNumber && /^\d{1,15}$/.test(partNumber)) return { partNumber: Number(partNumber) };
  const range = method === 'GET' ? selectionOfRange(headers.get('range')) : undefined;
  const ifRange = headers.get('if-range');
  if (range === undefined || ifRange === undefined) return range ?? {};
  if (/^".{0,256}"$/.test(ifRange)) return { ...range, ifEtag: ifRange.slice(1, -1) };
  const timeMs = parseHttpDate(ifRange) ?? -1;
  return timeMs >= 0 && httpDate(timeMs) === ifRange
    ? { ...range, ifModifiedSeconds: timeMs / 1000 }
    : {};
}

export function selectionOfRange(text: string | undefined): Selection | undefined {
  if (text === undefined) return undefined;
  const [, first = '', last = ''] = /^bytes=(\d{0,15})-(\d{0,15})$/i.exec(text) ?? [];
  if (first === '') return last === '' ? undefined : { suffix: Number(last) };
  if (last === '') return { start: Number(first) };
  return Number(last) < Number(first) ? undefined : { start: Number(first), end: Number(last) + 1 };
}
