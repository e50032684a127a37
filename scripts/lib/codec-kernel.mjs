/**
 * The source of the Reed-Solomon kernel, in WebAssembly text. The text is a template, because
 * WebAssembly has no macros to unroll loops.
 *
 * The kernel multiplies a matrix over GF(2^8) by slices of the input pieces. A coefficient `a` is
 * two tables of 16 bytes, a * x and a * 16x for x from 0 to 15. The product with 16 bytes is the
 * XOR of two swizzles: the first table by their low nibbles, and the second by their high nibbles.
 */
const MAX_INPUTS = 16;
const MAX_OUTPUTS = 4;
const SLICE_BYTES = 16384;
const STRIDE = SLICE_BYTES + 64;
const TABLES = 0;
const INPUTS = TABLES + MAX_INPUTS * MAX_OUTPUTS * 32;
const OUTPUTS = INPUTS + MAX_INPUTS * STRIDE;
const PAGES = Math.ceil((OUTPUTS + MAX_OUTPUTS * STRIDE) / 65536);

/** The text for each number below `count`. */
const each = (count, text) => Array.from({ length: count }, (_, index) => text(index)).join('\n');

/** `multiplyN(inputs, bytes)` computes N outputs in one pass, `width` vectors at a time. */
const multiply = (outputs, width) => `
  (func (export "multiply${outputs}") (param $inputs i32) (param $bytes i32)
    (local $at i32) (local $input i32) (local $table i32) (local $end i32)
    (local $mask v128) (local $products v128)
    ${each(width, (v) => `(local $low${v} v128) (local $high${v} v128)`)}
    ${each(outputs, (p) => each(width, (v) => `(local $sum${p}_${v} v128)`))}
    (local.set $mask (i8x16.splat (i32.const 15)))
    (local.set $end (i32.mul (local.get $inputs) (i32.const ${outputs * 32})))
    (loop $positions
      ${each(outputs, (p) => each(width, (v) => clear(p, v)))}
      (local.set $input (local.get $at))
      (local.set $table (i32.const 0))
      (loop $terms
        ${each(width, split)}
        ${each(outputs, (p) => add(p, 'low', width) + add(p, 'high', width))}
        (local.set $input (i32.add (local.get $input) (i32.const ${STRIDE})))
        (local.set $table (i32.add (local.get $table) (i32.const ${outputs * 32})))
        (br_if $terms (i32.lt_u (local.get $table) (local.get $end))))
      ${each(outputs, (p) => each(width, (v) => store(p, v)))}
      (local.set $at (i32.add (local.get $at) (i32.const ${width * 16})))
      (br_if $positions (i32.lt_u (local.get $at) (local.get $bytes)))))`;

const clear = (p, v) => `(local.set $sum${p}_${v} (v128.const i64x2 0 0))`;

const split = (v) => `
  (local.set $low${v} (v128.load offset=${INPUTS + v * 16} (local.get $input)))
  (local.set $high${v}
    (v128.and (i16x8.shr_u (local.get $low${v}) (i32.const 4)) (local.get $mask)))
  (local.set $low${v} (v128.and (local.get $low${v}) (local.get $mask)))`;

const add = (p, nibble, width) => `
  (local.set $products
    (v128.load offset=${TABLES + p * 32 + (nibble === 'low' ? 0 : 16)} (local.get $table)))
  ${each(
    width,
    (v) => `(local.set $sum${p}_${v} (v128.xor (local.get $sum${p}_${v})
      (i8x16.swizzle (local.get $products) (local.get $${nibble}${v}))))`,
  )}`;

const store = (p, v) =>
  `(v128.store offset=${OUTPUTS + p * STRIDE + v * 16} (local.get $at) (local.get $sum${p}_${v}))`;

const MODULE = `(module
  (memory (export "memory") ${PAGES} ${PAGES})
  ${multiply(1, 4)} ${multiply(2, 2)} ${multiply(3, 2)} ${multiply(4, 2)})`;

/**
 * A plain swizzle must give zero for an index above 15, which takes extra work on x86. The relaxed
 * one leaves that case to the processor. Nibbles are never above 15, so the results are the same.
 */
const RELAXED_MODULE = MODULE.replaceAll('i8x16.swizzle', 'i8x16.relaxed_swizzle');

export const CODEC_KERNEL = {
  source: 'codec-kernel.mjs',
  output: 'kernel.ts',
  layout: { SLICE_BYTES, STRIDE, TABLES, INPUTS, OUTPUTS },
  modules: { MODULE_BASE64: MODULE, RELAXED_MODULE_BASE64: RELAXED_MODULE },
};
