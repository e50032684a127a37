/** Decides whether a node has its data, and whether the data can do without a node. Pure. */
import { counted } from '../model/text.js';
import { isMissed } from './audits.js';
import type { Cluster } from './cluster.js';
import { eligibleNodes } from './placement.js';
import { hasYetToReport, isFull, isInService, majorityOf, type NodeState } from './state.js';

/**
 * Whether a node lacks data that it should hold. In a cluster with more nodes than replicas, that
 * is what it has an outdated replica of, or writes in a pipeline. A node that replaces one whose
 * data is gone waits until the cluster has made up for all of that, wherever the copies go.
 */
export function isCatchingUp(cluster: Cluster, node: NodeState, isReviewed: boolean): boolean {
  const { isReplacement = false } = node.row;
  const hasItsDisks = node.disks.every(({ failure }) => failure === undefined);
  const takesNoData = !isInService(node) || (isFull(cluster, node) && hasItsDisks);
  if (takesNoData && !isReplacement) return false;
  const nodes = [...cluster.nodes.values()];
  if (
    !isReviewed ||
    nodes.some((other) => hasYetToReport(other) && other.liveness === 'responsive')
  ) {
    return true;
  }
  const needsAll = isReplacement || nodes.filter(isInService).length <= cluster.replicas;
  for (const { row, holders } of cluster.lacking) {
    const hasReplica = node.replicas.has(row.id);
    // If no replica is intact, none could improve the node's own.
    if (holders.includes(node) || (hasReplica && holders.length === 0)) continue;
    if (needsAll || hasReplica || node.pipelines.has(row.pipelineId)) return true;
  }
  return false;
}

/** Why the data could not do without a node now, temporarily or permanently. */
export function reasonsToKeep(cluster: Cluster, node: NodeState): string[] {
  const { address } = node.row;
  const { replicas } = cluster;
  const needed = Math.max(1, replicas - 1);
  const reasons: string[] = [];
  let endangered = 0;
  for (const { holders } of cluster.lacking) {
    if (holders.filter((other) => other !== node).length < needed) endangered++;
  }
  if (replicas === 1) {
    const isUsed = ({ blockCount }: { blockCount: number }): boolean => blockCount > 0;
    endangered = Math.max(endangered, [...node.replicas.values()].filter(isUsed).length);
  }
  if (endangered > 0) {
    const left = needed === 1 ? 'no intact replica' : `fewer than ${needed} intact replicas`;
    reasons.push(`without ${address}, ${counted(endangered, 'container')} would have ${left}`);
  }
  const missing = [...cluster.suspects].filter(isMissed).length;
  if (missing > 0) reasons.push(`no running node has ${counted(missing, 'container')}`);
  const eligible = eligibleNodes(cluster);
  if (eligible.includes(node) && eligible.length === majorityOf(replicas)) {
    reasons.push(`without ${address}, too few datanodes would be left for uploads`);
  }
  return reasons;
}
