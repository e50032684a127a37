/** Decides which pieces of this node's shards `shard-stream.ts` reads, and in which batches. */
import { loopSize } from '../../common/loop-size.js';
import { SMALL_BLOCK_BYTES } from '../../model/blocks.js';
import {
  CELL_UNIT_BYTES,
  keepsChunks,
  pieceAt,
  pieceBytesOf,
  type ShardOf,
  type WholeBlock,
} from '../../model/pieces.js';
import type { Container } from '../storage/container.js';
import type { Block } from '../storage/rows.js';

/** A stored piece that is read. */
export interface Input {
  readonly source: Container;
  readonly piece: number;
  readonly row: Block;
  /** The source is one of the `k` whose packs supply nearly all packed pieces. */
  readonly isPackSource: boolean;
}

/** The piece that the new shard needs of one block, and the pieces that give it. */
export interface PlannedPiece {
  readonly localId: number;
  readonly commitSequenceId: number;
  readonly whole: WholeBlock;
  readonly piece: number;
  readonly length: number;
  /** As many as the block has data pieces that are not empty. None for an empty piece. */
  readonly inputs: readonly Input[];
  /** The one of them that has the writer's checksums. */
  readonly keeper: Input | undefined;
}

/** The same range of a new piece and of its inputs. */
export interface Stripe {
  readonly planned: PlannedPiece;
  readonly start: number;
  readonly end: number;
}

/** A batch reads about this much from all sources together, and at most the second from one. */
const BATCH_INPUT_BYTES = loopSize(32 * 1024 * 1024, 128 * 1024);
const MAX_BATCH_BYTES = 8 * 1024 * 1024;
const MAX_BATCH_STRIPES = loopSize(256, 3);
/** A hard drive reads about so much in the time of one seek. */
const SEEK_BYTES = 1024 * 1024;

/** Where there is a choice, the drives are read that rebuilds have used least. */
const workOf = ({ disk }: Container): number => disk?.rebuildWork ?? 0;

export class StripePlan {
  readonly #shard: ShardOf;
  readonly #index: number;
  readonly #sources: readonly Container[];
  /** The shards that may be read. Packs come from the first ones, which are read in one pass. */
  readonly #readable: readonly Container[];

  /** `sources` are all other shards of the set that the rebuild lists. */
  constructor(shard: ShardOf, id: number, sources: readonly Container[]) {
    this.#shard = shard;
    this.#index = id - shard.firstId;
    this.#sources = sources;
    this.#readable = sources
      .filter(({ isCorrupt, disk }) => !isCorrupt && disk?.isPrompt === true)
      .sort((a, b) => workOf(a) - workOf(b));
  }

  /** Ends before the first block on which the sources do not agree, or that they cannot supply. */
  async *batches(from: number): AsyncGenerator<Stripe[], void> {
    const { k } = this.#shard;
    const units = Math.floor(Math.min(MAX_BATCH_BYTES, BATCH_INPUT_BYTES / k) / CELL_UNIT_BYTES);
    const batchBytes = Math.max(1, units) * CELL_UNIT_BYTES;
    let [batch, bytes] = [[] as Stripe[], 0];
    for await (const planned of this.#pieces(from)) {
      // A piece that belongs into a pack is stored as one record.
      const step = Math.max(batchBytes, SMALL_BLOCK_BYTES);
      for (let start = 0; start === 0 || start < planned.length; start += step) {
        const end = Math.min(planned.length, start + step);
        const isFull = bytes + end - start > batchBytes || batch.length === MAX_BATCH_STRIPES;
        if (isFull && batch.length > 0) {
          yield batch;
          [batch, bytes] = [[], 0];
        }
        batch.push({ planned, start, end });
        bytes += end - start;
      }
    }
    if (batch.length > 0) yield batch;
  }

  async *#pieces(from: number): AsyncGenerator<PlannedPiece, void> {
    if (this.#readable.length < this.#shard.k) return;
    const lists = this.#sources.map((source) => source.blocks(from));
    for (;;) {
      const next = await Promise.all(lists.map((list) => list.next()));
      const planned = this.#plan(next.map(({ value }) => value || undefined));
      if (planned === undefined) return;
      yield planned;
    }
  }

  /** `rows` has the next row of each source. */
  #plan(rows: readonly (Block | undefined)[]): PlannedPiece | undefined {
    const shard = this.#shard;
    const { localId = 0, commitSequenceId = 0, whole } = rows[0] ?? {};
    const isSame = (row: Block | undefined): boolean =>
      row?.localId === localId &&
      row.whole?.length === whole?.length &&
      row.whole?.digest === whole?.digest;
    if (whole === undefined || !rows.every(isSame)) return undefined;
    const piece = pieceAt(shard, localId, this.#index);
    const length = pieceBytesOf(shard, whole.length, piece);
    const inputs = length === 0 ? [] : this.#choose(localId, whole, rows as readonly Block[]);
    const keeper = inputs.find((input) => keepsChunks(shard, input.piece));
    return { localId, commitSequenceId, whole, piece, length, inputs, keeper };
  }

  #choose(localId: number, whole: WholeBlock, rows: readonly Block[]): Input[] {
    const shard = this.#shard;
    const stored: Input[] = [];
    for (const [rank, source] of this.#readable.entries()) {
      const row = rows[this.#sources.indexOf(source)] as Block;
      const piece = pieceAt(shard, localId, source.id - shard.firstId);
      const isEmpty = pieceBytesOf(shard, whole.length, piece) === 0;
      if (!isEmpty) stored.push({ source, piece, row, isPackSource: rank < shard.k });
    }
    const cell = pieceBytesOf(shard, whole.length, 0);
    const isInFiles = stored.some(({ row }) => row.record === undefined);
    if (isInFiles) stored.sort((a, b) => workOf(a.source) - workOf(b.source));
    const inputs = stored.slice(0, Math.ceil(whole.length / cell));
    for (const { source, row } of inputs) {
      if (source.disk) source.disk.rebuildWork += row.length + (row.record ? 0 : SEEK_BYTES);
    }
    return inputs;
  }
}
