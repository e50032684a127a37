/** Chooses the proxy for a URL from the usual variables, by the rules of Go and so of MinIO. */
import { isIP } from 'node:net';
import { isLoopback } from '../../model/address.js';
import { isInRange, parseRange } from '../../model/ip-ranges.js';

export type Variables = Readonly<Record<string, string | undefined>>;

/** Without the brackets that a URL puts around an IPv6 address. */
export const hostOf = (url: URL): string => url.hostname.replace(/^\[|\]$/g, '');

export const portOf = (url: URL): number =>
  Number(url.port || (url.protocol === 'https:' ? 443 : 80));

/**
 * Whether one entry of `NO_PROXY` covers the URL. `example.com` covers that host and those below
 * it, and `.example.com` or `*.example.com` only those below it. A name or an address may have a
 * port. A network such as `10.0.0.0/8` covers only URLs with an address.
 */
function isExempt(url: URL, entry: string): boolean {
  if (entry === '*') return true;
  const host = hostOf(url);
  const [, name = entry, port] =
    /^\[(.+)\](?::(\d+))?$/.exec(entry) ?? /^([^:]+):(\d+)$/.exec(entry) ?? [];
  if (port !== undefined && Number(port) !== portOf(url)) return false;
  const range = parseRange(name);
  if (isIP(host) !== 0) return range !== undefined && isInRange(range, host);
  const domain = name.replace(/^\*\./, '.');
  return domain.startsWith('.') ? host.endsWith(domain) : `.${host}`.endsWith(`.${domain}`);
}

/** Undefined for a direct connection. Throws if the variable names no HTTP or HTTPS proxy. */
export function proxyFor(url: URL, variables: Variables): URL | undefined {
  const read = (name: string): string =>
    (variables[name] || variables[name.toLowerCase()] || '').trim();
  const name = url.protocol === 'https:' ? 'HTTPS_PROXY' : 'HTTP_PROXY';
  const text = read(name);
  if (text === '' || isLoopback(hostOf(url))) return undefined;
  const exempt =
    read('NO_PROXY')
      .toLowerCase()
      .match(/[^\s,]+/g) ?? [];
  if (exempt.some((entry) => isExempt(url, entry))) return undefined;
  const whole = text.includes('://') ? text : `http://${text}`;
  if (/^https?:/i.test(whole) && URL.canParse(whole)) return new URL(whole);
  // The message leaves out the value, which may have a password.
  throw new Error(`${name} names no HTTP or HTTPS proxy. Write it as http://HOST:PORT`);
}
