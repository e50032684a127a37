/** How a node finds or forms its cluster. */
import { createHash } from 'node:crypto';
import { type Logger, RaftGroupId, type Runtime } from 'kontiki';
import { backoffMs, sleep } from '../../common/time.js';
import { messageOf, StoreError } from '../../model/errors.js';
import {
  type ClusterDescription,
  describeNode,
  lineageOf,
  type NodeDescription,
} from '../../rpc/api/node-api.js';
import type { Connections } from '../../rpc/control/connections.js';
import { isSameStore } from '../recovery/succession.js';

/** The choices of a node that founds a store alone. An existing store keeps its own. */
export type Founding = Pick<ClusterDescription, 'expiresUploads'>;

export interface BootstrapContext {
  readonly self: NodeDescription;
  readonly join: readonly string[];
  readonly connections: Pick<Connections, 'send'>;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

const DESCRIBE_TIMEOUT_MS = 2000;
const REPORT_EVERY_MS = 10_000;

/**
 * A cluster is formed only when every peer replies and none belongs to one. A node whose directory
 * was wiped therefore joins as a new node, and never starts a second cluster.
 */
export async function findCluster(
  context: BootstrapContext,
  founding?: Founding,
): Promise<ClusterDescription> {
  const { self, join, runtime, logger, signal } = context;
  let reportedMs = Number.NEGATIVE_INFINITY;
  for (let attempt = 0; ; attempt++) {
    const { nodes, failures } = await askOthers(context);
    const [existing] = nodes
      .flatMap(({ cluster, succession }) => (succession === undefined && cluster) || [])
      .sort((a, b) => lineageOf(b).length - lineageOf(a).length);
    if (existing !== undefined) return existing;
    const restored = nodes.filter(({ succession }) => succession !== undefined);
    failures.push(...restored.map(({ address }) => `${address} is being restored`));
    if (join.length === 0 && failures.length === 0)
      return { ...formCluster(self, nodes), ...founding };
    if (runtime.clock.nowMs() - reportedMs > REPORT_EVERY_MS) {
      reportedMs = runtime.clock.nowMs();
      const why = failures.join('; ') || `${join.join(', ')} has not formed one yet`;
      // Nodes that are started together wait for each other at first.
      const level = attempt === 0 && join.length === 0 ? 'info' : 'warn';
      logger.log(level, `waiting for ${join.length > 0 ? 'the cluster' : 'all peers'}: ${why}`);
    }
    await sleep(runtime, backoffMs(attempt), signal);
  }
}

/** Refuses `peers` and `join` that lead to another cluster than the stored one. */
export async function checkCluster(
  context: BootstrapContext,
  cluster: ClusterDescription,
): Promise<void> {
  const known = [...cluster.om, ...cluster.scm];
  if (seedsOf(context).every((address) => known.includes(address))) return;
  const members = (await askOthers(context)).nodes.filter((node) => node.cluster !== undefined);
  const [other] = members;
  if (other === undefined || members.some((node) => isSameStore(node.cluster, cluster))) return;
  throw new StoreError(
    'WrongCluster',
    `this node belongs to the cluster ${cluster.id}, and ${other.address} to another. ` +
      'Clusters cannot be merged: correct the address, or add a node with a new --dir',
  );
}

/**
 * A single node at a new address has either moved, or is a copy of one that still exists. A copy
 * would be a second store with the same ids, so the former address is asked. With `join` the node
 * claims that its cluster is elsewhere, and waits until it has heard from there.
 */
export async function checkMove(
  context: BootstrapContext,
  formerAddress: string | undefined,
): Promise<void> {
  const { self, join, runtime, logger, signal } = context;
  const seeds = [...new Set([...seedsOf(context), ...(formerAddress ? [formerAddress] : [])])];
  let reportedMs = Number.NEGATIVE_INFINITY;
  for (let attempt = 0; ; attempt++) {
    const { nodes, failures } = await askOthers(context, seeds);
    const isGrown = ({ cluster }: NodeDescription): boolean =>
      cluster?.id === self.cluster?.id &&
      new Set([...(cluster?.om ?? []), ...(cluster?.scm ?? [])]).size > 1;
    const member = nodes.find(isGrown);
    if (member !== undefined)
      throw copyError(`${member.address} is in a later state of its cluster`);
    if (join.length === 0 || nodes.some(({ cluster }) => cluster !== undefined)) return;
    if (runtime.clock.nowMs() - reportedMs > REPORT_EVERY_MS) {
      reportedMs = runtime.clock.nowMs();
      const what = 'this directory holds a whole store, and --join names another node';
      logger.log('warn', `${what}; waiting to see whether this is a copy: ${failures.join('; ')}`);
    }
    await sleep(runtime, backoffMs(attempt), signal);
  }
}

/** Refuses to move a node that still runs at its former address. */
export async function checkVacated(context: BootstrapContext, address: string): Promise<void> {
  await askOthers(context, [address]);
}

function copyError(evidence: string): StoreError {
  return new StoreError(
    'InvalidConfiguration',
    `this directory is a copy of a node: ${evidence}. To add a node, start it with --join, and ` +
      'with a new --dir and disks of its own',
  );
}

function seedsOf({ self, join }: BootstrapContext): string[] {
  return [...self.peers, ...join].filter((address) => address !== self.address);
}

/** Throws if another process has this node's id. */
async function askOthers(
  context: BootstrapContext,
  seeds = seedsOf(context),
): Promise<{ nodes: NodeDescription[]; failures: string[] }> {
  const { self, connections, signal } = context;
  const options = { timeoutMs: DESCRIBE_TIMEOUT_MS, signal };
  const replies = await Promise.allSettled(
    seeds.map((address) => describeNode(connections, address, options)),
  );
  signal.throwIfAborted();
  const nodes = replies.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
  const twin = nodes.find(({ id, startId }) => id === self.id && startId !== self.startId);
  if (twin !== undefined) throw copyError(`${twin.address} runs with the same id, ${self.id}`);
  return {
    nodes,
    failures: replies.flatMap((one) => (one.status === 'rejected' ? [messageOf(one.reason)] : [])),
  };
}

/** Every founder computes the same description. */
function formCluster(
  self: NodeDescription,
  others: readonly NodeDescription[],
): ClusterDescription {
  const differing = others.find(({ peers }) => peers.join() !== self.peers.join());
  if (differing !== undefined) {
    throw new StoreError(
      'InvalidConfiguration',
      `${differing.address} was started with the peers [${differing.peers.join(', ')}], and this ` +
        `node with [${self.peers.join(', ')}]. Give all of them the same --peers`,
    );
  }
  const founders = [self, ...others]
    .map(({ id, address, roles }) => ({ id, address, roles }))
    .sort((a, b) => (a.id < b.id ? -1 : 1));
  const withRole = (role: 'om' | 'scm'): string[] => {
    const members = founders.filter(({ roles }) => roles.includes(role));
    if (members.length > 0) return members.map(({ address }) => address);
    throw new StoreError(
      'InvalidConfiguration',
      `a new cluster needs a node with the role ${role}: add that role, or use --join`,
    );
  };
  const digest = createHash('sha256').update(JSON.stringify(founders)).digest();
  digest[6] = 0x40 | ((digest[6] ?? 0) & 0x0f);
  digest[8] = 0x80 | ((digest[8] ?? 0) & 0x3f);
  const id = RaftGroupId.of(digest.subarray(0, 16)).uuid;
  return { id, founders, om: withRole('om'), scm: withRole('scm') };
}
