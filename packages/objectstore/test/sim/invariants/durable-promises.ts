/** Whatever a node promises to another is durable when the promise leaves. */

import { posix } from 'node:path';
import { SimInode } from 'kontiki/internal/simulator';
import { BLOCKS, CONTAINERS, keyOf, PIPELINES } from '#src/datanode/storage/rows.js';
import { numberKey, numberOfKey } from '#src/db/keys.js';
import type { AllocatedBlock } from '#src/model/blocks.js';
import type { Heartbeat, ReplicaReport } from '#src/rpc/api/heartbeat-api.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import { copiesOf, describeBlock, holdersOf } from '../workload/copies.js';
import type { Block } from '../workload/ledger.js';
import { isFullyCoded } from '../workload/pieces.js';
import { HOME, type Machine } from '../world/machine.js';
import { currentPlaces, stampedPlaces } from '../world/places.js';
import { BLOCK_DRAFT } from './drafts.js';
import { changesOf, durableRow, findDisk } from './index-rows.js';
import { reportsOf } from './reports.js';
import { filesThatRecover } from './unindexed-pieces.js';

const NAME = 'durable promises';
const PROGRESS = ['open', 'sealed', 'closed'];

/** Such a shard takes no piece. A slow client may commit one that its former drive has taken. */
const isRebuilding = (machine: Machine, id: number): boolean =>
  durableRow(machine, ['datanode', CONTAINERS], numberKey(id))?.state === 'copying';

/** A client commits a block only after a majority of its pipeline, or every shard, has it. */
export function acknowledgedBlocks(run: Run): Observer {
  const pipelineSizes = new Map<number, number>();
  const codedIds = new Set<number>();
  const noteAllocation = (reply: unknown): void => {
    const { blocks = [reply as AllocatedBlock] } = reply as { blocks?: AllocatedBlock[] };
    for (const { containerId, pipeline } of blocks) {
      pipelineSizes.set(containerId, pipeline.members.length);
      if (pipeline.layout !== undefined) codedIds.add(containerId);
    }
  };
  /** Only its trailer can stand in for the row of a piece. */
  const checkRows = (block: Block): void => {
    const ids = codedIds.has(block.containerId) ? [...block.shards] : [];
    const isLacking = ([id, { firstId }]: (typeof ids)[number]): boolean =>
      firstId === block.containerId + 1 &&
      run.nodes.every((one) => one.databases.has('datanode') && !isRebuilding(one, id)) &&
      run.nodes.every((one) => !durableRow(one, ['datanode', BLOCKS], keyOf(id, block.localId))) &&
      run.nodes.every((one) => filesThatRecover(one, id, block.localId).length === 0);
    const isConverted = ids.some(([, { firstId }]) => firstId !== block.containerId + 1);
    if (!isConverted && ids.some(isLacking)) {
      run.fail(
        NAME,
        `${describeBlock(block)} was acknowledged before a start could find each piece`,
      );
    }
  };
  const check = (block: Block): void => {
    const { scenario, tolerance } = run;
    if (tolerance.wasHarmed(block.containerId, block.startedMs)) return;
    const copies = copiesOf(
      block,
      run.machines.flatMap(({ volumes }) => volumes),
    );
    const durable = copies.filter(({ isDurable }) => isDurable || !scenario.syncWrites);
    const { size } = holdersOf(durable);
    if (codedIds.has(block.containerId)) run.reach('block encoded on write');
    if (isFullyCoded(block, durable)) {
      checkRows(block);
      return;
    }
    const members = pipelineSizes.get(block.containerId) ?? 1;
    // A slow client's container may have been closed, and trimmed to a lower count, since.
    const needed = Math.min((members >> 1) + 1, tolerance.replicasSince(block.startedMs));
    if (size >= needed) return;
    run.fail(
      NAME,
      `${describeBlock(block)} was acknowledged with ${size} durable copies of ${members}`,
    );
  };
  return {
    onCall(_from, { method }, reply) {
      // The caller gets the failure.
      if (/^(openKey|allocateBlocks|leaseBlocks)$/.test(method))
        reply.then(noteAllocation, () => undefined);
    },
    onAcknowledged: check,
  };
}

/** A startup gives a shard the sequence number of the last piece that has a trailer (O-52d). */
const hasLastTrailer = (machine: Machine, report: ReplicaReport): boolean =>
  filesThatRecover(machine, report.containerId, report.commitSequenceId).length > 0;

/** The SCM acts on a heartbeat, so no crash may undo what one has reported. */
export function heartbeats(run: Run): Observer {
  /** The containers and pipelines that each process has had a durable row for. */
  const known = new WeakMap<object, Set<string>>();
  const knownTo = ({ process }: Machine): Set<string> => {
    const names = known.get(process ?? run) ?? new Set();
    known.set(process ?? run, names);
    return names;
  };
  const replicaProblem = (machine: Machine, report: ReplicaReport): string | undefined => {
    const row = durableRow(machine, ['datanode', CONTAINERS], numberKey(report.containerId));
    if (row === undefined)
      return knownTo(machine).has(`${report.containerId}`) ? undefined : 'no row';
    if (!PROGRESS.includes(row.state)) return undefined;
    const [volume, path] = findDisk(machine, row.diskId) ?? [];
    const isRecovered = (): boolean =>
      row.unindexedFrom !== undefined && (volume?.isHarmed || hasLastTrailer(machine, report));
    const isBehind =
      PROGRESS.indexOf(row.state) < PROGRESS.indexOf(report.state) ||
      (row.deletionSequence < report.deletionSequence &&
        !knownTo(machine).has(`${report.containerId} at ${report.deletionSequence}`)) ||
      (row.state === 'open' && row.commitSequenceId < report.commitSequenceId && !isRecovered());
    if (isBehind) return `the row ${JSON.stringify(row)}`;
    const folder = `${path}/containers/${report.containerId}`;
    // A fault may have taken the folder. One that it has left must be durable.
    const isThere =
      volume === undefined ||
      volume.isDurable(folder) ||
      (volume.isHarmed && (volume.hasFailed || !volume.tree.find(folder)));
    return isThere ? undefined : 'no directory';
  };
  const check = (machine: Machine, heartbeat: Heartbeat): void => {
    const { pipelines, disks } = heartbeat;
    const fail = (what: string, has: string): void =>
      run.fail(NAME, `${machine.host} reports ${what}, and durably has ${has}`);
    for (const report of reportsOf(heartbeat)) {
      const problem = replicaProblem(machine, report);
      if (problem !== undefined) fail(JSON.stringify(report), problem);
    }
    for (const { id } of pipelines) {
      const isStored = knownTo(machine).has(id) || durableRow(machine, ['datanode', PIPELINES], id);
      if (!isStored) fail(`the pipeline ${id}`, 'no row');
    }
    for (const disk of disks.filter(({ failure }) => failure === undefined)) {
      const [volume, path] = machine.locate(disk.path);
      const lacking = ['disk.json', 'containers'].find(
        (name) => !volume.isDurable(`${path}/${name}`),
      );
      const isStillThere = machine.diskIdAt(disk.path) === disk.id;
      if (lacking !== undefined && (isStillThere || !volume.isHarmed))
        fail(`the disk ${disk.path}`, `no ${lacking}`);
    }
  };
  return {
    onBatch(machine, database, batch) {
      if (database !== 'datanode') return;
      for (const [key, row] of changesOf(batch, CONTAINERS)) {
        const id = numberOfKey(key);
        knownTo(machine).add(`${id}`);
        // A repair takes the deletion sequence back (O-7), maybe after a report was collected.
        const before = durableRow(machine, ['datanode', CONTAINERS], key)?.deletionSequence ?? 0;
        if (row && row.deletionSequence < before) knownTo(machine).add(`${id} at ${before}`);
      }
      for (const [key] of changesOf(batch, PIPELINES)) knownTo(machine).add(key);
    },
    onCall(from, { method, args }) {
      if (method === 'heartbeat' && from !== undefined) check(from, args as Heartbeat);
    },
  };
}

/** A node that is ready comes back as the same node, with the same databases. */
export function identities(run: Run): Observer {
  /** The node cannot know that its directory is a mount point, and that these are durable. */
  const synced = new Set<string>();
  /** The process that has last replaced the `node.json` of each machine. */
  const writers = new Map<Machine, object | undefined>();
  return {
    onDirectorySync: ({ host }, path) => synced.add(`${host} ${path}`),
    onRenamed(machine, _from, to) {
      if (to !== `${HOME}/node.json` || machine.isClone) return;
      writers.set(machine, machine.process);
      if (synced.has(`${machine.host} ${posix.dirname(HOME)}`)) return;
      run.fail(NAME, `${machine.host} stores its id before the fsync of its directory's name`);
    },
    onReady(machine) {
      const [mounted, name] = machine.locate(`${machine.metadata}/node.json`);
      // The drive of that copy may have been pulled a moment ago.
      const [place] = mounted === machine.root && mounted.isHarmed ? currentPlaces(machine) : [];
      const isPulled = place !== undefined && !mounted.tree.find(name);
      const [volume, path] = isPulled ? [place.volume, `${place.path}/node.json`] : [mounted, name];
      const file = volume.tree.findDurable(path);
      const text = file instanceof SimInode ? Buffer.from(file.durable).toString() : '';
      if (
        !machine.isDoomed &&
        !(text.includes(`${machine.node?.id}`) && text.includes('"isSetUp": true'))
      ) {
        run.fail(NAME, `${machine.host} is ready, and its node.json is not durable`);
      }
    },
    onRename(machine, path, file) {
      const isDraft = /\.(new|tmp)$/.test(path) && !path.includes('/raft/');
      // The draft of a block replaces only an empty file, which `fencedDrafts` checks, and is
      // fsynced by its commit, which `acknowledgedBlocks` checks (O-110a).
      if (!isDraft || file.isFullyDurable || BLOCK_DRAFT.test(path)) return;
      run.fail(NAME, `${machine.host} renames ${path} before its content is durable`);
    },
    onCreate(machine, path) {
      if (writers.get(machine) === machine.process || !writers.has(machine)) return;
      const [volume, record] = machine.locate(`${HOME}/node.json`);
      if (
        /\.lock$|\/(node|mirror)\.json|\/update\//.test(path) ||
        !volume.tree.find(record) ||
        volume.isHarmed
      )
        return;
      if (volume.isDurable(record)) return;
      // A copy that is being made is fsynced as a whole, before any roster names it.
      const isCurrent = currentPlaces(machine).some((place) => place.volume === volume);
      if (!isCurrent && stampedPlaces(machine).length > 0) return;
      run.fail(NAME, `${machine.host} creates ${path}, and its node.json is not durable`);
    },
    onCall(from, { method }) {
      if (method !== 'heartbeat' || from === undefined) return;
      const { directory = '' } = from.databases.get('datanode') ?? {};
      const [volume, path] = from.locate(directory);
      // Its drive was pulled, and the node has not written there since.
      if (volume.isHarmed && !volume.tree.find(path)) return;
      if (!volume.isDurable(path))
        run.fail(NAME, `${from.host} reports, and ${directory} is not durable`);
    },
  };
}
