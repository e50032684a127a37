/** The URL of a target, and the addresses to which a store does not connect. */
import { BlockList, isIP } from 'node:net';
import { resolve } from 'kontiki/internal';
import { isLoopback } from '../../model/address.js';
import { type StoreError, withNextStep } from '../../model/errors.js';
import type { SiteAccess } from '../../rpc/api/site-api.js';

export interface BucketLocation {
  readonly kind: 'bucket';
  /** The same for every spelling of the location. */
  readonly url: string;
  readonly origin: URL;
  readonly bucket: string;
  /** Empty, or with a slash at its end. */
  readonly prefix: string;
}

export type Location = BucketLocation | { readonly kind: 'folder'; readonly url: string };

const FORM = 'Write https://HOST/BUCKET/PREFIX, or the absolute path of a folder';
const bad = (problem: string, next = FORM): StoreError =>
  withNextStep('InvalidArgument', problem, next);

/** The link-local ranges, and the other addresses at which clouds serve a machine's credentials. */
const FORBIDDEN = new BlockList();
FORBIDDEN.addSubnet('169.254.0.0', 16);
FORBIDDEN.addSubnet('fe80::', 10, 'ipv6');
FORBIDDEN.addAddress('fd00:ec2::254', 'ipv6');
FORBIDDEN.addAddress('100.100.100.200');

export function refuseAddress(address: string): void {
  const [plain = ''] = address.split('%');
  const family = isIP(plain);
  if (family === 0 || !FORBIDDEN.check(plain, family === 6 ? 'ipv6' : 'ipv4')) return;
  throw bad(`the target has the link-local address ${address}`, 'Name an S3 service');
}

const hostOf = (origin: URL): string => origin.hostname.replace(/^\[|\]$/g, '');
export const isUrl = (text: string): boolean => /^[a-z][a-z0-9+.-]*:\/\//i.test(text);

export function locationOf({ url, allowHttp }: Pick<SiteAccess, 'url' | 'allowHttp'>): Location {
  if (!isUrl(url)) {
    if (/^([a-z]:)?[/\\]/i.test(url)) return { kind: 'folder', url: resolve(url) };
    throw bad('the target is neither a URL nor an absolute path');
  }
  const parsed = URL.canParse(url) ? new URL(url) : undefined;
  if (parsed?.protocol !== 'https:' && parsed?.protocol !== 'http:') {
    throw bad('the URL of the target does not begin with https:// and a host');
  }
  // The message must not repeat the URL, which would put a password into logs.
  if (parsed.username || parsed.password || parsed.search || parsed.hash) {
    const next = 'Remove it, and give the access key with --credentials-file';
    throw bad('the URL of the target has a user, a query or a fragment', next);
  }
  refuseAddress(hostOf(parsed));
  if (parsed.protocol === 'http:' && !allowHttp && !isLoopback(hostOf(parsed))) {
    const next = 'Use https://, or add --allow-http if you trust the network';
    throw bad(`${parsed.origin} would get requests without TLS`, next);
  }
  const [bucket, ...folders] = parsed.pathname.split('/').filter(Boolean);
  if (bucket === undefined) throw bad(`${parsed.origin} names no bucket`);
  if (![bucket, ...folders].every((name) => /^[\w.-]{1,128}$/.test(name)) || url.length > 512) {
    const next = 'Use letters, digits, ".", "_" and "-" between the slashes, 512 at most in all';
    throw bad(`the path of ${parsed.origin} is not usable`, next);
  }
  return {
    kind: 'bucket',
    url: [parsed.origin, bucket, ...folders].join('/'),
    origin: new URL(parsed.origin),
    bucket,
    prefix: folders.map((name) => `${name}/`).join(''),
  };
}
