import { setFlagsFromString } from 'node:v8';

/** Later V8 versions have a fast mid-tier optimizer and no such flag. */
const LAST_V8_WITH_BUDGET = 11;
/** A sixth of V8's default, in bytes of bytecode. */
const BUDGET_BYTES = 12_000;

/**
 * Makes V8 optimize functions after fewer calls. A server that gets sequential writes runs a lot of
 * code per write but each function rarely, so it would otherwise take thousands of writes to warm
 * up. Changes a process-wide flag, so it is for programs, not for libraries.
 */
export function optimizeEarly(): void {
  if (Number.parseInt(process.versions.v8, 10) > LAST_V8_WITH_BUDGET) return;
  setFlagsFromString(`--interrupt-budget=${BUDGET_BYTES}`);
}
