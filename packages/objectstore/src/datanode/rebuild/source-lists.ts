/** Lists the blocks of a rebuild's sources side by side, and says which of them can be read. */

import { loopSize } from '../../common/loop-size.js';
import { inParallel } from '../../common/tasks.js';
import type { BlockRef, NodeRef } from '../../model/blocks.js';
import type { Chunk } from '../../model/checksums.js';
import { isStoreError, messageOf, StoreError } from '../../model/errors.js';
import { isDecodable, type LocatedShardSet } from '../../model/pieces.js';
import type { BlockPage } from '../../proto/datanode-types.js';
import type { Sources } from '../../rpc/api/coding-api.js';
import { wholeOf } from '../storage/rows.js';
import { addChecksums, listRows, type Row, type Source, type SourceAccess } from './source-rows.js';
import type { RebuildOrder } from './terms.js';

/** A block that the sources list, and can supply unless it is lost or its bytes are corrupt. */
export interface Supply {
  readonly block: BlockRef & { readonly digest: number };
  /** The writer's checksums. Empty if they are lost with the pieces that had them. */
  readonly chunks: readonly Chunk[];
  /** Where to ask for its bytes. */
  readonly sources: Sources;
  /** The sources' own rows show that they have too few of its pieces. */
  readonly isLost: boolean;
}

export interface Window {
  /** The last local id that it covers. Infinite in the last window. */
  readonly to: number;
  readonly supplies: ReadonlyMap<number, Supply>;
}

interface ListsOptions {
  readonly deps: SourceAccess;
  readonly ownerId: number;
  /** Of the shard set that is being built. Its shards must agree on the version of each block. */
  readonly firstId?: number | undefined;
  /** Present if one closed replica is listed: everything that may have the bytes of its blocks. */
  readonly suppliers?: Sources;
  readonly signal: AbortSignal;
}

const PAGE_BLOCKS = loopSize(256, 2);
const PARALLEL_TRAILERS = 4;

export class SourceLists {
  /**
   * The earliest of all pages so far, so no listed block is named by a deletion up to it. It falls
   * when a source goes back because it is being built as well.
   */
  deletionSequence: number;
  readonly commitSequenceId: number;
  /** The sources are too few, or one has listed a block of which too few pieces are listed. */
  hasFragments: boolean;
  /** Why some sources are left out. */
  readonly failures: readonly string[];
  readonly #options: ListsOptions;
  readonly #sources: readonly Source[];
  /** Only these sources are sure to have had a row for every acknowledged block. */
  readonly #closed: readonly Source[];

  private constructor(
    options: ListsOptions,
    heads: ReadonlyMap<Source, BlockPage>,
    failures: readonly string[],
  ) {
    this.failures = failures;
    this.#options = options;
    this.#sources = [...heads.keys()];
    this.#closed = this.#sources.filter((source) => heads.get(source)?.isClosed);
    this.hasFragments = !isEnough(heads);
    this.deletionSequence = Math.min(...[...heads.values()].map((one) => one.deletionSequence));
    this.commitSequenceId = Math.max(...[...heads.values()].map((one) => one.commitSequenceId));
  }

  static open(deps: SourceAccess, order: RebuildOrder, signal: AbortSignal): Promise<SourceLists> {
    if (order.kind === 'syncContainer') {
      const suppliers = { replicas: order.sources, layouts: order.layouts ?? [] };
      const options = { deps, ownerId: order.containerId, suppliers, signal };
      return SourceLists.#ofFirst(options, order.sources);
    }
    const { containerId, shard, sources } = order;
    const ownerId = shard?.ownerId ?? containerId;
    const isRemote = (node: NodeRef): number => Number(node.id !== deps.nodeId);
    const replicas = sources.replicas.toSorted((a, b) => isRemote(a) - isRemote(b));
    const options = { deps, ownerId, firstId: shard?.firstId, signal };
    return SourceLists.#ofAll(options, { ...sources, replicas });
  }

  static async #ofFirst(options: ListsOptions, nodes: readonly NodeRef[]): Promise<SourceLists> {
    const failures: string[] = [];
    for (const node of nodes) {
      const source = { node, id: options.ownerId, set: undefined };
      try {
        return new SourceLists(options, new Map([[source, await list(options, source, 0, 1)]]), []);
      } catch (error) {
        options.signal.throwIfAborted();
        failures.push(messageOf(error));
      }
    }
    throw new StoreError('Unavailable', `no source answers: ${failures.join('; ')}`);
  }

  /**
   * Rejects unless a closed replica answers, or enough closed shards of one set (spec: O-54). A
   * shard is also built from fewer, if those are all that the SCM has named (spec: O-55e).
   */
  static async #ofAll(options: ListsOptions, sources: Sources): Promise<SourceLists> {
    const { ownerId, signal } = options;
    const all: Source[] = [
      ...sources.replicas.map((node) => ({ node, id: ownerId, set: undefined })),
      ...sources.layouts.flatMap((set) =>
        set.holders.flatMap((nodes, index) =>
          nodes.map((node) => ({ node, id: set.firstId + index, set })),
        ),
      ),
    ];
    const results = await Promise.allSettled(all.map((source) => list(options, source, 0, 1)));
    signal.throwIfAborted();
    const heads = new Map<Source, BlockPage>();
    const failures: string[] = [];
    for (const [n, result] of results.entries()) {
      if (result.status === 'fulfilled') heads.set(all[n] as Source, result.value);
      else if (isStoreError(result.reason)) failures.push(messageOf(result.reason));
      else throw result.reason;
    }
    const isAnyClosed = [...heads.values()].some(({ isClosed }) => isClosed);
    const isAllThatIsLeft = options.firstId !== undefined && failures.length === 0 && isAnyClosed;
    if (isEnough(heads) || isAllThatIsLeft) return new SourceLists(options, heads, failures);
    throw new StoreError('Unavailable', `too few sources answer: ${failures.join('; ')}`);
  }

  /** The ids of the sources, if all are shards on this node of the set that is being built. */
  get localShardIds(): number[] | undefined {
    const { deps, firstId } = this.#options;
    const isLocal = ({ node, set }: Source): boolean =>
      node.id === deps.nodeId && set !== undefined && set.firstId === firstId;
    return this.#sources.every(isLocal) ? this.#sources.map(({ id }) => id) : undefined;
  }

  /** The blocks from a local id on, as far as a page of every source reaches. */
  async window(from: number, limit = PAGE_BLOCKS): Promise<Window> {
    const pages = await Promise.all(
      this.#sources.map((source) => list(this.#options, source, from, limit)),
    );
    const sequences = pages.map((page) => page.deletionSequence);
    this.deletionSequence = Math.min(this.deletionSequence, ...sequences);
    const to = Math.min(
      ...pages.map(({ blocks }) => blocks.at(-1)?.localId ?? Number.POSITIVE_INFINITY),
    );
    const rowsById = new Map<number, Row[]>();
    for (const [n, { blocks }] of pages.entries()) {
      for (const block of blocks.filter(({ localId }) => localId <= to)) {
        const rows = rowsById.get(block.localId) ?? [];
        rows.push([this.#sources[n] as Source, block]);
        rowsById.set(block.localId, rows);
      }
    }
    const { deps, signal } = this.#options;
    await inParallel([...rowsById], PARALLEL_TRAILERS, async ([localId, rows]) => {
      rowsById.set(localId, await addChecksums(deps, rows, signal));
    });
    const supplies = new Map<number, Supply>();
    for (const [localId, rows] of [...rowsById].sort(([a], [b]) => a - b)) {
      const supply = this.#supplyOf(rows);
      if (supply !== undefined) supplies.set(localId, supply);
    }
    this.hasFragments ||= supplies.size < rowsById.size;
    return { to, supplies };
  }

  /** Whether the sources still list a block. */
  async has(localId: number): Promise<boolean> {
    return (await this.window(localId, 1)).supplies.has(localId);
  }

  /** Whether the sources have too few pieces of any block that they all list. */
  async hasLostBlock(): Promise<boolean> {
    for (let from = 0; Number.isFinite(from); ) {
      const { to, supplies } = await this.window(from);
      if ([...supplies.values()].some(({ isLost }) => isLost)) return true;
      from = to + 1;
    }
    return false;
  }

  /**
   * A replica that was sealed early may have only the start of a block. The longest is taken. A
   * block that cannot be decoded was never acknowledged, or is being deleted, if a closed source
   * lacks its row. If none does, it is lost, and a shard must get its row (spec: O-54b).
   */
  #supplyOf(rows: readonly Row[]): Supply | undefined {
    const { ownerId: containerId, firstId, suppliers } = this.#options;
    const isOwn = ([{ set }]: Row): number =>
      Number(firstId !== undefined && set?.firstId === firstId);
    const described = rows.map((row) => ({ row, whole: wholeOf(row[1]) }));
    described.sort((a, b) => isOwn(b.row) - isOwn(a.row) || b.whole.length - a.whole.length);
    let lost: Supply | undefined;
    for (const { row, whole } of described) {
      const { length, digest, chunks = [] } = whole;
      const { localId, commitSequenceId } = row[1];
      const block = { containerId, localId, length, commitSequenceId, digest };
      const same = described
        .filter((one) => one.whole.length === length && one.whole.digest === digest)
        .map((one) => one.row);
      const sources = suppliers ?? sourcesAmong(same);
      if (whole.chunks !== undefined && canSupply(sources, block)) {
        const isLost = !canSupply(suppliers ?? sourcesAmong(same.filter(hasBytes)), block);
        return { block, chunks, sources, isLost };
      }
      const lists = (source: Source): boolean => same.some(([one]) => one === source);
      const isListedByAll = firstId !== undefined && this.#closed.every(lists);
      if (isListedByAll && !lost?.chunks.length)
        lost = { block, chunks, sources, isLost: length > 0 };
    }
    return lost;
  }
}

/** Whether the closed sources include a replica, or `k` shards of one set. */
function isEnough(heads: ReadonlyMap<Source, BlockPage>): boolean {
  const closed = [...heads].flatMap(([source, { isClosed }]) => (isClosed ? [source] : []));
  const countOf = (set: LocatedShardSet): number =>
    new Set(closed.filter((one) => one.set === set).map(({ id }) => id)).size;
  return closed.some(({ set }) => set === undefined || countOf(set) >= set.k);
}

/** The row of a lost piece has no checksums; see `Refill.rowWithoutBytes`. */
const hasBytes = ([{ set }, { chunks }]: Row): boolean =>
  set === undefined || chunks.every((one) => one.length === 0 || one.checksums.length > 0);

const canSupply = ({ replicas, layouts }: Sources, block: BlockRef): boolean =>
  replicas.length > 0 ||
  layouts.some((set) => isDecodable(set, block, (n) => (set.holders[n]?.length ?? 0) > 0));

function sourcesAmong(rows: readonly Row[]): Sources {
  const holders = rows.map(([source]) => source);
  const replicas = holders.flatMap(({ node, set }) => (set === undefined ? [node] : []));
  const layouts = [...new Set(holders.flatMap(({ set }) => set ?? []))].map((set) => {
    const nodesOf = (id: number): NodeRef[] =>
      holders.filter((one) => one.set === set && one.id === id).map(({ node }) => node);
    return { ...set, holders: set.holders.map((_, n) => nodesOf(set.firstId + n)) };
  });
  return { replicas, layouts };
}

async function list(options: ListsOptions, source: Source, localId: number, limit: number) {
  const { deps, suppliers, signal } = options;
  const page = await listRows(deps, source, { localId, limit, isBrief: true }, signal);
  if (page.isClosed || suppliers === undefined) return page;
  throw new StoreError('Unavailable', `the replica at ${source.node.address} is not closed`);
}
