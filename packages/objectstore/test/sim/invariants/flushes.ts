/** The databases stay close to their disks, which bounds their memory and the replay of a log. */
import { RESULTS } from '#src/db/executor.js';
import { numberKey } from '#src/db/keys.js';
import { loggedIdOf } from '../key-groups.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';

const NAME = 'bounded buffers';
/** The delay of a flush, and the time for the one before it. */
const FLUSHED_WITHIN_MS = 1300;
const REQUEST_ID_AT = RESULTS.prefix.length + numberKey(0).length;

export function flushes(run: Run): Observer {
  const stored = new Set<string>();
  const answeredAtMs = new Map<string, number>();
  return {
    onCall(_from, { method, requestId }, reply) {
      if (method !== 'commitKey' || !run.isCalm) return;
      // The caller gets the failure.
      reply.then(
        () => answeredAtMs.set(loggedIdOf(requestId), run.nowMs),
        () => undefined,
      );
    },
    onBatch({ host }, database, batch) {
      if (database === 'datanode') return;
      const outcomes = [...batch].filter(([key, row]) => key.startsWith(RESULTS.prefix) && row);
      for (const [key] of outcomes) stored.add(key.slice(REQUEST_ID_AT));
      // Each command has an outcome, and none is applied while more changes than this are pending.
      if (outcomes.length <= (run.scenario.maxPendingChanges ?? Infinity) + 1) return;
      run.fail(NAME, `the ${database} on ${host} has ${outcomes.length} commands in one batch`);
    },
    onTick() {
      for (const [id, atMs] of run.isCalm && !run.isHealing ? answeredAtMs : []) {
        if (stored.has(id)) answeredAtMs.delete(id);
        else if (run.nowMs - atMs > FLUSHED_WITHIN_MS) {
          run.fail(NAME, `no member has flushed the commit that was answered at ${atMs} ms`);
        }
      }
    },
  };
}
