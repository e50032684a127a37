/** V8 begins a collection when buffers have grown by 64 MiB since the last one. */
const PRESSURE_BYTES = 128 * 1_024 * 1_024;

/**
 * Makes V8 begin a full garbage collection. An idle process may otherwise keep dropped buffers for
 * hours, above all shared ones, which V8 does not count. The collection is incremental, so unlike
 * `gc()` it does not stop a process with a large heap. The buffer is never touched, and therefore
 * takes only address space.
 */
export function askForCollection(): void {
  Buffer.allocUnsafeSlow(PRESSURE_BYTES);
}
