/** Loads `node:ffi`, for the little that Node offers in no other way. */
import { isBuiltin } from 'node:module';

const builtinFfi = () => process.getBuiltinModule('node:ffi');
export type Ffi = ReturnType<typeof builtinFfi>;

/** Takes the number of a system call and its arguments. Returns -1 after a failure. */
type SystemCall = (call: bigint, ...args: [bigint, bigint, bigint]) => number;

/** Node's module is experimental, and `--no-experimental-ffi` or `--permission` can forbid it. */
export function mayCallC(): boolean {
  return isBuiltin('node:ffi') && process.permission?.has('ffi') !== false;
}

let loaded: Ffi | undefined;

/** Undefined if this process may not use the module. */
export function loadFfi(): Ffi | undefined {
  if (loaded !== undefined || !mayCallC()) return loaded;
  const { emitWarning } = process;
  // Node would warn that the module is experimental, although the user has not chosen to load it.
  process.emitWarning = (): void => undefined;
  try {
    loaded = builtinFfi();
    return loaded;
  } finally {
    process.emitWarning = emitWarning;
  }
}

/** Linux's function `syscall`. Undefined on other systems, or if this process cannot call it. */
export function loadSystemCall(): SystemCall | undefined {
  const ffi = process.platform === 'linux' ? loadFfi() : undefined;
  if (ffi === undefined) return undefined;
  try {
    const words = ['pointer', 'pointer', 'pointer', 'pointer'] as const;
    const library = new ffi.DynamicLibrary(null);
    return library.getFunction('syscall', { arguments: words, return: 'int32' });
  } catch (error) {
    // A Node that is linked statically has no C library in which to look the function up.
    if ((error as NodeJS.ErrnoException).code === 'ERR_FFI_CALL_FAILED') return undefined;
    throw error;
  }
}
