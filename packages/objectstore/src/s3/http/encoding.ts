/** Text as URLs, headers and documents carry it. A header value has one character for each byte. */
import { S3Error } from '../errors.js';

const escapeByte = (one: string): string => `%${one.charCodeAt(0).toString(16).toUpperCase()}`;

/** Leaves only `A-Za-z0-9-_.~`. */
export function uriEncode(text: string): string {
  if (/^[\w.~-]*$/.test(text)) return text;
  return encodeURIComponent(text).replace(/[!'()*]/g, escapeByte);
}

/** Like `uriEncode`, and leaves `/`. */
export function uriEncodePath(text: string): string {
  return /^[\w.~/-]*$/.test(text) ? text : uriEncode(text).replaceAll('%2F', '/');
}

/** Percent-decodes bytes from the wire once. `+` stays. */
export function uriDecode(bytes: string): string {
  if (!/[%\x80-\xff]/.test(bytes)) return bytes;
  try {
    return decodeURIComponent(bytes.replace(/[\x80-\xff]/g, escapeByte));
  } catch (cause) {
    throw new S3Error('InvalidURI', 'The URI has a bad escape, or is not UTF-8.', { cause });
  }
}

/** The pairs of a query or of a form-encoded header, in order. `+` is a space. */
export function parsePairs(bytes: string): [name: string, value: string][] {
  const pairs: [string, string][] = [];
  const spaced = bytes.includes('+') ? bytes.replaceAll('+', ' ') : bytes;
  for (const pair of spaced.split('&')) {
    if (pair === '') continue;
    const equals = pair.indexOf('=');
    if (equals < 0) pairs.push([uriDecode(pair), '']);
    else pairs.push([uriDecode(pair.slice(0, equals)), uriDecode(pair.slice(equals + 1))]);
  }
  return pairs;
}

/** The header value that carries `text` as UTF-8. */
export function toHeaderBytes(text: string): string {
  return Buffer.from(text).toString('latin1');
}

export const isHeaderValue = (bytes: string): boolean => !/[^\t -~\x80-\xff]/.test(bytes);

export function compareUtf8(left: string, right: string): number {
  return Buffer.compare(Buffer.from(left), Buffer.from(right));
}

export const wholeSeconds = (timeMs: number): number => Math.floor(timeMs / 1000) * 1000;

/** Formats whole seconds. Neighbouring calls tend to have the same second, so it keeps the last. */
function secondsFormat(format: (date: Date) => string): (timeMs: number) => string {
  let lastMs = Number.NaN;
  let last = '';
  return (timeMs) => {
    if (wholeSeconds(timeMs) !== lastMs) {
      lastMs = wholeSeconds(timeMs);
      last = format(new Date(lastMs));
    }
    return last;
  };
}

export const httpDate = secondsFormat((date) => date.toUTCString());

const DAY_MS = 86_400_000;
const TWO_DIGITS = Array.from({ length: 60 }, (_, value) => String(value).padStart(2, '0'));
let lastDay = { startMs: Number.NaN, text: '' };

/** In whole seconds. The keys of a listing rarely share a second, but often a day. */
export function isoDate(timeMs: number): string {
  const startMs = Math.floor(timeMs / DAY_MS) * DAY_MS;
  if (startMs !== lastDay.startMs) {
    lastDay = { startMs, text: new Date(startMs).toISOString().slice(0, -'00:00:00.000Z'.length) };
  }
  const seconds = Math.floor((timeMs - startMs) / 1000);
  const hours = Math.floor(seconds / 3600);
  const minutes = Math.floor(seconds / 60) % 60;
  const time = `${TWO_DIGITS[hours]}:${TWO_DIGITS[minutes]}:${TWO_DIGITS[seconds % 60]}`;
  return `${lastDay.text}${time}.000Z`;
}

/** Undefined unless `text` is a date as HTTP writes it. */
export function parseHttpDate(text: string | undefined): number | undefined {
  if (text === undefined || !/^[A-Za-z]{3}.* \d\d:\d\d:\d\d /.test(text)) return undefined;
  const timeMs = Date.parse(/\d \d{4}$/.test(text) ? `${text} GMT` : text);
  return Number.isNaN(timeMs) ? undefined : timeMs;
}

/** Undefined unless `text` is an ISO 8601 time with a zone. */
export function parseIsoDate(text: string): number | undefined {
  if (!/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/.test(text)) return undefined;
  const timeMs = Date.parse(text);
  if (Number.isNaN(timeMs)) return undefined;
  // The parser would take February 30 for a day in March.
  const day = text.slice(0, 'YYYY-MM-DD'.length);
  return new Date(day).toISOString().startsWith(day) ? timeMs : undefined;
}
