/** A piece that was acknowledged by its trailer keeps that until it has its row (O-52, O-52d). */
import { SimFolder, SimInode } from 'kontiki/internal/simulator';
import { BLOCKS, CONTAINERS, keyOf, TOMBSTONE } from '#src/datanode/storage/rows.js';
import type { Batch } from '#src/db/engine/types.js';
import { numberKey, numberOfKey } from '#src/db/keys.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import { describeBlock } from '../workload/copies.js';
import { trailersIn } from '../workload/trailers.js';
import type { Machine } from '../world/machine.js';
import { changesOf, durableRow } from './index-rows.js';

const NAME = 'recovered pieces';

const rowOf = (machine: Machine, id: number, batch?: Batch) =>
  durableRow(machine, ['datanode', CONTAINERS], numberKey(id), batch);

/** The files of a shard that have a block's trailer durably, where a start must look for it. */
export function filesThatRecover(machine: Machine, id: number, localId: number, batch?: Batch) {
  const from = rowOf(machine, id, batch)?.unindexedFrom;
  if (from === undefined) return [];
  // Its disk may be unmounted just now.
  const folders = machine.volumes.flatMap(({ tree, containerRoots }) =>
    containerRoots.map((root) => tree.findDurable(`${root}/${id}`)),
  );
  const entries = folders.flatMap((one) => (one instanceof SimFolder ? [...one.durable] : []));
  return entries.flatMap(([name, file]) => {
    const isPack = name.endsWith('.pack') && Number.parseInt(name, 10) >= from;
    if (!(file instanceof SimInode) || !(isPack || name === `${localId}.block`)) return [];
    const own = trailersIn(file.durable).filter((one) => one.localId === localId);
    return own.some(({ end }) => isPack || end === file.durable.length) ? [file] : [];
  });
}

export function unindexedPieces(run: Run): Observer {
  /** The acknowledged blocks for which a shard that has taken pieces has no durable row. */
  const waitingIn = (machine: Machine, id: number, batch?: Batch) => {
    const { ledger, tolerance } = run;
    const { unindexedFrom, shard } = rowOf(machine, id) ?? {};
    if (unindexedFrom === undefined || machine.isDoomed || tolerance.isInDoubt(id)) return [];
    return ledger.needed.filter(
      ({ containerId, localId, startedMs }) =>
        containerId === shard?.ownerId &&
        !tolerance.wasHarmed(containerId, startedMs) &&
        durableRow(machine, ['datanode', BLOCKS], keyOf(id, localId), batch) === undefined,
    );
  };
  return {
    onBatch(machine, database, batch) {
      if (database !== 'datanode') return;
      for (const [key, row] of changesOf(batch, CONTAINERS)) {
        if (row === undefined || row.state === 'copying' || row.state === 'deleted') continue;
        const id = numberOfKey(key);
        for (const block of waitingIn(machine, id, batch)) {
          if (filesThatRecover(machine, id, block.localId, batch).length > 0) continue;
          run.fail(NAME, `${machine.host} forgets its piece of ${describeBlock(block)} in ${id}`);
        }
      }
      for (const [key, row] of changesOf(batch, BLOCKS)) {
        if (!row || rowOf(machine, numberOfKey(key))?.unindexedFrom === undefined) continue;
        if (durableRow(machine, ['datanode', BLOCKS], key) !== TOMBSTONE) continue;
        run.fail(NAME, `${machine.host} revives a deleted piece of the shard ${numberOfKey(key)}`);
      }
    },
    onRemoval({ machine, volume, path, file }) {
      const id = Number(/\/containers\/(\d+)\/\d+\.(block|pack)$/.exec(path)?.[1]);
      if (Number.isNaN(id)) return;
      for (const block of waitingIn(machine, id)) {
        if (filesThatRecover(machine, id, block.localId).some((one) => one !== file)) continue;
        const what = `removes ${volume.name}${path} before ${describeBlock(block)} has its row`;
        run.fail(NAME, `${machine.host} ${what}`);
      }
    },
  };
}
