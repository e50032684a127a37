/** Who has sent a request. Only a proxy that the operator trusts may say so. */
import { isIP } from 'node:net';
import { StoreError } from '../../model/errors.js';
import { type IpRange, isInRange, parseRange } from '../../model/ip-ranges.js';
import type { Headers } from './request.js';

export interface Client {
  readonly address: string | undefined;
  readonly isSecure: boolean;
}

interface Received {
  readonly message: { readonly socket: { readonly remoteAddress?: string | undefined } };
  readonly isSecure: boolean;
}

export function parseProxies(texts: readonly string[] = []): IpRange[] {
  return texts.map((text) => {
    const range = parseRange(text);
    if (range !== undefined) return range;
    const what = `the trusted proxy ${JSON.stringify(text)} is no IP address or network`;
    throw new StoreError('InvalidConfiguration', `${what}: write one such as 10.0.0.0/8`);
  });
}

/** Without a port, brackets or the prefix of IPv4 in IPv6. */
export function bare(text: string): string {
  const [, inBrackets, beforePort] = /^\[(.*)\](?::\d+)?$|^([\d.]+):\d+$/.exec(text.trim()) ?? [];
  return (inBrackets ?? beforePort ?? text.trim()).replace(/^::ffff:(?=\d+\.)/i, '');
}

/** What the nearest proxy says of the scheme. Undefined if none has said anything. */
export function isForwardedSecurely(headers: Headers): boolean | undefined {
  const scheme = headers.get('x-forwarded-proto')?.split(',').at(-1);
  return scheme === undefined ? undefined : scheme.trim().toLowerCase() === 'https';
}

/** Each proxy appends its own peer, so the client is the last address that is not a proxy's. */
export function clientOf(
  exchange: Received,
  headers: Headers,
  proxies: readonly IpRange[],
): Client {
  const isProxy = (one: string): boolean => proxies.some((range) => isInRange(range, one));
  let address = bare(exchange.message.socket.remoteAddress ?? '');
  const isSecure =
    (isProxy(address) ? isForwardedSecurely(headers) : undefined) ?? exchange.isSecure;
  const hops = headers.get('x-forwarded-for')?.split(',') ?? [];
  while (hops.length > 0 && isProxy(address)) address = bare(hops.pop() ?? '');
  return { address: isIP(address) === 0 ? undefined : address, isSecure };
}
