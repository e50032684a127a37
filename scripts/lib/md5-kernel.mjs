/**
 * The source of the MD5 kernel (RFC 1321), in WebAssembly text. The steps of one MD5 depend on each
 * other, so vectors cannot speed it up, but they can compute four at once: `lanes4` gives each of
 * four bodies one lane of every vector. `lanes1` is faster for a single body, in the first lane.
 * Both take a number of bytes that is a positive multiple of 64.
 */
const LANES = 4;
const SLICE_BYTES = 32768;
const STRIDE = SLICE_BYTES + 64;
/** The constant of each step, as a vector. */
const CONSTANTS = 0;
/** The words a, b, c and d, as four vectors. */
const STATE = CONSTANTS + 64 * 16;
/** The 16 words of the current block, as vectors. */
const WORDS = STATE + 4 * 16;
const INPUTS = WORDS + 16 * 16;
const PAGES = Math.ceil((INPUTS + LANES * STRIDE) / 65536);

const SHIFTS = [
  [7, 12, 17, 22],
  [5, 9, 14, 20],
  [4, 11, 16, 23],
  [6, 10, 15, 21],
];

/** The text for each number below `count`. */
const each = (count, text) => Array.from({ length: count }, (_, index) => text(index)).join('\n');
const get = (name) => `(local.get $${name})`;
const load = (type, address) => `(${type}.load offset=${address} (i32.const 0))`;
const store = (type, address, value) => `(${type}.store offset=${address} (i32.const 0) ${value})`;
const binary = (name) => (x, y) => `(${name} ${x} ${y})`;

const wordOf = (step) => [step, 5 * step + 1, 3 * step + 5, 7 * step][step >> 4] & 15;

/** In the last round it is one less; see `stepText`. */
function constantOf(step) {
  const constant = Math.floor(Math.abs(Math.sin(step + 1)) * 2 ** 32);
  return step < 48 ? constant : constant - 1;
}

const SCALAR = {
  type: 'i32',
  add: binary('i32.add'),
  sub: binary('i32.sub'),
  xor: binary('i32.xor'),
  and: binary('i32.and'),
  andNot: (x, y) => `(i32.and ${x} (i32.xor ${y} (i32.const -1)))`,
  rotate: (x, bits) => `(i32.rotl ${x} (i32.const ${bits}))`,
  word: (index) => `(i32.load offset=${INPUTS + 4 * index} ${get('at')})`,
};

const VECTOR = {
  type: 'v128',
  add: binary('i32x4.add'),
  sub: binary('i32x4.sub'),
  xor: binary('v128.xor'),
  and: binary('v128.and'),
  andNot: binary('v128.andnot'),
  rotate: (x, bits) => `(v128.or
    (i32x4.shl (local.tee $sum ${x}) (i32.const ${bits}))
    (i32x4.shr_u ${get('sum')} (i32.const ${32 - bits})))`,
  word: (index) => load('v128', WORDS + 16 * index),
};

/** `b` is the result of the step before, so each round's function uses it as late as it can. */
function stepText(step, { type, add, sub, xor, and, andNot, rotate, word }) {
  const names = [0, 1, 2, 3].map((n) => 'abcd'[(n + 64 - step) & 3]);
  const [a, b, c, d] = names.map(get);
  const early = add(a, add(word(wordOf(step)), load(type, CONSTANTS + 16 * step)));
  const sum = [
    add(early, xor(and(xor(c, d), b), d)),
    // The two terms have no bit in common, so their sum is their union.
    add(add(early, andNot(c, d)), and(b, d)),
    add(early, xor(xor(c, d), b)),
    // c ^ (b | ~d) is -1 - (c ^ (d & ~b)), and the constant has the -1.
    sub(early, xor(c, andNot(d, b))),
  ][step >> 4];
  return `(local.set $${names[0]} ${add(b, rotate(sum, SHIFTS[step >> 4][step & 3]))})`;
}

/** A vector of these four of the eight words of two vectors. */
function shuffle(words, x, y) {
  const bytes = words.flatMap((word) => [0, 1, 2, 3].map((n) => 4 * word + n));
  return `(i8x16.shuffle ${bytes.join(' ')} ${get(x)} ${get(y)})`;
}

/** Four words of each lane become four vectors, each with one word of every lane. */
function transpose(quarter) {
  const row = (lane) => `(v128.load offset=${INPUTS + lane * STRIDE + 16 * quarter} ${get('at')})`;
  const pairs = (n) =>
    shuffle(n & 1 ? [2, 6, 3, 7] : [0, 4, 1, 5], `row${n & 2}`, `row${(n & 2) + 1}`);
  const column = (n) =>
    shuffle(n & 1 ? [2, 3, 6, 7] : [0, 1, 4, 5], `pairs${n >> 1}`, `pairs${(n >> 1) + 2}`);
  return `
    ${each(LANES, (lane) => `(local.set $row${lane} ${row(lane)})`)}
    ${each(4, (n) => `(local.set $pairs${n} ${pairs(n)})`)}
    ${each(4, (n) => store('v128', WORDS + 64 * quarter + 16 * n, column(n)))}`;
}

function kernel(name, operators, prepareBlock) {
  const { type, add } = operators;
  const words = (text) => each(4, (n) => text('abcd'[n], STATE + 16 * n));
  return `(func (export "${name}") (param $bytes i32) (local $at i32) (local $sum v128)
    ${each(4, (n) => `(local $row${n} v128) (local $pairs${n} v128)`)}
    ${words((word) => `(local $${word} ${type})`)}
    (loop $blocks
      ${prepareBlock}
      ${words((word, address) => `(local.set $${word} ${load(type, address)})`)}
      ${each(64, (step) => stepText(step, operators))}
      ${words((word, address) => store(type, address, add(get(word), load(type, address))))}
      (local.set $at (i32.add ${get('at')} (i32.const 64)))
      (br_if $blocks (i32.lt_u ${get('at')} ${get('bytes')}))))`;
}

function constantText(step) {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(constantOf(step));
  return `"${bytes.toString('hex').replace(/../g, '\\$&').repeat(LANES)}"`;
}

export const MD5_KERNEL = {
  source: 'md5-kernel.mjs',
  output: 'md5.ts',
  layout: { LANES, SLICE_BYTES, STRIDE, STATE, INPUTS },
  modules: {
    MODULE_BASE64: `(module
      (memory (export "memory") ${PAGES} ${PAGES})
      (data (i32.const ${CONSTANTS}) ${each(64, constantText)})
      ${kernel('lanes1', SCALAR, '')}
      ${kernel('lanes4', VECTOR, each(4, transpose))})`,
  },
};
