/**
 * Tunes V8's optimizing compilers for a server. Both functions change process-wide flags, and so
 * all threads. They are for programs, not for libraries.
 */
import { setFlagsFromString } from 'node:v8';

/** As long as a gateway thread stays after its load has ended. */
const KEPT_MS = 120_000;
const CALLS_BEFORE_TURBOFAN = 750;

/**
 * Makes V8's best compiler take a function after 750 calls instead of about 16,000. A request
 * passes through hundreds of functions that each run once, and every thread compiles them for
 * itself. With V8's own number, eight threads together need over 100,000 requests to warm up.
 */
export function optimizeSooner(): void {
  setFlagsFromString(`--invocation-count-for-turbofan=${CALLS_BEFORE_TURBOFAN}`);
}

/**
 * Keeps optimized code through a pause of the load.
 *
 * When a thread is calm 8 seconds after a full collection, V8 runs another that gives memory back.
 * That collection drops the hidden classes of which no object is alive, and all code that was
 * optimized for them. Between two requests this is nearly all code of a request, so the next load
 * costs up to twice the CPU time until V8 has compiled it again. This function makes V8 wait
 * `keptMs` instead, so the heap of an idle process still shrinks.
 */
export function keepCompiledCode(keptMs = KEPT_MS): void {
  setFlagsFromString(`--memory-reducer-delay-ms=${keptMs}`);
}
