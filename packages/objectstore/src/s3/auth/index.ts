import { invalidArgument, notImplemented } from '../errors.js';
import { isHeaderName, isHeaderValue, toHeaderBytes } from '../http/encoding.js';
import type { Headers, S3Request } from '../http/request.js';
import type { Claim } from './claim.js';
import { headerClaimV2, queryClaimV2 } from './sigv2.js';
import { ALGORITHM, headerClaimV4, queryClaimV4 } from './sigv4.js';

/** The checksums of no bytes. The SDK for JavaScript puts one into every presigned upload. */
const EMPTY_CHECKSUMS = new Set([
  'AAAAAA==',
  'AAAAAAAAAAA=',
  '2jmj7l5rSw0yVb/vlWAYkK/YBwk=',
  '47DEQpj8HBSa+/TImW+5JCeuQeRkm5NMpJWZG3hSuFU=',
]);

/** Reads the credentials of a request, without checking them. Undefined if it has none. */
export function readClaim(request: S3Request): Claim | undefined {
  const { query } = request;
  const authorization = request.headers.get('authorization') ?? '';
  const isV4Url =
    query.has('X-Amz-Algorithm') || query.has('X-Amz-Credential') || query.has('X-Amz-Signature');
  const isV2Url = query.has('AWSAccessKeyId');
  if (Number(isV4Url) + Number(isV2Url) + Number(authorization !== '') > 1) {
    throw invalidArgument('Authorization', 'Sign either the URL or the headers, and only once.');
  }
  if (isV4Url) return queryClaimV4(request, withQueryHeaders(request, /^x-amz-/));
  if (isV2Url) {
    return queryClaimV2(request, withQueryHeaders(request, /^x-amz-|^content-(type|md5)$/));
  }
  if (authorization === '') return undefined;
  if (authorization.startsWith(`${ALGORITHM} `)) return headerClaimV4(request, authorization);
  if (authorization.startsWith('AWS ')) return headerClaimV2(request, authorization);
  if (authorization.startsWith('AWS4-ECDSA')) throw notImplemented('Signature Version 4A');
  throw invalidArgument('Authorization', `Unsupported authorization type. Use ${ALGORITHM}.`);
}

function withQueryHeaders({ headers, query }: S3Request, names: RegExp): Headers {
  const merged = new Map(headers);
  for (const [parameter, text] of query) {
    const name = parameter.toLowerCase();
    if (!names.test(name)) continue;
    if (name.startsWith('x-amz-checksum-') && EMPTY_CHECKSUMS.has(text)) continue;
    const value = toHeaderBytes(text);
    if (!isHeaderName(name) || !isHeaderValue(value)) {
      throw invalidArgument(name, 'This parameter has characters that a header cannot have.');
    }
    merged.set(name, value);
  }
  return merged;
}
