/** Finds the blocks and parts of a range, at a cost that does not grow with the rest of the key. */
import { numberKey } from '../../db/keys.js';
import type { Reader } from '../../db/types.js';
import type { PartInfo } from '../../model/namespace.js';
import { type PartRun, storedRangeOf, storedSizeOf } from '../../model/segments.js';
import type { FoundKey, Selection } from '../../rpc/api/om-api.js';
import { blocksOf, PARTS_PER_ROW, pageOfBlocks, pageOfParts, partsOf } from './content.js';
import { inlineRefOf } from './inline.js';
import { blockRefOf } from './key-rows.js';
import { type KeyRow, LIST_INDEXES, type ListIndex, type StoredBlock } from './tables.js';

interface Layout extends ListIndex {
  blocks(page: number): Promise<readonly StoredBlock[]>;
  parts(page: number): Promise<readonly PartInfo[]>;
}

type Parts = PartRun & { readonly parts: readonly PartInfo[] };

const OF_ONE_BLOCK = { partCount: 0, blocksOffset: 0, partsOffset: 0, partsStoredOffset: 0 };

/** Content without an index is short, or from 0.1.0, and counts as one page. */
async function layoutOf(reader: Reader, { data }: KeyRow): Promise<Layout> {
  const index =
    typeof data === 'number' ? await reader.load(LIST_INDEXES, numberKey(data)) : undefined;
  if (typeof data === 'number' && index !== undefined) {
    return {
      ...index,
      blocks: (page) => pageOfBlocks(reader, data, page),
      parts: (page) => pageOfParts(reader, data, page),
    };
  }
  const parts = (await partsOf(reader, data)) ?? [];
  return {
    blockPages: [0],
    partPages: [[0, 0]],
    partCount: parts.length,
    blocks: () => blocksOf(reader, data),
    parts: async () => parts,
  };
}

export async function extentOf(
  reader: Reader,
  row: KeyRow,
  selection: Selection,
  withBlocks: boolean,
): Promise<Pick<FoundKey, 'blocks' | 'parts' | 'extent'>> {
  const { partNumber } = selection;
  if (!withBlocks && partNumber === undefined) return { blocks: [] };
  let [start, end] = rangeOf(row.size, selection);
  if (typeof row.data === 'object' && withBlocks && start < end) {
    // Most objects have one block, which has any range of them.
    return { blocks: [blockRefOf(row.data)], extent: OF_ONE_BLOCK };
  }
  const layout = await layoutOf(reader, row);
  const { partCount } = layout;
  let run: Parts | undefined;
  if (partCount > 0 && partNumber !== undefined) {
    run = await partAt(layout, partNumber - 1);
    [start, end] = [run.offset, run.offset + (run.parts[0]?.size ?? 0)];
  } else if (partCount > 0 && row.cipher !== undefined) {
    run = await partsIn(layout, start, end);
  }
  const { offset = 0, storedOffset = 0, parts = [{ partNumber: 0, size: row.size }] } = run ?? {};
  if (row.cipher !== undefined && start < end) {
    [start, end] = storedRangeOf({ parts, offset, storedOffset }, start, end);
  }
  const { blocks, blocksOffset } = await blocksIn(layout, start, withBlocks ? end : start);
  const extent = { partCount, blocksOffset, partsOffset: offset, partsStoredOffset: storedOffset };
  const inline =
    withBlocks && blocks.length === 0 ? await inlineRefOf(reader, row.data) : undefined;
  return {
    blocks: inline ? [inline] : blocks.map(blockRefOf),
    ...(run && { parts: run.parts }),
    extent,
  };
}

function rangeOf(size: number, { start = 0, end = size, suffix }: Selection): [number, number] {
  return suffix === undefined ? [start, Math.min(end, size)] : [Math.max(0, size - suffix), size];
}

/** The parts from the first of a page on, each with its place. */
async function* partsFrom({ partPages, parts }: Layout, firstPage: number) {
  let [offset = 0, storedOffset = 0] = partPages[firstPage] ?? [];
  for (let page = firstPage; page < partPages.length; page++) {
    for (const part of await parts(page)) {
      yield { part, offset, storedOffset };
      offset += part.size;
      storedOffset += storedSizeOf(part.size);
    }
  }
}

async function partAt(layout: Layout, index: number): Promise<Parts> {
  const page = Math.min(layout.partPages.length - 1, Math.floor(index / PARTS_PER_ROW));
  let at = page * PARTS_PER_ROW;
  for await (const { part, ...place } of partsFrom(layout, page)) {
    if (at++ === index) return { parts: [part], ...place };
  }
  return { parts: [], offset: 0, storedOffset: 0 };
}

async function partsIn(layout: Layout, start: number, end: number): Promise<Parts> {
  const page = layout.partPages.findLastIndex(([offset]) => offset <= start);
  const parts: PartInfo[] = [];
  let first = { offset: 0, storedOffset: 0 };
  for await (const { part, ...place } of partsFrom(layout, page)) {
    if (place.offset >= end) break;
    if (place.offset + part.size <= start) continue;
    if (parts.push(part) === 1) first = place;
  }
  return { parts, ...first };
}

async function blocksIn({ blockPages, blocks: pageAt }: Layout, start: number, end: number) {
  const blocks: StoredBlock[] = [];
  let page = blockPages.findLastIndex((offset) => offset <= start);
  let offset = blockPages[page] ?? 0;
  let blocksOffset = 0;
  for (; start < end && page < blockPages.length && offset < end; page++) {
    for (const block of await pageAt(page)) {
      const isWanted = offset < end && offset + block[2] > start;
      if (isWanted && blocks.push(block) === 1) blocksOffset = offset;
      offset += block[2];
    }
  }
  return { blocks, blocksOffset };
}
