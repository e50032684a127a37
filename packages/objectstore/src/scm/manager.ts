import { loopSize } from '../common/loop-size.js';
import { StoreError } from '../model/errors.js';
import type { Heartbeat, HeartbeatReply } from '../rpc/api/heartbeat-api.js';
import type { ScmApi, StorageStatus } from '../rpc/api/scm-api.js';
import type { ArgsOf, Empty, ResultOf } from '../rpc/control/service.js';
import { Cluster, type ClusterOptions } from './cluster.js';
import { CodedWrites } from './coding/coded-writes.js';
import { Converter } from './coding/converter.js';
import { checkPolicy } from './coding/domains.js';
import { beginMaintenance, endMaintenance, expireMaintenance } from './nodes/maintenance.js';
import { NodeRegistry } from './nodes/node-registry.js';
import {
  advancePipelinesOf,
  awaitsPipeline,
  maintainPipelines,
  openContainers,
  openContainersFor,
  pipelineCommands,
} from './pipelines/pipelines.js';
import { chooseWritable, locate, notWritable } from './pipelines/routing.js';
import { Balancer } from './placement/balancer.js';
import { adopt, listUnknown } from './review/adoption.js';
import { finishAudit, takeAudits } from './review/audits.js';
import { ReplicationManager } from './review/replication-manager.js';
import { writeOffsOf } from './review/write-offs.js';
import { listDeleting, logDeletions } from './state/deletion-log.js';
import type { StoredRows } from './state/rows.js';
import { hasYetToReport, isInService, isLive, majorityOf, type NodeState } from './state/state.js';
import { isCatchingUp, reasonsToKeep } from './status/safety.js';
import { listContainers, statusOf } from './status/status.js';

type Args<Name extends keyof ScmApi> = ArgsOf<ScmApi, Name>;
type Result<Name extends keyof ScmApi> = ResultOf<ScmApi, Name>;

const REVIEWS_PER_CALL = loopSize(128, 6);
/**
 * The heartbeats of all nodes share this many. If they took longer than their interval, nodes would
 * seem silent, which would cause more reviews, and the SCM would never catch up.
 */
const REVIEWS_PER_ROUND = 2048;
const REVIEWS_PER_TICK = loopSize(256, 8);
/**
 * A placement looks at every node and pipeline. Up to this many, any call may make one. The larger
 * a cluster is beyond that, the more calls come between, and the more it is left to the ticks.
 */
const FEW_TO_PLACE = 64;
/** The time between heartbeats while writers wait for a pipeline. */
const HURRIED_HEARTBEAT_MS = 100;
/** The time between ticks while reviews are overdue. */
const HURRIED_TICK_MS = 20;

export interface ManagerOptions extends ClusterOptions {
  readonly term: number;
  /** A monotonic clock. */
  nowMs(): number;
}

/**
 * The SCM during one leadership. It is synchronous and does no I/O: after each call or tick, the
 * caller commits `cluster.takeChanges()`, and only then sends the result.
 */
export class Manager implements Omit<ScmApi, 'listDeleting'> {
  readonly cluster: Cluster;
  readonly #options: ManagerOptions;
  readonly #registry: NodeRegistry;
  readonly #replication: ReplicationManager;
  readonly #balancer: Balancer;
  readonly #converter: Converter;
  readonly #codedWrites: CodedWrites;
  #clockMs: number;
  #placedAtMs = Number.NEGATIVE_INFINITY;
  #callsSincePlacement = 0;

  constructor(rows: StoredRows, options: ManagerOptions) {
    this.cluster = new Cluster(rows, options);
    this.#options = options;
    this.#registry = new NodeRegistry(this.cluster, rows.removed);
    this.#replication = new ReplicationManager(this.cluster);
    this.#balancer = new Balancer(this.cluster);
    this.#converter = new Converter(this.cluster);
    this.#codedWrites = new CodedWrites(this.cluster);
    this.#clockMs = options.nowMs();
  }

  /** Adds more of the stored rows, before any other call. */
  load(rows: Pick<StoredRows, 'containers' | 'tombstones'>): void {
    this.cluster.load(rows);
    this.#clockMs = this.#options.nowMs();
  }

  /** Does what is due by time, and returns the delay until the next tick. */
  tick(): number {
    const { cluster } = this;
    const { heartbeatMs } = cluster.settings;
    this.#advanceClock();
    // Hurried ticks only work off reviews.
    if (cluster.nowMs - this.#placedAtMs >= heartbeatMs / 2) {
      this.#placedAtMs = cluster.nowMs;
      this.#callsSincePlacement = Number.POSITIVE_INFINITY;
      cluster.needsPlacement = true;
      cluster.forgetCensus();
      expireMaintenance(cluster);
      cluster.checkZones();
      this.#replication.wake();
      this.#converter.plan();
      this.#balancer.plan();
      this.#codedWrites.maintain();
    }
    this.#maintain(REVIEWS_PER_TICK);
    cluster.packContainers();
    return cluster.reviews.isBehind ? Math.min(HURRIED_TICK_MS, heartbeatMs) : heartbeatMs;
  }

  heartbeat(heartbeat: Heartbeat): HeartbeatReply {
    const { term, settings } = this.#options;
    const hurriedMs = Math.min(HURRIED_HEARTBEAT_MS, settings.heartbeatMs);
    this.#options.count('heartbeats', 1);
    this.#advanceClock();
    const node = this.#registry.receive(heartbeat);
    if (node === undefined) {
      return { term, needsFullReport: false, commands: [], intervalMs: settings.heartbeatMs };
    }
    const { cluster } = this;
    const isPageTaken = heartbeat.page !== undefined && node.lastPage === heartbeat.page;
    const always = {
      term,
      takesPages: true,
      ...(isPageTaken && { isPageTaken }),
      ...(cluster.row.isFrozen && { isFrozen: true }),
    };
    if (!node.hasReported) {
      const isAdmitted = isPageTaken || this.#registry.reports.admit(node);
      const needsFullReport = isAdmitted && !isPageTaken;
      const intervalMs = isAdmitted ? 1 : settings.heartbeatMs;
      return { ...always, needsFullReport, commands: [], intervalMs, isCatchingUp: true };
    }
    const share = Math.ceil(REVIEWS_PER_ROUND / cluster.nodes.size);
    this.#maintain(Math.min(REVIEWS_PER_CALL, share), node);
    const commands = [
      ...pipelineCommands(cluster, node),
      ...this.#replication.commandsFor(node),
      ...writeOffsOf(cluster, heartbeat.absent),
    ];
    const isStarting =
      cluster.pipelines.counts.open === 0 && cluster.nowMs < 2 * settings.silentAfterMs;
    const isAwaited = awaitsPipeline(cluster, node) || this.#codedWrites.awaits(node);
    const intervalMs = isStarting || isAwaited ? hurriedMs : settings.heartbeatMs;
    const reply = { ...always, needsFullReport: false, commands, intervalMs };
    return this.#hasCaughtUp(node) ? reply : { ...reply, isCatchingUp: true };
  }

  reserveBlockIds({ count }: Args<'reserveBlockIds'>): Result<'reserveBlockIds'> {
    return { firstLocalId: this.cluster.takeIds('nextLocalId', count) };
  }

  writableContainers(args: Args<'writableContainers'>): Result<'writableContainers'> {
    const { cluster } = this;
    const { exclude = {}, wish = {} } = args;
    const coded = this.#codedWrites.choose(wish, exclude);
    if (coded.length > 0) return { containers: coded };
    const policy = wish.redundancy;
    if (policy !== undefined) openContainersFor(cluster, policy);
    let containers = chooseWritable(cluster, exclude, policy);
    if (containers.length === 0) {
      // The writer has failed on every open container, so it gets new ones.
      for (const id of exclude.containerIds ?? []) cluster.closeContainer(id);
      openContainers(cluster);
      if (policy !== undefined) openContainersFor(cluster, policy);
      containers = chooseWritable(cluster, exclude, policy);
    }
    if (containers.length === 0) throw notWritable(cluster);
    return { containers };
  }

  locateContainers({ containerIds }: Args<'locateContainers'>): Result<'locateContainers'> {
    return { locations: containerIds.map((id) => locate(this.cluster, id)) };
  }

  deleteBlocks({ blocks }: Args<'deleteBlocks'>): Empty {
    logDeletions(this.cluster, blocks);
    return {};
  }

  getStatus(): StorageStatus {
    this.#advanceClock();
    this.cluster.checkZones();
    this.#maintain(REVIEWS_PER_TICK);
    return { ...statusOf(this.cluster), balancer: this.#balancer.status };
  }

  listContainers(args: Args<'listContainers'>): Result<'listContainers'> {
    return listContainers(this.cluster, args);
  }

  setReplicas({ replicas, ifLower = false }: Args<'setReplicas'>): Empty {
    const { cluster } = this;
    if (replicas === cluster.replicas || (ifLower && replicas < cluster.replicas)) return {};
    const nodes = [...cluster.nodes.values()].filter(isInService).length;
    // A node passes `ifLower` at its start, when the others may not have registered yet.
    if (!ifLower && replicas > cluster.replicas && nodes < majorityOf(replicas)) {
      throw new StoreError(
        'InvalidArgument',
        `with ${replicas} replicas, uploads need ${majorityOf(replicas)} datanodes, and the ` +
          `cluster has ${nodes}. Add nodes first`,
      );
    }
    cluster.update({ replicas });
    cluster.noteSetting();
    return this.#maintain(REVIEWS_PER_CALL);
  }

  setRedundancy({ policy, isCheck, ifUnset }: Args<'setRedundancy'>): Result<'setRedundancy'> {
    const { cluster } = this;
    if (ifUnset === true && cluster.policy !== undefined) return { policy: cluster.policy };
    checkPolicy(cluster, policy, ifUnset);
    if (isCheck !== true && policy !== cluster.policy) {
      cluster.setPolicy(policy);
      this.#converter.closeForPolicy(ifUnset === true);
      this.#codedWrites.maintain();
      this.#maintain(REVIEWS_PER_CALL);
    }
    return { policy: cluster.policy ?? 'replicas' };
  }

  checkStop({ nodeId }: Args<'checkStop'>): Result<'checkStop'> {
    const { cluster } = this;
    this.#advanceClock();
    this.#maintain(REVIEWS_PER_TICK);
    const nodes = [...cluster.nodes.values()];
    const named = nodes.filter(({ row }) => (nodeId ?? row.id) === row.id);
    // The replicas of a node that is away count for a while, and the totals do not say which.
    const unsure = nodes.filter(
      (node) =>
        !isLive(node) &&
        (node.liveness === 'silent' || hasYetToReport(node)) &&
        node.row.id !== nodeId,
    );
    const isReviewed = cluster.reviews.isCurrent && cluster.reviews.changed.size < REVIEWS_PER_CALL;
    const reasons = [
      ...(isReviewed ? [] : ['the SCM has not reviewed all containers yet']),
      ...unsure.map(({ row }) => `${row.address} has not reported lately`),
      ...reasonsToKeep(cluster, named),
    ];
    return { reasons: [...new Set(reasons)] };
  }

  takeAudits(): Result<'takeAudits'> {
    return this.cluster.reviews.isCurrent ? takeAudits(this.cluster) : { audits: [] };
  }

  finishAudit(result: Args<'finishAudit'>): Empty {
    finishAudit(this.cluster, result);
    return {};
  }

  findUnknown({ containerIds }: Args<'findUnknown'>): Result<'findUnknown'> {
    return { containerIds: containerIds.filter((id) => !this.cluster.containers.has(id)) };
  }

  setFrozen({ isFrozen }: Args<'setFrozen'>): Empty {
    const { freezeId = 0 } = this.cluster.row;
    // A store that is still frozen may have another incident, whose backups must stay too.
    const next = isFrozen && { freezeId: freezeId + 1 };
    this.cluster.update({ isFrozen: isFrozen || undefined, ...next });
    // A review of all containers leaves out the deleted ones, whose replicas the freeze has kept.
    for (const { unknown } of isFrozen ? [] : this.cluster.nodes.values()) {
      for (const id of unknown) this.cluster.reviews.changed.add(id);
    }
    this.cluster.noteSetting();
    return {};
  }

  getFreeze(): Result<'getFreeze'> {
    const { isFrozen, freezeId = 0 } = this.cluster.row;
    return isFrozen ? { freezeId } : {};
  }

  listUnknown({ nodeId }: Args<'listUnknown'>): Result<'listUnknown'> {
    return listUnknown(this.cluster, nodeId);
  }

  listDeleting({ containerId, after }: Args<'listDeleting'>): Promise<Result<'listDeleting'>> {
    return listDeleting(this.cluster, containerId, after);
  }

  adoptContainers({ containerIds }: Args<'adoptContainers'>): Result<'adoptContainers'> {
    return { containerIds: containerIds.filter((id) => adopt(this.cluster, id)) };
  }

  decommissionNode({ nodeId }: Args<'decommissionNode'>): Empty {
    this.#registry.decommission(nodeId);
    return this.#maintain(REVIEWS_PER_CALL);
  }

  recommissionNode({ nodeId }: Args<'recommissionNode'>): Empty {
    this.#registry.recommission(nodeId);
    return this.#maintain(REVIEWS_PER_CALL);
  }

  pauseNode({ nodeId, durationMs }: Args<'pauseNode'>): Result<'pauseNode'> {
    this.#advanceClock();
    const untilMs = beginMaintenance(this.cluster, this.#registry.find(nodeId), durationMs);
    this.#maintain(REVIEWS_PER_CALL);
    return { untilMs };
  }

  resumeNode({ nodeId }: Args<'resumeNode'>): Empty {
    endMaintenance(this.cluster, this.#registry.find(nodeId));
    return this.#maintain(REVIEWS_PER_CALL);
  }

  removeNode({ nodeId }: Args<'removeNode'>): Empty {
    this.#registry.remove(nodeId);
    return this.#maintain(REVIEWS_PER_CALL);
  }

  #hasCaughtUp(node: NodeState): boolean {
    node.hasCaughtUp ||= !isCatchingUp(this.cluster, node);
    if (node.hasCaughtUp && node.row.isReplacement === true) {
      this.cluster.updateNode(node, { isReplacement: undefined });
    }
    return node.hasCaughtUp;
  }

  #maintain(reviews: number, reporter?: NodeState): Empty {
    const { cluster } = this;
    this.#registry.checkLiveness();
    if (reporter !== undefined) advancePipelinesOf(cluster, reporter);
    const size = (cluster.nodes.size + cluster.pipelines.size) / FEW_TO_PLACE;
    this.#callsSincePlacement++;
    if (cluster.needsPlacement && this.#callsSincePlacement >= size ** 2) {
      this.#callsSincePlacement = 0;
      maintainPipelines(cluster);
    }
    openContainers(cluster);
    // Otherwise the next tick would ask for a second review of all containers.
    if (cluster.reviews.isAllDue && !cluster.census.awaitsReports) this.#converter.noteShape();
    this.#replication.review(reviews);
    openContainers(this.cluster);
    return {};
  }

  /** A long gap between ticks is a pause of this process, and says nothing about the nodes. */
  #advanceClock(): void {
    const clockMs = this.#options.nowMs();
    this.cluster.nowMs += Math.min(clockMs - this.#clockMs, 2 * this.cluster.settings.heartbeatMs);
    this.#clockMs = clockMs;
  }
}
