/**
 * Starts a node again in its process, after it has stopped for lack of drives or space. A node that
 * has met a damaged database is started once more too, since startup may be able to repair that.
 */

import { type Logger, nodeRuntime } from 'kontiki';
import { codeOf } from '../../common/files.js';
import { sleep } from '../../common/time.js';
import { isDriveError, isOutOfSpace } from '../../drive/errors.js';
import { isStoreError, problemOf } from '../../model/errors.js';
import type { NodeOptions } from '../../node/config/options.js';
import { WaitingProbes } from '../../node/front-ends/waiting-probes.js';
import { isForDamage } from '../../node/recovery/self-repair.js';

const FIRST_PAUSE_MS = 500;
const LONGEST_PAUSE_MS = 15_000;
/** After a run of this length, the pauses begin again with the first. */
const CALM_MS = 600_000;

/** A role that gets the same error from all copies of the metadata fails as on a single disk. */
function isForLackOfDrives(error: unknown, hasSeveral: boolean): boolean {
  if (!(error instanceof Error)) return false;
  if (isStoreError(error) && error.details['lacksDrives'] === true) return true;
  if (isOutOfSpace(error)) return true;
  if (hasSeveral && (isDriveError(error) || codeOf(error) === 'LEVEL_IO_ERROR')) return true;
  return isForLackOfDrives(error.cause, hasSeveral);
}

interface Run {
  /** Set once the node has been ready in this process. */
  formerId?: string;
  /** The node has been ready since `run` was last called. */
  wasReady?: boolean;
}

/** Repeats `run` until it resolves, or fails for another reason. */
export async function withRestarts(
  options: NodeOptions & { readonly logger: Logger; readonly signal: AbortSignal },
  run: (state: Run) => Promise<void>,
): Promise<void> {
  const { logger, signal, disks = [] } = options;
  const state: Run = {};
  const runtime = nodeRuntime();
  for (let pauseMs = FIRST_PAUSE_MS; ; pauseMs = Math.min(LONGEST_PAUSE_MS, 2 * pauseMs)) {
    const startMs = runtime.clock.nowMs();
    state.wasReady = false;
    try {
      return await run(state);
    } catch (error) {
      const hasSeveral = state.formerId !== undefined && disks.length > 1;
      const mayRepair = state.wasReady && isForDamage(error);
      if (signal.aborted || !(mayRepair || isForLackOfDrives(error, hasSeveral))) throw error;
      if (runtime.clock.nowMs() - startMs > CALM_MS) pauseMs = FIRST_PAUSE_MS;
      const remedy = mayRepair ? '' : '. If it keeps waiting, mount its drives or free space';
      const next = `It starts again by itself${remedy}`;
      const text = `the node waits: ${problemOf(error)}. ${next}`;
      logger.log('warn', text);
      await using probes = new WaitingProbes(options, logger);
      await probes.answer(text);
      await sleep(runtime, pauseMs, signal);
    }
  }
}
