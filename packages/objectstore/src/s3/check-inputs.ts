/** A request does what it says, or is refused: what its operation does not declare ends here. */
import { isEmptyChecksum, isPresigned, isUrlParameter } from './auth/index.js';
import { invalidArgument, notImplemented, S3Error } from './errors.js';
import type { Headers, S3Request } from './http/request.js';
import { INPUTS, type Inputs, type OperationName } from './inputs.js';
import { checkMinioHeader, checkMinioParameter } from './minio-extensions.js';
import { refuseUnsupported } from './unsupported.js';

/** The headers outside `x-amz-` that make a request conditional or partial, or another request. */
const STANDARD_HEADERS = new Set([
  'if-match',
  'if-none-match',
  'if-modified-since',
  'if-unmodified-since',
  'if-range',
  'range',
  'content-range',
  'x-http-method-override',
]);
const MAY_BE_MINIOS = /^x-(minio-|amz-meta-snowball-)/;
const FAMILIES = ['x-amz-meta-', 'x-amz-checksum-'];
/** For these, empty is a value: no text, no tags, no token, and in a read no match. */
const MAY_BE_EMPTY = /^(x-amz-(meta-.*|tagging|security-token|user-agent)$|(?!x-amz-))/;

const ALL = Object.values(INPUTS);
const KNOWN_HEADERS = new Set(ALL.flatMap(({ headers }) => [...headers]));
const spellingOf = (name: string): string => name.toLowerCase().replace(/[-_]/g, '');
const KNOWN_SPELLINGS = new Set(
  [...ALL.flatMap(({ parameters }) => [...parameters]), 'list-type', 'uploadId'].map(spellingOf),
);
const LISTINGS: readonly OperationName[] = [
  'ListObjects',
  'ListObjectsV2',
  'ListObjectVersions',
  'ListMultipartUploads',
];

/** Amazon documents that it ignores `x-` parameters. `_` is how scripts get past caches. */
const WITHOUT_MEANING = /^(x-(?!amz-)|_$)/i;
/** A listing without a bound is the same as one whose bound is empty. */
const BOUND = /^(prefix|delimiter|marker|start-after|.*-marker|continuation-token)$/;
/** At Amazon or at other stores, these ask for events, a search or another service. */
const NO_LISTING = /^(x-amz-.*|events|ping|suffix|query|search|action|versions|uploads)$/i;
/** What a read of an object must not take for a way to get past caches. */
const MISSPELT_FOR_READS = /^(version[-_]?id$|part[-_]?number$|upload[-_]?id$|response-|x-amz-)/i;

export function hasMeaning(header: string): boolean {
  return (
    header.startsWith('x-amz-') || header.startsWith('x-minio-') || STANDARD_HEADERS.has(header)
  );
}

export function checkInputs(name: OperationName, request: S3Request, subresource?: string): void {
  const isRead = request.method === 'GET' || request.method === 'HEAD';
  checkParameters(name, request, subresource);
  checkHeaders(name, INPUTS[name], request.headers, isRead, request);
}

function checkParameters(
  operation: OperationName,
  { pairs, query }: S3Request,
  subresource: string | undefined,
): void {
  const { parameters } = INPUTS[operation];
  for (const [name, value] of pairs) {
    const isDeclared =
      name === subresource || parameters.has(name) || (isPresigned(query) && isUrlParameter(name));
    if (isDeclared) {
      if (query.get(name) === value || name === 'events') continue;
      throw invalidArgument(name, `The parameter ${name} has two values. Give it once.`);
    }
    checkMinioParameter(name);
    if (isWithoutEffect(operation, name, value)) continue;
    if (KNOWN_SPELLINGS.has(spellingOf(name))) {
      throw invalidArgument(name, `${operation} does not take the parameter ${name}.`);
    }
    throw notImplemented(`the parameter ${name} in ${operation}`);
  }
}

/**
 * Web pages and proxies add parameters of their own to objects and listings, and Amazon ignores
 * them. But an unknown one without a value may be a subresource that is newer than this code.
 */
function isWithoutEffect(operation: OperationName, name: string, value: string): boolean {
  if (WITHOUT_MEANING.test(name)) return true;
  if (operation === 'GetObject' || operation === 'HeadObject')
    return !MISSPELT_FOR_READS.test(name);
  if (!LISTINGS.includes(operation)) return false;
  if (value === '') return BOUND.test(name);
  return !KNOWN_SPELLINGS.has(spellingOf(name)) && !NO_LISTING.test(name);
}

/**
 * An `x-amz-` or `x-minio-` header that is unknown may be newer than this code. Only a read ignores
 * it, because a read cannot do harm.
 */
export function checkHeaders(
  operation: string,
  inputs: Inputs,
  headers: Headers,
  isRead: boolean,
  request?: S3Request,
): void {
  for (const [name, value] of headers) {
    if (name === 'transfer-encoding' && value.toLowerCase() !== 'chunked') {
      throw notImplemented('a Transfer-Encoding other than chunked');
    }
    if (!hasMeaning(name)) continue;
    refuseUnsupported(name, value);
    if (MAY_BE_MINIOS.test(name) && checkMinioHeader(name, value, request)) continue;
    const family = FAMILIES.find((prefix) => name.startsWith(prefix));
    if (inputs.headers.has(name) || (family !== undefined && inputs.headers.has(`${family}*`))) {
      if (value !== '' || MAY_BE_EMPTY.test(name)) continue;
      throw invalidArgument(name, `${name} is empty. Give it a value, or leave it out.`);
    }
    if (!inputs.hasBody && isEmptyChecksum(name, value)) continue;
    if (isRead && !KNOWN_HEADERS.has(name) && !STANDARD_HEADERS.has(name)) continue;
    if (name.endsWith('range')) {
      const message = `${operation} does not take ${name}: it acts on the whole object.`;
      throw new S3Error('InvalidRequest', message);
    }
    throw notImplemented(`the header ${name} in ${operation}`);
  }
}
