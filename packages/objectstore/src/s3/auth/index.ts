import { isHeaderName } from '../../model/header-names.js';
import { invalidArgument, notImplemented } from '../errors.js';
import { isHeaderValue, toHeaderBytes } from '../http/encoding.js';
import type { S3Request } from '../http/request.js';
import type { RequestCredentials } from './credentials.js';
import { headerCredentialsV2, queryCredentialsV2 } from './sigv2.js';
import { ALGORITHM, headerCredentialsV4, queryCredentialsV4 } from './sigv4.js';

/** The checksums of no bytes. The SDK for JavaScript puts one into every presigned upload. */
const EMPTY_CHECKSUMS = new Set([
  'AAAAAA==',
  'AAAAAAAAAAA=',
  '2jmj7l5rSw0yVb/vlWAYkK/YBwk=',
  '47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU=',
  'z4PhNX7vuL3xVChQ1m2AB9Yg5AULVxXcg/SpIdNs6c5H0NE8XYXysP+DGNKHfuwvY7kxvUdBeoGlODJ6+SfaPg==',
  '1B2M2Y8AsgTpgAmY7PhCfg==',
  '70bbN1HY6Zk=',
  'LQaABTjTlMI=',
  'maoG0wFHmNhgAcMkRo1Jfw==',
]);

/** The parameters of a presigned URL that stand for headers. */
const URL_HEADER =
  /^(x-amz-|content-(type|md5|disposition|encoding|language)$|(cache-control|if-(none-)?match)$)/i;

export function isEmptyChecksum(header: string, value: string): boolean {
  return header.startsWith('x-amz-checksum-') && EMPTY_CHECKSUMS.has(value);
}

export function isPresigned(query: S3Request['query']): boolean {
  return query.has('X-Amz-Signature') || query.has('AWSAccessKeyId');
}

/** Whether a presigned URL uses this parameter for its signature, or in place of a header. */
export function isUrlParameter(name: string): boolean {
  return URL_HEADER.test(name) || /^(AWSAccessKeyId|Signature|Expires)$/.test(name);
}

/** Reads the credentials of a request, without checking them. Undefined if it has none. */
export function readCredentials(
  request: S3Request,
  stsHash?: string,
): RequestCredentials | undefined {
  const { query } = request;
  const authorization = request.headers.get('authorization') ?? '';
  const isV4Url =
    query.has('X-Amz-Algorithm') || query.has('X-Amz-Credential') || query.has('X-Amz-Signature');
  const isV2Url = query.has('AWSAccessKeyId');
  if (Number(isV4Url) + Number(isV2Url) + Number(authorization !== '') > 1) {
    throw invalidArgument('Authorization', 'Sign either the URL or the headers, and only once.');
  }
  if (stsHash !== undefined && (isV4Url || isV2Url || authorization.startsWith('AWS '))) {
    throw notImplemented('requests to STS without Signature Version 4 in their headers');
  }
  if (isV4Url) {
    const headers = withQueryHeaders(request);
    // Version 4 fixes the type only as a signed header, so the uploader's own type wins.
    const type = request.headers.get('content-type');
    return queryCredentialsV4(
      request,
      type === undefined ? headers : headers.set('content-type', type),
    );
  }
  if (isV2Url) return queryCredentialsV2(request, withQueryHeaders(request));
  if (authorization === '') return undefined;
  if (authorization.startsWith(`${ALGORITHM} `))
    return headerCredentialsV4(request, authorization, stsHash);
  if (authorization.startsWith('AWS ')) return headerCredentialsV2(request, authorization);
  if (authorization.startsWith('AWS4-ECDSA')) throw notImplemented('Signature Version 4A');
  throw invalidArgument('Authorization', `Unsupported authorization type. Use ${ALGORITHM}.`);
}

function withQueryHeaders({ headers, query }: S3Request): Map<string, string> {
  const merged = new Map(headers);
  for (const [parameter, text] of query) {
    const name = parameter.toLowerCase();
    if (!URL_HEADER.test(name) || isEmptyChecksum(name, text)) continue;
    const value = toHeaderBytes(text);
    if (!isHeaderName(name) || !isHeaderValue(value)) {
      throw invalidArgument(name, 'This parameter has characters that a header cannot have.');
    }
    merged.set(name, value);
  }
  return merged;
}
