/** Only what was in the trash for the whole interval is deleted, and not in a freeze (O-59). */
import { KEYS } from '#src/om/state/tables.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import { TRASH_INTERVAL_MS } from '../settings.js';
import { frozenSinceMs } from './incidents.js';
import { changesOf, durableRow } from './index-rows.js';

/** The OM's time is a whole number, and that of whichever member leads. */
const TOLERANCE_MS = 100;

export function trash(run: Run): Observer {
  const check = (etag: string, trashedAtMs: number): void => {
    const dueMs = trashedAtMs + TRASH_INTERVAL_MS - TOLERANCE_MS;
    run.reach('trash emptied');
    if (dueMs === Infinity) run.fail('trash', `${etag} is deleted, and never was in the trash`);
    else if (run.nowMs < dueMs) {
      run.fail('trash', `${etag} is deleted after ${Math.round(run.nowMs - trashedAtMs)} ms`);
    } else if (frozenSinceMs(run) < dueMs) {
      run.fail('freeze', `the store is frozen, and ${etag} is deleted from the trash`);
    }
  };
  return {
    onBatch(machine, database, batch) {
      if (database !== 'om' || run.trashedAtMs.size === 0) return;
      const changes = changesOf(batch, KEYS);
      for (const [key, row] of changes) {
        const { etag = '' } = (row === undefined && durableRow(machine, ['om', KEYS], key)) || {};
        const trashedAtMs = run.trashedAtMs.get(etag);
        const isRenamed = changes.some(([, other]) => other?.etag === etag);
        if (trashedAtMs !== undefined && !isRenamed) check(etag, trashedAtMs);
      }
    },
  };
}
