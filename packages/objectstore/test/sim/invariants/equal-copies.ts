/** The current copies of a node's metadata are equal before they take a change (O-86, O-86b). */
import { recordOf } from '#src/db/engine/simulated-engine.test-support.js';
import { FLUSHES } from '#src/db/flushes.js';
import { numberOfKey } from '#src/db/keys.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import type { Machine } from '../world/machine.js';
import { endOfLog } from './reconciled-logs.js';

/** The copies that no fault has changed or pulled. The node may be about to drop any other. */
function intactCopiesOf(machine: Machine): string[] {
  const isIntact = (path: string): boolean => {
    const [volume] = machine.locate(path);
    const isPulled = volume === machine.root && volume.hasFailed && !machine.has(path);
    return !volume.hasLostMetadata && !isPulled;
  };
  return machine.isDoomed ? [] : machine.copies.filter(isIntact);
}

export function equalCopies(run: Run): Observer {
  return {
    onOpen(machine, directory) {
      // A process opens the database of the OM before it appends to its log.
      const isFirst = ![...machine.instances.keys()].some((one) => one.endsWith('/om/db'));
      if (!isFirst || !directory.endsWith('/om/db') || machine.runsCommand) return;
      const ends = intactCopiesOf(machine).map((one) => endOfLog(...machine.locate(`${one}/om`)));
      if (new Set(ends).size < 2) return;
      run.fail('metadata copies', `${machine.host} starts with logs that end at ${ends}`);
    },
    onBatch(machine, database, batch) {
      // A batch replaces the row with the number of the batch before by one with its own.
      const keys = [...batch.keys()].filter((key) => key.startsWith(FLUSHES.prefix));
      if (keys.length < 2 || numberOfKey(keys[0]!, FLUSHES.prefix.length) === 0) return;
      const folder = machine.databases.get(database)?.directory.slice(machine.metadata.length);
      for (const copy of intactCopiesOf(machine)) {
        const rows = machine.instances.get(copy + folder);
        if (rows === undefined || keys.some((key) => recordOf(rows, key) !== undefined)) continue;
        run.fail('metadata copies', `${copy}${folder} on ${machine.host} has missed a batch`);
      }
    },
  };
}
