/**
 * Spellings that Amazon or MinIO take, and that can mean only one thing (S3-66a). They are removed
 * before a request is routed, so that its operation and the policies see the same.
 */
import { invalidArgument } from './errors.js';
import { isHeaderValue, toHeaderBytes } from './http/encoding.js';
import type { Headers, S3Request } from './http/request.js';

const OPTIONAL_HEADERS = ['x-amz-acl', 'x-amz-storage-class'];
/** Only of reads: a change with an empty `versionId` would hit a version that was not meant. */
const OPTIONAL_PARAMETERS = ['versionId', 'encoding-type', 'part-number-marker', 'max-parts'];

export function withoutEmptyHeaders(headers: Headers): Headers {
  if (!OPTIONAL_HEADERS.some((name) => headers.get(name) === '')) return headers;
  return new Map(
    [...headers].filter(([name, value]) => value !== '' || !OPTIONAL_HEADERS.includes(name)),
  );
}

/** A parameter with two values stays, and is refused later. */
function withoutParameter(request: S3Request, name: string): S3Request {
  const { pairs, query } = request;
  if (pairs.some(([one, value]) => one === name && value !== query.get(name))) return request;
  const isOther = ([one]: readonly [string, string]): boolean => one !== name;
  return { ...request, pairs: pairs.filter(isOther), query: new Map([...query].filter(isOther)) };
}

function withTypeOfQuery(request: S3Request): S3Request {
  const [name, text = ''] = request.pairs.find(([one]) => /^content-type$/i.test(one)) ?? [];
  // A signature of version 2 covers the header, and not this parameter.
  if (name === undefined || request.headers.get('authorization')?.startsWith('AWS '))
    return request;
  const type = toHeaderBytes(text);
  if (!isHeaderValue(type)) throw invalidArgument(name, 'No header can have this value.');
  const headers = new Map([['content-type', type], ...request.headers]);
  return { ...withoutParameter(request, name), headers };
}

export function plainRequest(given: S3Request): S3Request {
  const { method, query } = given;
  const headers = withoutEmptyHeaders(given.headers);
  const request = headers === given.headers ? given : { ...given, headers };
  if (query.size === 0) return request;
  if (method === 'PUT') return withTypeOfQuery(request);
  if (method !== 'GET' && method !== 'HEAD') return request;
  return OPTIONAL_PARAMETERS.filter((name) => query.get(name) === '').reduce(
    withoutParameter,
    request,
  );
}
