/**
 * A datanode's files and its index change in an order that survives a power failure at any step: a
 * row becomes durable after the bytes that it names, and a file goes after the rows that name it.
 */
import { SimFolder, SimInode } from 'kontiki/internal/simulator';
import { RECORD_HEADER_BYTES } from '#src/datanode/storage/pack-records.js';
import {
  APPLIED,
  BLOCKS,
  type Block,
  CONTAINERS,
  fromBlockRow,
  keyOf,
  PACKS,
  PIPELINES,
  TOMBSTONE,
} from '#src/datanode/storage/rows.js';
import type { Batch } from '#src/db/engine/types.js';
import { numberKey, numberOfKey } from '#src/db/keys.js';
import { APPLIED as SERVICE_APPLIED } from '#src/db/positions.js';
import type { DatabaseName, Observer, Removal } from '../observer.js';
import type { Run } from '../run.js';
import type { Machine } from '../world/machine.js';
import type { Volume } from '../world/volume.js';
import { changesOf, durableRow, findDisk } from './index-rows.js';

const NAME = 'order of writes';
const BLOCK_FILE = /^(.*)\/containers\/(\d+)\/(\d+)\.(block|pack)$/;
const CLOSED_SEGMENT = /\/(om|scm|datanode)\/raft\/([^/]+)\/current\/log_(\d+)-(\d+)$/;
const PIPELINE_LOG = /\/datanode\/raft\/([^/]+)\/current\/(log_|raft-meta$)/;

function hasDurably(
  volume: Volume,
  directory: string,
  { localId, record, length: blockBytes, trailer }: Block,
  isCorrupt = false,
): boolean {
  const length = blockBytes + (trailer?.[0] ?? 0);
  const path = `${directory}/${record === undefined ? `${localId}.block` : `${record[0]}.pack`}`;
  // No node can know that a file was deleted just after its fsync.
  if (volume.deletedPaths.has(path) && volume.tree.find(path) === undefined) return true;
  const file = volume.tree.findDurable(path);
  if (!(file instanceof SimInode) || file !== volume.tree.find(path)) return false;
  const start = record === undefined ? 0 : record[1] + RECORD_HEADER_BYTES;
  const durable = file.durable.subarray(start, start + length);
  const visible = file.content.subarray(start, start + length);
  // A repair stores a piece whose trailer no source has, and its shard then stays corrupt.
  return (
    durable.length >= (isCorrupt ? blockBytes : length) && Buffer.compare(durable, visible) === 0
  );
}

function* batchProblems(machine: Machine, batch: Batch): Generator<string> {
  for (const [key, row] of changesOf(batch, BLOCKS)) {
    if (row === undefined || row === TOMBSTONE) continue;
    const id = numberOfKey(key);
    const block = fromBlockRow(numberOfKey(key, numberKey(0).length), row);
    const container = durableRow(machine, ['datanode', CONTAINERS], numberKey(id), batch);
    if (container === undefined || container.state === 'deleted') continue;
    const [volume, path] = findDisk(machine, container.diskId) ?? [];
    const pack = volume?.tree.find(`${path}/containers/${id}/${block.record?.[0]}.pack`);
    // The process that moves a block has made its new pack, and so knows of a failed fsync.
    const before = durableRow(machine, ['datanode', BLOCKS], key);
    const isMoved = !!before && before[2]?.[0] !== block.record?.[0];
    // So does one that applies a log entry: it has written the record, at the latest at its start.
    const isApplied = !before && container.state === 'open';
    const isKnownBad = (isMoved || isApplied) && pack instanceof SimInode && pack.hasFailedSync;
    // A corrupt replica may have rows without bytes, but a repaired block needs a durable record.
    const isRepaired = isMoved && pack instanceof SimInode && container.isUnsynced !== true;
    const isExempt = container.isCorrupt ? !isRepaired : volume?.isHarmed && !isKnownBad;
    if (volume === undefined || isExempt || block.length === 0) continue;
    if (hasDurably(volume, `${path}/containers/${id}`, block, container.isCorrupt)) continue;
    yield `stores the row of block ${block.localId} of container ${id} before its bytes`;
  }
  for (const [key, row] of changesOf(batch, CONTAINERS)) {
    const before = row ?? durableRow(machine, ['datanode', CONTAINERS], key);
    const [volume, path] = (before && findDisk(machine, before.diskId)) ?? [];
    if (row !== undefined || volume === undefined || volume.isHarmed) continue;
    const directory = `${path}/containers/${numberOfKey(key)}`;
    const folder = volume.tree.findDurable(directory);
    // The next copy may have made its own already. That stays empty until its row is durable.
    const isNew = folder instanceof SimFolder && folder === volume.tree.find(directory);
    if (folder === undefined || (isNew && folder.entries.size + folder.durable.size === 0))
      continue;
    yield `forgets container ${numberOfKey(key)} before its directory is durably gone`;
  }
  for (const [id, row] of changesOf(batch, PIPELINES)) {
    const [volume, path] = machine.locate(`${machine.metadata}/datanode/raft/${id}`);
    if (row !== undefined || volume.tree.findDurable(path) === undefined) continue;
    yield `forgets the pipeline ${id} before its log is durably gone`;
  }
}

/** A copy counts as a replica only if its fsyncs have succeeded, also on a disk that fails. */
function* copyProblems(run: Run, machine: Machine, batch: Batch): Generator<string> {
  for (const [key, row] of changesOf(batch, CONTAINERS)) {
    if (row?.state !== 'closed' || row.isCorrupt) continue;
    if (durableRow(machine, ['datanode', CONTAINERS], key)?.state !== 'copying') continue;
    const [volume, path] = findDisk(machine, row.diskId) ?? [];
    const id = numberOfKey(key);
    for (const { containerId, localId } of run.ledger.needed) {
      if (volume === undefined || containerId !== (row.shard?.ownerId ?? id)) continue;
      const stored = durableRow(machine, ['datanode', BLOCKS], keyOf(id, localId), batch);
      const block = stored ? fromBlockRow(localId, stored) : undefined;
      if (!block?.length || hasDurably(volume, `${path}/containers/${id}`, block)) continue;
      yield `closes its copy of container ${id}, whose block ${localId} is not durable`;
    }
  }
}

/** Once the row of a closed container says that it is tidy, nothing looks for unused files. */
function* tidyProblems(machine: Machine, batch: Batch): Generator<string> {
  for (const [key, row] of changesOf(batch, CONTAINERS)) {
    if (row?.state !== 'closed' || row.isUntidy === true) continue;
    const [volume, path] = findDisk(machine, row.diskId) ?? [];
    const folder = volume?.tree.find(`${path}/containers/${numberOfKey(key)}`);
    if (!(folder instanceof SimFolder) || volume?.isHarmed) continue;
    for (const name of folder.durable.keys()) {
      if (folder.entries.has(name) || !/\.(block|pack)$/.test(name)) continue;
      yield `calls container ${numberOfKey(key)} tidy before ${name} is durably gone`;
    }
  }
}

/** O-13: without the log, a record that has no row may still be an acknowledged block. */
function isOfLostLog({ machine, path }: Removal): boolean {
  const [, , id, , kind] = BLOCK_FILE.exec(path) ?? [];
  if (kind !== 'pack') return false;
  const row = durableRow(machine, ['datanode', CONTAINERS], numberKey(Number(id)));
  if (row?.state !== 'open') return row?.state === 'sealed' && row.logEnd === undefined;
  return (
    row.shard === undefined && !machine.has(`${machine.metadata}/datanode/raft/${row.pipelineId}`)
  );
}

function isNamedByRow({ machine, volume, path, keptBytes, replacement }: Removal): boolean {
  const [, root, id, number, kind] = BLOCK_FILE.exec(path) ?? [];
  if (id === undefined || replacement !== undefined) return false;
  const container = durableRow(machine, ['datanode', CONTAINERS], numberKey(Number(id)));
  if (container === undefined || ['deleted', 'copying'].includes(container.state)) return false;
  const [home, homePath] = findDisk(machine, container.diskId) ?? [];
  if (home !== volume || homePath !== root) return false;
  const key = keyOf(Number(id), Number(number));
  if (kind === 'pack') return durableRow(machine, ['datanode', PACKS], key) !== undefined;
  const row = durableRow(machine, ['datanode', BLOCKS], key);
  const block = row ? fromBlockRow(0, row) : undefined;
  return block !== undefined && block.record === undefined && block.length > keptBytes;
}

/** The other copies get the same operations. What happens to them besides has its own invariant. */
function isOfMetadata(machine: Machine, volume: Volume, path: string): boolean {
  const [own, root] = machine.locate(machine.metadata);
  return own === volume && /^\/(om|scm|datanode)\//.test(path.slice(root.length));
}

/**
 * A purge takes the oldest segment, whose entries the database must have. A truncation does not.
 */
function purgeProblem({ machine, volume, path }: Removal): string | undefined {
  const [, role, group = '', first, last] = CLOSED_SEGMENT.exec(path) ?? [];
  const database = machine.databases.get(role as DatabaseName);
  if (database === undefined || machine.isDoomed) return undefined;
  if (!isOfMetadata(machine, volume, path)) return undefined;
  const folder = volume.tree.folder(path.slice(0, path.lastIndexOf('/')));
  const starts = [...folder.entries.keys()].map(
    (name) => /^log_(?:inprogress_)?(\d+)/.exec(name)?.[1],
  );
  if (!starts.some((start) => Number(start) > Number(first))) return undefined;
  if (role === 'datanode' && durableRow(machine, ['datanode', PIPELINES], group)?.closingWith) {
    return undefined;
  }
  const applied =
    role === 'datanode'
      ? durableRow(machine, ['datanode', APPLIED], group)
      : durableRow(machine, [role as DatabaseName, SERVICE_APPLIED], '');
  if (!volume.isDurable(machine.locate(database.directory)[1]))
    return `purges ${path} before ${database.directory} is durable`;
  if ((applied?.index ?? -1) >= Number(last)) return undefined;
  return `purges ${path}, and its database is durable up to ${applied?.index}`;
}

/** The log of a pipeline is all that can complete its open containers. */
function openContainerOf({ machine, volume, path, replacement }: Removal): string | undefined {
  const [, id, name] = PIPELINE_LOG.exec(path) ?? [];
  if (id === undefined || !machine.databases.has('datanode')) return undefined;
  if (!isOfMetadata(machine, volume, path)) return undefined;
  // A running pipeline purges segments too, but its `raft-meta` goes only with the whole log.
  const row = durableRow(machine, ['datanode', PIPELINES], id);
  const isWhole = name === 'log_' ? row?.closingWith !== undefined : replacement === undefined;
  if (row === undefined || !isWhole) return undefined;
  return [...new Set([volume, ...machine.volumes].flatMap((one) => one.containerNames))].find(
    (one) => {
      const container = durableRow(machine, ['datanode', CONTAINERS], numberKey(Number(one)));
      return container?.state === 'open' && container.pipelineId === id;
    },
  );
}

export function indexOrder(run: Run): Observer {
  return {
    onBatch(machine, database, batch) {
      if (database !== 'datanode' || machine.isDoomed) return;
      for (const problem of [
        ...batchProblems(machine, batch),
        ...copyProblems(run, machine, batch),
        ...tidyProblems(machine, batch),
      ])
        run.fail(NAME, `${machine.host} ${problem}`);
    },
    onRemoval(removal) {
      const { machine, path } = removal;
      const open = openContainerOf(removal);
      const problem =
        purgeProblem(removal) ??
        (open && `removes ${path} while container ${open} is durably open`) ??
        (isOfLostLog(removal) ? `removes ${path} of a replica whose log is lost` : undefined) ??
        (isNamedByRow(removal) ? `removes ${path}, which a durable row names` : undefined);
      if (problem !== undefined) run.fail(NAME, `${machine.host} ${problem}`);
    },
  };
}
