/** The members of the OM and of the SCM have the same rows whenever they are at the same entry. */
import { crc32c } from '@node-rs/crc32';
import { everyRowOf, recordOf } from '#src/db/engine/simulated-engine.test-support.js';
import type { StoredRows } from '#src/db/engine/types.js';
import { APPLIED } from '#src/db/positions.js';
import { decodeRecord } from '#src/db/records.js';
import { isReplicated, withSortedFields } from '#src/db/state-digest.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import { durableRow } from './index-rows.js';

function hashOf(key: string, record: string | undefined): number {
  if (record === undefined || !isReplicated(key)) return 0;
  return crc32c(JSON.stringify([key, decodeRecord(key, record, 'simulator')], withSortedFields));
}

export function oneState(run: Run): Observer {
  /**
   * Of each machine's database: the sum of its rows' hashes after the last batch. Only the batches
   * of the first copy are seen, so the sum begins anew whenever another one is first.
   */
  const sums = new Map<string, { readonly rows: StoredRows; readonly sum: number }>();
  /** By group and log position. */
  const states = new Map<
    string,
    { readonly host: string; readonly sum: number; readonly atMs: number }
  >();
  return {
    onBatch(machine, database, batch) {
      const { directory, rows } = machine.databases.get(database) ?? {};
      if (database === 'datanode' || rows === undefined || machine.runsCommand) return;
      const owner = `${run.machines.indexOf(machine)} ${database}`;
      const last = sums.get(owner);
      const whole = (): number => everyRowOf(rows).reduce((all, row) => all + hashOf(...row), 0);
      let sum = last?.rows === rows ? last.sum : whole();
      for (const [key, record] of batch)
        sum += hashOf(key, record) - hashOf(key, recordOf(rows, key));
      sums.set(owner, { rows, sum });
      const applied = durableRow(machine, [database, APPLIED], '', batch);
      const [volume, logs] = machine.locate(`${machine.metadata}/${database}/raft`);
      if (applied === undefined || directory !== `${machine.metadata}/${database}/db`) return;
      if (machine.isClone) return;
      const groups = volume.tree.find(logs) ? [...volume.tree.folder(logs).entries.keys()] : [];
      const name = `${groups} ${applied.term} ${applied.index}`;
      const first = states.get(name) ?? { host: machine.host, sum, atMs: run.nowMs };
      states.set(name, first);
      if (first.sum === sum) return;
      // Another history may have another entry with the same term and index.
      if (run.tolerance.mayBeUndone({ startedMs: first.atMs, endedMs: first.atMs })) return;
      const what = `at the entry ${applied.index}, the ${database} on ${machine.host}`;
      run.fail('one state', `${what} has other rows than it had on ${first.host}`);
    },
  };
}
