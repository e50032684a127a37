import {
  DEFAULT_PORT,
  formatAddress,
  isLoopback,
  PORTS_PER_NODE,
  parseAddress,
} from '../../model/address.js';
import { notYetUsable, StoreError } from '../../model/errors.js';
import type { Platform } from '../platform.js';
import type { NodeOptions } from './options.js';

const MAX_PEERS = 7;

/** Where a node is, and how it finds its cluster. All addresses are in their canonical form. */
export interface Addresses {
  readonly address: string;
  readonly bindHost: string;
  /** Sorted. */
  readonly peers: readonly string[];
  readonly join: readonly string[];
}

const invalid = (message: string): StoreError => new StoreError('InvalidConfiguration', message);
const canonical = (text: string): string => formatAddress(parseAddress(text.trim()));

/** `stored` is the address of the previous start. */
export async function resolveAddresses(
  options: NodeOptions,
  stored: string | undefined,
  platform: Pick<Platform, 'isOwnHost'>,
): Promise<Addresses> {
  const peers = (options.peers ?? []).map(canonical).sort();
  const join = (options.join ?? []).map(canonical);
  checkPeers(peers, join);
  const address = await ownAddress(options, peers, stored, platform);
  const { host, port } = parseAddress(address);
  if (port + PORTS_PER_NODE > 65_536) throw invalid(`${address} leaves no room for six ports`);
  if (host === '0.0.0.0' || host === '::') {
    throw invalid(`others cannot reach ${address}: give --address a real host, and --bind ${host}`);
  }
  if (peers.length > 0 && !peers.includes(address)) {
    throw invalid(`this node's address ${address} is not among the peers: add it, spelled alike`);
  }
  const bindHost = options.bindHost ?? host;
  checkSecurity(options, bindHost);
  return { address, bindHost, peers, join };
}

function checkPeers(peers: readonly string[], join: readonly string[]): void {
  if (peers.length > 0 && join.length > 0) {
    throw invalid('--peers forms a new cluster and --join adds to one: give only one of them');
  }
  if (peers.length > MAX_PEERS) {
    throw invalid(`at most ${MAX_PEERS} peers form a cluster: add further nodes with --join`);
  }
  const parsed = peers.map(parseAddress);
  for (const [index, one] of parsed.entries()) {
    const overlapping = parsed
      .slice(index + 1)
      .find(({ host, port }) => host === one.host && Math.abs(port - one.port) < PORTS_PER_NODE);
    if (overlapping === undefined) continue;
    throw invalid(
      `the peers ${formatAddress(one)} and ${formatAddress(overlapping)} overlap: a node uses ` +
        `${PORTS_PER_NODE} consecutive ports, so space them by 10`,
    );
  }
}

function checkSecurity({ tls, insecure }: NodeOptions, bindHost: string): void {
  if (tls !== undefined && !tls.mutual) {
    throw invalid('the cluster needs mutual TLS: give --tls-ca, --tls-cert and --tls-key');
  }
  if (tls !== undefined || insecure || isLoopback(bindHost)) return;
  throw invalid(
    `without TLS, anyone who reaches ${bindHost} would have full control of the store. Give ` +
      '--tls-ca, --tls-cert and --tls-key, or --insecure on a network that you trust',
  );
}

async function ownAddress(
  { address, port }: NodeOptions,
  peers: readonly string[],
  stored: string | undefined,
  { isOwnHost }: Pick<Platform, 'isOwnHost'>,
): Promise<string> {
  if (address !== undefined) {
    const given = parseAddress(address);
    if (port === undefined) return formatAddress(given);
    if (!/:\d+$/.test(address) || given.port === port) return formatAddress({ ...given, port });
    throw invalid(`the address ${address} and the port ${port} disagree: give one of them`);
  }
  if (peers.length === 0) {
    const previous = parseAddress(stored ?? `127.0.0.1:${DEFAULT_PORT}`);
    return canonical(formatAddress({ host: previous.host, port: port ?? previous.port }));
  }
  const candidates = peers.filter((peer) => port === undefined || parseAddress(peer).port === port);
  if (stored !== undefined && candidates.includes(stored)) return stored;
  const isOwn = await Promise.all(candidates.map((peer) => isOwnHost(parseAddress(peer).host)));
  const [own, ...others] = candidates.filter((_, index) => isOwn[index]);
  if (own !== undefined && others.length === 0) return own;
  const message = `which of ${peers.join(', ')} is this node? Name it with --address or --port`;
  // Its name may not resolve yet, or the machine may not have its address yet.
  throw own === undefined && candidates.length > 0 ? notYetUsable(message) : invalid(message);
}
