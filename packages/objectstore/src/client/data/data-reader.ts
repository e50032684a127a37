import type { Logger, Runtime } from 'kontiki';
import { MessagePool } from 'kontiki/internal';
import { addAbortListener, removeAbortListener } from '../../common/signals.js';
import { backoffMs, sleep } from '../../common/time.js';
import type { BlockRef, ContainerLocation, NodeRef } from '../../model/blocks.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import { bytesOfInline } from '../../model/inline.js';
import type { ScmClient } from '../../rpc/api/scm-api.js';
import type { BlockClient } from '../../rpc/datanode/block-client.js';
import { type Range, readCoded } from '../../rpc/datanode/coded-reads.js';
import type { BlockRange } from '../../rpc/datanode/local-blocks.js';
import { Locations } from '../../rpc/datanode/locations.js';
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

/** One way to read a block: a replica on `node`, or one shard set. */
interface Attempt {
  readonly node?: NodeRef;
  read(range: Range): AsyncIterable<Uint8Array>;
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
  }

  read(blocks: readonly BlockRef[], options: ReadDataOptions = {}): AsyncIterable<Uint8Array> {
    const slices = slicesOf(blocks, options.start ?? 0, options.end ?? Number.POSITIVE_INFINITY);
    const [only] = slices;
    return only !== undefined && slices.length === 1 && only.end - only.start <= FETCH_BYTES
      ? this.#readSlice(only, options.signal)
      : this.#readLarge(slices, options.signal);
  }

  async close(): Promise<void> {
    await this.#placed?.close();
  }

  /** Reads ahead if there is memory for it. No download ever waits for another's memory. */
  async *#readLarge(slices: readonly Slice[], signal?: AbortSignal): AsyncGenerator<Uint8Array> {
    const length = slices.reduce((sum, { start, end }) => sum + end - start, 0);
    const bytes = Math.min(length, Math.min(slices.length, 2) * STREAM_BYTES);
    if (this.#reservedBytes + bytes > this.#deps.settings.downloadMemoryBytes) {
      for (const slice of shortSlicesOf(slices)) yield* this.#readSlice(slice, signal);
      return;
    }
    this.#reservedBytes += bytes;
    try {
      const [only] = slices;
      yield* only && slices.length === 1
        ? this.#readSlice(only, signal)
        : this.#readAhead(slices, signal);
    } finally {
      this.#reservedBytes -= bytes;
    }
  }

  /** The next block is requested, usually from another replica, while this one is consumed. */
  async *#readAhead(slices: readonly Slice[], outer?: AbortSignal): AsyncGenerator<Uint8Array> {
    outer?.throwIfAborted();
    const controller = new AbortController();
    const abort = (): void => controller.abort(outer?.reason);
    addAbortListener(outer, abort);
    const start = (slice: Slice | undefined) => {
      if (slice === undefined) return undefined;
      const rest = this.#readSlice(slice, controller.signal);
      const first = rest.next();
      // The failure is thrown where this promise is awaited. If it never is, the read has ended.
      first.catch(() => undefined);
      return { first, rest };
    };
    let current = start(slices[0]);
    let next: typeof current;
    try {
      for (let index = 1; current !== undefined; index++) {
        next = start(slices[index]);
        const first = await current.first;
        if (!first.done) yield first.value;
        yield* current.rest;
        current = next;
      }
    } finally {
      removeAbortListener(outer, abort);
      controller.abort(READ_ENDED);
      await Promise.allSettled([current?.rest.return(undefined), next?.rest.return(undefined)]);
    }
  }

  async *#readSlice(slice: Slice, signal: AbortSignal | undefined): AsyncGenerator<Uint8Array> {
    const { settings, runtime } = this.#deps;
    const { block, end } = slice;
    let { start } = slice;
    if (block.inline !== undefined) return yield bytesOfInline(block.inline).subarray(start, end);
    let deadlineMs: number | undefined;
    let corruptRounds = 0;
    for (let round = 0; ; round++) {
      const failures: StoreError[] = [];
      const location = await this.#locations.get(block.containerId);
      for (const { node, read } of this.#attempts(location, block, signal)) {
        try {
          for await (const bytes of read({ start, end })) {
            start += bytes.length;
            deadlineMs = undefined;
            yield bytes;
          }
          if (start === end) return;
          throw new StoreError(
            'Unavailable',
            `${node?.address ?? 'a shard'} ended the block early`,
          );
        } catch (error) {
          signal?.throwIfAborted();
          if (!isStoreError(error) || error.reason === 'Closed') throw error;
          if (start === end) return;
          if (error.reason === 'Unavailable' && node !== undefined) this.#suspects.add(node.id);
          failures.push(error);
        }
      }
      const isCorrupt = failures.length > 0 && failures.every((one) => one.reason === 'Corrupt');
      corruptRounds = isCorrupt ? corruptRounds + 1 : 0;
      deadlineMs ??= runtime.clock.nowMs() + settings.retryTimeoutMs;
      if (corruptRounds === CORRUPT_ROUNDS || runtime.clock.nowMs() >= deadlineMs) {
        throw unreadable(block, failures, isCorrupt);
      }
      this.#locations.refresh(block.containerId);
      await sleep(runtime, isCorrupt ? 500 : backoffMs(round, 500), signal);
    }
  }

  #attempts({ replicas, coded }: ContainerLocation, block: BlockRef, signal?: AbortSignal) {
    const { blocks, localNodeId } = this.#deps;
    const readLocally = (node: NodeRef, range: BlockRange) =>
      node.id === localNodeId ? this.#placed?.read(range, signal) : undefined;
    const whole = coded === undefined ? replicas : replicas.slice(0, coded.wholeCount);
    const attempts = this.#inOrder(whole, block).map(
      (node): Attempt => ({
        node,
        read: (range) =>
          readLocally(node, { block, ...range }) ?? blocks.readBlock(node, block, range, signal),
      }),
    );
    for (const layout of coded?.layouts ?? []) {
      const connect = (node: NodeRef) => blocks.connect(node);
      const access = {
        connect,
        readLocally,
        suspects: this.#suspects,
        signal,
        buffers: this.#decoded,
      };
      attempts.push({ read: (range) => readCoded(access, layout, block, range) });
    }
    return attempts;
  }

  /**
   * The local replica comes first, and those that failed lately come last. The order of the others
   * rotates with the block id, which spreads a download over the nodes.
   */
  #inOrder(replicas: readonly NodeRef[], { localId }: BlockRef): readonly NodeRef[] {
    const { length } = replicas;
    if (length < 2) return replicas;
    const rankOf = (node: NodeRef): number => {
      const rotated = (replicas.indexOf(node) + localId) % length;
      if (this.#suspects.has(node.id)) return length + rotated;
      return node.id === this.#deps.localNodeId ? -1 : rotated;
    };
    return replicas.toSorted((a, b) => rankOf(a) - rankOf(b));
  }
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

function unreadable(block: BlockRef, failures: StoreError[], isCorrupt: boolean): StoreError {
  const tried = failures.map(({ message }) => message).join('; ') || 'no replica is known';
  return new StoreError(
    isCorrupt ? 'Corrupt' : 'Unavailable',
    `block ${block.localId} of container ${block.containerId} cannot be read: ${tried}. ` +
      'Run `kontiki-objectstore status` and `kontiki-objectstore fsck`',
    { cause: failures.at(-1) },
  );
}
