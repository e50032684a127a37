/**
 * One run of `syncContainer` or `buildContainer`. It copies, repairs, converts and moves alike, and
 * treats a replica as the shard of a code with one data piece (spec: O-7, O-54).
 *
 * The result is the union of the container's blocks and the listed ones. That a source lacks a
 * block does not prove that the block was deleted, because the source may have been closed by
 * force, or restored from an old copy. That the container lacks one does not prove the opposite
 * either. So when it gains a block it goes back to the sources' deletion sequence, and the SCM
 * sends the rest again.
 *
 * A crash leaves a new container in the state `copying`, which the next start deletes. One that was
 * a replica before keeps its state and its mark of corruption, with some blocks added.
 */

import { makeDirectory } from '../../common/files.js';
import { inParallel } from '../../common/tasks.js';
import { StoreError } from '../../model/errors.js';
import { type ShardOf, sameShardSet } from '../../model/pieces.js';
import { nameOf } from '../../rpc/datanode/reads.js';
import type { Container } from '../storage/container.js';
import type { ReplacedFolder } from '../storage/container-state.js';
import { removeBlockFiles } from '../storage/deletion.js';
import { writeManifest } from '../storage/manifest.js';
import type { Block } from '../storage/rows.js';
import type { RebuildDependencies } from './block-sources.js';
import { Refill } from './refill.js';
import { ShardStream } from './shard-stream.js';
import { SourceLists, type Supply, type Window } from './source-lists.js';
import { compare, isListComplete, type RebuildOrder, type Terms, termsOf } from './terms.js';

/** Blocks in flight. Each has one slice in memory, or `k` slices for parity. */
const PARALLEL_BLOCKS = { replica: 8, shard: 4 };

/** What the steps of a rebuild share once its container has a folder. */
interface Work {
  readonly container: Container;
  readonly lists: SourceLists;
  readonly terms: Terms;
  readonly refill: Refill;
}

export class Rebuild {
  readonly #deps: RebuildDependencies;
  readonly #order: RebuildOrder;
  readonly #shard: ShardOf | undefined;
  readonly #signal: AbortSignal;
  /** The blocks that neither the container nor any source has intact. */
  readonly #lost: number[] = [];
  #refill: Refill | undefined;

  constructor(deps: RebuildDependencies, order: RebuildOrder, signal: AbortSignal) {
    this.#deps = deps;
    this.#order = order;
    this.#shard = order.kind === 'buildContainer' ? order.shard : undefined;
    this.#signal = signal;
  }

  get copiedBytes(): number {
    return this.#refill?.copiedBytes ?? 0;
  }

  async run(): Promise<void> {
    const { containers } = this.#deps;
    const { containerId: id, origin } = this.#order;
    const shard = this.#shard;
    const lists = await SourceLists.open(this.#deps, this.#order, this.#signal);
    const container =
      containers.get(id) ?? containers.create(id, 'copying', undefined, { origin, shard });
    await container.exclusive(async () => {
      this.#signal.throwIfAborted();
      const refusal = await this.#refusalOf(container, lists);
      if (refusal !== undefined) throw new StoreError('Unavailable', refusal);
      try {
        const replaced = await this.#prepare(container, lists);
        this.#refill = new Refill(this.#deps, container, this.#signal);
        const terms = termsOf(this.#order, container.row, lists);
        const work = { container, lists, terms, refill: this.#refill };
        await this.#fill(work);
        await this.#finish(work, replaced);
      } catch (error) {
        containers.onWriteError(container, error);
        if (container.row.state === 'copying') container.delete();
        else container.markForCleanup();
        throw error;
      }
    });
    const [localId, ...others] = this.#lost;
    if (localId !== undefined) {
      const name = nameOf({ containerId: shard?.ownerId ?? id, localId });
      const what = shard ? 'too few intact pieces are left of' : 'no source has an intact copy of';
      const more = others.length > 0 ? ` and ${others.length} more` : '';
      throw new StoreError('Corrupt', `${what} ${name}${more}`);
    }
    if (lists.failures.length === 0) return;
    throw new StoreError('Unavailable', `not all sources answered: ${lists.failures.join('; ')}`);
  }

  async #refusalOf(container: Container, lists: SourceLists): Promise<string | undefined> {
    const { state, shard, commitSequenceId } = container.row;
    if (this.#deps.containers.get(container.id) !== container)
      return 'the replica was being deleted';
    const isOther = container.isForeignTo(this.#order.origin) || !sameShardSet(shard, this.#shard);
    if (state !== 'deleted' && isOther) return 'this node has another container with the same id';
    if (this.#order.kind === 'buildContainer') {
      if (state === 'open' && container.isReplica) return 'it is open';
      // A shard that is merely away would be replaced by rows without bytes (spec: O-54c).
      const isNeeded = container.isAbsent && (await this.#hasLostBlock(lists));
      return isNeeded ? 'its missing disk may have pieces that the other shards lack' : undefined;
    }
    const isLater = container.isAbsent && commitSequenceId > lists.commitSequenceId;
    return isLater ? 'its missing disk has a later replica than the source' : undefined;
  }

  /**
   * The lists cost a seek for the trailer of each block. A shard that has lost a piece is marked as
   * corrupt, so `k` intact shards on this node make the lists unnecessary.
   */
  async #hasLostBlock(lists: SourceLists): Promise<boolean> {
    const sources = this.#localSourcesOf(lists) ?? [];
    const intact = sources.filter(({ integrity }) => integrity === 'intact');
    const isEnough = this.#shard !== undefined && intact.length >= this.#shard.k;
    return !isEnough && (await lists.hasLostBlock());
  }

  /** The sources, if all are closed shards on this node of the set that is being built. */
  #localSourcesOf(lists: SourceLists): Container[] | undefined {
    const found = lists.localShardIds?.map((id) => this.#deps.containers.get(id));
    const isSource = (one: Container | undefined): one is Container =>
      one?.isReplica === true &&
      one.row.state === 'closed' &&
      sameShardSet(one.row.shard, this.#shard) &&
      !one.isForeignTo(this.#order.origin);
    return found?.every(isSource) ? found : undefined;
  }

  /**
   * Leaves a container that has a folder, and that no log writes to. If its folder was missing and
   * the sources have reached its last commit, the result describes that folder.
   */
  async #prepare(container: Container, lists: SourceLists): Promise<ReplacedFolder | undefined> {
    const { containers, environment } = this.#deps;
    const order = this.#order;
    const { origin } = order;
    if (container.row.state === 'open') container.seal(undefined);
    await container.settled();
    const { state, diskId, pipelineId, preservedPacks, commitSequenceId } = container.row;
    let replaced: ReplacedFolder | undefined;
    if (state === 'deleted' || container.disk === undefined) {
      if (containers.chooseDisk() === undefined)
        throw new StoreError('Unavailable', 'no disk works');
      const isForced = order.kind === 'syncContainer' && order.isForced === true;
      const isCovered = preservedPacks === undefined && commitSequenceId <= lists.commitSequenceId;
      const isKnown = state !== 'deleted' && container.row.unindexedFrom === undefined;
      // After a failed fsync, that folder may show bytes that its drive does not have.
      const mayReturn = this.#shard !== undefined && container.row.isUnsynced !== true;
      if (isKnown && isCovered && !isForced) replaced = { diskId, mayReturn };
      container.beginCopy();
      await containers.clear(container);
      containers.create(container.id, 'copying', pipelineId, { origin, shard: this.#shard });
    } else if (container.hasLostLog && !isListComplete(order)) await container.distrustRows();
    if (origin !== undefined) container.learnOrigin(origin);
    await container.settled();
    // Files, or the whole folder, may have been removed while they were open.
    environment.files.forgetDirectory(container.directory);
    container.packs.reset();
    // If the folder could not be made before, as on a full disk, this tries again.
    await makeDirectory(environment.fs, container.directory);
    container.ready = Promise.resolve();
    return replaced;
  }

  async #fill(work: Work): Promise<void> {
    const { container, lists, terms } = work;
    const latest = Math.max(container.row.deletionSequence, lists.deletionSequence);
    // No deletion that the sources have applied names a block that an empty container will get.
    if (container.row.blockCount === 0) container.resumeDeletionsAfter(latest);
    const count = PARALLEL_BLOCKS[this.#shard ? 'shard' : 'replica'];
    const stream = this.#streamOf(work);
    for (let from = 0; Number.isFinite(from); ) {
      if (stream !== undefined) from = await stream(from);
      const window = await lists.window(from);
      if (terms.verifies) await this.#reviewUnlisted(work, from, window);
      await inParallel([...window.supplies.values()], count, (one) => this.#fillBlock(work, one));
      await this.#deps.environment.index.capacity();
      from = window.to + 1;
    }
    if (!terms.canReplay) container.resumeDeletionsAfter(latest);
  }

  /** The fast way to store blocks, which needs an empty folder, and closed shards on this node. */
  #streamOf({ container, lists, refill }: Work): ((from: number) => Promise<number>) | undefined {
    const shard = this.#shard;
    const { state, blockCount, preservedPacks } = container.row;
    const isEmpty = state === 'copying' && blockCount === 0 && preservedPacks === undefined;
    const sources = this.#localSourcesOf(lists);
    if (shard === undefined || !isEmpty || sources === undefined) return undefined;
    const order = { container, shard, sources, refill, signal: this.#signal };
    const stream = new ShardStream(this.#deps, order);
    return async (from) => {
      const next = await stream.run(from);
      // A source that is being built too may have gone back in its deletions, and gained a block.
      const sequences = [container, ...sources].map(({ row }) => row.deletionSequence);
      if (next > from)
        container.resumeDeletionsAfter(Math.min(lists.deletionSequence, ...sequences));
      return next;
    };
  }

  async #fillBlock(work: Work, supply: Supply): Promise<void> {
    const { container, lists, terms, refill } = work;
    const { localId, commitSequenceId } = supply.block;
    const found = await container.load(localId);
    if (found === 'deleted' || (found === undefined && terms.isAhead)) return;
    const relation = found && compare(found, supply);
    // The shards of a set must agree on the version of a block, so none gives up its own.
    if (found !== undefined && relation === 'other' && this.#shard !== undefined) {
      if (!(await this.#keep(work, found))) this.#lost.push(localId);
      return;
    }
    const own = relation === 'other' ? undefined : found;
    if (relation === 'other') await this.#deps.containers.orphans.displace(container, localId);
    if (own !== undefined && relation !== 'shorter') {
      if (await this.#isSound(work, own)) {
        if (own.commitSequenceId < commitSequenceId)
          await refill.setRow({ ...own, commitSequenceId });
        return;
      }
      await refill.recordCorruption(own);
      if (relation === 'longer' && (await refill.restore(own, supply))) return;
      // The shorter version would replace an end that a key may need, and that may be intact.
      if (relation === 'longer' && !terms.isListComplete) {
        if (!(await refill.isDamagedFrom(own, supply.block.length))) {
          this.#lost.push(localId);
          return;
        }
      }
    }
    let row = await refill.copy(supply, own);
    if (row === undefined) {
      if (own?.whole !== undefined && (await refill.restore(own))) return;
      // The sources may have deleted the block since they listed it. That deletion will come here
      // too.
      const isHarmless = found === undefined || relation === 'shorter';
      if (isHarmless && !(await lists.has(localId))) return;
      this.#lost.push(localId);
      container.markCorrupt(`no source has block ${localId}`);
      row = refill.rowWithoutBytes(supply, own);
    }
    if (found === undefined && terms.canReplay) {
      container.resumeDeletionsAfter(
        Math.min(container.row.deletionSequence, lists.deletionSequence),
      );
    }
    await refill.setRow(row);
  }

  /** Goes through the container's blocks in a window that no source can supply (spec: O-8). */
  async #reviewUnlisted(work: Work, from: number, { to, supplies }: Window): Promise<void> {
    const { environment, containers } = this.#deps;
    const { container, terms } = work;
    const dropped: Block[] = [];
    for await (const block of container.blocks(from, to)) {
      if (supplies.has(block.localId)) continue;
      if (block.commitSequenceId <= terms.deletedUpTo) dropped.push(block);
      else if (await this.#keep(work, block)) continue;
      else if (!terms.isListComplete) this.#lost.push(block.localId);
      else {
        // A read error proves no loss, so the bytes stay for the operator.
        const isDamaged = await work.refill.isDamagedFrom(block, 0);
        if (!isDamaged) await containers.orphans.displace(container, block.localId);
        dropped.push(block);
      }
    }
    const localIds = dropped.map(({ localId }) => localId);
    await container.withChangeable(localIds, [], () =>
      environment.index.write((tx) => {
        for (const block of dropped) container.replace(tx, block.localId, [block, undefined]);
        if (dropped.length > 0) container.markForCleanup(tx);
      }),
    );
    const withFiles = dropped.flatMap(({ localId, record }) => (record ? [] : localId));
    await removeBlockFiles(environment, container, withFiles);
  }

  /** Whether a block is sound, or could be made so from the container's own bytes and orphans. */
  async #keep(work: Work, block: Block): Promise<boolean> {
    return (await this.#isSound(work, block)) || (await work.refill.restore(block));
  }

  /** After a failed fsync, a block that can be read must be written again as well. */
  async #isSound({ container, terms, refill }: Work, block: Block): Promise<boolean> {
    if (!terms.verifies) return true;
    return container.integrity !== 'unsynced' && (await refill.isIntact(block));
  }

  async #finish({ container, lists, terms, refill }: Work, replaced: ReplacedFolder | undefined) {
    const order = this.#order;
    const { commitSequenceId } = terms;
    const isLost = this.#lost.length > 0;
    await refill.makeDurable();
    let { stamp } = container.row;
    if (order.kind === 'buildContainer') {
      // A start adopts a folder by its manifest, so that must not name blocks which are not
      // durable.
      const result = { commitSequenceId, isCorrupt: isLost || undefined };
      if (refill.hasWritten) await writeManifest(this.#deps.environment, container, result);
      refill.assertDurable();
      // A replica that has every listed block needs no fingerprint, and is reported more cheaply
      // without.
      const needsStamp = this.#shard !== undefined || lists.hasFragments;
      stamp = needsStamp && lists.failures.length === 0 ? order.stamp : undefined;
    }
    this.#signal.throwIfAborted();
    container.finishRebuild({
      commitSequenceId,
      integrity: isLost ? 'corrupt' : terms.verifies ? 'intact' : undefined,
      stamp,
      // The missing folder may have the bytes that would make a lost or skipped block readable.
      replaced: isLost || lists.hasFragments ? undefined : replaced,
    });
  }
}
