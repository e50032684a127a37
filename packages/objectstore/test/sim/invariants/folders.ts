/** What a datanode may do to the folders of containers, and to the packs in them (O-13). */
import { posix } from 'node:path';
import { SimInode } from 'kontiki/internal/simulator';
import { RECORD_HEADER_BYTES } from '#src/datanode/storage/pack-records.js';
import { BLOCKS, CONTAINERS, fromBlockRow, keyOf, MARKS } from '#src/datanode/storage/rows.js';
import type { Batch } from '#src/db/engine/types.js';
import { numberKey, numberOfKey } from '#src/db/keys.js';
import { DELETED } from '#src/scm/state/rows.js';
import type { Observer, Removal } from '../observer.js';
import type { Run } from '../run.js';
import { copiesOf, describeBlock, holds, partIn } from '../workload/copies.js';
import type { Block } from '../workload/ledger.js';
import type { Machine } from '../world/machine.js';
import type { Volume } from '../world/volume.js';
import { changesOf, durableRow, findDisk } from './index-rows.js';

const NAME = 'safe removals';

const rowOf = (machine: Machine, id: number) =>
  durableRow(machine, ['datanode', CONTAINERS], numberKey(id));

/** A replica or a shard, which may be empty, of a container that the SCM has deleted. */
export function leftFolder(run: Run): string | undefined {
  const isDeleted = (id: number): boolean =>
    run.nodes.some((one) => durableRow(one, ['scm', DELETED], numberKey(id)));
  for (const machine of run.nodes.filter(({ mayLeak }) => !mayLeak)) {
    for (const id of machine.blockVolumes.flatMap((one) => one.containerNames).map(Number)) {
      const row = rowOf(machine, id);
      if (row?.state !== 'closed' || !isDeleted(row.shard?.ownerId ?? id)) continue;
      return `${machine.host} keeps its folder ${id} of a deleted container`;
    }
  }
  return undefined;
}

/** A block of a file that goes, whose row names a place on the same machine that lacks it. */
function unreplacedIn(run: Run, { machine, path, file }: Removal, id: number): Block | undefined {
  // What a fault has done since the start may have come after the replacement was read.
  if (run.tolerance.wasHarmed(id, machine.startedAtMs + 0.001)) return undefined;
  return run.ledger.needed.find((block) => {
    const part = partIn(block, id);
    if (part === undefined || !holds(posix.basename(path), file.content, part)) return false;
    if (rowOf(machine, id)?.state === 'deleted' && block.isCommitted) return true;
    if (!durableRow(machine, ['datanode', BLOCKS], keyOf(id, block.localId))) return false;
    const [home] = findDisk(machine, rowOf(machine, id)?.diskId ?? '') ?? [];
    const copies = copiesOf(block, home === undefined ? [] : [home]);
    return !copies.some((one) => one.file !== file && (one.shardId ?? block.containerId) === id);
  });
}

/** A new mark makes the index trust a disk, so one from another time must be dealt with before. */
function* unpreservedIn(machine: Machine, batch: Batch): Generator<number> {
  for (const [diskId, marks] of changesOf(batch, MARKS)) {
    const path = machine.diskPaths.find((one) => machine.diskIdAt(one) === diskId);
    const mark = machine.textOf(`${path}/mark`) ?? '';
    const known = durableRow(machine, ['datanode', MARKS], diskId) ?? [''];
    if (path === undefined || marks?.[0] !== mark || known.includes(mark)) continue;
    for (const id of machine.locate(path)[0].containerNames.map(Number).filter(Number.isInteger)) {
      const row = durableRow(machine, ['datanode', CONTAINERS], numberKey(id), batch);
      const isHere = row?.diskId === diskId && machine.has(`${path}/containers/${id}`);
      if (isHere && row.state === 'closed' && row.preservedPacks === undefined) yield id;
    }
  }
}

/** Such a pack may only be set aside. No restore excuses its removal, since it is kept for one. */
const isPreserved = (path: string, preservedPacks = 0): boolean =>
  path.endsWith('.pack') && Number(posix.basename(path, '.pack')) <= preservedPacks;

/** A folder that is not its container's goes only for an intact replica that has replaced it. */
export function folders(run: Run): Observer {
  return {
    onBatch(machine, database, batch) {
      if (database !== 'datanode' || machine.isReady) return;
      for (const id of unpreservedIn(machine, batch)) {
        run.fail(
          NAME,
          `${machine.host} trusts its rows of container ${id} on a disk of another time`,
        );
      }
    },
    onRemoval(removal) {
      const { machine, volume, path, keptBytes, replacement } = removal;
      const [, root, name] = /^(.*)\/containers\/(\d+)\/[^/]+$/.exec(path) ?? [];
      if (name === undefined || keptBytes > 0 || replacement !== undefined) return;
      const isAt = (diskId = ''): boolean => {
        const [own, ownRoot] = findDisk(machine, diskId) ?? [];
        return own === volume && ownRoot === root;
      };
      const row = name === `${Number(name)}` ? rowOf(machine, Number(name)) : undefined;
      if (isAt(row?.diskId) && isPreserved(path, row?.preservedPacks)) {
        run.fail(NAME, `${machine.host} removes ${path}, which may have blocks that no row names`);
      }
      if (isAt(row?.diskId) || machine.isDoomed) return;
      if (isAt(row?.replacedDiskId) && unreplacedIn(run, removal, Number(name)) === undefined)
        return;
      run.fail(NAME, `${machine.host} removes ${path}, which no intact replica has replaced`);
    },
  };
}

/** Whether the place that the durable row of a block names has other bytes than the block. */
function isRotten(machine: Machine, volume: Volume, folder: string, block: Block): boolean {
  const row = durableRow(machine, ['datanode', BLOCKS], keyOf(block.containerId, block.localId));
  const { record } = row ? fromBlockRow(block.localId, row) : {};
  const file = record && volume.tree.find(`${folder}/${record[0]}.pack`);
  if (record === undefined || !(file instanceof SimInode)) return false;
  const start = record[1] + RECORD_HEADER_BYTES;
  return !block.bytes.equals(file.content.subarray(start, start + block.bytes.length));
}

export function compactions(run: Run): Observer {
  /** Compaction looks for the good copy of a block only in a replica that is known to be bad. */
  const checkGoodCopies = (machine: Machine, volume: Volume, folder: string, id: number): void => {
    const row = rowOf(machine, id);
    if (row === undefined || row.isCorrupt || row.state === 'open') return;
    for (const block of run.ledger.needed) {
      if (block.containerId !== id || block.twinRottedAtMs.has(machine)) continue;
      if (!block.rottenOn.has(machine) || !isRotten(machine, volume, folder, block)) continue;
      const copies = copiesOf(block, [volume]).filter(({ shardId }) => shardId === undefined);
      if (copies.length === 0) continue;
      const what = `stores a good copy of ${describeBlock(block)}`;
      run.fail('order of writes', `${machine.host} ${what} before it durably knows the bad one`);
    }
  };
  return {
    onGrowth(machine, volume, path) {
      const [, folder, id] = /^(.*\/containers\/(\d+))\/\d+\.pack$/.exec(path) ?? [];
      if (folder === undefined || machine.isDoomed || !run.tolerance.hasRotted(machine)) return;
      queueMicrotask(() => {
        if (!run.tolerance.wasHarmed(Number(id), run.nowMs))
          checkGoodCopies(machine, volume, folder, Number(id));
      });
    },
    // To rewrite packs that are mostly live would multiply the writes of each deletion.
    onBatch(machine, database, batch) {
      const movedBytes = new Map<SimInode, number>();
      for (const [key, row] of database === 'datanode' ? changesOf(batch, BLOCKS) : []) {
        const before = durableRow(machine, ['datanode', BLOCKS], key);
        if (!row || !before) continue;
        const [old, now] = [fromBlockRow(0, before), fromBlockRow(0, row)];
        if (old.record === undefined || old.record[0] === now.record?.[0]) continue;
        const id = numberOfKey(key);
        const [volume, path] = findDisk(machine, rowOf(machine, id)?.diskId ?? '') ?? [];
        const file = volume?.tree.find(`${path}/containers/${id}/${old.record[0]}.pack`);
        if (!(file instanceof SimInode) || !run.isCalm) continue;
        movedBytes.set(file, (movedBytes.get(file) ?? 0) + old.length);
      }
      if ([...movedBytes].every(([file, bytes]) => bytes <= file.sizeBytes / 2)) return;
      run.fail('bounded buffers', `${machine.host} compacts a pack that is mostly live`);
    },
  };
}
