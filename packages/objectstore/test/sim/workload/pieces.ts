/**
 * What the pieces of a block must be, by a plain implementation of O-50, and what they suffice for.
 */
import type { ShardOf } from '#src/model/pieces.js';
import type { Copy } from './copies.js';
import type { Block } from './ledger.js';

function multiply(a: number, b: number): number {
  let product = 0;
  for (let [x, y] = [a, b]; y > 0; y >>= 1, x = (x << 1) ^ (x & 0x80 ? 0x11d : 0)) {
    if (y & 1) product ^= x;
  }
  return product;
}

const BYTES = Array.from({ length: 256 }, (_, byte) => byte);
const cache = new WeakMap<Buffer, Map<string, Buffer[]>>();

function encode(bytes: Buffer, { k, m }: ShardOf): Buffer[] {
  const cell = Math.max(65_536, Math.ceil(bytes.length / k / 16_384) * 16_384);
  const data = Array.from({ length: k }, (_, j) => bytes.subarray(j * cell, (j + 1) * cell));
  const parityOf = (p: number): Buffer => {
    const parity = Buffer.alloc(data[0]?.length ?? 0);
    for (const [j, piece] of data.entries()) {
      const factor = BYTES.find((x) => multiply(x, (k + p) ^ j) === 1) ?? 0;
      const products = BYTES.map((x) => multiply(factor, x));
      for (let i = 0; i < piece.length; i++) parity[i]! ^= products[piece[i]!]!;
    }
    return parity;
  };
  return [...data, ...Array.from({ length: m }, (_, p) => (k === 1 ? bytes : parityOf(p)))];
}

/** The bytes that a shard must have of a block. */
export function pieceIn({ bytes, localId }: Block, shardId: number, shard: ShardOf): Buffer {
  const codes = cache.get(bytes) ?? new Map<string, Buffer[]>();
  const pieces = codes.get(`${shard.k} ${shard.m}`) ?? encode(bytes, shard);
  cache.set(bytes, codes.set(`${shard.k} ${shard.m}`, pieces));
  const width = shard.k + shard.m;
  return pieces[(shardId - shard.firstId + width - (localId % width)) % width]!;
}

/** For each layout of the block's container, the pieces that are empty or among the copies. */
function countPieces(block: Block, copies: readonly Copy[]): [ShardOf, number][] {
  const layouts = new Map([...block.shards.values()].map((shard) => [shard.firstId, shard]));
  return [...layouts.values()].map((shard) => {
    const ids = Array.from({ length: shard.k + shard.m }, (_, index) => shard.firstId + index);
    const isKnown = (id: number): boolean =>
      pieceIn(block, id, shard).length === 0 || copies.some(({ shardId }) => shardId === id);
    return [shard, ids.filter(isKnown).length];
  });
}

/** Whether the copies have a replica, or enough pieces of one layout. */
export function isRecoverable(block: Block, copies: readonly Copy[]): boolean {
  if (copies.some(({ shardId }) => shardId === undefined)) return true;
  return countPieces(block, copies).some(([{ k }, count]) => count >= k);
}

/** Whether they have every piece of some layout. */
export function isFullyCoded(block: Block, copies: readonly Copy[]): boolean {
  return countPieces(block, copies).some(([{ k, m }, count]) => count === k + m);
}

/** Whether the block outlasts the loss of any one of the places that `placeOf` tells apart. */
export function survivesOne(
  block: Block,
  copies: readonly Copy[],
  placeOf: (copy: Copy) => unknown,
) {
  const without = (place: unknown): Copy[] => copies.filter((copy) => placeOf(copy) !== place);
  return copies.map(placeOf).every((place) => isRecoverable(block, without(place)));
}
