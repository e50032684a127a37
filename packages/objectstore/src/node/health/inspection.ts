/** What a node finds wrong with itself, when `status` asks. */

import type { Mirror } from '../../mirror/mirror.js';
import { addressOf, nodeAddressOf, type PortName, parseAddress } from '../../model/address.js';
import { messageOf } from '../../model/errors.js';
import { type Finding, finding, type NodeFinding } from '../../model/findings.js';
import { sizeText } from '../../model/text.js';
import type { StoreFileSystem } from '../../rpc/file-system.js';
import type { DatanodeRole, Role, ServiceRole } from '../../rpc/role.js';
import { masterKeyFindings } from '../config/master-keys.js';
import { setAsideFinding } from '../metadata/findings.js';
import type { Platform } from '../platform.js';
import { FORMER_MEMBER } from '../startup/node-file.js';

export interface Inspected {
  readonly address: string;
  readonly mirror: Mirror;
  readonly hadLaterMetadata: boolean;
  readonly platform: Pick<Platform, 'reachPort'>;
  readonly roles: {
    readonly om?: ServiceRole;
    readonly scm?: Role;
    readonly datanode?: DatanodeRole;
  };
}

const MIB = 1024 * 1024;
const DATANODE_PORTS = ['dataStream', 'datanodeRaft', 'datanodeRead'] as const;
const PORT_TIMEOUT_MS = 1500;

export async function inspect(node: Inspected): Promise<Finding[]> {
  const parts = [
    directoryFindings(node),
    masterKeyFindings(node.address, node.roles.om),
    node.roles.datanode?.findings() ?? [],
  ];
  return (await Promise.all(parts)).flat();
}

/** The addresses of a group's members, as this node's own member knows them. */
export function membersOf(role: Role | undefined, service: 'om' | 'scm'): string[] {
  const raft = role?.raft;
  const peers = raft?.groupIds.flatMap((id) => raft.findDivision(id)?.group.peers ?? []) ?? [];
  return peers.map(({ address }) => nodeAddressOf(address, `${service}Raft`));
}

/** The folders of former members of the OM and the SCM. */
export async function formerFolders(fs: StoreFileSystem, directory: string): Promise<string[]> {
  const names = (await fs.list(directory)).map(({ name }) => name);
  return names.filter((name) => FORMER_MEMBER.test(name)).map((name) => `${directory}/${name}`);
}

/** A repair would free the blocks of the keys that only the later metadata names. */
function laterMetadata(address: string, path: string): NodeFinding {
  const what = `${address} has later metadata than the cluster started from: ${path}`;
  const next =
    'Later changes may be missing. To get them back, stop all nodes, and `restore --from` the ' +
    'later backup on that node. To go on without them, move that folder out of the store';
  return { ...finding('LaterMetadata', { node: address, path }, what, next), blocksRepair: true };
}

async function directoryFindings(node: Inspected): Promise<Finding[]> {
  const { address, mirror, hadLaterMetadata } = node;
  const { fileSystem, root } = mirror;
  const { directory } = mirror.scratch;
  const findings: Finding[] = [];
  try {
    const { totalBytes, availableBytes } = await fileSystem.space(root);
    // Blocks on the same file system stop at a reserve of 512 MiB, which is no reason to warn.
    if (availableBytes < Math.max(32 * MIB, Math.min(384 * MIB, totalBytes / 10))) {
      const left = `${sizeText(availableBytes)} of space left for its metadata`;
      const what = `${address} has only ${left} in ${directory}`;
      const next = `Free space on the file system of ${directory}: uploads fail when it is full`;
      const code = availableBytes < 8 * MIB ? 'DirectoryFull' : 'DirectoryNearlyFull';
      findings.push(finding(code, { node: address, path: directory, availableBytes }, what, next));
    }
    // Each copy has such a folder of its own, which the operator must find.
    const prompt = mirror.copies.readable.filter(({ drive }, n) => !n || drive.pace === 'prompt');
    const former = await Promise.all(prompt.map(({ fs, path }) => formerFolders(fs, path)));
    for (const path of former.flat()) {
      const what = `${address} keeps the metadata of its former membership: ${path}`;
      const next = 'If no bucket or key is missing, move that folder out of the store';
      const isLater = hadLaterMetadata && /\/om\.former-\d+$/.test(path);
      if (isLater) findings.push(laterMetadata(address, path));
      else findings.push(finding('FormerMetadata', { node: address, path }, what, next));
    }
    for (const copy of await mirror.formerCopies()) findings.push(setAsideFinding(address, copy));
  } catch (cause) {
    const what = `${address} cannot read its directory ${directory}: ${messageOf(cause)}`;
    const next = 'Mount or repair it, and restart the node';
    findings.push(finding('DirectoryUnreadable', { node: address, path: directory }, what, next));
  }
  return findings;
}

/** A port between two followers is first needed when their leader fails. */
export async function portFindings(
  address: string,
  { platform, roles }: Pick<Inspected, 'platform' | 'roles'>,
): Promise<Finding[]> {
  const { reachPort } = platform;
  if (reachPort === undefined) return [];
  const wanted = new Map<string, Set<PortName>>();
  const want = (peer: string, ...names: PortName[]): void => {
    if (peer !== address)
      wanted.set(peer, new Set([...(wanted.get(peer) ?? []), 'control', ...names]));
  };
  for (const service of ['om', 'scm'] as const) {
    for (const peer of membersOf(roles[service], service)) want(peer, `${service}Raft`);
  }
  for (const partner of roles.datanode?.partners ?? []) want(partner.address, ...DATANODE_PORTS);
  const checks = [...wanted].map(async ([peer, names]) => {
    const ports = [...names].map((name) => parseAddress(addressOf(peer, name)));
    const results = await Promise.allSettled(ports.map((port) => reachPort(port, PORT_TIMEOUT_MS)));
    const closed = ports.filter((_, n) => results[n]?.status === 'rejected');
    if (closed.length === 0) return [];
    const numbers = closed.map(({ port }) => port).sort((a, b) => a - b);
    const which = closed.length === ports.length ? 'any port' : `port ${numbers.join(', ')}`;
    const next = "Check the firewall and that node's --bind: nodes need six ports of each other";
    const what = `${address} cannot reach ${which} of ${peer}`;
    const fields = { node: address, peer, ports: numbers };
    return [{ ...finding('PortsUnreachable', fields, what, next), peer }];
  });
  return (await Promise.all(checks)).flat();
}
