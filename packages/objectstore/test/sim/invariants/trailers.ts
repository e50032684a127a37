/** A row names only a trailer that is there, in an index that earlier releases refuse (O-50c). */
import { SimInode } from 'kontiki/internal/simulator';
import { RECORD_HEADER_BYTES } from '#src/datanode/storage/pack-records.js';
import { BLOCKS, type Block, CONTAINERS, fromBlockRow } from '#src/datanode/storage/rows.js';
import type { Batch } from '#src/db/engine/types.js';
import { FORMAT } from '#src/db/format.js';
import { numberKey, numberOfKey } from '#src/db/keys.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import { trailerAt } from '../workload/trailers.js';
import type { Machine } from '../world/machine.js';
import { changesOf, durableRow, findDisk } from './index-rows.js';

const NAME = 'trailers';
const VERSION = 4;

function lacksTrailer(machine: Machine, batch: Batch, id: number, block: Block): boolean {
  const { localId, record, length } = block;
  const row = durableRow(machine, ['datanode', CONTAINERS], numberKey(id), batch);
  const [volume, path] = findDisk(machine, row?.diskId ?? '') ?? [];
  if (volume?.isHarmed !== false || row?.state === 'deleted' || row?.isCorrupt) return false;
  const name = record === undefined ? `${localId}.block` : `${record[0]}.pack`;
  const file = volume.tree.findDurable(`${path}/containers/${id}/${name}`);
  if (!(file instanceof SimInode)) return true;
  const start = length + (record === undefined ? 0 : record[1] + RECORD_HEADER_BYTES);
  return trailerAt(Buffer.from(file.durable.subarray(start)), 0)?.localId !== localId;
}

export function trailers(run: Run): Observer {
  return {
    onBatch(machine, database, batch) {
      if (database !== 'datanode' || machine.isDoomed) return;
      const fail = (what: string): void => run.fail(NAME, `${machine.host} ${what}`);
      const { version = 1 } = durableRow(machine, ['datanode', FORMAT], '', batch) ?? {};
      if (version >= VERSION && run.nowMs < (run.scenario.upgradeAtMs ?? 0)) {
        fail('cannot go back to the earlier release, although the upgrade is not final');
      }
      for (const [key, row] of changesOf(batch, BLOCKS)) {
        if (!row || row[4] === undefined) continue;
        const [id, localId] = [numberOfKey(key), numberOfKey(key, numberKey(0).length)];
        const what = `stores a row that names the trailer of block ${localId} in the shard ${id}`;
        run.reach('row that names a trailer');
        if (version < VERSION) fail(`${what}, in an index of version ${version}`);
        if (lacksTrailer(machine, batch, id, fromBlockRow(localId, row))) {
          fail(`${what}, which is not durably there`);
        }
      }
    },
  };
}
