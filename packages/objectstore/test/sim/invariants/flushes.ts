/** The databases stay close to their disks, which bounds their memory and the replay of a log. */
import { RESULTS } from '#src/db/executor.js';
import { numberKey } from '#src/db/keys.js';
import { loggedIdOf } from '../key-groups.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';

const NAME = 'bounded buffers';
/** The time for the flush before the one that is due. */
const FLUSH_MS = 300;
const REQUEST_ID_AT = RESULTS.prefix.length + numberKey(0).length;

export function flushes(run: Run): Observer {
  const { disks, checkpointMs = 1000 } = run.scenario;
  // Only a node with a second drive can have a second copy of its metadata (O-131a).
  const withinMs = (disks > 0 ? checkpointMs : 1000) + FLUSH_MS;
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
        else if (run.nowMs - atMs > withinMs) {
          run.fail(NAME, `no member has flushed the commit that was answered at ${atMs} ms`);
        }
      }
    },
  };
}
