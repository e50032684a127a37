/** Decides whether a node has its data, and whether the data can do without a node. Pure. */
import { counted } from '../../model/text.js';
import type { ReplicaReport } from '../../rpc/api/heartbeat-api.js';
import type { Cluster } from '../cluster.js';
import { eligibleNodes } from '../pipelines/pipeline-placement.js';
import { isMissed } from '../review/audits.js';
import { isFull, isInService, majorityOf, type NodeState } from '../state/state.js';
import { codedGroups, containersIn } from './coding-status.js';

/**
 * Whether a node lacks data that it should hold. In a cluster with more nodes than replicas, that
 * is what it has an outdated replica of, or writes in a pipeline. A node that replaces one whose
 * data is gone waits until the cluster has made up for all of that, wherever the copies go.
 */
export function isCatchingUp(cluster: Cluster, node: NodeState): boolean {
  // A rebuild takes hours, in which no other node could take the requests of a single one.
  if (cluster.nodes.size === 1) return false;
  const { isReplacement = false } = node.row;
  const hasItsDisks = node.disks.every(({ failure }) => failure === undefined);
  const takesNoData = !isInService(node) || (isFull(cluster, node) && hasItsDisks);
  if (takesNoData && !isReplacement) return false;
  if (!cluster.reviews.isCurrent || cluster.census.awaitsReports) return true;
  const needsAll = isReplacement || cluster.census.inServiceCount <= cluster.replicas;
  for (const { row, holders, coding } of cluster.sets.lacking) {
    if (row.layout !== undefined) {
      const { builders = [] } = coding?.condition ?? {};
      if (isReplacement ? builders.length > 0 : builders.includes(node)) return true;
      continue;
    }
    const hasReplica = node.replicas.has(row.id);
    // If no replica is intact, none could improve the node's own.
    if (holders.includes(node) || (hasReplica && holders.length === 0)) continue;
    if (needsAll || hasReplica || node.pipelines.has(row.pipelineId)) return true;
  }
  return false;
}

/** Why the data could not do without any one of these nodes now, temporarily or permanently. */
export function reasonsToKeep(cluster: Cluster, nodes: readonly NodeState[]): string[] {
  const { replicas } = cluster;
  const needed = Math.max(1, replicas - 1);
  let shortAlready = 0;
  const needing = new Map<NodeState, number>();
  for (const { row, holders } of cluster.sets.lacking) {
    if (row.layout !== undefined) continue;
    if (holders.length < needed) shortAlready++;
    if (holders.length !== needed) continue;
    for (const node of holders) needing.set(node, (needing.get(node) ?? 0) + 1);
  }
  const coded = codedGroups(cluster).filter(({ survives }) => survives.nodes < 1);
  const missing = [...cluster.sets.suspects].filter(isMissed).length;
  const eligible = eligibleNodes(cluster);
  return nodes.flatMap((node) => {
    const { address } = node.row;
    const reasons: string[] = [];
    let endangered = shortAlready + (needing.get(node) ?? 0);
    if (replicas === 1) endangered = Math.max(endangered, countReplicated(cluster, node));
    const undecodable = containersIn(coded.filter(({ neededNodes }) => neededNodes.includes(node)));
    if (undecodable > 0) {
      reasons.push(
        `without ${address}, ${counted(undecodable, 'container')} would have too few shards`,
      );
    }
    if (endangered > 0) {
      const left = needed === 1 ? 'no intact replica' : `fewer than ${needed} intact replicas`;
      reasons.push(`without ${address}, ${counted(endangered, 'container')} would have ${left}`);
    }
    if (missing > 0) reasons.push(`no running node has ${counted(missing, 'container')}`);
    if (eligible.length === majorityOf(replicas) && eligible.includes(node)) {
      reasons.push(`without ${address}, too few datanodes would be left for uploads`);
    }
    return reasons;
  });
}

/** Its replicas that have blocks, apart from those whose container is coded by now. */
function countReplicated({ sets, containers }: Cluster, { replicas }: NodeState): number {
  if (sets.coded.size === 0) return replicas.usedCount;
  const isReplicated = ({ blockCount, containerId }: ReplicaReport): boolean =>
    blockCount > 0 && containers.get(containerId)?.row.layout === undefined;
  return replicas
    .idsOfReplicas()
    .flatMap((id) => replicas.get(id) ?? [])
    .filter(isReplicated).length;
}
