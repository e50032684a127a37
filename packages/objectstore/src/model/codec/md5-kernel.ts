/** Feeds the WebAssembly kernel, whose source is `scripts/lib/md5-kernel.mjs`. */
import { INPUTS, LANES, MODULE_BASE64, SLICE_BYTES, STATE, STRIDE } from './gen/md5.js';

export const MD5_LANES = LANES;
export const MD5_BLOCK_BYTES = 64;

interface Exports {
  readonly memory: { readonly buffer: ArrayBuffer };
  lanes1(bytes: number): void;
  lanes4(bytes: number): void;
}

/** TypeScript declares this global only with the types of browsers. */
declare const WebAssembly: {
  Module: new (bytes: Uint8Array) => object;
  Instance: new (module: object) => { readonly exports: Exports };
};

/** One body's part in a call of the kernel. */
export interface Md5Lane {
  /** Begins as `newMd5State`, and is the digest after `md5Tail`. */
  readonly state: Buffer;
  readonly bytes: Uint8Array;
}

export const newMd5State = (): Buffer => Buffer.from('0123456789abcdeffedcba9876543210', 'hex');

/** The last one or two blocks of a body of `length` bytes, of which `rest` fill no whole block. */
export function md5Tail(rest: Uint8Array, length: number): Buffer {
  const tail = Buffer.alloc(MD5_BLOCK_BYTES * (rest.length < MD5_BLOCK_BYTES - 8 ? 1 : 2));
  tail.set(rest);
  tail[rest.length] = 0x80;
  tail.writeBigUInt64LE(BigInt(length) * 8n, tail.length - 8);
  return tail;
}

/** It keeps nothing between two calls. */
export class Md5Kernel {
  readonly #exports: Exports;
  readonly #memory: Buffer;

  /** Throws where Node has no WebAssembly SIMD, or no address space for its memory. */
  constructor() {
    const module = new WebAssembly.Module(Buffer.from(MODULE_BASE64, 'base64'));
    this.#exports = new WebAssembly.Instance(module).exports;
    this.#memory = Buffer.from(this.#exports.memory.buffer);
  }

  /** Adds the first `length` bytes of each of one to four lanes, in whole blocks, to its state. */
  advance(lanes: readonly Md5Lane[], length: number): void {
    const memory = this.#memory;
    const run = lanes.length === 1 ? this.#exports.lanes1 : this.#exports.lanes4;
    for (const [lane, { state }] of lanes.entries()) {
      for (let word = 0; word < 4; word++) {
        memory.writeInt32LE(state.readInt32LE(4 * word), STATE + 16 * word + 4 * lane);
      }
    }
    for (let start = 0; start < length; start += SLICE_BYTES) {
      const end = Math.min(length, start + SLICE_BYTES);
      let input = INPUTS;
      for (const { bytes } of lanes) {
        memory.set(bytes.subarray(start, end), input);
        input += STRIDE;
      }
      run(end - start);
    }
    for (const [lane, { state }] of lanes.entries()) {
      for (let word = 0; word < 4; word++) {
        state.writeInt32LE(memory.readInt32LE(STATE + 16 * word + 4 * lane), 4 * word);
      }
    }
  }
}
