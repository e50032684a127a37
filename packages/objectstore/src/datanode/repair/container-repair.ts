import { Semaphore } from 'kontiki/internal';
import type { NodeRef } from '../../model/blocks.js';
import { type Chunk, chunksAgree, lengthOf, matchesChunk } from '../../model/checksums.js';
import { isStoreError, messageOf, StoreError } from '../../model/errors.js';
import {
  type BlockData,
  type BlockPage,
  Command,
  createRequest,
} from '../../proto/datanode-types.js';
import type { ContainerHistory } from '../../rpc/api/scm-api.js';
import type { ReadConnections } from '../../rpc/datanode/read-connections.js';
import { listPage, nameOf } from '../../rpc/datanode/reads.js';
import { setAside } from '../disk/set-aside.js';
import { type Environment, makeDirectory } from '../environment.js';
import { allFinished, type Throttle } from '../limits.js';
import { hasChunks, piecesOf, tryPiece } from '../storage/block-reader.js';
import type { Container } from '../storage/container.js';
import { removeBlockFiles } from '../storage/deletion.js';
import { type Block, createBlock } from '../storage/rows.js';
import type { Store } from '../storage/store.js';
import { writeCopy } from './block-copy.js';
import { SetAsideBlocks } from './set-aside-blocks.js';

export interface RepairDependencies {
  readonly environment: Environment;
  readonly store: Store;
  readonly connections: ReadConnections;
  readonly throttle: Throttle;
  readonly nodeId: string;
}

const PAGE_BLOCKS = 512;
/** Blocks in flight, each with at most one piece in memory. */
const PARALLEL_BLOCKS = 8;

export type RepairOrder = {
  readonly containerId: number;
  readonly sources: readonly NodeRef[];
} & ContainerHistory;

/**
 * One run of the command `syncContainer`. The result is the union of the local replica and the
 * source: that the source lacks a block does not prove that the block was deleted, since the source
 * may have been closed by force, or restored from an old copy. The replica instead goes back to the
 * earlier of the two deletion sequences, and the SCM sends it the deletions after that again.
 */
export class ContainerRepair {
  copiedBytes = 0;
  readonly #deps: RepairDependencies;
  readonly #id: number;
  readonly #history: ContainerHistory;
  readonly #signal: AbortSignal;
  /** A source that cannot be reached moves to the end. */
  readonly #sources: NodeRef[];
  /** The blocks of which no source has an intact copy. */
  readonly #lost: number[] = [];
  #corruptionStored: Promise<void> | undefined;
  readonly #setAside: SetAsideBlocks;

  constructor(deps: RepairDependencies, order: RepairOrder, signal: AbortSignal) {
    this.#deps = deps;
    this.#id = order.containerId;
    this.#history = order;
    this.#sources = [...order.sources];
    this.#signal = signal;
    this.#setAside = new SetAsideBlocks(deps.environment, deps.store, this.#id);
  }

  async run(): Promise<void> {
    const { store } = this.#deps;
    const [source, first] = await this.#chooseSource();
    const container =
      store.containers.get(this.#id) ?? store.create(this.#id, 'copying', undefined);
    await container.exclusive(async () => {
      this.#signal.throwIfAborted();
      this.#checkReplaceable(container, first);
      try {
        await this.#prepare(container, first);
        await this.#copy(container, source, first);
      } catch (error) {
        store.onWriteError(container, error);
        if (container.row.state === 'copying') container.update({ state: 'deleted' });
        if (store.containers.get(this.#id) === container) container.update({ isUntidy: true });
        throw error;
      }
    });
    if (this.#lost.length === 0) return;
    const name = nameOf({ containerId: this.#id, localId: this.#lost[0] ?? 0 });
    const more = this.#lost.length > 1 ? ` and ${this.#lost.length - 1} more` : '';
    throw new StoreError('Corrupt', `no source has an intact copy of ${name}${more}`);
  }

  async #chooseSource(): Promise<[NodeRef, BlockPage]> {
    const failures: string[] = [];
    for (const source of [...this.#sources]) {
      try {
        return [source, await this.#list(source, 0)];
      } catch (error) {
        this.#signal.throwIfAborted();
        this.#demote(source);
        failures.push(messageOf(error));
      }
    }
    throw new StoreError('Unavailable', `no source answers: ${failures.join('; ')}`);
  }

  async #list(source: NodeRef, localId: number, limit = PAGE_BLOCKS): Promise<BlockPage> {
    const options = { limit, verify: false, signal: this.#signal };
    const from = { containerId: this.#id, localId };
    const page = await listPage(this.#deps.connections, source, from, options);
    if (page.isClosed) return page;
    throw new StoreError('Unavailable', `the replica at ${source.address} is not closed`);
  }

  #checkReplaceable(container: Container, source: BlockPage): void {
    if (this.#deps.store.containers.get(this.#id) !== container) {
      throw new StoreError('Unavailable', 'the replica was being deleted');
    }
    if (container.row.state !== 'deleted' && container.isForeignTo(this.#history.origin)) {
      throw new StoreError('Unavailable', 'this node has another container with the same id');
    }
    if (container.isAbsent && container.row.commitSequenceId > source.commitSequenceId) {
      throw new StoreError('Unavailable', 'its missing disk has a later replica than the source');
    }
  }

  /** Leaves a container that has a directory, and that no log writes to. */
  async #prepare(container: Container, source: BlockPage): Promise<void> {
    const { store, environment } = this.#deps;
    const { origin, isForced = false } = this.#history;
    if (container.row.state === 'open') container.update({ state: 'sealed', logEnd: undefined });
    await container.settled();
    const { state, diskId, pipelineId, logEnd, preservedPacks, commitSequenceId } = container.row;
    if (state === 'deleted' || container.disk === undefined) {
      if (store.chooseDisk() === undefined) throw new StoreError('Unavailable', 'no disk works');
      const isCovered = !isForced && commitSequenceId <= source.commitSequenceId;
      const replaces = state !== 'deleted' && preservedPacks === undefined && isCovered;
      container.update({ state: 'copying' });
      await store.clear(container);
      store.create(this.#id, 'copying', pipelineId);
      if (replaces) container.update({ replacedDiskId: diskId });
    } else if (isForced && state === 'sealed' && logEnd === undefined) {
      await container.preserve();
    }
    if (origin !== undefined) container.update({ origin });
    // If its directory could not be made, as on a full disk, that is tried again here.
    await container.settled();
    // Files, or the whole directory, may have been removed while they were open.
    environment.files.forgetDirectory(container.directory);
    container.packs.reset();
    await makeDirectory(environment.fs, container.directory);
    container.ready = Promise.resolve();
  }

  async #copy(container: Container, source: NodeRef, first: BlockPage): Promise<void> {
    const { index, runtime } = this.#deps.environment;
    const { state, deletionSequence: own, blockCount } = container.row;
    let earlier = blockCount === 0 ? first.deletionSequence : Math.min(own, first.deletionSequence);
    // The first release dropped deletions once the running replicas had applied them.
    const canReplay = earlier >= (this.#history.keptAfter ?? Number.POSITIVE_INFINITY);
    // Then what a replica that is ahead lacks, it has deleted.
    const isAhead = !canReplay && state === 'closed' && own > first.deletionSequence;
    const deletedUpTo = !canReplay && own < first.deletionSequence ? first.commitSequenceId : -1;
    const { lostWrites } = container;
    const permits = new Semaphore(PARALLEL_BLOCKS);
    for (let page = first, from = 0; ; page = await this.#list(source, from)) {
      // The source goes back too if it is being repaired, and may then list a deleted block.
      earlier = Math.min(earlier, page.deletionSequence);
      if (canReplay && earlier < container.row.deletionSequence) {
        container.update({ deletionSequence: earlier });
      }
      const to = page.blocks.at(-1)?.localId ?? Number.POSITIVE_INFINITY;
      await this.#reviewOthers(container, page.blocks, { from, to, deletedUpTo });
      if (page.blocks.length === 0) break;
      const wanted = page.blocks.filter(({ localId }) => {
        const found = container.find(localId);
        return found === undefined ? !isAhead : found !== 'deleted';
      });
      let hasFailed = false;
      const repairOne = async (block: BlockData): Promise<void> => {
        if (hasFailed) return;
        await this.#repairBlock(container, source, block).catch((error) => {
          hasFailed = true;
          throw error;
        });
      };
      await allFinished(wanted.map((block) => permits.run(() => repairOne(block))));
      await index.capacity();
      from = to + 1;
    }
    // This fsyncs the copied blocks. After a failed fsync they can still be read from the page
    // cache, so nothing later would show that a power failure loses them.
    await index.flush();
    if (container.lostWrites !== lostWrites) {
      throw new StoreError('Unavailable', 'an fsync of the copies has failed, or a pack is gone');
    }
    this.#signal.throwIfAborted();
    container.update({
      state: 'closed',
      commitSequenceId: first.commitSequenceId,
      deletionSequence: canReplay ? earlier : Math.max(own, first.deletionSequence),
      logEnd: undefined,
      isCorrupt: this.#lost.length > 0 ? true : undefined,
      isUnsynced: undefined,
      isUntidy: true,
      scrubbedAtMs: runtime.clock.wallTimeMs(),
    });
  }

  /**
   * Goes through the local blocks in a range of ids that the source does not have. Those committed
   * up to `deletedUpTo` are removed: the source had them, and has applied deletions that are gone.
   * An unreadable one is removed if the source has every acknowledged block. The others stay.
   */
  async #reviewOthers(
    container: Container,
    listed: readonly BlockData[],
    { from, to, deletedUpTo }: { from: number; to: number; deletedUpTo: number },
  ): Promise<void> {
    const { environment, throttle } = this.#deps;
    const listedIds = new Set(listed.map(({ localId }) => localId));
    for await (const page of container.blocks(from)) {
      const others: Block[] = [];
      for (const block of page.filter(({ localId }) => localId <= to && !listedIds.has(localId))) {
        if (block.commitSequenceId > deletedUpTo) {
          await throttle.take(block.length, this.#signal);
          if (await hasChunks(environment, container, block)) continue;
          if (this.#history.isForced === true) {
            this.#lost.push(block.localId);
            continue;
          }
        }
        others.push(block);
      }
      environment.index.write((tx) => {
        for (const block of others) {
          container.replace(tx, block.localId, [block, undefined], { isUntidy: true });
        }
      });
      const withFiles = others.filter(({ record }) => record === undefined);
      await removeBlockFiles(
        environment,
        container,
        withFiles.map(({ localId }) => localId),
      );
      if ((page.at(-1)?.localId ?? 0) >= to) break;
    }
  }

  async #repairBlock(container: Container, source: NodeRef, wanted: BlockData): Promise<void> {
    const { environment } = this.#deps;
    const { localId, commitSequenceId, chunks } = wanted;
    const found = container.find(localId);
    const local = typeof found === 'object' ? found : undefined;
    const agrees = local !== undefined && chunksAgree(local.chunks, chunks);
    const readLocal = async (piece: Chunk): Promise<Uint8Array | undefined> => {
      await this.#deps.throttle.take(piece.length, this.#signal);
      return agrees ? tryPiece(environment, container, local, piece) : undefined;
    };
    if (agrees && local.length > lengthOf(chunks)) {
      if (await hasChunks(environment, container, local)) return;
    } else if (local !== undefined && !agrees) {
      // Two histories have given this id to different blocks.
      await container.preserve();
      await setAside(environment, container, `${localId}.block`);
    }
    // After a failed fsync, a block that can be read is written again as well.
    let isIntact = agrees && local.length === lengthOf(chunks) && !container.row.isUnsynced;
    for (const piece of isIntact ? piecesOf(wanted) : []) {
      isIntact = (await readLocal(piece)) !== undefined;
      if (isIntact) continue;
      await this.#noteCorrupt(container, localId);
      break;
    }
    let record = local?.record;
    if (!isIntact) {
      try {
        const read = async (piece: Chunk) => (await readLocal(piece)) ?? this.#fetch(wanted, piece);
        record = await writeCopy(environment, container, wanted, read);
      } catch (error) {
        if (!isStoreError(error, 'Corrupt')) throw error;
        // The source may have deleted it since it was listed; that deletion will come here too.
        const listed = (await this.#list(source, localId, 1)).blocks[0]?.localId === localId;
        if (!listed) return;
        this.#lost.push(localId);
        // The row stays, so that the replica never passes for one whose block was deleted.
        if (!agrees) record = undefined;
      }
    }
    if (isIntact && local?.commitSequenceId === commitSequenceId) return;
    const block = createBlock(localId, commitSequenceId, chunks, record);
    const change = this.#lost.includes(localId) ? { isCorrupt: true } : undefined;
    environment.index.write((tx) => container.replace(tx, localId, [found, block], change));
  }

  /**
   * A crash may leave the good copy of the block without a row. Compaction looks for such copies
   * only in a container that is known to be corrupt, so that must be durable first.
   */
  #noteCorrupt(container: Container, localId: number): Promise<void> {
    container.markCorrupt(`block ${localId} is missing or fails its checksum`);
    this.#corruptionStored ??= this.#deps.environment.index.flush();
    return this.#corruptionStored;
  }

  /** Throws `Corrupt` only if every source has answered, and none has these bytes. */
  async #fetch({ localId }: BlockData, piece: Chunk): Promise<Uint8Array> {
    const { connections, environment, nodeId } = this.#deps;
    let failure = new StoreError('Corrupt', 'no source has an intact copy');
    for (const source of this.#sources.filter(({ id }) => id !== nodeId)) {
      const request = createRequest(Command.ReadChunk, this.#id, localId);
      request.chunk = piece;
      try {
        const { data } = await connections.to(source).call(request, this.#signal);
        if (data === undefined || !matchesChunk(piece, data)) continue;
        this.copiedBytes += data.length;
        environment.metrics.copied.increment(data.length);
        return data;
      } catch (error) {
        this.#signal.throwIfAborted();
        if (isStoreError(error, 'Corrupt', 'NoSuchBlock')) continue;
        this.#demote(source);
        failure = new StoreError('Unavailable', messageOf(error), { cause: error });
      }
    }
    const kept = await this.#setAside.read(localId, piece);
    if (kept === undefined) throw failure;
    return kept;
  }

  #demote(source: NodeRef): void {
    this.#sources.push(...this.#sources.splice(this.#sources.indexOf(source), 1));
  }
}
