/** The rules of RFC 9113, section 8, for the fields of a message. A breach resets its stream. */
import type { Headers } from './hpack.js';

const REQUEST_PSEUDO_HEADERS = new Set([':method', ':scheme', ':authority', ':path']);
const CONNECTION_HEADERS = new Set([
  'connection',
  'keep-alive',
  'proxy-connection',
  'transfer-encoding',
  'upgrade',
]);
const OUTER_SPACE = /^[ \t]|[ \t]$/;

function isAllowedInRequest(name: string, value: string): boolean {
  if (name === 'te') return value.toLowerCase() === 'trailers';
  return !CONNECTION_HEADERS.has(name) && !OUTER_SPACE.test(value);
}

/** Whether the headers that open a stream are a request (8.2, 8.3.1, 8.5). */
export function isValidRequest(headers: Headers): boolean {
  for (const name in headers) {
    if (name.startsWith(':') && !REQUEST_PSEUDO_HEADERS.has(name)) return false;
    if (!isAllowedInRequest(name, headers[name] ?? '')) return false;
  }
  const { ':method': method, ':scheme': scheme, ':path': path } = headers;
  if (Number.isNaN(contentLengthOf(headers))) return false;
  if (method !== 'CONNECT') return Boolean(method && scheme && path);
  return scheme === undefined && path === undefined && Boolean(headers[':authority']);
}

/** Whether these headers may end a request (8.1). */
export function areValidTrailers(headers: Headers): boolean {
  return Object.entries(headers).every(
    ([name, value = '']) => !name.startsWith(':') && isAllowedInRequest(name, value),
  );
}

/** Whether the headers or trailers of a response have only the pseudo-header that fits (8.3.2). */
export function isValidResponse(headers: Headers, isFirst: boolean): boolean {
  for (const name in headers) {
    if (name.startsWith(':') && !(isFirst && name === ':status')) return false;
  }
  return true;
}

/** The announced length of the content; undefined without one, NaN if it is no length. */
export function contentLengthOf(headers: Headers): number | undefined {
  const text = headers['content-length'];
  if (text === undefined) return undefined;
  return /^\d{1,15}$/.test(text) ? Number(text) : Number.NaN;
}
