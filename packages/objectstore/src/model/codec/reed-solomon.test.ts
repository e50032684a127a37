import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { crc32 } from '@node-rs/crc32';
import { SLICE_BYTES } from './gen/kernel.js';
import { MAX_CACHED_MATRICES, matrixFor } from './matrix.js';
import { type Code, computePieces } from './reed-solomon.js';

/** What Apache Ozone's coder computes: the parity of short data, and the CRC-32 of long parity. */
const SHORT_DATA =
  '01255797 e541ab23 a93ddf8f 4d19f3db d1d5e707 3571bb13 79ed6fff 9d4903cb a1857777 85a1cb03';
const VECTORS = [
  { k: 2, m: 1, short: '26a3372f', long: 'b331ff4f' },
  { k: 3, m: 1, short: 'a17bc296', long: 'aa6b94e4' },
  { k: 2, m: 2, short: '26a3372f 08461d19', long: 'b331ff4f 2ce6b042' },
  { k: 3, m: 2, short: 'a17bc296 692b0606', long: 'aa6b94e4 00fcf2fe' },
  { k: 6, m: 3, short: '48b8261f b7c397b0 356bc5ab', long: '45be7bd1 97c3b7b0 bdb4f409' },
  {
    k: 10,
    m: 4,
    short: 'b81467a0 f0467d46 dd88641a 6da51455',
    long: 'a633150e ffbb22c6 79e1a884 45b866fe',
  },
];

const range = (count: number, first = 0) => Array.from({ length: count }, (_, i) => first + i);
const hex = (pieces: readonly Uint8Array[]) =>
  pieces.map((piece) => Buffer.from(piece).toString('hex')).join(' ');
const noise = (seed: string, outputLength: number) =>
  createHash('shake128', { outputLength }).update(seed).digest();
const pick = (pieces: readonly Uint8Array[], numbers: readonly number[]) =>
  new Map(numbers.map((piece) => [piece, pieces[piece]!]));
const encode = (code: Code, data: readonly Uint8Array[], length: number) =>
  computePieces(code, new Map(data.entries()), range(code.m, code.k), length);

function assertPieces(actual: Uint8Array[], expected: Uint8Array[], what: string): void {
  assert.equal(actual.length, expected.length, what);
  for (const [i, piece] of actual.entries()) {
    assert.equal(Buffer.compare(piece, expected[i]!), 0, `${what}, result ${i}`);
  }
}

const POWERS = [1];
while (POWERS.length < 255) POWERS.push((POWERS.at(-1)! * 2) ^ (POWERS.at(-1)! > 127 ? 0x11d : 0));
const LOGARITHMS = range(256).map((value) => POWERS.indexOf(value));

/** The oracle: all k + m pieces, by the code's definition, with logarithms and byte by byte. */
function plainPieces({ k, m }: Code, data: readonly Uint8Array[], length: number): Uint8Array[] {
  const pieces = range(k + m).map(() => new Uint8Array(length));
  for (const [j, bytes] of data.entries()) {
    pieces[j]!.set(bytes);
    for (const p of range(m, k)) {
      const logarithm = k === 1 ? 0 : 255 - LOGARITHMS[p ^ j]!;
      for (let i = 0; i < bytes.length; i++) {
        if (bytes[i] !== 0) pieces[p]![i]! ^= POWERS[(LOGARITHMS[bytes[i]!]! + logarithm) % 255]!;
      }
    }
  }
  return pieces;
}

function subsets(items: readonly number[], size: number): number[][] {
  if (size === 0) return [[]];
  return items.flatMap((item, i) =>
    subsets(items.slice(i + 1), size - 1).map((rest) => [item, ...rest]),
  );
}

for (const { short, long, ...code } of VECTORS) {
  const { k, m } = code;

  test(`rs-${k}-${m} gives the parity of Ozone's coder`, () => {
    const data = SHORT_DATA.split(' ', k).map((text) => Buffer.from(text, 'hex'));
    assert.equal(hex(encode(code, data, 4)), short);
    assert.equal(hex(plainPieces(code, data, 4).slice(k)), short);
    const size = 1 << 20;
    const stream = Buffer.alloc(k * size, Uint8Array.from(range(251)));
    const pieces = range(k).map((j) => stream.subarray(j * size, (j + 1) * size));
    const sums = encode(code, pieces, size).map((piece) => crc32(piece).toString(16));
    assert.equal(sums.map((sum) => sum.padStart(8, '0')).join(' '), long);
  });

  test(`rs-${k}-${m} rebuilds every pattern of lost pieces from every choice of k others`, () => {
    const data = range(k).map((j) => noise(`${j}`, 131));
    const pieces = plainPieces(code, data, 131);
    for (const missing of subsets(range(k + m), m)) {
      const others = range(k + m).filter((piece) => !missing.includes(piece));
      const known = pick(pieces, others);
      for (const lost of range(m, 1).flatMap((count) => subsets(missing, count))) {
        const expected = lost.map((piece) => pieces[piece]!);
        assertPieces(computePieces(code, known, lost, 131), expected, `${lost} from ${others}`);
      }
    }
  });
}

test('every code gives all pieces, known ones too, whatever the order of the arguments', () => {
  for (const code of range(16, 1).flatMap((k) => range(4, 1).map((m) => ({ k, m })))) {
    const { k, m } = code;
    const data = range(k).map((j) => noise(`${k} ${m} ${j}`, 300));
    const pieces = plainPieces(code, data, 300);
    for (const first of range(m + 1)) {
      const known = pick(pieces, range(k, first).reverse());
      const results = computePieces(code, known, range(k + m).reverse(), 300);
      assertPieces(results, pieces.toReversed(), `rs-${k}-${m} from piece ${first}`);
    }
  }
});

const LENGTHS = [0, 1, 15, 16, 17, 31, 33, 63, 64, 65, 127, 129].concat(
  [-1, 0, 1, SLICE_BYTES + 77].map((more) => SLICE_BYTES + more),
);

test('odd lengths and unaligned views are coded, and no byte around a result is written', () => {
  for (const code of [{ k: 1, m: 2 }, { k: 16, m: 4 }, ...VECTORS]) {
    for (const length of LENGTHS) {
      const data = range(code.k).map((j) => noise(`${j}`, length + j + 1).subarray(j + 1));
      const frames = range(code.m).map(() => Buffer.alloc(length + 70, 0xa5));
      const into = frames.map((frame) => frame.subarray(3));
      const wanted = range(code.m, code.k);
      const results = computePieces(code, new Map(data.entries()), wanted, length, into);
      const parity = plainPieces(code, data, length).slice(code.k);
      const what = `rs-${code.k}-${code.m}, ${length} bytes`;
      assertPieces(results, parity, what);
      const framed = parity.map((piece) =>
        Buffer.concat([Buffer.alloc(3, 0xa5), piece, Buffer.alloc(67, 0xa5)]),
      );
      assertPieces(frames, framed, what);
    }
  }
});

test('short and empty inputs count as padded with zeros', () => {
  const length = 3 * SLICE_BYTES;
  for (const code of [{ k: 1, m: 1 }, ...VECTORS]) {
    const all = range(code.k + code.m);
    for (const [shift, longest] of [0, 5, SLICE_BYTES, length - 1, length].entries()) {
      const sizeOf = (j: number) => (j === shift % code.k ? longest : LENGTHS.at(-j - shift)!);
      const data = range(code.k).map((j) => noise(`${j}`, Math.min(longest, sizeOf(j))));
      const into = all.map(() => Buffer.alloc(length, 0xa5));
      const results = computePieces(code, new Map(data.entries()), all, length, into);
      assertPieces(results, plainPieces(code, data, length), `rs-${code.k}-${code.m}, ${longest}`);
    }
  }
});

test('only the first bytes of longer inputs count', () => {
  const data = SHORT_DATA.split(' ', 2).map((text) => Buffer.from(text, 'hex'));
  const results = computePieces({ k: 2, m: 1 }, new Map(data.entries()), [0, 2], 3);
  assert.equal(hex(results), '012557 26a337');
});

test('each result has memory of its own, also if it is a copy', () => {
  for (const k of [1, 2]) {
    const data = range(k).map((j) => new Uint8Array(noise(`${j}`, 10)));
    const call = () => computePieces({ k, m: 2 }, new Map(data.entries()), range(k + 2), 10);
    const all = [...data, ...call(), ...call()];
    assert.equal(new Set(all.map((piece) => piece.buffer)).size, all.length);
    assert.deepEqual(new Set(all.map((piece) => piece.buffer.byteLength)), new Set([10]));
  }
});

test('the cache keeps the most recently used matrices, up to its limit', () => {
  const [first, second, ...others] = subsets(range(14), 4).map((missing) =>
    missing.reduce((known, piece) => known ^ (1 << piece), 2 ** 14 - 1),
  );
  const kept = matrixFor(10, 4, first!);
  const evicted = matrixFor(10, 4, second!);
  matrixFor(10, 4, first!);
  for (const known of others.slice(0, MAX_CACHED_MATRICES - 1)) matrixFor(10, 4, known);
  assert.equal(matrixFor(10, 4, first!), kept);
  assert.notEqual(matrixFor(10, 4, second!), evicted);
});

test('bad arguments are refused by name', () => {
  const code = { k: 2, m: 2 };
  const memory = new Uint8Array(32);
  const at = (start: number) => memory.subarray(start, start + 8);
  const known = pick([at(0), at(8)], [0, 1]);
  const refused = (message: RegExp, ...args: Parameters<typeof computePieces>) =>
    assert.throws(() => computePieces(...args), { reason: 'InvalidArgument', message });
  for (const k of [0, 17, 1.5, Number.NaN]) refused(/k is .* 1 to 16/, { k, m: 1 }, known, [], 8);
  for (const m of [0, 5]) refused(/m is .* 1 to 4/, { k: 2, m }, known, [], 8);
  for (const length of [-1, 0.5, 2 ** 30 + 1]) refused(/the length is/, code, known, [2], length);
  for (const piece of [-1, 4, 0.5]) {
    refused(/piece number is .* 0 to 3/, code, known, [piece], 8);
    refused(/piece number is .* 0 to 3/, code, new Map([[0, at(0)]]).set(piece, at(8)), [2], 8);
  }
  refused(/2 pieces are known. Pass exactly 3/, { k: 3, m: 1 }, known, [2], 8);
  refused(/2 pieces are known. Pass exactly 1/, { k: 1, m: 2 }, known, [2], 8);
  refused(/piece 2 is wanted twice/, code, known, [2, 2], 8);
  refused(/1 buffers for 2 pieces/, code, known, [2, 3], 8, [at(16)]);
  refused(/buffer 0 has 7 bytes/, code, known, [2], 8, [at(25)]);
  refused(/buffer 0 overlaps/, code, known, [2], 8, [at(15)]);
  refused(/buffer 1 overlaps/, code, known, [2, 3], 8, [at(16), at(23)]);
  assert.equal(computePieces(code, known, [2, 3], 8, [at(16), at(24)]).length, 2);
});
