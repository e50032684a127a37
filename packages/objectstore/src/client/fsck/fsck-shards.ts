/** The part of `fsck` that knows coded blocks. */
import type { BlockId, NodeRef } from '../../model/blocks.js';
import { computePieces } from '../../model/codec/reed-solomon.js';
import { isStoreError, messageOf } from '../../model/errors.js';
import {
  cellBytesOf,
  indexesOf,
  isDecodable,
  type LocatedShardSet,
  pieceBytesOf,
  type ShardSet,
  sameShardSet,
  shardIdsOf,
  shardSetOf,
  type WholeBlock,
} from '../../model/pieces.js';
import type { BlockClient, StoredBlock } from '../../rpc/datanode/block-client.js';
import { CodedBlock } from '../../rpc/datanode/coded-reads.js';
import { matchesWriter } from '../../rpc/datanode/decoded-reads.js';

/** A replica, or with `layout` a shard, and the blocks that it lists. */
export interface Listing {
  readonly node: NodeRef;
  readonly id: number;
  readonly layout: ShardSet | undefined;
  readonly blocks: ReadonlyMap<number, StoredBlock>;
}

/** One block in one shard set, with the holders of its intact pieces. */
export interface Pieces {
  readonly layout: LocatedShardSet;
  readonly count: number;
  /** Undefined if the pieces are too few to decode the block. */
  readonly whole: WholeBlock | undefined;
}

const SLICE_BYTES = 1024 * 1024;
const NO_BYTES = new Uint8Array(0);

/** The intact pieces of a block of at least `length` bytes, in each shard set that is listed. */
export function piecesIn(
  listings: readonly Listing[],
  localId: number,
  length: number,
  more?: 'also corrupt ones',
): Pieces[] {
  const all = listings.flatMap(({ layout }) => layout ?? []);
  const layouts = all.filter((one, n) => all.findIndex((other) => sameShardSet(one, other)) === n);
  return layouts.map((layout) => {
    const rows = listings.flatMap(({ node, id, blocks, layout: own }) => {
      const { whole, corruption } = blocks.get(localId) ?? {};
      const counts = corruption === undefined || more !== undefined;
      const isIntact = whole !== undefined && counts && whole.length >= length;
      return sameShardSet(own, layout) && isIntact ? [{ node, id, whole }] : [];
    });
    const whole = rows.find((row) => row.whole.chunks !== undefined)?.whole ?? rows[0]?.whole;
    const same = rows.filter((row) => row.whole.digest === whole?.digest);
    const holders = shardIdsOf(layout).map((id) =>
      same.filter((row) => row.id === id).map(({ node }) => node),
    );
    const has = (index: number): boolean => (holders[index]?.length ?? 0) > 0;
    const isReadable = whole && isDecodable(layout, { localId, length: whole.length }, has);
    const count = indexesOf(layout).filter(has).length;
    return {
      layout: { ...shardSetOf(layout), holders },
      count,
      whole: isReadable ? whole : undefined,
    };
  });
}

/**
 * Reads all pieces of a block, and says how they contradict the writer's checksums or each other.
 * The checksums of a piece prove only that it is as it was stored.
 */
export async function disagreementOf(
  blocks: Pick<BlockClient, 'connect'>,
  id: BlockId,
  { layout, whole }: { readonly layout: LocatedShardSet; readonly whole: WholeBlock },
  signal: AbortSignal | undefined,
): Promise<string | undefined> {
  const { length, digest, chunks = [] } = whole;
  const access = { connect: (node: NodeRef) => blocks.connect(node), signal };
  const block = new CodedBlock(access, layout, { ...id, length, digest, commitSequenceId: 0 });
  const cell = cellBytesOf(layout, length);
  const parityPieces = indexesOf(layout).slice(layout.k);
  try {
    for (let start = 0; start < pieceBytesOf(layout, length, 0); start += SLICE_BYTES) {
      const range = { start, end: start + SLICE_BYTES };
      const stored = await Promise.all(
        indexesOf(layout).map((piece) => block.stored(piece, range)),
      );
      const data = stored.slice(0, layout.k);
      const wrong = data.findIndex((bytes, n) => !matchesWriter(chunks, n * cell + start, bytes));
      if (wrong >= 0) return `its data piece ${wrong} fails the writer's checksums`;
      const parity = computePieces(
        layout,
        new Map(data.entries()),
        parityPieces,
        data[0]?.length ?? 0,
      );
      const odd = parity.findIndex((bytes, n) =>
        Buffer.compare(bytes, stored[layout.k + n] ?? NO_BYTES),
      );
      if (odd >= 0) return `its parity piece ${odd} does not agree with its data`;
    }
    return undefined;
  } catch (error) {
    if (!isStoreError(error) || signal?.aborted) throw error;
    // If a deletion or a conversion in progress is the cause, the second examination drops this.
    return `its pieces could not be compared: ${messageOf(error)}`;
  }
}
