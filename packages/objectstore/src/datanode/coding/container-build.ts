import { loanOf, Semaphore } from 'kontiki/internal';
import { type NodeRef, SMALL_BLOCK_BYTES } from '../../model/blocks.js';
import { type Chunk, chunkOf } from '../../model/checksums.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import { keepsChunks, pieceAt, pieceBytesOf, sameLayout } from '../../model/pieces.js';
import type { CodingCommand } from '../../rpc/api/coding-api.js';
import type { PieceAccess } from '../../rpc/datanode/coded-reads.js';
import type { ReadSource } from '../../rpc/datanode/read-connections.js';
import { nameOf } from '../../rpc/datanode/reads.js';
import { makeDirectory } from '../environment.js';
import { allFinished } from '../limits.js';
import { replaceBlockFile, takeSpace } from '../repair/block-copy.js';
import type { RepairDependencies } from '../repair/container-repair.js';
import { SetAsideBlocks } from '../repair/set-aside-blocks.js';
import { hasChunks } from '../storage/block-reader.js';
import type { Container } from '../storage/container.js';
import { writeManifest } from '../storage/manifest.js';
import { type Block, createBlock, wholeOf } from '../storage/rows.js';
import { blockParts, isFullyVerified, type Part, pieceParts } from './block-parts.js';
import { SourceLists, type Supply, type Window } from './source-lists.js';

export type BuildOrder = Extract<CodingCommand, { kind: 'buildContainer' }>;

export interface BuildDependencies extends RepairDependencies {
  /** Reads this node's own containers without a socket. */
  connect(node: NodeRef): ReadSource;
}

/** Blocks in flight, each with a few MiB in memory. */
const PARALLEL_BLOCKS = 4;

/**
 * One run of the command `buildContainer`, which converts, repairs and moves alike (spec: O-54).
 * Like a repair of a replica, it only adds: a block that the sources lack stays, and when a block
 * is added, the container goes back to the sources' deletion sequence, so that the SCM sends the
 * deletions after that again.
 */
export class ContainerBuild {
  copiedBytes = 0;
  readonly #deps: BuildDependencies;
  readonly #order: BuildOrder;
  readonly #signal: AbortSignal;
  readonly #access: PieceAccess;
  /** The blocks whose bytes neither this container nor the sources have intact. */
  readonly #lost: number[] = [];
  #setAside: SetAsideBlocks | undefined;
  #hasWritten = false;
  #hasSkipped = false;

  constructor(deps: BuildDependencies, order: BuildOrder, signal: AbortSignal) {
    this.#deps = deps;
    this.#order = order;
    this.#signal = signal;
    this.#access = { connect: deps.connect, suspects: new Set(), signal };
  }

  async run(): Promise<void> {
    const { store, connections, nodeId } = this.#deps;
    const { containerId: id, shard, origin, sources } = this.#order;
    const isRemote = (node: NodeRef): number => Number(node.id !== nodeId);
    const replicas = sources.replicas.toSorted((a, b) => isRemote(a) - isRemote(b));
    const lists = await SourceLists.open({
      ...{ connections, ownerId: shard?.ownerId ?? id, firstId: shard?.firstId },
      ...{ sources: { ...sources, replicas }, signal: this.#signal },
    });
    const container =
      store.containers.get(id) ?? store.create(id, 'copying', undefined, { origin, shard });
    await container.exclusive(async () => {
      this.#signal.throwIfAborted();
      this.#checkReplaceable(container);
      try {
        await this.#fill(container, lists, await this.#prepare(container, lists));
      } catch (error) {
        store.onWriteError(container, error);
        if (container.row.state === 'copying') container.update({ state: 'deleted' });
        if (store.containers.get(id) === container) container.update({ isUntidy: true });
        throw error;
      }
    });
    if (this.#lost.length === 0) {
      if (lists.failures.length === 0) return;
      throw new StoreError('Unavailable', `not all sources answered: ${lists.failures.join('; ')}`);
    }
    const name = nameOf({ containerId: shard?.ownerId ?? id, localId: this.#lost[0] ?? 0 });
    const more = this.#lost.length > 1 ? ` and ${this.#lost.length - 1} more` : '';
    throw new StoreError('Corrupt', `too few intact pieces are left of ${name}${more}`);
  }

  #checkReplaceable(container: Container): void {
    const { origin, shard } = this.#order;
    const { state, shard: own } = container.row;
    if (this.#deps.store.containers.get(container.id) !== container) {
      throw new StoreError('Unavailable', 'it was being deleted');
    }
    const isOther = container.isForeignTo(origin) || !sameLayout(own, shard);
    if (state !== 'deleted' && isOther) {
      throw new StoreError('Unavailable', 'this node has another container with the same id');
    }
    if (state === 'open' && container.isReplica) throw new StoreError('Unavailable', 'it is open');
  }

  /** Leaves a container that has a directory. Returns the absent disk whose folder it replaces. */
  async #prepare(container: Container, lists: SourceLists): Promise<string | undefined> {
    const { store, environment } = this.#deps;
    const { origin, shard } = this.#order;
    if (container.row.state === 'open') container.update({ state: 'sealed', logEnd: undefined });
    await container.settled();
    const { state, diskId, pipelineId, preservedPacks, commitSequenceId, logEnd } = container.row;
    let replaced: string | undefined;
    if (state === 'deleted' || container.disk === undefined) {
      if (store.chooseDisk() === undefined) throw new StoreError('Unavailable', 'no disk works');
      const isCovered = preservedPacks === undefined && commitSequenceId <= lists.commitSequenceId;
      if (state !== 'deleted' && isCovered) replaced = diskId;
      container.update({ state: 'copying' });
      await store.clear(container);
      store.create(container.id, 'copying', pipelineId, { origin, shard });
    } else if (state === 'sealed' && logEnd === undefined) await container.preserve();
    await container.settled();
    // Files, or the whole directory, may have been removed while they were open.
    environment.files.forgetDirectory(container.directory);
    container.packs.reset();
    await makeDirectory(environment.fs, container.directory);
    container.ready = Promise.resolve();
    return replaced;
  }

  async #fill(container: Container, lists: SourceLists, replaced: string | undefined) {
    const { environment } = this.#deps;
    const { index, runtime } = environment;
    const { lostWrites, row: before } = container;
    const isNew = before.state === 'copying';
    const isSuspect = before.isCorrupt === true || before.isUnsynced === true;
    if (isNew) container.update({ deletionSequence: lists.deletionSequence });
    for (let from = 0; Number.isFinite(from); ) {
      const window = await lists.window(from);
      this.#hasSkipped ||= window.hasFragments;
      await this.#fillWindow(container, lists, window, isSuspect);
      if (isSuspect) await this.#verifyOthers(container, from, window);
      await index.capacity();
      from = window.to + 1;
    }
    const commitSequenceId = Math.max(before.commitSequenceId, lists.commitSequenceId);
    const closed = { state: 'closed', commitSequenceId, logEnd: undefined } as const;
    // This fsyncs the packs. After a failed fsync they can still be read from the page cache.
    await index.flush();
    // A start adopts a folder by its manifest, so that must not name blocks which are not durable.
    const isDurable = container.lostWrites === lostWrites;
    if (this.#hasWritten && isDurable) await writeManifest(environment, container, closed);
    if (container.lostWrites !== lostWrites) {
      throw new StoreError('Unavailable', 'an fsync of new blocks has failed, or a pack is gone');
    }
    this.#signal.throwIfAborted();
    const { shard, stamp } = this.#order;
    // A replica that has every listed block needs none, and is reported more cheaply without.
    const hasStamp = lists.failures.length === 0 && (shard !== undefined || this.#hasSkipped);
    const isLost = this.#lost.length > 0;
    const verified = { isCorrupt: isLost || undefined, isUnsynced: undefined };
    container.update({
      ...{ ...closed, stamp: hasStamp ? stamp : undefined, isUntidy: true },
      ...((isNew || isSuspect) && { ...verified, scrubbedAtMs: runtime.clock.wallTimeMs() }),
      // The folder on the absent disk may have pieces that would make a skipped block readable.
      ...(replaced !== undefined && !this.#hasSkipped && !isLost && { replacedDiskId: replaced }),
    });
  }

  async #fillWindow(container: Container, lists: SourceLists, window: Window, isSuspect: boolean) {
    const permits = new Semaphore(PARALLEL_BLOCKS);
    let hasFailed = false;
    const fillOne = async (supply: Supply): Promise<void> => {
      try {
        if (hasFailed || !(await this.#isWanted(container, supply, isSuspect))) return;
        await this.#add(container, lists, supply);
      } catch (error) {
        hasFailed = true;
        throw error;
      }
    };
    await allFinished([...window.supplies.values()].map((one) => permits.run(() => fillOne(one))));
  }

  async #isWanted(container: Container, { block }: Supply, isSuspect: boolean): Promise<boolean> {
    const found = container.find(block.localId);
    if (typeof found !== 'object') return found === undefined;
    const own = wholeOf(found);
    const isSame = own.length === block.length && own.digest === block.digest;
    // A replica that was sealed early gets the rest. Any other version of the block is kept.
    if (found.whole === undefined && own.length < block.length) return true;
    if (!isSuspect) return false;
    // After a failed fsync, a block that can be read is written again as well.
    if (isSame && container.row.isUnsynced === true) return true;
    if (await this.#isIntact(container, found)) return false;
    if (!isSame) this.#lost.push(block.localId);
    return isSame;
  }

  /** Goes through the local blocks of a window that the sources cannot supply. */
  async #verifyOthers(container: Container, from: number, { to, supplies }: Window): Promise<void> {
    for await (const page of container.blocks(from)) {
      for (const block of page) {
        if (block.localId > to) return;
        if (supplies.has(block.localId) || (await this.#isIntact(container, block))) continue;
        this.#lost.push(block.localId);
      }
    }
  }

  async #isIntact(container: Container, block: Block): Promise<boolean> {
    await this.#deps.throttle.take(block.length, this.#signal);
    return await hasChunks(this.#deps.environment, container, block);
  }

  async #add(container: Container, lists: SourceLists, supply: Supply): Promise<void> {
    const { localId, length, digest, commitSequenceId } = supply.block;
    const { shard } = this.#order;
    const piece = shard === undefined ? 0 : pieceAt(shard, localId, container.id - shard.firstId);
    const size = shard === undefined ? length : pieceBytesOf(shard, length, piece);
    const shape = { localId, size, isOneChunk: shard !== undefined || supply.chunks.length === 1 };
    const storeFrom = (access: PieceAccess) =>
      this.#store(
        container,
        shape,
        shard ? pieceParts(access, supply, [shard, piece]) : blockParts(access, supply),
      );
    const found = container.find(localId);
    let stored: Pick<Block, 'chunks' | 'record'>;
    try {
      stored = await this.#withSpares(supply, storeFrom);
    } catch (error) {
      if (!isStoreError(error, 'Corrupt', 'NoSuchBlock', 'Unavailable')) throw error;
      if (error.details['isUnreachable'] === true) throw error;
      // It may have been deleted since it was listed; that deletion will come here too.
      const isListed = (await lists.window(localId, 1)).supplies.has(localId);
      const isReadable = typeof found === 'object' && (await this.#isIntact(container, found));
      if (isReadable || (!isListed && found === undefined)) return;
      this.#lost.push(localId);
      if (found !== undefined) return;
      // A row without bytes, so that the container never passes for one whose block was deleted.
      stored = { chunks: [unreadableChunk(size)], record: undefined };
    }
    const chunks = shard && keepsChunks(shard, piece) ? supply.chunks : undefined;
    const block =
      shard === undefined
        ? createBlock(localId, commitSequenceId, supply.chunks, stored.record)
        : {
            ...createBlock(localId, commitSequenceId, stored.chunks, stored.record),
            whole: { length, digest, chunks },
          };
    const earlier = Math.min(container.row.deletionSequence, lists.deletionSequence);
    const change = {
      ...(found === undefined && { deletionSequence: earlier }),
      ...(this.#lost.includes(localId) && { isCorrupt: true }),
    };
    this.#deps.environment.index.write((tx) =>
      container.replace(tx, localId, [found, block], change),
    );
    this.#hasWritten = true;
  }

  /** If too few pieces are intact, `use` is repeated with each that this node has kept aside. */
  async #withSpares<Result>(supply: Supply, use: (access: PieceAccess) => Promise<Result>) {
    const isLacking = (error: unknown): boolean =>
      isStoreError(error, 'Corrupt', 'NoSuchBlock', 'Unavailable') &&
      error.details['isUnreachable'] !== true;
    try {
      return await use(this.#access);
    } catch (error) {
      const { containerId: id, shard } = this.#order;
      if (shard === undefined || !isLacking(error) || !isFullyVerified(supply)) throw error;
      this.#setAside ??= new SetAsideBlocks(this.#deps.environment, this.#deps.store, id);
      const kept = this.#setAside;
      for (const place of await kept.placesOf(supply.block.localId)) {
        const spare: PieceAccess['spare'] = async (shardId, { start, end }) =>
          shardId === id ? await kept.readAt(place, start, end - start) : undefined;
        try {
          return await use({ ...this.#access, spare });
        } catch (next) {
          if (!isLacking(next)) throw next;
        }
      }
      throw error;
    }
  }

  /** Stores the parts in a pack, or replaces the block's file. */
  async #store(
    container: Container,
    { localId, size, isOneChunk }: { localId: number; size: number; isOneChunk: boolean },
    parts: AsyncGenerator<Part, void>,
  ): Promise<Pick<Block, 'chunks' | 'record'>> {
    const { environment, throttle } = this.#deps;
    const chunks: Chunk[] = [];
    if (size === 0) return { chunks, record: undefined };
    takeSpace(container, size);
    const count = async ({ chunk, data }: Part): Promise<void> => {
      chunks.push(chunk);
      this.copiedBytes += data.length;
      environment.metrics.copied.increment(data.length);
      loanOf(data)?.release();
      await throttle.take(data.length, this.#signal);
    };
    if (isOneChunk && size <= SMALL_BLOCK_BYTES) {
      const part = (await parts.next()).value as Part;
      const record = await container.packs.append({ localId, ...part });
      await count(part);
      return { chunks, record };
    }
    await replaceBlockFile(environment, container, localId, async (file) => {
      for await (const part of parts) {
        await file.writev([part.data], part.chunk.offset);
        await count(part);
      }
    });
    return { chunks, record: undefined };
  }
}

/** It has no checksums, which no bytes can match. */
function unreadableChunk(length: number): Chunk {
  return { ...chunkOf(0, new Uint8Array(0)), length };
}
