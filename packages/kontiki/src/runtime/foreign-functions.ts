/** Calls of the C library through `node:ffi`, for the little that Node offers in no other way. */
import { isBuiltin } from 'node:module';

/** Takes the number of a system call and its arguments. Returns -1 after a failure. */
type SystemCall = (call: bigint, ...args: [bigint, bigint, bigint]) => number;

/** Node's module is experimental, and `--no-experimental-ffi` or `--permission` can forbid it. */
export function mayCallC(): boolean {
  return isBuiltin('node:ffi') && process.permission?.has('ffi') !== false;
}

/** Linux's function `syscall`. Undefined on other systems, or if this process cannot call it. */
export function loadSystemCall(): SystemCall | undefined {
  if (process.platform !== 'linux' || !mayCallC()) return undefined;
  const { emitWarning } = process;
  // Node would warn that the module is experimental, although the user has not chosen to load it.
  process.emitWarning = (): void => undefined;
  try {
    const { DynamicLibrary } = process.getBuiltinModule('node:ffi');
    const words = ['pointer', 'pointer', 'pointer', 'pointer'] as const;
    return new DynamicLibrary(null).getFunction('syscall', { arguments: words, return: 'int32' });
  } catch (error) {
    // A Node that is linked statically has no C library in which to look the function up.
    if ((error as NodeJS.ErrnoException).code === 'ERR_FFI_CALL_FAILED') return undefined;
    throw error;
  } finally {
    process.emitWarning = emitWarning;
  }
}
