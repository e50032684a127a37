/** Compares the blocks that the OM accounts for with those that the datanodes hold. */
import type { BlockId, NodeRef } from '../model/blocks.js';
import { isStoreError, messageOf, StoreError } from '../model/errors.js';
import type { StoredBlock } from '../rpc/block-client.js';
import type { OmQueries } from '../rpc/om-api.js';
import type { ContainerStatus } from '../rpc/scm-api.js';
import { sleep } from '../rpc/time.js';
import type { ClusterClient } from './cluster-client.js';
import { type LostKey, lostKeys } from './lost-keys.js';
import { itemsOf, PAGE_SIZE } from './pages.js';

export interface FsckOptions {
  /** Reads every replica of every block, and verifies its checksums. Default: true. */
  readonly verify?: boolean | undefined;
  /** Is called after each container, with the number of those that the SCM knows. */
  readonly onProgress?: ((checked: number, total: number) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface FsckProblem {
  /**
   * `lost`: a block of a key has no intact replica on a running node. `underReplicated`: it has too
   * few. `corrupt`: one replica of it is bad. `leaked`: a node holds a block that nothing accounts
   * for. `unreachable`: a replica could not be examined.
   */
  readonly kind: 'lost' | 'underReplicated' | 'corrupt' | 'leaked' | 'unreachable';
  readonly containerId: number;
  readonly localId?: number;
  /** The address of the replica. */
  readonly node?: string;
  readonly detail: string;
}

export interface FsckReport {
  readonly schema: 'kontiki.objectstore.fsck/1';
  readonly isHealthy: boolean;
  /** The wanted number. */
  readonly replicas: number;
  readonly containers: number;
  /** The blocks that keys and parts use, and their bytes. */
  readonly blocks: number;
  readonly bytes: number;
  /** Blocks on datanodes whose upload or deletion is in progress. They are no problem. */
  readonly pendingBlocks: number;
  readonly counts: Readonly<Record<FsckProblem['kind'], number>>;
  /** The first 1,000. */
  readonly problems: readonly FsckProblem[];
  /** The versions of keys that have a lost block, and the first 100,000 of them. */
  readonly lostKeyCount: number;
  readonly lostKeys: readonly LostKey[];
}

type Cluster = Pick<ClusterClient, 'om' | 'scm' | 'blocks' | 'runtime'>;
type Accounted = ReturnType<OmQueries['listBlocks']>['items'][number];

interface Examination {
  blocks: number;
  bytes: number;
  pendingBlocks: number;
  readonly problems: FsckProblem[];
  /** The lengths of the leaked blocks, by local id. */
  readonly lengths: Map<number, number>;
}

interface Scope extends FsckOptions {
  /** The nodes that hold each container that the SCM does not know. */
  readonly unknown?: ReadonlyMap<number, readonly NodeRef[]>;
  /** Are asked instead of the nodes that the SCM names. Not all of them have the container. */
  readonly nodes?: readonly NodeRef[];
  /** Is awaited before a container with problems is examined again. */
  beforeRepeat?(): Promise<void>;
}

const MAX_PROBLEMS = 1000;
const MAX_LOST_KEYS = 100_000;
const MAX_LEAKED_BLOCKS = 1_000_000;
/** A verified page is read whole within one call. */
const VERIFIED_PAGE = 256;
const REVIEW_POLL_MS = 250;
const REVIEW_TIMEOUT_MS = 300_000;

/** The cluster may be in use. Memory grows with the blocks of one container, and the bad ones. */
export async function fsck(cluster: Cluster, options: FsckOptions): Promise<FsckReport> {
  const { report, lost } = await examineStore(cluster, options);
  const keys = { lostKeyCount: 0, lostKeys: [] as LostKey[] };
  for await (const [key] of lost.size === 0 ? [] : lostKeys(cluster.om, lost, options.signal)) {
    if (keys.lostKeyCount++ < MAX_LOST_KEYS) keys.lostKeys.push(key);
  }
  return { ...report, ...keys };
}

export interface StoreExamination {
  readonly report: Omit<FsckReport, 'lostKeyCount' | 'lostKeys'>;
  /** The local ids of the lost blocks, by container. */
  readonly lost: ReadonlyMap<number, ReadonlySet<number>>;
  /** The first million, and their size in one replica. */
  readonly leaked: readonly BlockId[];
  readonly leakedBytes: number;
}

export async function examineStore(
  cluster: Cluster,
  options: FsckOptions,
): Promise<StoreExamination> {
  const { signal, onProgress } = options;
  const { replicas, containers } = await cluster.scm.call('getStatus', {}, { signal });
  const unknown = await unknownContainers(cluster, signal);
  const counts = { lost: 0, underReplicated: 0, corrupt: 0, leaked: 0, unreachable: 0 };
  const totals = { containers: 0, blocks: 0, bytes: 0, pendingBlocks: 0 };
  const problems: FsckProblem[] = [];
  const lost = new Map<number, Set<number>>();
  const leaked: BlockId[] = [];
  let leakedBytes = 0;
  const scope = { ...options, unknown, beforeRepeat: () => untilReviewed(cluster, signal) };
  for await (const containerId of allContainers(cluster, unknown.keys())) {
    const found = await examineTwice(cluster, containerId, replicas, scope);
    for (const { kind } of found.problems) counts[kind]++;
    problems.push(...found.problems.slice(0, MAX_PROBLEMS - problems.length));
    const idsOf = (wanted: FsckProblem['kind']): Set<number> =>
      new Set(found.problems.flatMap(({ kind, localId = 0 }) => (kind === wanted ? localId : [])));
    if (idsOf('lost').size > 0) lost.set(containerId, idsOf('lost'));
    for (const localId of leaked.length < MAX_LEAKED_BLOCKS ? idsOf('leaked') : []) {
      leaked.push({ containerId, localId });
      leakedBytes += found.lengths.get(localId) ?? 0;
    }
    totals.containers++;
    totals.blocks += found.blocks;
    totals.bytes += found.bytes;
    totals.pendingBlocks += found.pendingBlocks;
    onProgress?.(totals.containers, Math.max(totals.containers, containers.total + unknown.size));
  }
  const [schema, isHealthy] = ['kontiki.objectstore.fsck/1' as const, problems.length === 0];
  const report = { schema, isHealthy, replicas, ...totals, counts, problems };
  return { report, lost, leaked, leakedBytes };
}

/** A new leader of the SCM knows no replica until the nodes have reported, so all seem lost. */
async function untilReviewed(
  { scm, runtime }: Cluster,
  signal: AbortSignal | undefined,
): Promise<void> {
  const deadlineMs = runtime.clock.nowMs() + REVIEW_TIMEOUT_MS;
  for (;;) {
    const { fewestReplicas, pendingAudits } = await scm.call('getStatus', {}, { signal });
    // The first release reports neither.
    if (fewestReplicas !== undefined || pendingAudits === undefined) return;
    if (runtime.clock.nowMs() > deadlineMs) {
      const what = 'the SCM is still collecting the reports of its datanodes';
      throw new StoreError('Unavailable', `${what}. Run \`fsck\` again when \`status\` shows them`);
    }
    await sleep(runtime, REVIEW_POLL_MS, signal);
  }
}

/** The containers that the SCM has no record of, with the running nodes that hold them. */
export async function unknownContainers(
  { scm }: Cluster,
  signal: AbortSignal | undefined,
): Promise<Map<number, NodeRef[]>> {
  const unknown = new Map<number, NodeRef[]>();
  const { nodes } = await scm.call('getStatus', {}, { signal });
  try {
    for (const { id: nodeId } of nodes.filter(({ health }) => health === 'healthy')) {
      const { node, containerIds } = await scm.call('listUnknown', { nodeId }, { signal });
      for (const id of containerIds) unknown.set(id, [...(unknown.get(id) ?? []), node]);
    }
  } catch (error) {
    // The first release cannot list them, and `status` names the nodes that run it.
    if (!isStoreError(error, 'NotSupported')) throw error;
  }
  return unknown;
}

/** Those that the SCM or the OM knows, and then the `others`. */
async function* allContainers(cluster: Cluster, others: Iterable<number>): AsyncGenerator<number> {
  const left = new Set(others);
  for (let id = await nextContainer(cluster, 0); id !== undefined; ) {
    left.delete(id);
    yield id;
    id = await nextContainer(cluster, id);
  }
  yield* left;
}

/** The blocks of keys that are in the index of no running replica of a container. */
export async function countLostBlocks(
  cluster: Cluster,
  containerId: number,
  signal: AbortSignal,
): Promise<number> {
  const { problems } = await examineTwice(cluster, containerId, 1, { verify: false, signal });
  const lostBlocks = problems.filter(({ kind }) => kind === 'lost').length;
  const unreachable = problems.find(({ kind }) => kind === 'unreachable');
  if (lostBlocks > 0 && unreachable) throw new StoreError('Unavailable', unreachable.detail);
  return lostBlocks;
}

/**
 * The local ids of the blocks that none of these nodes has intact. A new leader of the SCM knows no
 * replica until the nodes have reported, so only their own replies prove that a block is lost.
 */
export async function lostOnAll(
  cluster: Cluster,
  containerId: number,
  options: FsckOptions & { readonly nodes: readonly NodeRef[] },
): Promise<Set<number>> {
  const { problems } = await examineTwice(cluster, containerId, 1, options);
  const lost = problems.flatMap(({ kind, localId = 0 }) => (kind === 'lost' ? localId : []));
  return new Set(lost);
}

/** What a write or a deletion in flight explains does not show twice. */
async function examineTwice(...args: Parameters<typeof examine>): Promise<Examination> {
  const first = await examine(...args);
  if (first.problems.length === 0) return first;
  await args[3].beforeRepeat?.();
  const earlier = new Set(first.problems.map(identityOf));
  const found = await examine(...args);
  const problems = found.problems.filter((problem) => earlier.has(identityOf(problem)));
  return { ...found, problems };
}

const identityOf = ({ kind, localId, node }: FsckProblem): string => `${kind} ${localId} ${node}`;

/** The next container that the SCM or the OM knows. */
async function nextContainer({ om, scm }: Cluster, previous: number): Promise<number | undefined> {
  const after = { containerId: previous, localId: Number.MAX_SAFE_INTEGER };
  const pages = await Promise.all([
    scm.call('listContainers', { after: previous, limit: 1 }),
    om.call('listBlocks', { ...(previous > 0 && { after }), limit: 1 }),
  ]);
  const ids = pages.flatMap(({ items }) => items.map(({ containerId }) => containerId));
  return ids.length === 0 ? undefined : Math.min(...ids);
}

/**
 * A block is first with the OM, then on the datanodes, and its deletion passes from the OM to the
 * SCM to the datanodes. The order of the reads below follows from that.
 */
async function examine(
  cluster: Cluster,
  containerId: number,
  wanted: number,
  options: Scope,
): Promise<Examination> {
  const totals = { blocks: 0, bytes: 0, pendingBlocks: 0 };
  const found: Examination = { ...totals, problems: [], lengths: new Map() };
  const add = (kind: FsckProblem['kind'], detail: string, more: object = {}): void => {
    found.problems.push({ kind, containerId, ...more, detail });
  };
  const before = await accountedBlocks(cluster, containerId);
  const replicas = new Map<string, Map<number, StoredBlock>>();
  const holders: readonly { node: NodeRef; isCorrupt?: boolean }[] | undefined =
    options.nodes?.map((node) => ({ node })) ??
    (await containerStatus(cluster, containerId))?.replicas.filter(({ isAlive }) => isAlive) ??
    options.unknown?.get(containerId)?.map((node) => ({ node }));
  for (const { node, isCorrupt } of holders ?? []) {
    if (isCorrupt === true && options.verify === false) {
      add('corrupt', 'its node has found a block that it cannot read', { node: node.address });
    }
    try {
      replicas.set(node.address, await storedBlocks(cluster, node, containerId, options));
    } catch (error) {
      if (options.nodes !== undefined && isStoreError(error, 'NoSuchBlock')) continue;
      if (options.nodes !== undefined || !isStoreError(error)) throw error;
      add('unreachable', messageOf(error), { node: node.address });
    }
  }
  const after = await accountedBlocks(cluster, containerId);
  const isDeleting = await pendingDeletions(cluster, containerId, options.signal);

  for (const { localId, state, length = 0 } of before.values()) {
    if (state !== 'used' || after.get(localId)?.state !== 'used') continue;
    found.blocks++;
    found.bytes += length;
    let intact = 0;
    for (const [node, blocks] of replicas) {
      const stored = blocks.get(localId);
      if (stored?.corruption !== undefined) add('corrupt', stored.corruption, { localId, node });
      else if (stored !== undefined && stored.length >= length) intact++;
    }
    const detail = `${intact} of ${wanted} replicas are intact`;
    if (intact < wanted) add(intact === 0 ? 'lost' : 'underReplicated', detail, { localId });
  }
  const pending = new Set<number>();
  for (const [node, blocks] of replicas) {
    for (const { localId, length } of blocks.values()) {
      const state = (after.get(localId) ?? before.get(localId))?.state;
      if (state === undefined && !isDeleting(localId)) {
        add('leaked', `${length} bytes`, { localId, node });
        found.lengths.set(localId, length);
      } else if (state !== 'used') pending.add(localId);
    }
  }
  found.pendingBlocks = pending.size;
  return found;
}

/** Tells which blocks the SCM is deleting from a container. Others in it may still be leaked. */
async function pendingDeletions(
  cluster: Cluster,
  containerId: number,
  signal: AbortSignal | undefined,
): Promise<(localId: number) => boolean> {
  const localIds = new Set<number>();
  const count = (await containerStatus(cluster, containerId))?.pendingDeletions ?? 0;
  try {
    // Deletions that come later are of blocks that the OM has just accounted for.
    for (let after: number | undefined = 0; after !== undefined && localIds.size < count; ) {
      const args: { containerId: number; after: number } = { containerId, after };
      const page = await cluster.scm.call('listDeleting', args, { signal });
      for (const localId of page.localIds) localIds.add(localId);
      after = page.last;
    }
  } catch (error) {
    // An earlier release cannot list them, so any block may be among them.
    if (isStoreError(error, 'NotSupported')) return () => true;
    throw error;
  }
  return (localId) => localIds.has(localId);
}

async function containerStatus({ scm }: Cluster, id: number): Promise<ContainerStatus | undefined> {
  const { items } = await scm.call('listContainers', { after: id - 1, limit: 1 });
  return items.find(({ containerId }) => containerId === id);
}

async function accountedBlocks(
  { om }: Cluster,
  containerId: number,
): Promise<Map<number, Accounted>> {
  const blocks = new Map<number, Accounted>();
  const all = itemsOf((last: Accounted | undefined) => {
    const after = last && { after: { containerId, localId: last.localId } };
    return om.call('listBlocks', { containerId, limit: PAGE_SIZE, ...after });
  });
  for await (const block of all) blocks.set(block.localId, block);
  return blocks;
}

async function storedBlocks(
  { blocks }: Cluster,
  node: NodeRef,
  containerId: number,
  { verify = true, signal }: FsckOptions,
): Promise<Map<number, StoredBlock>> {
  const stored = new Map<number, StoredBlock>();
  const limit = verify ? VERIFIED_PAGE : PAGE_SIZE;
  for (let localId = 0; ; ) {
    signal?.throwIfAborted();
    const page = await blocks.listBlocks(node, { containerId, localId }, { limit, verify });
    const last = page.at(-1);
    if (last === undefined) return stored;
    for (const block of page) stored.set(block.localId, block);
    localId = last.localId + 1;
  }
}
