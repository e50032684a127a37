import type { Logger, Runtime } from 'kontiki';
import { logEvent } from '../../common/log-events.js';
import { sleep } from '../../common/time.js';
import { PlaceInUse } from '../../mirror/place.js';
import { isStoreError } from '../../model/errors.js';

export interface DriveWait {
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly signal?: AbortSignal | undefined;
}

const RETRY_MS = 1000;
const REMIND_MS = 60_000;

/** Repeats a step of a start for as long as it lacks drives, and says which (spec: O-84a). */
export async function withDrives<Result>(
  { runtime, logger, signal }: DriveWait,
  attempt: () => Promise<Result>,
): Promise<Result> {
  let said: { readonly message: string; readonly atMs: number } | undefined;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      // `declare-lost` and `restore` run beside a node that waits.
      const isInRepair = said !== undefined && error instanceof PlaceInUse;
      if (!isStoreError(error) || !(error.details['awaitsDrives'] || isInRepair)) throw error;
      const [{ message }, atMs] = [error, runtime.clock.nowMs()];
      if (
        said === undefined ||
        atMs - said.atMs >= REMIND_MS ||
        (!isInRepair && said.message !== message)
      ) {
        logger.log(
          'warn',
          `the node waits: ${message}`,
          logEvent({ code: 'drives-awaited' }, { error }),
        );
        said = { message, atMs };
      }
    }
    await sleep(runtime, RETRY_MS, signal);
  }
}
