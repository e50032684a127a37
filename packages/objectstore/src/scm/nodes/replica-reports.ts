/** Takes in the replicas that nodes report, and decides when each sends its full report. */
import { widthOf } from '../../model/redundancy.js';
import type { Heartbeat, ReplicaReport, ReportPage } from '../../rpc/api/heartbeat-api.js';
import { unpackReplicas } from '../../rpc/api/packed-replicas.js';
import type { Cluster } from '../cluster.js';
import { ownerIdOf } from '../review/holders.js';
import type { NodeState } from '../state/state.js';
import { isOrdinary } from './replica-index.js';

/** So many nodes send a full report at a time. More would wait until their calls expire. */
const MAX_REPORTERS = 8;

export class ReplicaReports {
  readonly #cluster: Cluster;
  /** The nodes that were asked for a full report, and when each last sent a part of it. */
  readonly #reporters = new Map<NodeState, number>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Whether a node that has not reported may send its full report now. */
  admit(node: NodeState): boolean {
    const { nowMs, settings } = this.#cluster;
    for (const [other, atMs] of this.#reporters) {
      if (nowMs - atMs > settings.silentAfterMs) this.#reporters.delete(other);
    }
    if (this.#reporters.size < MAX_REPORTERS) this.#reporters.set(node, nowMs);
    return this.#reporters.has(node);
  }

  /**
   * Returns whether the node's replicas are now known as of this heartbeat. Between the first page
   * of a report and its last they are not, so the node counts as one that has yet to report, and
   * nothing is decided by what it seems to have or to lack (spec: O-40).
   */
  receive(node: NodeState, heartbeat: Heartbeat): boolean {
    const { page, isFullReport, packed, replicas } = heartbeat;
    const reports = packed === undefined ? replicas : unpackReplicas(packed).concat(replicas);
    if (isFullReport || page?.index === 0) {
      node.replicas.doubtAll();
      node.unconfirmedForeign = new Set(node.foreign);
    } else if (page === undefined ? !node.hasReported : !follows(page, node.lastPage)) {
      node.lastPage = undefined;
      return false;
    }
    if (isFullReport || page !== undefined) node.lastPage = page;
    this.#receiveChanges(node, heartbeat, reports);
    if (page?.isLast === false) {
      this.#reporters.set(node, this.#cluster.nowMs);
      return false;
    }
    if (isFullReport || page !== undefined) {
      for (const id of node.unconfirmedForeign) node.foreign.delete(id);
      for (const id of node.replicas.unconfirmedIds()) this.#remove(node, id);
      node.unconfirmedForeign.clear();
      this.#reporters.delete(node);
    }
    return true;
  }

  #receiveChanges(node: NodeState, heartbeat: Heartbeat, reports: readonly ReplicaReport[]): void {
    const cluster = this.#cluster;
    const { containers, reviews } = cluster;
    for (const id of heartbeat.removedContainerIds) {
      if (!node.foreign.delete(id)) this.#remove(node, id);
    }
    for (const id of heartbeat.closeContainerIds) cluster.closeContainer(id);
    let highestId = 0;
    for (const report of reports) {
      const id = report.containerId;
      const { shard } = report;
      const ownerId = ownerIdOf(report);
      const origin = containers.originOf(ownerId);
      highestId = Math.max(highestId, shard ? shard.firstId + widthOf(shard) - 1 : id);
      const isOther =
        isForeign(report, origin ?? cluster.tombstones.get(ownerId)?.origin) ||
        (shard === undefined
          ? cluster.shards.ownerOf(id) !== undefined
          : containers.has(id) || !cluster.shards.add(shard.ownerId, id));
      if (isOther) {
        node.unknown.delete(id);
        node.replicas.delete(id);
        node.foreign.add(id);
        node.unconfirmedForeign.delete(id);
        reviews.changed.add(id);
        continue;
      }
      if (origin === undefined) node.unknown.add(id);
      const isNews = node.replicas.set(report);
      const canWait = reviews.isAllDue && containers.isClosed(ownerId) && isOrdinary(report);
      if (isNews && !canWait) reviews.changed.add(ownerId);
    }
    // The id of a container that the SCM does not know must not be given to another.
    if (highestId >= cluster.row.nextContainerId) {
      cluster.update({ nextContainerId: highestId + 1 });
    }
  }

  #remove(node: NodeState, containerId: number): void {
    node.replicas.delete(containerId);
    node.unknown.delete(containerId);
    this.#cluster.closeContainer(containerId);
    this.#cluster.reviews.changed.add(containerId);
  }
}

/** A page whose reply was lost comes again. */
function follows(page: ReportPage, last: ReportPage | undefined): boolean {
  if (last?.reportId !== page.reportId) return false;
  return page.index === last.index || (page.index === last.index + 1 && !last.isLast);
}

function isForeign({ origin }: ReplicaReport, own: string | undefined): boolean {
  return origin !== undefined && own !== undefined && origin !== own;
}
