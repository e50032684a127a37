/**
 * Builds a new shard at the speed of hard drives, if this node has the other shards of its set
 * (spec: O-54d). Block by block, each piece would cost a seek on `k` drives, and a file its own
 * fsync. So this reads a few MiB of each source's packs and files in order, while it decodes and
 * writes the batch before, and fsyncs many files together.
 *
 * It takes only the plain case, and concludes nothing about a loss. It ends before a block on which
 * the sources disagree, that cannot be read, or that fails the writer's checksums. `Rebuild` then
 * continues from that block with `Refill`, which finds out what is wrong.
 *
 * Files get their final names at once. The folder is new, and startup deletes a container that is
 * still being copied.
 */
import { loanOf } from 'kontiki/internal';
import { loopSize } from '../../common/loop-size.js';
import { allFinished } from '../../common/tasks.js';
import { pacer } from '../../common/time.js';
import { type Chunk, chunkOf } from '../../model/checksums.js';
import { messageOf } from '../../model/errors.js';
import { keepsChunks, type ShardOf } from '../../model/pieces.js';
import { suitsPack } from '../../rpc/datanode/packed-pieces.js';
import type { Container } from '../storage/container.js';
import { packBytesForPieces } from '../storage/packs.js';
import { type Block, createBlock } from '../storage/rows.js';
import { indexed, trailerFor } from '../storage/trailers.js';
import type { RebuildDependencies } from './block-sources.js';
import { PackPrefetch } from './pack-prefetch.js';
import type { Refill } from './refill.js';
import { decodeStripe, writerChecksumsOf } from './stripe-decoding.js';
import { type Stripe, StripePlan } from './stripe-plan.js';
import { type ReadStripe, StripeReader } from './stripe-reads.js';

/** At most about twice this much waits for its fsync, which must end within the drive's timeout. */
const FLUSH_BYTES = loopSize(32 * 1024 * 1024, 100_000);
const NO_BYTES = new Uint8Array(0);

export interface StreamOrder {
  readonly container: Container;
  readonly shard: ShardOf;
  readonly sources: readonly Container[];
  readonly refill: Pick<Refill, 'reserve' | 'noteCopied'>;
  readonly signal: AbortSignal;
}

/** The piece whose stripes are being stored. */
interface Progress {
  readonly writerChunks: readonly Chunk[];
  readonly chunks: Chunk[];
}

export class ShardStream {
  readonly #deps: RebuildDependencies;
  readonly #order: StreamOrder;
  readonly #prefetch: PackPrefetch;
  #progress: Progress | undefined;
  #unflushedBytes = 0;
  #flushing: Promise<void> | undefined;

  constructor(deps: RebuildDependencies, order: StreamOrder) {
    this.#deps = deps;
    this.#order = order;
    this.#prefetch = new PackPrefetch(deps.environment.files);
  }

  /** Stores the blocks from a local id on. Returns the first id that may still be lacking. */
  async run(from: number): Promise<number> {
    const { container, shard, sources } = this.#order;
    const { files } = this.#deps.environment;
    const batches = new StripePlan(shard, container.id, sources).batches(from);
    const newReader = () => new StripeReader(files, this.#prefetch);
    let [reader, spare] = [newReader(), newReader()];
    const readNext = () => {
      [reader, spare] = [spare, reader];
      const read = this.#read(batches, reader);
      // The failure is thrown where this promise is awaited.
      read.catch(() => undefined);
      return read;
    };
    let position = from;
    let next = readNext();
    try {
      for (let batch = await next; batch !== undefined; batch = await next) {
        next = readNext();
        const { rows, isComplete } = await this.#store(batch);
        position = (rows.at(-1)?.localId ?? position - 1) + 1;
        if (!isComplete) break;
      }
    } finally {
      await Promise.allSettled([next]);
    }
    return position;
  }

  async #read(batches: AsyncIterator<Stripe[], void>, reader: StripeReader) {
    const { environment, throttle } = this.#deps;
    const { value: batch } = await batches.next();
    if (batch === undefined) return undefined;
    await throttle.take(bytesOf(batch), this.#order.signal);
    return await reader.read(batch).catch((error) => {
      const what = `the rebuild of ${this.#order.container.id} continues block by block`;
      environment.logger.log('debug', `${what}: ${messageOf(error)}`);
      return undefined;
    });
  }

  async #store(batch: readonly ReadStripe[]): Promise<{ rows: Block[]; isComplete: boolean }> {
    const { container, shard, refill } = this.#order;
    const { buffers, index, runtime } = this.#deps.environment;
    const pause = pacer(runtime);
    const stripes: (readonly [Stripe, Progress, Uint8Array])[] = [];
    for (const stripe of batch) {
      if (stripe.start === 0) {
        const writerChunks = writerChecksumsOf(stripe);
        this.#progress = writerChunks && { writerChunks, chunks: [] };
      }
      const progress = this.#progress;
      if (progress === undefined) break;
      const data =
        stripe.end === 0 ? NO_BYTES : decodeStripe(shard, stripe, progress.writerChunks, buffers);
      if (data === undefined) break;
      stripes.push([stripe, progress, data]);
      await pause();
    }
    for (const [{ planned, start }] of stripes) if (start === 0) refill.reserve(planned.length);
    // Records that are appended together share one write. No two stripes are of the same piece.
    const writes = stripes.map((one) => this.#write(...one));
    await allFinished(writes);
    const rows = (await Promise.all(writes)).filter((row) => row !== undefined);
    const [localIds, records] = [rows.map((row) => row.localId), rows.map((row) => row.record)];
    await container.withChangeable(localIds, records, () =>
      index.write((tx) => {
        for (const row of rows)
          container.replace(tx, row.localId, [container.find(row.localId), row]);
      }),
    );
    refill.noteCopied(rows.reduce((sum, { length }) => sum + length, 0));
    await this.#limitUnflushed(bytesOf(batch));
    return { rows, isComplete: stripes.length === batch.length };
  }

  /** Resolves to the row of the piece, if this is its last stripe. */
  async #write({ planned, start, end }: Stripe, progress: Progress, data: Uint8Array) {
    const { container, shard } = this.#order;
    const { files, index, metrics } = this.#deps.environment;
    const { localId, length, commitSequenceId } = planned;
    const { chunks, writerChunks } = progress;
    const chunk = chunkOf(start, data);
    if (length > 0) chunks.push(chunk);
    const isKeeper = keepsChunks(shard, planned.piece) && writerChunks.length > 0;
    const whole = { ...planned.whole, chunks: isKeeper ? writerChunks : undefined };
    const piece: Block = { ...createBlock(localId, commitSequenceId, chunks), whole };
    if (length === 0) return piece;
    const trailer = end === length ? trailerFor(index, container, piece) : undefined;
    let record: Block['record'];
    const packBytes = packBytesForPieces(this.#deps.environment);
    if (data.length === length && suitsPack(length, whole.length, packBytes)) {
      record = await container.packs.append({ localId, chunk, data, trailer });
    } else {
      const path = container.blockPath(localId);
      const parts = trailer === undefined ? [data] : [data, trailer];
      await files.use(path, start === 0 ? 'new' : 'existing', (file) => file.writev(parts, start));
      for (const unsynced of [path, undefined]) container.syncLater(unsynced);
    }
    metrics.copied.increment(data.length);
    loanOf(data)?.release();
    return end === length ? indexed({ ...piece, record }, trailer) : undefined;
  }

  /** A flush of the index first fsyncs the files, and runs while the next batches are written. */
  async #limitUnflushed(bytes: number): Promise<void> {
    const { index } = this.#deps.environment;
    await index.capacity();
    this.#unflushedBytes += bytes;
    if (this.#unflushedBytes < FLUSH_BYTES) return;
    this.#unflushedBytes = 0;
    await this.#flushing;
    this.#flushing = index.flush();
    // The flush at the end of the rebuild fails too.
    this.#flushing.catch(() => undefined);
  }
}

const bytesOf = (batch: readonly Stripe[]): number =>
  batch.reduce((sum, { start, end }) => sum + end - start, 0);
