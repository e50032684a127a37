/** The files of the simulator's database engine are lines of JSON, each with a checksum. */

import { createHash } from 'node:crypto';
import sortedBtree from 'sorted-btree';
import type { StoredRow } from './types.js';

const SortedTree = sortedBtree.default<string, string>;
export type Tree = InstanceType<typeof SortedTree>;
export const newTree = (): Tree =>
  new SortedTree(undefined, (a, b) => (a < b ? -1 : a > b ? 1 : 0));

export interface Head {
  readonly generation: number;
  readonly sizeBytes: number;
  readonly tableBytes: number;
  /** The same two sizes of the witness. */
  readonly witness?: readonly [sizeBytes: number, tableBytes: number];
}

export type Change = [key: string, record?: string | null | undefined];

export const WITNESS = '.witness';
export const CHECKSUM_DIGITS = 8;
const HEAD_CHARACTERS = 64;
const WITNESSED_HEAD_CHARACTERS = 96;
const BLOCK_ROWS = 4;

export function filesOf({ generation, sizeBytes, tableBytes, witness }: Head) {
  const pair = (name: string, logBytes: number, ownTableBytes: number) => {
    const log = { name, sizeBytes: logBytes, isTable: false };
    const table = { name: `${name}.table`, sizeBytes: ownTableBytes, isTable: true };
    return generation === 0 ? [log] : [table, log];
  };
  const name = `rows-${generation}`;
  return [
    ...pair(name, sizeBytes, tableBytes),
    ...(witness ? pair(name + WITNESS, ...witness) : []),
  ];
}

export function blocksOf(rows: readonly Change[]): Buffer {
  const blocks: Buffer[] = [];
  for (let at = 0; at < rows.length; at += BLOCK_ROWS) {
    blocks.push(line(JSON.stringify(rows.slice(at, at + BLOCK_ROWS))));
  }
  return Buffer.concat(blocks);
}

/** The content of each intact line, and undefined in place of any others. */
export function salvageLines(bytes: Buffer): unknown[] {
  // A bad sector may have taken the end of the line before.
  const lines = bytes.toString().split(/\n|\0(?!\0)/);
  if (lines.at(-1) === '') lines.pop();
  return lines.map((one) => {
    const text = one.slice(CHECKSUM_DIGITS);
    return one.startsWith(checksumOf(text)) ? JSON.parse(text) : undefined;
  });
}

/**
 * The rows of a closed database, from the bytes of its files. A crash may have left a last batch
 * that is `written`, and not `committed` by the head.
 */
export function rowsInFiles(
  bytesOf: (name: string) => Uint8Array,
  batches: 'written' | 'committed' = 'written',
): StoredRow[] {
  const linesOf = (name: string, sizeBytes?: number) =>
    Buffer.from(bytesOf(name).subarray(0, batches === 'committed' ? sizeBytes : undefined))
      .toString()
      .split('\n')
      .slice(0, -1)
      .map((one) => JSON.parse(one.slice(CHECKSUM_DIGITS)));
  const tree = newTree();
  for (const { name, sizeBytes } of filesOf({ ...linesOf('head')[0], witness: undefined })) {
    for (const batch of linesOf(name, sizeBytes)) apply(tree, batch);
  }
  return tree.toArray();
}

export function apply(tree: Tree, changes: Iterable<Change>): void {
  for (const [key, record] of changes) {
    if (typeof record === 'string') tree.set(key, record);
    else tree.delete(key);
  }
}

export function checksumOf(text: string): string {
  return createHash('sha1').update(text).digest('hex').slice(0, CHECKSUM_DIGITS);
}

export const line = (text: string): Buffer => Buffer.from(`${checksumOf(text)}${text}\n`);
export const headLine = (head: Head): Buffer =>
  line(JSON.stringify(head).padEnd(head.witness ? WITNESSED_HEAD_CHARACTERS : HEAD_CHARACTERS));
