import { parseTarget, type Target } from '../grpc/target.js';

/**
 * Splits `host:port`, which Ratis also accepts as `/host:port` and `scheme://host:port/path` (spec:
 * wire-netty A6). Throws InvalidArgumentError.
 */
export function parseAddress(address: string): Target {
  const authority = /^[a-z][a-z\d+.-]*:\/\/([^/]+:\d+)(?:\/|$)/i.exec(address)?.[1];
  return parseTarget(authority ?? address.replace(/^\//, ''));
}
