/**
 * Starts conversions, a few at a time, and closes the containers that wait for one (spec: O-55).
 */
import { type Code, sameCode, widthOf } from '../../model/redundancy.js';
import type { Cluster } from '../cluster.js';
import { classifyReplicas } from '../review/replicas.js';
import { type ClusterView, type ContainerState, isInService, isLive } from '../state/state.js';
import { canPlace, countDisks, wantedCodeOf } from './domains.js';
import { plannedLayoutOf } from './form-changes.js';
import { disagree, type Forms, formsOf, suffices, wholeBytesOf } from './forms.js';
import { candidatesFor, placeShards, shardBytesOf } from './shard-placement.js';

/** The waiting containers that one round looks at. */
const MAX_CANDIDATES = 64;

export class Converter {
  readonly #cluster: Cluster;
  /** The size of each open replicated container that is to be coded, and since when it has it. */
  #sizes = new Map<number, { bytes: number; sinceMs: number; firstMs: number }>();
  #shape = '';

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  plan(): void {
    const cluster = this.#cluster;
    const { unconverted, converting, settings, row, census } = cluster;
    this.#closeIdle();
    this.#noteShape();
    this.#reserve();
    if (row.isFrozen === true || census.unreported.length > 0) return;
    let looked = 0;
    for (const id of unconverted) {
      if (converting.size >= (settings.conversionsInAll ?? 1)) return;
      if (looked++ >= Math.min(MAX_CANDIDATES, unconverted.size)) return;
      // It goes to the end, so that all get their turn.
      unconverted.delete(id);
      unconverted.add(id);
      const container = cluster.containers.get(id);
      if (container !== undefined && container.row.plan === undefined) this.#start(container);
    }
  }

  /** Closes the open replicated containers with data, so that they follow a new policy. */
  closeUsed(): void {
    for (const [id] of [...usedToCode(this.#cluster)]) this.#cluster.closeContainer(id);
  }

  #start(container: ContainerState): void {
    const cluster = this.#cluster;
    const { row } = container;
    const code = wantedCodeOf(cluster, row);
    const forms = formsOf(cluster, row);
    if (sameCode(code, row.layout) || !isSettled(container, forms) || !hasSpace(forms, code))
      return;
    const plan = code && { ...code, firstId: cluster.takeIds('nextContainerId', widthOf(code)) };
    cluster.updateContainer(container, { plan: plan ?? 'replicas' });
  }

  /** A small store never fills a container, and a single replica has no redundancy until then. */
  #closeIdle(): void {
    const cluster = this.#cluster;
    const { nowMs, replicas } = cluster;
    const { idleCloseMs = 0, idleCloseBytes = 0, unprotectedCloseMs = 0 } = cluster.settings;
    const before = this.#sizes;
    this.#sizes = new Map();
    for (const [id, bytes] of [...usedToCode(cluster)]) {
      const { firstMs = nowMs, ...last } = before.get(id) ?? { bytes: 0, sinceMs: nowMs };
      const sinceMs = last.bytes === bytes ? last.sinceMs : nowMs;
      this.#sizes.set(id, { bytes, sinceMs, firstMs });
      const isIdle = bytes >= idleCloseBytes && nowMs - sinceMs >= idleCloseMs;
      if (isIdle || (replicas === 1 && nowMs - firstMs >= unprotectedCloseMs))
        cluster.closeContainer(id);
    }
  }

  /** A new node, zone or disk may be a better place for a shard of a container at rest. */
  #noteShape(): void {
    const { coded, census, reviews } = this.#cluster;
    if (coded.size === 0) return;
    const disks = census.eligible.reduce((sum, node) => sum + countDisks(node), 0);
    // Beyond this, one more node is no better a place for any shard.
    const nodes = census.eligible.length > MAX_CANDIDATES ? '' : [census.eligible.length, disks];
    const shape = `${nodes} ${census.zoneCount} ${census.isEveryNodeZoned}`;
    if (shape !== this.#shape) reviews.noteAll();
    this.#shape = shape;
  }

  /** A conversion needs space before it frees any, so uploads leave it that of its shards. */
  #reserve(): void {
    const cluster = this.#cluster;
    let bytes = 0;
    for (const { row } of cluster.converting) {
      const [forms, layout] = [formsOf(cluster, row), plannedLayoutOf(row)];
      const builds = layout === undefined ? [] : placeShards(forms, layout).builds;
      if (layout !== undefined && builds.length > 0)
        bytes = Math.max(bytes, shardBytesOf(forms, layout));
    }
    cluster.reserve(bytes);
  }
}

/**
 * Its present form must be as good as it can be made, and all its holders must have the same
 * blocks. Shards need not all be there: a narrower code is the cure for a node that is gone.
 */
function isSettled(container: ContainerState, forms: Forms): boolean {
  const { view, row, all, intact } = forms;
  const live = all.filter(({ node }) => isLive(node));
  const isEqual = live.every(
    ({ report }) => report.deletionSequence === live[0]?.report.deletionSequence,
  );
  if (row.state !== 'closed' || row.needsAudit || view.moves.has(row.id)) return false;
  if (live.length !== intact.length || !isEqual || disagree(forms)) return false;
  if (row.layout !== undefined) {
    const { builds, isBusy } = placeShards(forms, row.layout);
    return suffices(intact, row.layout) && builds.length === 0 && !isBusy;
  }
  const { intact: latest, writing, replicating } = classifyReplicas(view, container);
  // After a forced close, a better replica may be on a node that is away.
  if (row.forced !== undefined && !view.census.isEveryNodeLive) return false;
  return latest.length >= view.replicas && writing.length + replicating.length === 0;
}

function hasSpace(forms: Forms, code: Code | undefined): boolean {
  const { view, row } = forms;
  const bytes = code === undefined ? wholeBytesOf(forms) : shardBytesOf(forms, code);
  const roomy = candidatesFor(view, row.id).filter(
    (node) => isInService(node) && node.freeBytes >= bytes + view.settings.minFreeBytes,
  );
  return code === undefined ? roomy.length >= view.replicas : canPlace(view, code, roomy);
}

/** Whether a container has data, and another form than its policy asks for. */
export function isUnconverted(view: ClusterView, { row }: ContainerState): boolean {
  if (row.state !== 'closed' || sameCode(wantedCodeOf(view, row), row.layout)) return false;
  return wholeBytesOf(formsOf(view, row)) > 0;
}

/** The unclosed replicated containers that have data and are to be coded, with their sizes. */
export function* usedToCode(view: ClusterView): Generator<readonly [number, number]> {
  for (const { containerIds } of view.pipelines.values()) {
    for (const id of containerIds) {
      const row = view.containers.get(id)?.row;
      if (row === undefined || wantedCodeOf(view, row) === undefined) continue;
      const bytes = Math.max(0, ...view.index.of(id).map(({ report }) => report.usedBytes));
      if (bytes > 0) yield [id, bytes];
    }
  }
}
