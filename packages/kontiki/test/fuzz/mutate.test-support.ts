import type { SeededRandom } from '#src/common/seeded-random.js';

/** Bytes with special meaning in formats: range boundaries, signs and line ends. */
const EDGES = [0, 1, 0x0a, 0x0d, 0x20, 0x5c, 0x7f, 0x80, 0xff];
/** Boundary varints: 2^31, 2^32, 2^53, 2^63, -1. */
const NUMBERS = ['8080808008', '8080808010', '8080808080808010', '80808080808080808001'].map(
  (hex) => Uint8Array.from(Buffer.from(hex, 'hex')),
);
const MINUS_ONE = new Uint8Array(10).fill(0xff, 0, 9).fill(1, 9);

/** The sources of the fragments that mutations insert. */
export interface Material {
  readonly random: SeededRandom;
  readonly corpus: readonly Uint8Array[];
  readonly words: readonly Uint8Array[];
  readonly sizeMaxBytes: number;
}

function upTo(random: SeededRandom, count: number): number {
  return Math.floor(random.fraction() * count);
}

/** `input` with `removed` bytes at `at` replaced by `piece`. */
function spliced(input: Uint8Array, at: number, removed: number, piece: Uint8Array): Uint8Array {
  const end = Math.min(input.length, at + removed);
  const result = new Uint8Array(at + piece.length + input.length - end);
  result.set(input.subarray(0, at));
  result.set(piece, at);
  result.set(input.subarray(end), at + piece.length);
  return result;
}

function cutOf(random: SeededRandom, bytes: Uint8Array): Uint8Array {
  const start = upTo(random, bytes.length);
  return bytes.subarray(start, start + 1 + upTo(random, Math.min(64, bytes.length - start)));
}

type Mutation = (input: Uint8Array, at: number, material: Material) => Uint8Array;

const MUTATIONS: readonly Mutation[] = [
  (input, at, { random }) => spliced(input, at, 1, Uint8Array.of(upTo(random, 256))),
  (input, at, { random }) =>
    spliced(input, at, 1, Uint8Array.of((input[at] ?? 0) ^ (1 << upTo(random, 8)))),
  (input, at, { random }) =>
    spliced(input, at, 1, Uint8Array.of((input[at] ?? 0) + upTo(random, 9) - 4)),
  (input, at, { random }) => spliced(input, at, 1, Uint8Array.of(random.pick(EDGES) ?? 0)),
  (input, at, { random }) => spliced(input, at, upTo(random, 16), new Uint8Array(0)),
  (input, at) => input.slice(0, at),
  (input, at, { random }) => spliced(input, at, 0, new Uint8Array(upTo(random, 16))),
  (input, at, { random }) => spliced(input, at, upTo(random, 2), random.pick(NUMBERS) ?? MINUS_ONE),
  (input, at) => spliced(input, at, 1, MINUS_ONE),
  (input, at, { random }) => spliced(input, at, 0, cutOf(random, input)),
  (input, at, { random, words }) => spliced(input, at, 0, random.pick(words) ?? input),
  (input, at, { random, words }) => {
    const word = random.pick(words) ?? input;
    return spliced(input, at, word.length, word);
  },
  (input, at, { random, corpus }) =>
    spliced(input, at, 0, cutOf(random, random.pick(corpus) ?? input)),
  (input, at, { random, corpus }) => {
    const other = random.pick(corpus) ?? input;
    return spliced(input, at, input.length, other.subarray(upTo(random, other.length)));
  },
];

/** Applies one or a few mutations to an input. */
export function mutate(input: Uint8Array, material: Material): Uint8Array {
  const { random, sizeMaxBytes } = material;
  let result = input;
  const steps = 1 + upTo(random, random.fraction() < 0.5 ? 2 : 8);
  for (let step = 0; step < steps; step++) {
    const mutation = random.pick(MUTATIONS);
    if (mutation !== undefined)
      result = mutation(result, upTo(random, result.length + 1), material);
  }
  return result.slice(0, sizeMaxBytes);
}
