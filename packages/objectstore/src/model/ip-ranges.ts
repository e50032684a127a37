import { BlockList, isIP } from 'node:net';

export interface IpRange {
  readonly list: BlockList;
  /** The length of its prefix. */
  readonly bits: number;
  /** Of its addresses. IPv4 that is written as IPv6, such as `::ffff:10.0.0.0/104`, counts as 4. */
  readonly version: number;
}

const MAPPED = new BlockList();
MAPPED.addSubnet('::ffff:0:0', 96, 'ipv6');

function versionOf(address: string): number {
  const version = isIP(address);
  return version === 6 && MAPPED.check(address, 'ipv6') ? 4 : version;
}

/** An address, or a network as in `10.0.0.0/8`. Undefined for any other text. */
export function parseRange(text: string): IpRange | undefined {
  const [, address = '', prefix] = /^([\da-f:.]+)(?:\/(\d{1,3}))?$/i.exec(text) ?? [];
  const version = isIP(address);
  const most = version === 4 ? 32 : 128;
  const bits = Number(prefix ?? most);
  if (version === 0 || bits > most) return undefined;
  const list = new BlockList();
  list.addSubnet(address, bits, version === 4 ? 'ipv4' : 'ipv6');
  return { list, bits, version: version === 6 && bits >= 96 ? versionOf(address) : version };
}

/** No network of IPv6 has an IPv4 client, not even `::/0`. */
export function isInRange({ list, version }: IpRange, address: string): boolean {
  if (versionOf(address) !== version) return false;
  return list.check(address, isIP(address) === 4 ? 'ipv4' : 'ipv6');
}
