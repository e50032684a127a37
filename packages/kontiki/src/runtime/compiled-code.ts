import { setFlagsFromString } from 'node:v8';

/** As long as a gateway thread stays after its load has ended. */
const KEPT_MS = 120_000;

/**
 * Keeps optimized code through a pause of the load, in every thread.
 *
 * When a thread is calm 8 seconds after a full collection, V8 runs another that gives memory back.
 * That collection drops the hidden classes of which no object is alive, and all code that was
 * optimized for them. Between two requests this is nearly all code of a request, so the next load
 * costs up to twice the CPU time until V8 has compiled it again. This function makes V8 wait
 * `keptMs` instead, so the heap of an idle process still shrinks.
 *
 * Changes a process-wide flag, so it is for programs, not for libraries.
 */
export function keepCompiledCode(keptMs = KEPT_MS): void {
  setFlagsFromString(`--memory-reducer-delay-ms=${keptMs}`);
}
