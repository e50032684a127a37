/** What every request must pass, and what every reply carries. */
import type { IncomingMessage } from 'node:http';
import { isIP } from 'node:net';
import { ConsoleError } from '../errors.js';

const POLICY = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "media-src 'self'",
  "frame-src 'self'",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
  "require-trusted-types-for 'script'",
];

export const SECURITY_HEADERS: Readonly<Record<string, string>> = {
  'content-security-policy': POLICY.join('; '),
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  'cache-control': 'no-store',
};

/**
 * Returns the host name of the request. DNS rebinding needs a name that the attacker controls, so
 * IP addresses and `localhost` are safe.
 */
export function checkHost({ headers }: IncomingMessage, allowed: readonly string[]): string {
  const name = /^(\[[\da-f:.]+\]|[\w.-]+)(:\d{1,5})?$/.exec(headers.host?.toLowerCase() ?? '')?.[1];
  if (name !== undefined) {
    const isAddress = isIP(name.replace(/^\[|\]$/g, '')) !== 0;
    if (isAddress || name === 'localhost' || allowed.includes(name)) return name;
  }
  throw new ConsoleError(
    'Forbidden',
    'The console does not serve this host name. Use its IP address, or add the name to its ' +
      'allowed hosts.',
  );
}

/** Refuses what a page of another origin sends, even one on another port of this host. */
export function checkOrigin({ headers }: IncomingMessage): void {
  const { origin, host, 'sec-fetch-site': site = 'none' } = headers;
  const isOwn = origin === undefined || origin.replace(/^https?:\/\//, '') === host;
  if (isOwn && (site === 'same-origin' || site === 'none')) return;
  throw new ConsoleError(
    'Forbidden',
    'The request comes from another site. Open the console itself; a proxy must keep the Host ' +
      'header.',
  );
}

const UNSUPPORTED_IN_CHANGES = [
  'if-match',
  'if-none-match',
  'if-unmodified-since',
  'content-range',
  'content-encoding',
];

/** A change is refused if it asks for a condition or a part, which no route would honour. */
export function checkChange({ method, headers }: IncomingMessage): void {
  if (method === 'GET' || method === 'HEAD') return;
  const name = UNSUPPORTED_IN_CHANGES.find((one) => headers[one] !== undefined);
  if (name !== undefined) {
    throw new ConsoleError('BadRequest', `The console does not support ${name}. Leave it out.`);
  }
  if (method === 'DELETE' && (Number(headers['content-length']) || headers['transfer-encoding'])) {
    throw new ConsoleError('BadRequest', 'A DELETE has no body. Put its arguments in the query.');
  }
}
