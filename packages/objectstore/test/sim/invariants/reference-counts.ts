/** Each batch changes the count of a block or a list by the references that it adds (O-71a). */

import type { Entry, Table } from '#src/db/types.js';
import { uncountedReferences } from '#src/om/snapshots/references.test-support.js';
import { SITE_ROLE } from '#src/om/state/site-tables.js';
import { ID_LENGTH } from '#src/om/state/tables.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import { changesOf, durableRow } from './index-rows.js';

export function referenceCounts(run: Run): Observer {
  return {
    onBatch(machine, database, batch) {
      if (database !== 'om') return;
      const uncounted = (isAfter: boolean) =>
        uncountedReferences(<Row>(table: Table<Row>) =>
          changesOf(batch, table).flatMap(([key, next]): Entry<Row>[] => {
            const row = isAfter ? next : durableRow(machine, ['om', table], key);
            return row === undefined ? [] : [[key, row]];
          }),
        );
      const [before, after] = [uncounted(false), uncounted(true)];
      const roles = changesOf(batch, SITE_ROLE).map(([, role]) => role);
      const isStandby = [...roles, durableRow(machine, ['om', SITE_ROLE], '')].includes('standby');
      for (const key of [...before.keys(), ...after.keys()]) {
        const excess = (after.get(key) ?? 0) - (before.get(key) ?? 0);
        // A standby takes the counts of lists from its point, which it applies in several steps.
        if (excess === 0 || (isStandby && key.length === ID_LENGTH)) continue;
        const what = `the references to the block or list ${key} by ${excess}`;
        run.fail('reference counts', `${machine.host} miscounts ${what}`);
      }
    },
  };
}
