/** Examines the blocks of one container, for `fsck` and for audits. */
import { loopSize } from '../../common/loop-size.js';
import { allFinished } from '../../common/tasks.js';
import type { BlockId, NodeRef } from '../../model/blocks.js';
import { isStoreError, messageOf } from '../../model/errors.js';
import { sameShardSet } from '../../model/pieces.js';
import { widthOf } from '../../model/redundancy.js';
import type { ContainerStatus } from '../../rpc/api/scm-api.js';
import type { StoredBlock } from '../../rpc/datanode/block-client.js';
import type { ClusterClient } from '../cluster-client.js';
import { itemsOf, PAGE_SIZE } from '../pages.js';
import { type ReadResult, tryToRead } from './fsck-reads.js';
import { disagreementOf, type Listing, piecesIn } from './fsck-shards.js';
import { type Accounted, bytesIfAllAgree, FEW_BLOCKS } from './fsck-sums.js';

/** The options of `fsck`, which checks the stored blocks against the keys. */
export interface FsckOptions {
  /** Reads every replica of every block, and verifies its checksums. Default: true. */
  readonly verify?: boolean | undefined;
  /** Is called after each container, with the number of those that the SCM knows. */
  readonly onProgress?: ((checked: number, total: number) => void) | undefined;
  /** Ends the call early, which then rejects. */
  readonly signal?: AbortSignal | undefined;
}

/** One fault that `fsck` has found in a block or a replica. */
export interface FsckProblem {
  /**
   * `lost`: the running nodes have no intact replica of a block of a key, and too few pieces to
   * decode it. `underReplicated`: it lacks replicas or pieces. `corrupt`: one of them is bad.
   * `leaked`: nothing accounts for a replica of a block, or for a coded block, whose pieces count
   * as one. `unreachable`: a replica could not be examined.
   */
  readonly kind: 'lost' | 'underReplicated' | 'corrupt' | 'leaked' | 'unreachable';
  /** The container in which the problem was found. */
  readonly containerId: number;
  /** The number of the block. */
  readonly localId?: number;
  /** The address of the replica. */
  readonly node?: string;
  /** The problem, for people. */
  readonly detail: string;
  /**
   * Present if a `lost` block may still be intact, because its drives have only refused to read it.
   * The text names the errors, such as EACCES or EIO.
   */
  readonly readError?: string;
}

export type Cluster = Pick<ClusterClient, 'om' | 'scm' | 'blocks' | 'runtime'>;

export interface Examination {
  blocks: number;
  bytes: number;
  pendingBlocks: number;
  readonly problems: FsckProblem[];
  /** The lengths of the leaked blocks, by local id. */
  readonly lengths: Map<number, number>;
  /** The local ids of the blocks whose loss is recorded. */
  readonly recorded: Set<number>;
}

/** How far a check has come. It has no findings, which could be outdated when it is resumed. */
export interface FsckPosition {
  /** The last container that it has examined. */
  after: number;
  /** Of those without a finding. */
  readonly totals: { containers: number; blocks: number; bytes: number; pendingBlocks: number };
  /** Those with one, which are examined again. */
  readonly again: Set<number>;
}

export const firstPosition = (): FsckPosition => ({
  after: 0,
  totals: { containers: 0, blocks: 0, bytes: 0, pendingBlocks: 0 },
  again: new Set(),
});

export interface StoreScope extends FsckOptions {
  /** The check begins here, and advances it. */
  readonly position?: FsckPosition;
  /** The id of a node whose replicas and shards do not count. */
  readonly without?: string;
  /** Totals that the nodes have reported may stand for listings. Not where anything is decided. */
  readonly trustsTotals?: boolean;
}

interface Scope extends StoreScope {
  /** The nodes that hold each container that the SCM does not know. */
  readonly unknown?: ReadonlyMap<number, readonly NodeRef[]>;
  /**
   * These nodes are asked instead of those that the SCM names. They need not have the container.
   */
  readonly nodes?: readonly NodeRef[];
  /** The caller waits here before a container with problems is examined again. */
  beforeRepeat?(containerId: number, first: Examination): Promise<void>;
}

/**
 * A datanode reads all blocks of a page within one call to verify them, so such pages are short.
 */
const VERIFIED_PAGE = loopSize(256, 3);

/**
 * Compares the OM's blocks of a container with those on the datanodes, while clients go on writing.
 *
 * The OM accounts for a block before any datanode has it, and a deletion passes from the OM to the
 * SCM and then to the datanodes. So the OM is read before and after the datanodes, and the SCM
 * last. A block can be lost only if a key used it in both reads of the OM. It is leaked only if
 * neither read knows it and the SCM is not deleting it. In another order, an upload or a deletion
 * in progress would look like a problem, and a repair would act on it.
 */
export async function examine(
  cluster: Cluster,
  containerId: number,
  wanted: number,
  options: Scope,
): Promise<Examination> {
  const totals = { blocks: 0, bytes: 0, pendingBlocks: 0 };
  const found: Examination = { ...totals, problems: [], lengths: new Map(), recorded: new Set() };
  const add = (kind: FsckProblem['kind'], detail: string, more: object = {}): void => {
    found.problems.push({ kind, containerId, ...more, detail });
  };
  const before = await accountedBlocks(cluster, containerId);
  if (options.trustsTotals && before.size > FEW_BLOCKS) {
    const status = await containerStatus(cluster, containerId);
    const bytes = status && bytesIfAllAgree([...before.values()], status, wanted);
    if (bytes !== undefined) return { ...found, blocks: before.size, bytes };
  }
  const { listings, layout } = await listHolders(cluster, containerId, options, add);
  const after = await accountedBlocks(cluster, containerId);
  const isDeleting = await pendingDeletions(cluster, containerId, options.signal);

  for (const { localId, state, length = 0 } of before.values()) {
    if (state !== 'used' || after.get(localId)?.state !== 'used') continue;
    if (after.get(localId)?.isLost) {
      found.recorded.add(localId);
      continue;
    }
    found.blocks++;
    found.bytes += length;
    await judgeBlock(
      cluster,
      { containerId, localId, length },
      { listings, layout, wanted, options },
      add,
    );
  }
  const pending = new Set<number>();
  const leakedCoded = new Set<number>();
  for (const { node, blocks, layout: own } of listings) {
    for (const { localId, length: stored, whole } of blocks.values()) {
      const length = whole?.length ?? stored;
      // The remains of a recorded loss leak if a repair was interrupted before their deletion.
      const accounted = after.get(localId) ?? before.get(localId);
      const state = accounted?.isLost ? undefined : accounted?.state;
      if (state === undefined && !isDeleting(localId)) {
        if (own === undefined) add('leaked', `${length} bytes`, { localId, node: node.address });
        else leakedCoded.add(localId);
        found.lengths.set(localId, length);
      } else if (state !== 'used') pending.add(localId);
    }
  }
  for (const localId of leakedCoded) {
    add('leaked', `${found.lengths.get(localId)} bytes, coded`, { localId });
  }
  found.pendingBlocks = pending.size;
  return found;
}

type AddProblem = (kind: FsckProblem['kind'], detail: string, more?: object) => void;
type Holder = Omit<Listing, 'blocks'> & { readonly isCorrupt?: boolean | undefined };

/**
 * Lists the replicas and shards of a container. `layout` is its present shard set, if it is coded.
 */
async function listHolders(cluster: Cluster, containerId: number, options: Scope, add: AddProblem) {
  const status = options.nodes ? undefined : await containerStatus(cluster, containerId);
  const reported = status && [...status.replicas, ...(status.shards ?? [])];
  const holders: Holder[] =
    reported
      ?.filter(({ node, isAlive }) => isAlive && node.id !== options.without)
      .map(({ node, containerId: id, shard, isCorrupt }) => ({
        node,
        id,
        layout: shard,
        isCorrupt,
      })) ?? [];
  const attempt = async ({ address }: NodeRef, list: () => Promise<unknown>): Promise<void> => {
    try {
      await list();
    } catch (error) {
      if (status === undefined && isStoreError(error, 'NoSuchBlock')) return;
      if (options.nodes !== undefined || !isStoreError(error)) throw error;
      add('unreachable', messageOf(error), { node: address });
    }
  };
  for (const node of options.nodes ?? (status ? [] : (options.unknown?.get(containerId) ?? []))) {
    holders.push({ node, id: containerId, layout: undefined });
    await attempt(node, async () => {
      const shards = await cluster.blocks.listShards(node, containerId);
      holders.push(...shards.map(({ id, ...layout }) => ({ node, id, layout })));
    });
  }
  const listed = holders.map((): Listing[] => []);
  // Each holder has a drive of its own.
  const lists = holders.map(async ({ isCorrupt, ...holder }, at) => {
    const { node, id } = holder;
    if (isCorrupt === true && options.verify === false) {
      add('corrupt', 'its node has found a block that it cannot read', { node: node.address });
    }
    await attempt(node, async () =>
      listed[at]?.push({ ...holder, blocks: await storedBlocks(cluster, node, id, options) }),
    );
  });
  await allFinished(lists);
  return { listings: listed.flat(), layout: status?.coding?.layout };
}

interface Evidence extends Awaited<ReturnType<typeof listHolders>> {
  readonly wanted: number;
  readonly options: Scope;
}

/** A block is lost only if neither a replica nor a shard set of its container can supply it. */
async function judgeBlock(
  { blocks }: Cluster,
  { length, ...id }: BlockId & { readonly length: number },
  { listings, layout, wanted, options }: Evidence,
  add: AddProblem,
): Promise<void> {
  const { localId } = id;
  let intact = 0;
  for (const { node, id: storedId, blocks: listed, layout: own } of listings) {
    const { corruption, length: stored = -1 } = listed.get(localId) ?? {};
    const where = own === undefined ? '' : `in its shard ${storedId}, `;
    if (corruption !== undefined)
      add('corrupt', where + corruption, { localId, node: node.address });
    else if (own === undefined && stored >= length) intact++;
  }
  const coded = piecesIn(listings, localId, length);
  const block = { ...id, length, commitSequenceId: 0 };
  const isIntact = intact > 0 || coded.some(({ whole }) => whole !== undefined);
  let read: ReadResult = { kind: isIntact ? 'readable' : 'lost' };
  // A node is not given up for corrupt parts that merely may be readable.
  if (!isIntact && options.without === undefined) {
    read = await tryToRead(blocks, block, listings, options.signal);
  }
  if (read.kind === 'unanswered') add('unreachable', read.why, { localId });
  const isLost = read.kind === 'lost' || read.kind === 'unreadable';
  const present = coded.find((one) => sameShardSet(one.layout, layout));
  const [count, needed] = layout ? [present?.count ?? 0, widthOf(layout)] : [intact, wanted];
  if (isLost || count < needed) {
    const detail = `${count} of ${needed} ${layout ? 'pieces' : 'replicas'} are intact`;
    const doubt = read.kind === 'unreadable' && { readError: read.why };
    add(isLost ? 'lost' : 'underReplicated', detail, { localId, ...doubt });
  } else if (present?.whole !== undefined && options.verify !== false) {
    const why = await disagreementOf(
      blocks,
      id,
      { ...present, whole: present.whole },
      options.signal,
    );
    if (why !== undefined) add('corrupt', why, { localId });
  }
}

/**
 * Returns a test for the blocks that the SCM is deleting from a container, which are not leaked.
 */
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

export async function containerStatus(
  { scm }: Cluster,
  id: number,
): Promise<ContainerStatus | undefined> {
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
  const options = { limit: verify ? VERIFIED_PAGE : PAGE_SIZE, verify, isBrief: !verify };
  for (let localId = 0; ; ) {
    signal?.throwIfAborted();
    const page = await blocks.listBlocks(node, { containerId, localId }, options);
    const last = page.at(-1);
    if (last === undefined) return stored;
    for (const block of page) stored.set(block.localId, block);
    localId = last.localId + 1;
  }
}
