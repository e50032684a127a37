/**
 * Reads a range of a coded block (spec: O-51). A healthy read takes each byte from the one data
 * piece that has it. For a piece that fails or is slow, the same range of `k` others is read and
 * decoded.
 */
import { loanOf, type MessagePool } from 'kontiki/internal';
import { type BlockRef, type NodeRef, SMALL_BLOCK_BYTES } from '../../model/blocks.js';
import { computePieces } from '../../model/codec/reed-solomon.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import {
  cellBytesOf,
  indexesOf,
  type LocatedShardSet,
  pieceBytesOf,
  shardIndexOf,
} from '../../model/pieces.js';
import { policyOf } from '../../model/redundancy.js';
import { type BlockRange, pieceRefOf } from './local-blocks.js';
import type { ReadSource } from './read-connections.js';
import { type Progress, ReadLoop, type Route } from './read-loop.js';
import { nameOf, provesDamage, readBlock } from './reads.js';
import { type SlowNodes, timedRead } from './slow-nodes.js';

export interface Range {
  readonly start: number;
  /** Exclusive. */
  readonly end: number;
}

export interface PieceAccess {
  connect(node: NodeRef): ReadSource;
  /** Undefined unless the node is this process's, and the reader opens its files itself. */
  readLocally?(node: NodeRef, range: BlockRange): AsyncIterable<Uint8Array> | undefined;
  /** The nodes that have failed lately, by id. They are asked last. */
  readonly suspects?: { has(id: string): boolean; add(id: string): void } | undefined;
  /** The piece of a slow node is decoded instead, if enough other nodes are sound. */
  readonly slowNodes?: SlowNodes | undefined;
  readonly signal?: AbortSignal | undefined;
  /**
   * Reads a shard's piece from orphans, when no holder has it. Those bytes are not verified, so the
   * reader must do that.
   */
  readOrphan?(shardId: number, range: Range): Promise<Uint8Array | undefined>;
  /** Lends the buffers of large decoded slices. */
  readonly buffers?: Pick<MessagePool, 'lend'> | undefined;
}

/** What is decoded at a time. A degraded read holds about `2 * k` times this. */
const SLICE_BYTES = 1024 * 1024;
/** So many slices are fetched at a time, so that one arrives while another is decoded. */
const SLICES_AHEAD = 2;
const NO_BYTES = new Uint8Array(0);
/** The order in which pieces are fetched for decoding. The wanted piece has usually just failed. */
const COST = { empty: 0, sound: 1, slow: 2, failed: 3, wanted: 4 };

/**
 * Fails with `Corrupt` if too few pieces are intact, with `NoSuchBlock` if no shard knows the
 * block, and with `Unavailable` if a shard that is away could help. `details.isUnreachable` says
 * that a holder which was asked did not reply, and `details.isDamaged` that no piece has failed for
 * a mere read error.
 */
export function readCoded(
  access: PieceAccess,
  layout: LocatedShardSet,
  block: BlockRef,
  { start, end }: Range,
): AsyncIterable<Uint8Array> {
  return new ReadLoop(start, (progress) => codedRoute(access, layout, block, progress, end));
}

/** The sources of `readCoded`, for a loop whose position is one in the block. */
export function* codedRoute(
  access: PieceAccess,
  layout: LocatedShardSet,
  block: BlockRef,
  progress: Progress,
  end: number,
): Route {
  // A key may use only the first part of its block, but the pieces follow from the whole length. A
  // shard refuses a read that assumes another length and names the true one, so the read is
  // repeated once with that.
  try {
    yield* new CodedBlock(access, layout, block).route(progress, end);
  } catch (error) {
    if (!isOtherLength(error)) throw error;
    const length = Number(error.details['wholeLength']);
    yield* new CodedBlock(access, layout, { ...block, length }).route(progress, end);
  }
}

const isOtherLength = (error: unknown): error is StoreError =>
  isStoreError(error) && error.details['wholeLength'] !== undefined;

/** A large one is lent. V8 would otherwise mark its whole heap for every few of them. */
export const bufferOf = (length: number, buffers: PieceAccess['buffers']): Uint8Array =>
  (length > SMALL_BLOCK_BYTES && buffers?.lend(length)) || Buffer.allocUnsafeSlow(length);

/** Joins a range, and releases the lent buffers that it came in. */
export async function gather(
  parts: AsyncIterable<Uint8Array>,
  length: number,
  buffers?: PieceAccess['buffers'],
): Promise<Uint8Array> {
  let joined: Uint8Array | undefined;
  let end = 0;
  let only: Uint8Array = NO_BYTES;
  for await (const part of parts) {
    if (part.length === length) {
      only = part;
      continue;
    }
    joined ??= bufferOf(length, buffers);
    joined.set(part, end);
    end += part.length;
    loanOf(part)?.release();
  }
  return joined ?? only;
}

/** One block in one shard set. `block.length` is its whole length. */
export class CodedBlock {
  readonly #access: PieceAccess;
  readonly #layout: LocatedShardSet;
  readonly #block: BlockRef;

  constructor(access: PieceAccess, layout: LocatedShardSet, block: BlockRef) {
    this.#access = access;
    this.#layout = layout;
    this.#block = block;
  }

  *route(progress: Progress, end: number): Route {
    const cell = cellBytesOf(this.#layout, this.#block.length);
    for (let piece = Math.floor(progress.position / cell); piece * cell < end; piece++) {
      const base = piece * cell;
      const stop = Math.min(cell, end - base);
      yield* this.#pieceRoute(piece, () => ({ start: progress.position - base, end: stop }));
    }
  }

  /** A range of one piece as it is stored, from any of its holders. Beyond its end it is empty. */
  async stored(piece: number, { start, end }: Range): Promise<Uint8Array> {
    const range = { start, end: Math.min(end, this.#lengthOf(piece)) };
    if (range.end <= start) return NO_BYTES;
    let failure = new StoreError('Unavailable', `no running node has piece ${piece}`);
    for (const node of this.#holdersOf(piece)) {
      try {
        return await gather(
          this.#from(node, piece, range),
          range.end - start,
          this.#access.buffers,
        );
      } catch (error) {
        failure = this.#noted(node, error);
      }
    }
    const bytes = await this.#access.readOrphan?.(this.#shardIdOf(piece), range);
    if (bytes === undefined) throw failure;
    return bytes;
  }

  /** `rest` is the part of the piece that has yet to be read. */
  *#pieceRoute(piece: number, rest: () => Range): Route {
    const { suspects, slowNodes } = this.#access;
    const mayLeave = (): boolean => this.#hasSoundOthers(piece, rest().start);
    for (const node of this.#holdersOf(piece)) {
      if (suspects?.has(node.id) === true) continue;
      if (slowNodes?.has(node.id) === true && mayLeave()) continue;
      try {
        yield this.#from(node, piece, rest(), mayLeave);
        if (rest().start >= rest().end) return;
      } catch (error) {
        // If decoding fails too, this piece is asked again, and its failure is reported.
        this.#noted(node, error);
      }
    }
    yield this.#decoded(piece, rest());
  }

  async *#decoded(piece: number, { start: from, end }: Range): AsyncGenerator<Uint8Array, void> {
    let start = from;
    const slices: Promise<Uint8Array>[] = [];
    const fetchAhead = (): void => {
      while (start < end && slices.length < SLICES_AHEAD) {
        const sliceEnd = Math.min(end, start - (start % SLICE_BYTES) + SLICE_BYTES);
        const slice = this.#decode(piece, { start, end: sliceEnd });
        // The failure is thrown where this promise is awaited. If it never is, the read has ended.
        slice.catch(() => undefined);
        slices.push(slice);
        start = sliceEnd;
      }
    };
    fetchAhead();
    for (let next = slices.shift(); next !== undefined; next = slices.shift()) {
      const bytes = await next;
      fetchAhead();
      yield bytes;
    }
  }

  async #decode(wanted: number, range: Range): Promise<Uint8Array> {
    const layout = this.#layout;
    const costOf = (piece: number): number => {
      const cost = this.#costOf(piece, range.start);
      return piece === wanted && cost !== COST.slow ? COST.wanted : cost;
    };
    const untried = indexesOf(layout).sort((a, b) => costOf(a) - costOf(b));
    const known = new Map<number, Uint8Array>();
    const failures: StoreError[] = [];
    const fetchOne = async (): Promise<void> => {
      for (let piece = untried.shift(); piece !== undefined; piece = untried.shift()) {
        try {
          known.set(piece, await this.stored(piece, range));
          return;
        } catch (error) {
          if (!isPieceFailure(error)) throw error;
          failures.push(error);
        }
      }
    };
    await Promise.all(Array.from({ length: layout.k }, fetchOne));
    const own = known.get(wanted);
    if (own !== undefined) return own;
    if (known.size < layout.k) throw this.#undecodable(failures);
    const length = range.end - range.start;
    const into = [bufferOf(length, this.#access.buffers)];
    const [decoded] = computePieces(layout, known, [wanted], length, into);
    for (const bytes of known.values()) loanOf(bytes)?.release();
    return decoded as Uint8Array;
  }

  #costOf(piece: number, start: number): number {
    const { suspects, slowNodes } = this.#access;
    if (this.#lengthOf(piece) <= start) return COST.empty;
    const [best] = this.#holdersOf(piece);
    if (best === undefined || suspects?.has(best.id) === true) return COST.failed;
    return slowNodes?.has(best.id) === true ? COST.slow : COST.sound;
  }

  /** Whether a piece can be decoded from `start` on without a node that is slow or has failed. */
  #hasSoundOthers(piece: number, start: number): boolean {
    const isSound = (one: number): boolean => one !== piece && this.#costOf(one, start) < COST.slow;
    return indexesOf(this.#layout).filter(isSound).length >= this.#layout.k;
  }

  #from(
    node: NodeRef,
    piece: number,
    range: Range,
    mayLeave = (): boolean => false,
  ): AsyncIterable<Uint8Array> {
    const { connect, readLocally, slowNodes, signal } = this.#access;
    const block = pieceRefOf(this.#layout, this.#block, piece);
    const local = readLocally?.(node, { block, start: range.start, end: range.end });
    if (local !== undefined) return local;
    const source = readBlock(() => connect(node), block, range, signal);
    return slowNodes === undefined ? source : timedRead(slowNodes, node.id, source, mayLeave);
  }

  #shardIdOf(piece: number): number {
    return this.#layout.firstId + shardIndexOf(this.#layout, this.#block.localId, piece);
  }

  #lengthOf(piece: number): number {
    return pieceBytesOf(this.#layout, this.#block.length, piece);
  }

  #holdersOf(piece: number): readonly NodeRef[] {
    return this.#layout.holders[shardIndexOf(this.#layout, this.#block.localId, piece)] ?? [];
  }

  /**
   * Returns the failure of one piece, and notes a node that did not reply. Throws an error that
   * reading other pieces cannot help with, such as an abort.
   */
  #noted(node: NodeRef, error: unknown): StoreError {
    this.#access.signal?.throwIfAborted();
    if (!isPieceFailure(error)) throw error;
    if (error.reason !== 'Unavailable') return error;
    this.#access.suspects?.add(node.id);
    const details = { isUnreachable: true };
    return new StoreError('Unavailable', error.message, { cause: error, details });
  }

  #undecodable(failures: readonly StoreError[]): StoreError {
    const has = (reason: string): boolean => failures.some((one) => one.reason === reason);
    const isUnreachable = failures.some(({ details }) => details['isUnreachable'] === true);
    const why = [...new Set(failures.map(({ message }) => message))].join('; ');
    const what = `too few pieces of ${nameOf(this.#block)} are left for ${policyOf(this.#layout)}`;
    const reason = has('Unavailable') ? 'Unavailable' : has('Corrupt') ? 'Corrupt' : 'NoSuchBlock';
    const isDamaged =
      !isUnreachable && failures.every((one) => one.reason !== 'Corrupt' || provesDamage(one));
    return new StoreError(reason, `${what} (${why})`, { details: { isUnreachable, isDamaged } });
  }
}

const isPieceFailure = (error: unknown): error is StoreError =>
  isStoreError(error) && error.reason !== 'Closed' && !isOtherLength(error);
