import { isVersionId } from '../../model/namespace.js';
import { invalidArgument, S3Error } from '../errors.js';
import { isForwardedSecurely } from './client-address.js';
import { parsePairs, uriDecode, uriEncodePath } from './encoding.js';

export type Headers = ReadonlyMap<string, string>;

/** The head of a request. */
export interface S3Request {
  readonly method: string;
  /** As it was sent: neither decoded nor normalized. */
  readonly rawPath: string;
  /** Whether the host name, and not the path, names the bucket. */
  readonly isVirtualHost: boolean;
  readonly bucket: string | undefined;
  /** Empty in a request to a bucket or to the service. */
  readonly key: string;
  /** Decoded, in order, with repeats. */
  readonly pairs: readonly (readonly [name: string, value: string])[];
  /** The first value of each parameter. */
  readonly query: ReadonlyMap<string, string>;
  /** By lower-case name; repeats are joined by commas. */
  readonly headers: Headers;
}

export const MAX_KEY_BYTES = 1024;
const NO_QUERY: S3Request['query'] = new Map();

/** `domains` are in lower case, longest first. */
export function parseRequest(
  message: { method?: string | undefined; url?: string | undefined; rawHeaders: readonly string[] },
  domains: readonly string[],
): S3Request {
  const { method = '', url = '' } = message;
  const target = url.startsWith('/') ? url : url.replace(/^https?:\/\/[^/?]*\/?/i, '/');
  if (!target.startsWith('/')) throw new S3Error('InvalidURI', 'The path must begin with a slash.');
  const mark = target.indexOf('?');
  const rawPath = mark < 0 ? target : target.slice(0, mark);
  const pairs = mark < 0 ? [] : parsePairs(target.slice(mark + 1));
  const query = mark < 0 ? NO_QUERY : firstValuesOf(pairs);

  const headers = collectHeaders(message.rawHeaders);
  let bucket = bucketOfHost(headers.get('host') ?? '', domains);
  const isVirtualHost = bucket !== undefined;
  let key = uriDecode(rawPath.slice(1));
  if (!isVirtualHost && key !== '') [bucket, key] = splitBucket(key);
  return { method, rawPath, isVirtualHost, bucket, key, pairs, query, headers };
}

/** Splits `bucket/key` at the first slash. */
export function splitBucket(path: string): [bucket: string, key: string] {
  const slash = path.indexOf('/');
  return slash < 0 ? [path, ''] : [path.slice(0, slash), path.slice(slash + 1)];
}

function firstValuesOf(pairs: S3Request['pairs']): S3Request['query'] {
  const query = new Map<string, string>();
  for (const [name, value] of pairs) if (!query.has(name)) query.set(name, value);
  return query;
}

function collectHeaders(raw: readonly string[]): Headers {
  const headers = new Map<string, string>();
  for (let index = 0; index < raw.length; index += 2) {
    const name = (raw[index] ?? '').toLowerCase();
    const value = raw[index + 1] ?? '';
    const earlier = headers.get(name);
    headers.set(name, earlier === undefined ? value : `${earlier},${value}`);
  }
  return headers;
}

function bucketOfHost(host: string, domains: readonly string[]): string | undefined {
  const colon = host.lastIndexOf(':');
  const name = (colon < 0 ? host : host.slice(0, colon)).toLowerCase();
  for (const domain of domains) {
    if (name === domain) return undefined;
    if (name.endsWith(domain) && name.at(-domain.length - 1) === '.') {
      return name.slice(0, -domain.length - 1);
    }
  }
  return undefined;
}

/**
 * Whether the host may be a name of the endpoint itself, such as `minio.localhost` (S3-1a). A
 * request that could only be about the host's bucket is not, so that one can still be created.
 */
export function mayNameEndpoint({
  isVirtualHost,
  headers,
  bucket,
  key,
  method,
}: S3Request): boolean {
  if (!isVirtualHost || (key === '' && /^(PUT|HEAD|DELETE)$/.test(method))) return false;
  const [, name] =
    /^((?:minio|s3)(?:\..*)?)\.localhost(?::\d+)?$/.exec(
      headers.get('host')?.toLowerCase() ?? '',
    ) ?? [];
  return name === bucket;
}

export function isBucketName(name: string): boolean {
  return (
    /^[a-z0-9][a-z0-9.-]{1,61}[a-z0-9]$/.test(name) &&
    !/\.\.|\.-|-\./.test(name) &&
    !/^\d+(\.\d+){3}$/.test(name)
  );
}

export function checkKey(key: string): void {
  if (Buffer.byteLength(key) <= MAX_KEY_BYTES) return;
  throw new S3Error('KeyTooLongError', `A key has at most ${MAX_KEY_BYTES} bytes.`, {
    fields: { Size: Buffer.byteLength(key), MaxSizeAllowed: MAX_KEY_BYTES },
  });
}

/** A parameter or a header that is an integer from 0, if present. */
export function countOf(values: ReadonlyMap<string, string>, name: string): number | undefined {
  const text = values.get(name);
  if (text === undefined) return undefined;
  if (!/^\d{1,15}$/.test(text)) throw invalidArgument(name, `${name} must be an integer from 0.`);
  return Number(text);
}

export const MAX_PART_NUMBER = 10_000;

export function partNumberOf({ query }: S3Request): number | undefined {
  const number = countOf(query, 'partNumber');
  if (number === undefined || (number >= 1 && number <= MAX_PART_NUMBER)) return number;
  throw invalidArgument('partNumber', `partNumber must be from 1 to ${MAX_PART_NUMBER}.`);
}

export function versionIdOf(query: ReadonlyMap<string, string>): string | undefined {
  const versionId = query.get('versionId');
  if (versionId === undefined || isVersionId(versionId)) return versionId;
  throw invalidVersionId('versionId');
}

export function invalidVersionId(name: string): S3Error {
  return invalidArgument(name, 'No version can have this id. Take it from a listing of versions.');
}

/**
 * The URL of an object in the request's bucket, addressed as the request is. Any sender may name
 * the scheme, which only its own response shows.
 */
export function objectUrl(request: S3Request, key: string, isSecure: boolean): string {
  const scheme = (isForwardedSecurely(request.headers) ?? isSecure) ? 'https' : 'http';
  const origin = `${scheme}://${request.headers.get('host') ?? ''}`;
  return `${origin}/${request.isVirtualHost ? '' : `${request.bucket}/`}${uriEncodePath(key)}`;
}
