/** Feeds the WebAssembly kernel, whose source is `scripts/lib/codec-kernel.mjs`. */
import { messageOf, StoreError } from '../errors.js';
import { multiply } from './field.js';
import {
  INPUTS,
  MODULE_BASE64,
  OUTPUTS,
  RELAXED_MODULE_BASE64,
  SLICE_BYTES,
  STRIDE,
  TABLES,
} from './gen/kernel.js';

/** An input, and its coefficient for each output. */
export interface Term {
  readonly bytes: Uint8Array;
  readonly coefficients: readonly number[];
}

type Multiply = (inputs: number, bytes: number) => void;
type Exports = { readonly memory: { readonly buffer: ArrayBuffer } } & {
  readonly [name: `multiply${number}`]: Multiply;
};

/** TypeScript declares this global only with the types of browsers. */
declare const WebAssembly: {
  validate(bytes: Uint8Array): boolean;
  Module: new (bytes: Uint8Array) => object;
  Instance: new (module: object) => { readonly exports: Exports };
};

const TABLE_BYTES = 32;

interface Kernel {
  readonly exports: Exports;
  readonly memory: Uint8Array;
  /** For each coefficient, its products with the 16 low nibbles and the 16 high nibbles. */
  readonly tables: Uint8Array;
}

let loaded: Kernel | undefined;

function load(): Kernel {
  const { exports } = instantiate();
  const tables = Uint8Array.from({ length: 256 * TABLE_BYTES }, (_, at) =>
    multiply(at >> 5, at & 16 ? (at & 15) << 4 : at & 15),
  );
  return { exports, memory: new Uint8Array(exports.memory.buffer), tables };
}

function instantiate(): { readonly exports: Exports } {
  try {
    // Relaxed SIMD is faster, but not every runtime has it.
    const relaxed = Buffer.from(RELAXED_MODULE_BASE64, 'base64');
    const bytes = WebAssembly.validate(relaxed) ? relaxed : Buffer.from(MODULE_BASE64, 'base64');
    return new WebAssembly.Instance(new WebAssembly.Module(bytes));
  } catch (cause) {
    throw new StoreError(
      'NotSupported',
      `Erasure coding could not load its WebAssembly SIMD kernel: ${messageOf(cause)}. Run Node ` +
        'without --jitless or a limit on virtual memory, on a processor with SSE4.1 or NEON.',
      { cause },
    );
  }
}

/**
 * Sets each of 1 to 4 outputs of `length` bytes to the sum of at most 16 inputs, each multiplied by
 * its coefficient. Short inputs count as padded with zeros.
 */
export function sumProducts(
  terms: readonly Term[],
  outputs: readonly Uint8Array[],
  length: number,
): void {
  loaded ??= load();
  const { exports, memory, tables } = loaded;
  const run = exports[`multiply${outputs.length}`] as Multiply;
  // With the longest first, the inputs that reach into a slice are always the first ones.
  const sorted = terms.toSorted((a, b) => b.bytes.length - a.bytes.length);
  let table = TABLES;
  for (const { coefficients } of sorted) {
    for (const a of coefficients) {
      memory.set(tables.subarray(a * TABLE_BYTES, (a + 1) * TABLE_BYTES), table);
      table += TABLE_BYTES;
    }
  }
  const end = Math.min(length, sorted[0]?.bytes.length ?? 0);
  for (let start = 0; start < end; start += SLICE_BYTES) {
    const size = Math.min(SLICE_BYTES, end - start);
    let inputs = 0;
    for (const { bytes } of sorted) {
      if (bytes.length <= start) break;
      const slice = bytes.subarray(start, start + size);
      const at = INPUTS + inputs++ * STRIDE;
      memory.set(slice, at);
      if (slice.length < size) memory.fill(0, at + slice.length, at + size);
    }
    run(inputs, size);
    let at = OUTPUTS;
    for (const output of outputs) {
      output.set(memory.subarray(at, at + size), start);
      at += STRIDE;
    }
  }
  for (const output of outputs) output.fill(0, end);
}
