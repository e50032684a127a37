/** Has one node store a backup, and waits for as long as it makes progress (spec: O-147). */
import { within } from '../../common/time.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import { durationText } from '../../model/text.js';
import { type BackupOrder, countBackupSteps, storeBackup } from '../../rpc/api/node-api.js';
import type { StatusSource } from '../status/status.js';

const POLL_MS = 60_000;
const STALLED_MS = 15 * 60_000;
/** Release 0.3.0 and earlier ones do not tell of their progress. */
const UNTOLD_MS = 6 * 3_600_000;
const LONGEST_TIMER_MS = 2 ** 31 - 1;

export async function orderBackup(
  { connections, clusterId, runtime }: StatusSource,
  order: BackupOrder & { readonly address: string },
  signal: AbortSignal | undefined,
): Promise<void> {
  signal?.throwIfAborted();
  const ended = new AbortController();
  const end = (): void => ended.abort(signal?.reason);
  signal?.addEventListener('abort', end);
  const call = { clusterId, timeoutMs: POLL_MS, signal: ended.signal };
  const whole = { ...call, timeoutMs: LONGEST_TIMER_MS };
  const stored = storeBackup(connections, order, whole).then(() => true);
  let last = { steps: -1, atMs: runtime.clock.nowMs() };
  let limitMs = STALLED_MS;
  try {
    while (!(await within(runtime, POLL_MS, stored))) {
      if (runtime.clock.nowMs() - last.atMs > limitMs) {
        const what = `its backup has shown no progress for ${durationText(limitMs)}`;
        throw new StoreError('Unavailable', `${what}: check that node and its drives`);
      }
      try {
        const steps = await countBackupSteps(connections, order.address, call);
        if (steps !== last.steps) last = { steps, atMs: runtime.clock.nowMs() };
      } catch (error) {
        if (isStoreError(error, 'NotSupported')) limitMs = UNTOLD_MS;
        // A node that does not reply runs into the limit.
        else if (!isStoreError(error, 'Unavailable')) throw error;
      }
    }
  } finally {
    signal?.removeEventListener('abort', end);
    end();
  }
}
