import { deepEqual, equal, ok } from 'node:assert/strict';
import { test } from 'node:test';
import { ChecksumType, chunkOf, digestOf } from '../../model/checksums.js';
import { createBlock, fromBlockRow, toBlockRow } from './rows.js';
import { encodeTrailer, indexed, verifyTrailer } from './trailers.js';

const KIB = 1024;
const SHARD = { id: 8, row: { origin: 'origin', shard: { k: 1, m: 1, firstId: 8, ownerId: 7 } } };

function pieceOf(length: number) {
  const chunks = [chunkOf(0, Buffer.alloc(length, 'piece'))];
  return { ...createBlock(5, 1, chunks), whole: { length, digest: digestOf(chunks), chunks } };
}

test('the format of a trailer stays as it is stored', () => {
  const trailer = encodeTrailer(SHARD, pieceOf(5));
  equal(
    trailer.toString('hex', 0, 32),
    '00000000000000004014000000000000e393d2c30000004c5042d6f8497546f9',
  );
  equal(
    trailer.toString('latin1', 32),
    '[1,[[5,2,16384,"RMoLIw=="]],null,[5,964798602,[[5,2,16384,"RMoLIw=="]]]]\0\0\0\x6c',
  );
});

test('only the row of a large block leaves its checksums to the trailer (O-50c)', () => {
  const rowOf = (piece) => toBlockRow(indexed(piece, encodeTrailer(SHARD, piece)));
  deepEqual(rowOf(pieceOf(256 * KIB)), toBlockRow(pieceOf(256 * KIB)));
  ok(fromBlockRow(5, rowOf(pieceOf(256 * KIB + 1))).trailer);
  const large = pieceOf(4096 * KIB);
  ok(JSON.stringify(rowOf(large)).length < 110);
  const other = { ...large, chunks: [{ ...large.chunks[0], checksumType: ChecksumType.CRC32C }] };
  deepEqual(rowOf(other), toBlockRow(other));
});

test('a trailer does not depend on the segments in which its piece has come', () => {
  const [piece, bytes, cut] = [pieceOf(300 * KIB), Buffer.alloc(300 * KIB, 'piece'), 32 * KIB];
  const chunks = [chunkOf(0, bytes.subarray(0, cut)), chunkOf(cut, bytes.subarray(cut))];
  deepEqual(encodeTrailer(SHARD, { ...piece, chunks }), encodeTrailer(SHARD, piece));
});

test('no trailer passes that is changed, cut off, or of another block or shard', () => {
  const trailer = encodeTrailer(SHARD, pieceOf(5));
  deepEqual(verifyTrailer(SHARD, 5, trailer)?.whole, pieceOf(5).whole);
  for (let bit = 0; bit < 8 * trailer.length; bit++) {
    const flipped = Buffer.from(trailer);
    flipped[bit >> 3] ^= 1 << (bit & 7);
    equal(verifyTrailer(SHARD, 5, flipped), undefined);
    equal(verifyTrailer(SHARD, 5, trailer.subarray(0, bit >> 3)), undefined);
  }
  equal(verifyTrailer(SHARD, 6, trailer), undefined);
  equal(verifyTrailer({ ...SHARD, id: 9 }, 5, trailer), undefined);
  equal(verifyTrailer({ id: 8, row: { ...SHARD.row, origin: 'other' } }, 5, trailer), undefined);
});
