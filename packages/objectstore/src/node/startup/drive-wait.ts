import type { Logger, Runtime } from 'kontiki';
import { logEvent } from '../../common/log-events.js';
import { sleep } from '../../common/time.js';
import { PlaceInUse } from '../../mirror/place.js';
import { isStoreError } from '../../model/errors.js';
import type { NodeOptions } from '../config/options.js';
import { WaitingProbes } from '../front-ends/waiting-probes.js';

export interface DriveWait {
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly signal?: AbortSignal | undefined;
  /** With `monitoring`, its probes are answered meanwhile. */
  readonly options: NodeOptions;
  /** This process has run the node before, and a drive that hangs may keep a lock of that run. */
  readonly formerId?: string | undefined;
}

const RETRY_MS = 1000;
const REMIND_MS = 60_000;

/** Repeats a step of a start for as long as it lacks drives, and says which (spec: O-84a). */
export async function withDrives<Result>(
  { runtime, logger, signal, options, formerId }: DriveWait,
  attempt: () => Promise<Result>,
): Promise<Result> {
  let said: { readonly text: string; readonly atMs: number } | undefined;
  await using probes = new WaitingProbes(options, logger);
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      // `declare-lost` and `restore` run beside a node that waits.
      const isHeld = (formerId ?? said) !== undefined && error instanceof PlaceInUse;
      if (!isStoreError(error) || !(error.details['awaitsDrives'] || isHeld)) throw error;
      const [text, atMs] = [`the node waits: ${error.message}`, runtime.clock.nowMs()];
      if (said === undefined || atMs - said.atMs >= REMIND_MS || (!isHeld && said.text !== text)) {
        await probes.answer(text);
        logger.log('warn', text, logEvent({ code: 'drives-awaited', error }));
        said = { text, atMs };
      }
    }
    await sleep(runtime, RETRY_MS, signal);
  }
}
