import { StoreError } from './errors.js';

/**
 * A node has one address, `host:port`, and listens on that port and the next five. With the
 * default port, the datanode's ports are Ozone's usual ones.
 */
export const PORT_OFFSETS = {
  /** Calls to the OM, the SCM and the node itself. */
  control: 0,
  dataStream: 1,
  omRaft: 2,
  scmRaft: 3,
  datanodeRaft: 4,
  /** Block reads and container copies. */
  datanodeRead: 5,
} as const;

export type PortName = keyof typeof PORT_OFFSETS;

export const PORTS_PER_NODE = 6;
export const DEFAULT_PORT = 9854;

export interface HostAndPort {
  /** A name or an IP address, without brackets. */
  readonly host: string;
  readonly port: number;
}

/** Parses `host`, `host:port` or `[ipv6]:port`. */
export function parseAddress(text: string): HostAndPort {
  const match = /^(?:\[([0-9a-fA-F:.]+)\]|([A-Za-z0-9_.-]+))(?::(\d{1,5}))?$/.exec(text);
  const host = match?.[1] ?? match?.[2];
  const port = Number(match?.[3] ?? DEFAULT_PORT);
  if (host === undefined || port < 1 || port > 65_535) {
    throw new StoreError(
      'InvalidArgument',
      `${JSON.stringify(text)} is not an address: write HOST:PORT, such as localhost:9854`,
    );
  }
  return { host, port };
}

export function formatAddress({ host, port }: HostAndPort): string {
  return host.includes(':') ? `[${host}]:${port}` : `${host}:${port}`;
}

/** The address of one of a node's ports. */
export function addressOf(nodeAddress: string, name: PortName): string {
  const { host, port } = parseAddress(nodeAddress);
  return formatAddress({ host, port: port + PORT_OFFSETS[name] });
}

/** The inverse of `addressOf`. */
export function nodeAddressOf(address: string, name: PortName): string {
  const { host, port } = parseAddress(address);
  return formatAddress({ host, port: port - PORT_OFFSETS[name] });
}

export function isLoopback(host: string): boolean {
  return (
    host === 'localhost' ||
    host === '::1' ||
    /^127(\.(25[0-5]|(2[0-4]|1\d|[1-9])?\d)){3}$/.test(host)
  );
}
