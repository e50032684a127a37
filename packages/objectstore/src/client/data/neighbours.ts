/** Groups small blocks that lie close together in a file of this node, so that one read has all. */
import { unlessAborted } from 'kontiki/internal';
import type { BlockRef } from '../../model/blocks.js';
import type { Chunk } from '../../model/checksums.js';
import { isStoreError } from '../../model/errors.js';
import {
  type BlockPlace,
  fromPlacedSlice,
  type LocalBlocks,
} from '../../rpc/datanode/local-blocks.js';

const SMALL_BYTES = 64 * 1024;
/** Reading past this many bytes costs less than another read. */
const GAP_BYTES = 64 * 1024;
const RUN_BYTES = 1024 * 1024;
const PLACES_AT_ONCE = 64;

interface Member {
  /** The block's index in the request. */
  readonly at: number;
  readonly place: BlockPlace;
  /** Where the block begins in its file. */
  readonly position: number;
  readonly chunk: Chunk;
}

/** A range of the file of `place`. */
export interface Run {
  readonly place: BlockPlace;
  readonly start: number;
  end: number;
  readonly members: Member[];
}

async function placeAll(local: LocalBlocks, all: [number, BlockRef][], signal: AbortSignal) {
  const members: Member[] = [];
  for (let first = 0; first < all.length; first += PLACES_AT_ONCE) {
    const some = all.slice(first, first + PLACES_AT_ONCE);
    let places: (BlockPlace | undefined)[];
    try {
      const asked = some.map(([, block]) => local.place({ block, start: 0, end: block.length }));
      places = await unlessAborted(Promise.all(asked), signal);
    } catch (error) {
      if (signal.aborted || !isStoreError(error)) throw error;
      // The caller reads the other blocks one by one, and so finds out which of them fail.
      break;
    }
    for (const [n, [at, block]] of some.entries()) {
      const [place, slice] = [places[n], places[n]?.slices[0]];
      if (place === undefined || slice?.[0] !== 0 || slice[1] !== block.length) continue;
      members.push({ at, place, position: place.offset, chunk: fromPlacedSlice(slice) });
    }
  }
  return members;
}

/** The runs are in the order of their files and positions. Some blocks may be in no run. */
export async function runsOf(
  local: LocalBlocks,
  blocks: readonly (BlockRef | undefined)[],
  signal: AbortSignal,
): Promise<Run[]> {
  const small = [...blocks.entries()].filter(
    (entry): entry is [number, BlockRef] => !!entry[1]?.length && entry[1].length <= SMALL_BYTES,
  );
  const members = (await placeAll(local, small, signal)).sort(({ place: a }, { place: b }) =>
    a.path === b.path ? a.offset - b.offset : a.path < b.path ? -1 : 1,
  );
  const runs: Run[] = [];
  for (const member of members) {
    const { place, position, chunk } = member;
    const [run, end] = [runs.at(-1), position + chunk.length];
    const isNear = run?.place.path === place.path && position - run.end <= GAP_BYTES;
    if (isNear && end - run.start <= RUN_BYTES) {
      run.end = Math.max(run.end, end);
      run.members.push(member);
    } else runs.push({ place, start: position, end, members: [member] });
  }
  return runs;
}
