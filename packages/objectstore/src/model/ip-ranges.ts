import { BlockList, isIP } from 'node:net';

export interface IpRange {
  readonly list: BlockList;
  /** The length of its prefix. */
  readonly bits: number;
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
  return { list, bits };
}

export function isInRange({ list }: IpRange, address: string): boolean {
  const version = isIP(address);
  return version !== 0 && list.check(address, version === 4 ? 'ipv4' : 'ipv6');
}
