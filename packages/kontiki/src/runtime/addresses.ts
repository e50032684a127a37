/**
 * Lets another thread read an ordinary buffer in place, which Node offers only for shared memory.
 *
 * A read of freed memory could end the process, so three rules keep an address valid:
 * 1. Only a buffer that can be neither transferred nor resized has an address (`isFixed`).
 * 2. The owner keeps a reference to the buffer until the reader has finished, or has exited.
 * 3. The reader calls `closeView` before it reports that it has finished.
 */
import { forbidTransfer, isFixed } from './forbid-transfer.js';
import { type Ffi, loadFfi } from './foreign-functions.js';

/** False if this Node cannot read by address. Undefined until the first large buffer. */
let checkedFfi: Ffi | false | undefined;

/** Node's module is experimental, so a later Node may lack these functions or change them. */
function readsInPlace(ffi: Ffi): boolean {
  const probe = new Uint8Array(new ArrayBuffer(1));
  try {
    const view = ffi.toArrayBuffer(ffi.getRawPointer(probe.buffer), 1, false);
    probe[0] = 1;
    const isInPlace = new Uint8Array(view)[0] === 1;
    closeView(view);
    return isInPlace;
  } catch (error) {
    if (error instanceof TypeError) return false;
    throw error;
  }
}

/** Node promises only that `postMessage` refuses a marked buffer, and not that V8 does. */
function keepsMarkedBuffers(): boolean {
  const probe = new Uint8Array(new ArrayBuffer(1));
  forbidTransfer(probe);
  try {
    probe.buffer.transfer();
    return false;
  } catch (error) {
    if (error instanceof TypeError) return true;
    throw error;
  }
}

/** The address of the buffer's first byte, or undefined if its bytes must be copied. */
export function addressOf(buffer: ArrayBufferLike): bigint | undefined {
  if (!isFixed(buffer)) return undefined;
  if (checkedFfi === undefined) {
    const ffi = loadFfi();
    checkedFfi = ffi !== undefined && readsInPlace(ffi) && keepsMarkedBuffers() && ffi;
  }
  return checkedFfi === false ? undefined : checkedFfi.getRawPointer(buffer);
}

/** For the reader, which has the same options of Node as the thread that gave it the address. */
export function viewAt(address: bigint, byteCount: number): ArrayBuffer {
  return (loadFfi() as Ffi).toArrayBuffer(address, byteCount, false);
}

/** Empties the view and all arrays on it, so that no later read can reach the memory. */
export function closeView(view: ArrayBuffer): void {
  view.transferToFixedLength(0);
}
