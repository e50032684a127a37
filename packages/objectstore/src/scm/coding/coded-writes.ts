/** Opens containers as shards, without a pipeline, for writers who encode (spec: O-52). */
import type { Exclusions } from '../../model/blocks.js';
import { StoreError } from '../../model/errors.js';
import { OWN_OBJECTS } from '../../model/findings.js';
import { shardIdsOf, shardSetOf } from '../../model/pieces.js';
import { type Code, codeOf, type Redundancy, sameCode, widthOf } from '../../model/redundancy.js';
import type { WriteWish } from '../../rpc/api/coding-api.js';
import type { Cluster } from '../cluster.js';
import { randomUuid } from '../pipelines/pipelines.js';
import type { WritableContainer } from '../pipelines/routing.js';
import { Spread } from '../placement/shard-placement.js';
import { mustClose } from '../review/closing.js';
import { inEncoding, isWhole, withId } from '../review/encodings.js';
import { preferring, reportedOf } from '../review/holders.js';
import {
  type ClusterView,
  type ContainerState,
  codingOf,
  type Holder,
  isFull,
  isLive,
  type NodeState,
  type Order,
  refOf,
} from '../state/state.js';
import { lacksSpaceForParity, writeCodeOf } from './domains.js';

/** The most open containers of one policy. */
const MAX_OPEN = 32;

const shardsOf = (view: ClusterView, { row }: ContainerState): Holder[] =>
  inEncoding(reportedOf(view, row.id), row.layout);

/** A shard that was reported once is never created again: it would lack acknowledged pieces. */
export function openingOrders(container: ContainerState): Order[] {
  const { id: ownerId, state, layout, pipelineId: origin } = container.row;
  const unopened = state === 'closed' ? undefined : container.coding?.unopened;
  if (layout === undefined || unopened === undefined) return [];
  const shard = { ...layout, ownerId };
  return [...unopened].map(([containerId, node]) => ({
    node,
    command: { kind: 'openShard', containerId, origin, shard },
  }));
}

export class CodedWrites {
  readonly #cluster: Cluster;
  /** The policies of buckets that writers have asked for, and undefined for the cluster's. */
  readonly #policies = new Map<Redundancy | undefined, { openedAtMs: number }>();

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
    this.#policies.set(undefined, { openedAtMs: Number.NEGATIVE_INFINITY });
  }

  /** Whether heartbeats should hurry, since writers may wait for a shard on this node. */
  awaits(node: NodeState): boolean {
    return [...this.#cluster.sets.openCoded].some(({ coding }) =>
      [...(coding?.unopened?.values() ?? [])].includes(node),
    );
  }

  /** Closes the containers whose code is no longer the one to write with, and opens others. */
  maintain(): void {
    const cluster = this.#cluster;
    if (cluster.census.awaitsReports) return;
    for (const { row } of cluster.sets.openCoded) {
      const code = writeCodeOf(cluster, row.policy);
      const isWaiting = code === undefined && codeOf(row.policy ?? cluster.policy) !== undefined;
      if (!isWaiting && !sameCode(code, row.layout)) cluster.closeContainer(row.id);
    }
    for (const policy of this.#policies.keys()) this.#replenish(policy);
  }

  /**
   * Empty if the writer should take a replicated container. With a single replica that would have
   * no redundancy, so blocks of every size are encoded, and a writer waits for open shards.
   */
  choose({ redundancy: policy, size }: WriteWish, exclude: Exclusions): WritableContainer[] {
    const cluster = this.#cluster;
    const isOnlyProtection = cluster.replicas === 1;
    if (size === undefined || (size === 'small' && !isOnlyProtection)) return [];
    if (codeOf(policy ?? cluster.policy) === undefined) return [];
    const { containerIds = [], pipelineIds = [], nodeIds = [] } = exclude;
    const code = writeCodeOf(cluster, policy);
    const ready = this.#openWith(policy).flatMap((one) =>
      sameCode(code, one.row.layout) ? (this.#offerOf(one) ?? []) : [],
    );
    const allowed = ready.filter(({ containerId }) => !containerIds.includes(containerId));
    const isSound = ({ pipeline }: WritableContainer): boolean =>
      !pipelineIds.includes(pipeline.id);
    const offered = isOnlyProtection ? preferring(allowed, isSound) : allowed.filter(isSound);
    const isFast = ({ pipeline }: WritableContainer): boolean =>
      pipeline.members.every(({ id }) => !nodeIds.includes(id));
    // Replicas stand in for a slow node only if they survive as many losses (spec: O-173).
    const mayReplicate = code !== undefined && cluster.replicas > code.m;
    if (offered.length > 0)
      return mayReplicate ? offered.filter(isFast) : [...preferring(offered, isFast)];
    // The writer has failed on each of them, so it gets new ones.
    if (allowed.length === 0)
      for (const { containerId } of ready) cluster.closeContainer(containerId);
    if (!this.#policies.has(policy))
      this.#policies.set(policy, { openedAtMs: Number.NEGATIVE_INFINITY });
    this.#replenish(policy);
    if (isOnlyProtection) refuseUnprotected(cluster, policy);
    return [];
  }

  #openWith(policy: Redundancy | undefined): ContainerState[] {
    return [...this.#cluster.sets.openCoded].filter(({ row }) => row.policy === policy);
  }

  #offerOf(container: ContainerState): WritableContainer | undefined {
    const { id: containerId, pipelineId: id, layout } = container.row;
    const holders = shardsOf(this.#cluster, container).filter(
      (one, _, all) => isLive(one.node) && !mustClose(this.#cluster, one, all),
    );
    if (layout === undefined || !isWhole(this.#cluster, holders, layout)) return undefined;
    const members = shardIdsOf(layout).map((shardId) =>
      refOf((withId(holders, shardId)[0] as Holder).node),
    );
    return { containerId, pipeline: { id, members, layout: shardSetOf(layout) } };
  }

  #replenish(policy: Redundancy | undefined): void {
    const cluster = this.#cluster;
    const { settings, census, nowMs } = cluster;
    const code = writeCodeOf(cluster, policy);
    const last = this.#policies.get(policy);
    if (code === undefined || last === undefined || census.awaitsReports) return;
    // If new shards fail at once, as on a disk that is filling up, this bounds their number.
    if (nowMs - last.openedAtMs < settings.heartbeatMs / 2) return;
    const groups = Math.max(1, Math.floor(census.eligible.length / widthOf(code)));
    const wanted = Math.min(MAX_OPEN, groups * settings.containersPerPipeline);
    const isUsable = (one: ContainerState): boolean =>
      shardsOf(cluster, one).every(({ node }) => isLive(node));
    for (let count = this.#openWith(policy).filter(isUsable).length; count < wanted; count++) {
      if (this.#open(policy, code)) last.openedAtMs = nowMs;
    }
  }

  #open(policy: Redundancy | undefined, code: Code): boolean {
    const cluster = this.#cluster;
    const spread = new Spread(cluster, code);
    const homes: NodeState[] = [];
    const isEligible = (node: NodeState): boolean => !isFull(cluster, node);
    while (homes.length < widthOf(code)) {
      const node = spread.choose(cluster.row.nextContainerId + homes.length, 0, isEligible);
      if (node === undefined) return false;
      spread.add(node);
      homes.push(node);
    }
    const container = cluster.createCoded(randomUuid(cluster.options.random), code, policy);
    const { firstId = 0 } = container.row.layout ?? {};
    codingOf(container).unopened = new Map(homes.map((node, index) => [firstId + index, node]));
    return true;
  }
}

/**
 * Only a node that is down to one writable drive stores a block once, as a degraded mirror does.
 */
function refuseUnprotected(view: ClusterView, policy: Redundancy | undefined): void {
  if (writeCodeOf(view, policy) !== undefined || view.census.awaitsReports) {
    throw new StoreError('Unavailable', 'no shards are open for writes yet');
  }
  if (!lacksSpaceForParity(view, policy)) return;
  const next = `Free disk space, or add a disk. ${OWN_OBJECTS}`;
  throw new StoreError('ClusterFull', `too few disks have free space for the parity. ${next}`);
}
