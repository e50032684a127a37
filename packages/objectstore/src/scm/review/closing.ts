/** Takes a container from open to closed (spec: O-1). Pure. */
import { sameShardSet } from '../../model/pieces.js';
import { canSpread, domainOf } from '../coding/domains.js';
import type { ContainerRow } from '../state/rows.js';
import {
  type ClusterView,
  type Holder,
  isFull,
  isHealthy,
  isInService,
  leaderOf,
  type Order,
} from '../state/state.js';
import { closedAmong, countParts, inEncoding, wantedParts } from './encodings.js';
import { isFinal } from './finalization.js';
import type { Holders } from './holders.js';

/** `present` has the holders of the present encoding. */
export function nextState(present: Holders): ContainerRow['state'] {
  const { view, container, row, all } = present;
  if (row.state === 'closed' || closedAmong(all).length > 0) return 'closed';
  const isKnown = !view.census.unreported.some(isHealthy);
  if (row.state === 'closing') {
    // Only a shard can show that it is empty, so without one its row would stay for ever (O-11).
    const isOpening = (container.coding?.unopened?.size ?? 0) > 0;
    if (isOpening && view.nowMs - container.sinceMs <= view.settings.staleAfterMs) return 'closing';
    // Without a holder the container is missing, and must not keep its pipeline from closing.
    return all.length === 0 && (row.layout ? isKnown : isFinal(present)) ? 'closed' : 'closing';
  }
  if (all.some((one) => mustClose(view, one, all))) return 'closing';
  if (row.layout === undefined || !isKnown) return 'open';
  // A coded write needs every shard.
  const isLate = view.nowMs - container.sinceMs > view.settings.closeTimeoutMs;
  const awaited = isLate ? 0 : (container.coding?.unopened?.size ?? 0);
  return countParts(all, row.layout) + awaited < wantedParts(view, row.layout) ? 'closing' : 'open';
}

/** Whether one of the holders of an open container should take no more writes. */
export function mustClose(view: ClusterView, one: Holder, all: readonly Holder[]): boolean {
  const { node, report } = one;
  const { shard, blockCount, wholeBytes = report.usedBytes } = report;
  const { containerBytes, containerBlocks } = view.settings;
  if (report.state !== 'open' || report.isCorrupt === true) return true;
  if (wholeBytes >= containerBytes || blockCount >= containerBlocks) return true;
  // For a replica, its pipeline watches the nodes.
  if (shard === undefined) return false;
  if (!isHealthy(node) || !isInService(node) || isFull(view, node)) return true;
  // It was opened on too few nodes or drives, there are more now, and only closed shards move.
  const disks = all.filter((other) => other.node === node).map((other) => other.report.diskId);
  const isCrowded = disks.length > shard.m;
  if (isCrowded && (domainOf(view, shard) === 'node' || view.replicas > 1)) return true;
  if (disks.length > 1 && canSpread(view, node, disks)) return true;
  // Its blocks were all deleted, and only a closed container gives up its folders.
  return blockCount === 0 && report.commitSequenceId > 0 && report.deletionSequence > 0;
}

/** The commands that end the writes to each holder which should take none. */
export function closingOrders({ view, row, live, latest }: Holders): Order[] {
  const { id, pipelineId, state, layout } = row;
  const orders: Order[] = [];
  const pipeline = state === 'open' || layout ? undefined : view.pipelines.get(pipelineId);
  const leader = pipeline && leaderOf(view, pipeline);
  // A pipeline that was restored from a copy may have a closed container open again.
  const isReopened =
    leader?.replicas.get(id)?.state === 'open' && inEncoding(latest, undefined).length === 0;
  if (leader !== undefined && (state === 'closing' || isReopened)) {
    orders.push({ node: leader, command: { kind: 'closeContainer', containerId: id, pipelineId } });
  }
  for (const { node, report } of live.filter((one) => one.report.state === 'open')) {
    const { containerId, shard } = report;
    if (shard !== undefined) {
      if (state === 'open' && sameShardSet(shard, layout)) continue;
      orders.push({ node, command: { kind: 'closeShard', containerId } });
    } else if (layout !== undefined || !node.pipelines.has(pipelineId)) {
      // No entry of the pipeline's log will close this replica, so its node must seal it.
      orders.push({ node, command: { kind: 'closePipeline', pipelineId, containerIds: [] } });
    }
  }
  return orders;
}
