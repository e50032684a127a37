import type { Logger, Runtime } from 'kontiki';
import { MessagePool } from 'kontiki/internal';
import { addAbortListener, removeAbortListener } from '../../common/signals.js';
import { backoffMs, sleep } from '../../common/time.js';
import {
  type BlockRef,
  type ContainerLocation,
  NEVER_WRITTEN,
  type NodeRef,
} from '../../model/blocks.js';
import { isStoreError, StoreError, withNextStep } from '../../model/errors.js';
import { bytesOfInline } from '../../model/inline.js';
import type { LocatedShardSet } from '../../model/pieces.js';
import type { ScmClient } from '../../rpc/api/scm-api.js';
import type { BlockClient } from '../../rpc/datanode/block-client.js';
import { codedRoute, type PieceAccess } from '../../rpc/datanode/coded-reads.js';
import type { BlockRange } from '../../rpc/datanode/local-blocks.js';
import { Locations } from '../../rpc/datanode/locations.js';
import { type Progress, ReadLoop, type Route, waitFor } from '../../rpc/datanode/read-loop.js';
import { SlowNodes, timedRead } from '../../rpc/datanode/slow-nodes.js';
import { Suspects } from '../../rpc/datanode/suspects.js';
import type { TransferSettings } from '../settings.js';
import type { ReadDataOptions } from './data-access.js';
import { type LocalDisks, PlacedReads } from './placed-reads.js';

export interface DataReaderDependencies {
  readonly scm: ScmClient;
  readonly blocks: Pick<BlockClient, 'readBlock' | 'connect'>;
  readonly settings: TransferSettings;
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** The node of this process, whose replicas are preferred. */
  readonly localNodeId?: string | undefined;
  /** With it, the blocks of that node are read from their files. */
  readonly localDisks?: LocalDisks | undefined;
}

/** A range of one block. */
interface Slice {
  readonly block: BlockRef;
  readonly start: number;
  readonly end: number;
}

const AVOID_NODE_MS = 10_000;
/**
 * A read fails as corrupt after this many rounds in which every copy was. A repair may end that
 * sooner.
 */
const CORRUPT_ROUNDS = 3;
/** What the stream of one block holds for a stalled consumer: its window and queued responses. */
const STREAM_BYTES = 7 * 1024 * 1024;
/** What a download fetches at a time while memory is short. */
const FETCH_BYTES = 1024 * 1024;

/** An abort's default reason is a new exception, whose stack trace each download would pay for. */
const READ_ENDED = new Error('the download has ended');

/** Reads ranges of keys from whichever replicas reply. */
export class DataReader {
  readonly #deps: DataReaderDependencies;
  readonly #locations: Locations;
  readonly #suspects: Suspects<string>;
  readonly #slowNodes: SlowNodes;
  readonly #decoded: MessagePool;
  readonly #placed: PlacedReads | undefined;
  #reservedBytes = 0;

  constructor(deps: DataReaderDependencies) {
    const { localDisks, runtime, logger } = deps;
    this.#deps = deps;
    this.#placed = localDisks && new PlacedReads({ ...localDisks, runtime, logger });
    this.#decoded = new MessagePool(deps.runtime.timers);
    this.#locations = new Locations(deps);
    this.#suspects = new Suspects(deps.runtime.clock, AVOID_NODE_MS);
    this.#slowNodes = new SlowNodes(deps.runtime.clock);
  }

  read(blocks: readonly BlockRef[], options: ReadDataOptions = {}): AsyncIterable<Uint8Array> {
    const slices = slicesOf(blocks, options.start ?? 0, options.end ?? Number.POSITIVE_INFINITY);
    const [only] = slices;
    return only !== undefined && slices.length === 1 && only.end - only.start <= FETCH_BYTES
      ? this.#readSlice(only, options.signal)
      : new ReadLoop(0, () => this.#largeRoute(slices, options.signal));
  }

  /** See `SmallReads`. */
  async readSmall(blocks: readonly BlockRef[], signal: AbortSignal) {
    if (this.#placed === undefined) return [];
    const local = new Set<number>();
    try {
      for (const block of new Map(blocks.map((one) => [one.containerId, one])).values()) {
        const copies = this.#copiesOf(await this.#locations.get(block.containerId, signal), block);
        const isOwn = copies.some(
          (one) => !('holders' in one) && one.id === this.#deps.localNodeId,
        );
        if (isOwn) local.add(block.containerId);
      }
    } catch (error) {
      // The caller reads the other blocks one by one, and gets this failure then.
      if (signal.aborted || !isStoreError(error)) throw error;
    }
    const own = blocks.map((block) => (local.has(block.containerId) ? block : undefined));
    return await this.#placed.readSmall(own, signal);
  }

  async close(): Promise<void> {
    await this.#placed?.close();
  }

  /** Reads ahead if there is memory for it. No download ever waits for another's memory. */
  *#largeRoute(slices: readonly Slice[], signal: AbortSignal | undefined): Route {
    const length = slices.reduce((sum, { start, end }) => sum + end - start, 0);
    const bytes = Math.min(length, Math.min(slices.length, 2) * STREAM_BYTES);
    if (this.#reservedBytes + bytes > this.#deps.settings.downloadMemoryBytes) {
      for (const slice of shortSlicesOf(slices)) yield this.#readSlice(slice, signal);
      return;
    }
    this.#reservedBytes += bytes;
    try {
      const [only] = slices;
      if (only !== undefined && slices.length === 1) yield this.#readSlice(only, signal);
      else yield* this.#aheadRoute(slices, signal);
    } finally {
      this.#reservedBytes -= bytes;
    }
  }

  /** The next block is requested, usually from another replica, while this one is consumed. */
  *#aheadRoute(slices: readonly Slice[], outer: AbortSignal | undefined): Route {
    outer?.throwIfAborted();
    const controller = new AbortController();
    const abort = (): void => controller.abort(outer?.reason);
    addAbortListener(outer, abort);
    const begin = (slice: Slice | undefined): ReadLoop | undefined =>
      slice && this.#readSlice(slice, controller.signal).begin();
    let next = begin(slices[0]);
    try {
      for (let index = 1; next !== undefined; index++) {
        const current = next;
        next = begin(slices[index]);
        yield current;
      }
    } finally {
      removeAbortListener(outer, abort);
      controller.abort(READ_ENDED);
      // Nobody wants the bytes of this block, or the reason why they cannot be had.
      next?.return().catch(() => undefined);
    }
  }

  #readSlice(slice: Slice, signal: AbortSignal | undefined): ReadLoop {
    return new ReadLoop(slice.start, (progress) => this.#sliceRoute(slice, progress, signal));
  }

  /** Repeats rounds over all copies, until the slice is read or the time for retries is over. */
  *#sliceRoute(slice: Slice, progress: Progress, signal: AbortSignal | undefined): Route {
    const { block, end } = slice;
    const { settings, runtime } = this.#deps;
    if (block.inline !== undefined) {
      yield once(bytesOfInline(block.inline).subarray(progress.position, end));
      return;
    }
    if (block.commitSequenceId === NEVER_WRITTEN) throw neverRestored();
    let deadlineMs: number | undefined;
    let corruptRounds = 0;
    for (let round = 0; ; round++) {
      const start = progress.position;
      const known = this.#locations.get(block.containerId, signal);
      const location = known instanceof Promise ? yield* waitFor(known) : known;
      const failures = yield* this.#roundRoute(location, slice, progress, signal);
      if (progress.position === end) return;
      const isCorrupt = failures.length > 0 && failures.every((one) => one.reason === 'Corrupt');
      corruptRounds = isCorrupt ? corruptRounds + 1 : 0;
      if (deadlineMs === undefined || progress.position > start) {
        deadlineMs = runtime.clock.nowMs() + settings.retryTimeoutMs;
      }
      if (corruptRounds === CORRUPT_ROUNDS || runtime.clock.nowMs() >= deadlineMs) {
        throw unreadable(block, failures, isCorrupt);
      }
      this.#locations.refresh(block.containerId);
      yield sleep(runtime, isCorrupt ? 500 : backoffMs(round, 500), signal);
    }
  }

  /**
   * Tries each replica and then each shard set, from the byte at which the last one has ended, and
   * returns their failures. A replica that is left because it is slow gets another turn at the end.
   */
  *#roundRoute(
    location: ContainerLocation,
    { block, end }: Slice,
    progress: Progress,
    signal: AbortSignal | undefined,
  ): Route<StoreError[]> {
    const failures: StoreError[] = [];
    const copies = this.#copiesOf(location, block);
    const firstTurns = copies.length;
    for (const [turn, copy] of copies.entries()) {
      const node = 'holders' in copy ? undefined : copy;
      let isLeft = false;
      const mayLeave = (): boolean => {
        const untried = copies.slice(turn + 1, firstTurns);
        isLeft = untried.some((one) => 'holders' in one || this.#penaltyOf(one) === 0);
        return isLeft;
      };
      try {
        const range = { block, start: progress.position, end };
        if ('holders' in copy) yield* codedRoute(this.#access(signal), copy, block, progress, end);
        else yield this.#replica(copy, range, mayLeave, signal);
        if (progress.position === end) break;
        const what = node?.address ?? 'a shard';
        if (!isLeft) throw new StoreError('Unavailable', `${what} ended the block early`);
        copies.push(copy);
      } catch (error) {
        signal?.throwIfAborted();
        if (!isStoreError(error) || error.reason === 'Closed') throw error;
        if (progress.position === end) break;
        if (error.reason === 'Unavailable' && node !== undefined) this.#suspects.add(node.id);
        failures.push(error);
      }
    }
    return failures;
  }

  #copiesOf(
    { replicas, coded }: ContainerLocation,
    block: BlockRef,
  ): (NodeRef | LocatedShardSet)[] {
    const whole = coded === undefined ? replicas : replicas.slice(0, coded.wholeCount);
    return [...this.#inOrder(whole, block), ...(coded?.layouts ?? [])];
  }

  #replica(
    node: NodeRef,
    range: BlockRange,
    mayLeave: () => boolean,
    signal: AbortSignal | undefined,
  ): AsyncIterable<Uint8Array> {
    const { block, start, end } = range;
    const local = this.#readLocally(node, range, signal);
    if (local !== undefined) return local;
    const source = this.#deps.blocks.readBlock(node, block, { start, end }, signal);
    return timedRead(this.#slowNodes, node.id, source, mayLeave);
  }

  #readLocally(node: NodeRef, range: BlockRange, signal: AbortSignal | undefined) {
    return node.id === this.#deps.localNodeId ? this.#placed?.read(range, signal) : undefined;
  }

  #access(signal: AbortSignal | undefined): PieceAccess {
    return {
      connect: (node) => this.#deps.blocks.connect(node),
      readLocally: (node, range) => this.#readLocally(node, range, signal),
      suspects: this.#suspects,
      slowNodes: this.#slowNodes,
      signal,
      buffers: this.#decoded,
    };
  }

  /**
   * The local replica comes first. The slow ones come late, and those that failed lately come last.
   * The order of the others rotates with the block id, which spreads a download over the nodes.
   */
  #inOrder(replicas: readonly NodeRef[], { localId }: BlockRef): readonly NodeRef[] {
    const { length } = replicas;
    if (length < 2) return replicas;
    const rankOf = (node: NodeRef): number => {
      const rotated = (replicas.indexOf(node) + localId) % length;
      const penalty = this.#penaltyOf(node);
      if (penalty > 0) return penalty * length + rotated;
      return node.id === this.#deps.localNodeId ? -1 : rotated;
    };
    return replicas.toSorted((a, b) => rankOf(a) - rankOf(b));
  }

  #penaltyOf({ id }: NodeRef): number {
    return this.#suspects.has(id) ? 2 : Number(this.#slowNodes.has(id));
  }
}

async function* once(bytes: Uint8Array): AsyncGenerator<Uint8Array, void> {
  yield bytes;
}

function slicesOf(blocks: readonly BlockRef[], from: number, to: number): Slice[] {
  const slices: Slice[] = [];
  let offset = 0;
  for (const block of blocks) {
    const start = Math.max(0, from - offset);
    const end = Math.min(block.length, to - offset);
    if (start < end) slices.push({ block, start, end });
    offset += block.length;
  }
  if (Number.isFinite(to) && to > offset) {
    throw new StoreError('InvalidRange', `the range ends at ${to}, and the data at ${offset}`);
  }
  return slices;
}

/** Splits at multiples of `FETCH_BYTES`, so that no checksummed run of bytes is fetched twice. */
function* shortSlicesOf(slices: readonly Slice[]): Generator<Slice> {
  for (const slice of slices) {
    for (let { start } = slice; start < slice.end; ) {
      const end = Math.min(slice.end, start - (start % FETCH_BYTES) + FETCH_BYTES);
      yield { block: slice.block, start, end };
      start = end;
    }
  }
}

function neverRestored(): StoreError {
  const problem = 'the copy from which this store was restored lacks the bytes of this object';
  return withNextStep('Corrupt', problem, 'Upload it again, or try `site get` with --at');
}

function unreadable(block: BlockRef, failures: StoreError[], isCorrupt: boolean): StoreError {
  const tried = failures.map(({ message }) => message).join('; ') || 'no replica is known';
  return new StoreError(
    isCorrupt ? 'Corrupt' : 'Unavailable',
    `block ${block.localId} of container ${block.containerId} cannot be read: ${tried}. ` +
      'Run `kontiki-objectstore status` and `kontiki-objectstore fsck`',
    { cause: failures.at(-1) },
  );
}
