import { InvalidArgumentError } from '../../common/errors.js';

export interface Target {
  readonly host: string;
  readonly port: number;
}

/** gRPC's prefixes for a name to resolve: `dns:///`, and `dns:` before a host and a port. */
const DNS_PREFIX = /^dns:(?:\/\/[^/]*\/|(?=.+:\d+$))/;

/** Splits `host:port` or `[IPv6]:port`, optionally after `dns:///`. Throws InvalidArgumentError. */
export function parseTarget(target: string): Target {
  const text = target.replace(DNS_PREFIX, '');
  const match = /^(?:\[([0-9a-fA-F:.]+(?:%[\w.-]+)?)\]|([^:[\]/\s]+)):(\d{1,5})$/.exec(text);
  const host = match?.[1] ?? match?.[2];
  const port = Number(match?.[3]);
  if (host === undefined || !(port > 0 && port < 65_536)) {
    throw new InvalidArgumentError(
      `not an address of the form host:port: ${JSON.stringify(target)}`,
    );
  }
  return { host, port };
}
