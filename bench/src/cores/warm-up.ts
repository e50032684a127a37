/** The end of a warm-up, which depends on the work that was done and not only on the time. */

/**
 * The value files of twelve groups hold up to 1,152 entries, and the first write to each of their
 * pages allocates memory. In a virtual machine that can take many times longer than the write
 * itself. The compilers also count calls, and not seconds.
 */
export const WARM_ENTRIES = 3_000;
const STEP_SECONDS = 10;
const STEPS_MAX = 12;

/**
 * Calls `write`, which loads the servers for some seconds and returns the number of entries, until
 * `missing` entries are written. Rejects after two minutes, because a cold row would mislead.
 */
export async function finishWarmUp(
  missing: number,
  write: (seconds: number) => Promise<number>,
): Promise<void> {
  let left = missing;
  for (let step = 0; left > 0; step++) {
    if (step === STEPS_MAX) {
      throw new Error(
        `the warm-up still lacks ${Math.ceil(left)} entries after ${STEPS_MAX * STEP_SECONDS} ` +
          'additional seconds. Repeat the run when the machine is quiet',
      );
    }
    left -= await write(STEP_SECONDS);
  }
}
