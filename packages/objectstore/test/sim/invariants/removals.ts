/** Bytes leave a disk only for a committed deletion, or when enough other copies exist. */

import type { SimInode } from 'kontiki/internal/simulator';
import { BLOCKS, CONTAINERS, keyOf } from '#src/datanode/storage/rows.js';
import { recordOf } from '#src/db/engine/simulated-engine.test-support.js';
import { numberKey, numberOfKey } from '#src/db/keys.js';
import type { HeartbeatReply } from '#src/rpc/api/heartbeat-api.js';
import type { OmCommands, WrittenData } from '#src/rpc/api/om-api.js';
import type { ScmApi } from '#src/rpc/api/scm-api.js';
import { CONTAINERS as SCM_CONTAINERS } from '#src/scm/state/rows.js';
import type { Observer, Removal } from '../observer.js';
import type { Run } from '../run.js';
import {
  type Copy,
  copiesOf,
  describeBlock,
  holdersOf,
  holds,
  partIn,
} from '../workload/copies.js';
import type { Block } from '../workload/ledger.js';
import { isFullyCoded, isRecoverable } from '../workload/pieces.js';
import { HOME, type Machine } from '../world/machine.js';
import { changesOf, durableRow } from './index-rows.js';

type MoveReply = ReturnType<OmCommands['commitInline']>;

const NAME = 'safe removals';
/** A copy that a fault destroys this shortly before a decision may count in that decision. */
const VERIFIED_FOR_MS = 1000;
/** How long a datanode relies on its verification of the replicas that stay. */
const PROOF_VALID_MS = 60_000;

/** Keeps the ledger: a block is needed from its commit until the OM asks for its deletion. */
export function bookkeeping(run: Run): Observer {
  const commit = (data: WrittenData, isUsed: Promise<boolean>, isTentative: boolean): void => {
    const { blocks, isNew } = run.ledger.committing(data, isTentative);
    for (const block of isNew ? blocks : []) run.emit((one) => one.onAcknowledged?.(block));
    if (isNew) run.tolerance.review(blocks);
    const confirm = (isConfirmed: boolean): void => {
      for (const block of isConfirmed ? blocks : []) {
        block.isCommitted = true;
        block.committedMs ??= run.nowMs;
      }
    };
    // The caller gets the failure.
    isUsed.then(confirm, () => undefined);
  };
  return {
    onBatch(machine, database, batch) {
      for (const [key, row] of database === 'datanode' ? changesOf(batch, CONTAINERS) : []) {
        if (row?.shard !== undefined) run.ledger.noteShard(numberOfKey(key), row.shard);
        run.tolerance.sawChange(numberOfKey(key), row?.state === 'open');
        if (row?.state === 'copying') machine.rebuilds.set(numberOfKey(key), row.diskId);
        // The folder of an abandoned copy outlives its row while its disk is out of use.
        else if (row && row.state !== 'deleted') machine.rebuilds.delete(numberOfKey(key));
      }
      for (const [key, row] of database === 'scm' ? changesOf(batch, SCM_CONTAINERS) : []) {
        run.tolerance.sawChange(numberOfKey(key), row !== undefined && row.state !== 'closed');
      }
    },
    onCall(from, { service, method, args }, reply) {
      if (from?.isClone) return;
      if (service === 'scm' && method === 'deleteBlocks') {
        const { blocks } = args as Parameters<ScmApi['deleteBlocks']>[0];
        for (const block of run.ledger.deleting(blocks)) {
          run.emit((one) => one.onDeletion?.(block, from));
        }
      }
      // `repairs` judges these blocks. Their keys stay, and no longer need them.
      if (method === 'recordLostBlocks') {
        run.ledger.deleting((args as Parameters<OmCommands['recordLostBlocks']>[0]).blocks);
      }
      if (method === 'commitInline') {
        const { moves } = args as Parameters<OmCommands['commitInline']>[0];
        for (const [at, { block }] of moves.entries()) {
          const result = (reply as Promise<MoveReply>).then(({ results }) => {
            run.reach(`move of inline bytes: ${results[at]}`);
            return results[at] === 'used';
          });
          commit({ size: block.length, blocks: [block] }, result, true);
        }
      }
      if (method !== 'commitKey' && method !== 'commitPart') return;
      const { data, ifRevision } = args as { data: WrittenData; ifRevision?: number };
      if (data.inline !== undefined) return;
      commit(
        data,
        reply.then(() => true),
        ifRevision !== undefined,
      );
    },
  };
}

/**
 * Whether the keys with the block's value are certain to use this block. If the move of inline
 * bytes to it was undone, they are inline again.
 */
export function holdsItsValue(
  { tolerance }: Run,
  { isTentative, startedMs, committedMs }: Block,
): boolean {
  if (!isTentative) return true;
  return committedMs !== undefined && !tolerance.mayBeUndone({ startedMs, endedMs: committedMs });
}

/** The OM frees no block of an object that is certain to exist. */
export function deletions(run: Run): Observer {
  return {
    onDeletion(block) {
      if (!holdsItsValue(run, block)) return;
      for (const [key, value] of run.history.certainValues()) {
        if (value === block.value)
          run.fail(NAME, `the OM deletes ${describeBlock(block)} of ${key}`);
      }
    },
  };
}

/** Before its directory is mounted, a machine without disks runs another node, with other files. */
const nodeOn = (machine: Machine): object =>
  machine.flags.disks === undefined && !machine.mounts.has(HOME) ? machine.root : machine;

/** Tells the blocks of a machine's replicas from other bytes that it has. */
function replicaWatch() {
  /** The blocks that each machine's index has had since it was last restored. */
  const indexed = new Map<object, Set<string>>();
  const indexOf = (machine: Machine) => indexed.get(nodeOn(machine));
  /** Those of its former indexes, for each file that existed in their time. */
  const formerlyIndexed = new WeakMap<SimInode, ReadonlySet<string>[]>();
  /** The keys that each unfinished copy has added to `indexed`. Such a copy is no replica yet. */
  const unfinished = new Map<string, string[]>();
  /** The new rows of each machine's last batch, which its process may not have outlived. */
  const latest = new Map<Machine, { process: unknown; keys: string[] }>();
  const forgetLostBatch = (machine: Machine): void => {
    const { process, keys = [] } = latest.get(machine) ?? {};
    if (process === machine.process) return;
    const { rows } = machine.databases.get('datanode') ?? {};
    for (const key of keys) if (rows && !recordOf(rows, key)) indexOf(machine)?.delete(key);
    latest.delete(machine);
  };
  const isIndexed = ({ machine, file }: Removal, containerId: number, block: Block): boolean => {
    forgetLostBatch(machine);
    if (unfinished.has(`${machine.host} ${containerId}`)) return false;
    const key = keyOf(containerId, block.localId);
    const indexes = [indexOf(machine), ...(formerlyIndexed.get(file) ?? [])];
    if (indexes.some((keys) => keys?.has(BLOCKS.prefix + key))) return true;
    return durableRow(machine, ['datanode', BLOCKS], key) !== undefined;
  };
  const watch: Observer = {
    onRestore(machine) {
      // A copy of the index from the last seconds lists the disk's mark, and so passes for current.
      const files = [...machine.home.tree.files()].filter(([path]) => path.includes('/index/'));
      const index = files.map(([, file]) => Buffer.from(file.content).toString()).join();
      const marks = machine.blockPaths.map((path) => machine.textOf(`${path}/mark`) ?? '');
      const passesForCurrent = marks.some((mark) => index.includes(mark));
      const keys = indexed.get(machine) ?? new Set<string>();
      indexed.delete(machine);
      for (const [, file] of machine.volumes.flatMap(({ tree }) => [...tree.files()])) {
        const earlier = formerlyIndexed.get(file) ?? [];
        formerlyIndexed.set(file, passesForCurrent ? [] : [...earlier, keys]);
      }
    },
    onBatch(machine, database, batch) {
      if (database !== 'datanode') return;
      const keys = indexOf(machine) ?? new Set();
      const abandoned: string[] = [];
      for (const [key, row] of changesOf(batch, CONTAINERS)) {
        const name = `${machine.host} ${numberOfKey(key)}`;
        const copied = unfinished.get(name) ?? [];
        if (row === undefined) abandoned.push(...copied);
        const before = durableRow(machine, ['datanode', CONTAINERS], key);
        const isDropped = row?.state === 'deleted';
        if ((isDropped ? before : row)?.state === 'copying') unfinished.set(name, copied);
        else if (!isDropped) unfinished.delete(name);
      }
      indexed.set(nodeOn(machine), keys);
      forgetLostBatch(machine);
      const isNew = (key: string): boolean => key.startsWith(BLOCKS.prefix) && !keys.has(key);
      const added = [...batch.keys()].filter(isNew);
      for (const key of added) {
        keys.add(key);
        const containerKey = key.slice(BLOCKS.prefix.length, -numberKey(0).length);
        unfinished.get(`${machine.host} ${numberOfKey(containerKey)}`)?.push(key);
      }
      // A pipeline may create the container again, and its replica has never had those blocks.
      for (const key of abandoned) keys.delete(key);
      const { process } = machine;
      latest.set(machine, { process, keys: added.filter((key) => batch.get(key)) });
    },
  };
  return { watch, isIndexed };
}

/**
 * Whether a bit has flipped in the copy that replaces the one that a machine removes, and the
 * machine cannot know it yet. That is the same as a flip just after the removal, and is noted so.
 */
function reliesOnRottenTwin(block: Block, machine: Machine, nowMs: number): boolean {
  const rottedAtMs = block.twinRottedAtMs.get(machine);
  if (rottedAtMs === undefined) return false;
  const row = durableRow(machine, ['datanode', CONTAINERS], numberKey(block.containerId));
  if (row?.isCorrupt === true && rottedAtMs < nowMs - VERIFIED_FOR_MS) return false;
  block.twinRottedAtMs.delete(machine);
  block.destroyed.push({ machine, atMs: nowMs });
  block.rottenOn.add(machine);
  return true;
}

/**
 * For a file that was rightly removed before, and that a power failure has brought back. If a bit
 * has flipped in its successor since, and the machine cannot know that, the file may go again.
 */
function hasUnnoticedRot(block: Block, id: number, machine: Machine): boolean {
  const row = durableRow(machine, ['datanode', CONTAINERS], numberKey(id));
  return block.rottenOn.has(machine) && row?.isCorrupt !== true;
}

interface Removed {
  readonly block: Block;
  /** Of the block's container, or of one of its shards. */
  readonly id: number;
  /** The machine's index has had the block. */
  readonly isKnown: boolean;
  readonly decidedMs: number;
}

function checkRemoval(
  run: Run,
  removal: Removal,
  { block, id, isKnown, decidedMs }: Removed,
): void {
  const { machine, volume, path, file, replacement } = removal;
  const { tolerance, nowMs } = run;
  const part = partIn(block, id) ?? block;
  if (replacement && holds(`${block.localId}.block`, replacement.durable, part)) return;
  const isRemoved = (copy: Copy): boolean => copy.file === file;
  const others = copiesOf(block, run.volumes).filter((copy) => !isRemoved(copy));
  const durable = others.filter(({ isDurable }) => isDurable);
  const isSame = ({ shardId = block.containerId }) => shardId === id;
  if (durable.some((copy) => isSame(copy) && copy.volume.owner === volume.owner)) return;
  const holders = holdersOf(durable);
  const isReplica = id === block.containerId;
  // As with an intact twin, the node keeps its replica, so the other nodes do not matter.
  if (isReplica && reliesOnRottenTwin(block, volume.owner, nowMs)) {
    tolerance.review([block], isRemoved);
    return;
  }
  const sinceMs = decidedMs - VERIFIED_FOR_MS;
  for (const lost of block.destroyed) {
    const isOther = lost.machine !== volume.owner || !isReplica;
    if (lost.atMs >= sinceMs && isOther) holders.add(lost.machine);
  }
  // Bytes that belong to no replica may go, unless they are the last.
  // A majority from old copies may overwrite an entry that this node did not know was committed.
  const isInDoubt = tolerance.isInDoubt(id);
  const least = isInDoubt ? 0 : 1;
  // Without `syncWrites`, the replicas that have acknowledged a block have not promised an fsync.
  if (!isKnown && !run.scenario.syncWrites) {
    for (const holder of holdersOf(others)) if (holder !== volume.owner) holders.add(holder);
  }
  const needed = !isKnown ? least : isInDoubt ? 1 : tolerance.replicasSince(sinceMs);
  const isCoded =
    (isKnown && !isInDoubt ? isFullyCoded : isRecoverable)(block, durable) ||
    (block.pieceLostAtMs ?? Number.NEGATIVE_INFINITY) >= sinceMs;
  if (isCoded && block.shards.size > 0) run.reach('removal covered by shards');
  if (holders.size >= needed || (isCoded && block.shards.size > 0) || block.mayBeLost) {
    tolerance.review([block], isRemoved);
    return;
  }
  const what = `${machine.host} removes ${path} with ${describeBlock(block)}`;
  run.fail(NAME, `${what}, which has ${holders.size} other durable copies and needs ${needed}`);
}

export function removals(run: Run): Observer {
  /**
   * When each machine sent the heartbeat that was first answered with the deletion of a container.
   */
  const orderedAtMs = new Map<string, number>();
  /** The files with each block that were removed before. */
  const removed = new WeakMap<Block, Set<string>>();
  const { watch, isIndexed } = replicaWatch();
  const check = (removal: Removal, remaining: Uint8Array): void => {
    const { machine, volume, path, file } = removal;
    const [, id, name = ''] = /\/containers\/(\d+)\/([^/]+)$/.exec(path) ?? [];
    if (id === undefined || volume.owner.isClone) return;
    for (const block of run.ledger.needed) {
      const part = partIn(block, Number(id));
      if (part === undefined || !holds(name, file.content, part)) continue;
      if (holds(name, remaining, part)) continue;
      const files = removed.get(block) ?? new Set();
      const isRepeated = files.has(volume.name + path);
      removed.set(block, files.add(volume.name + path));
      if (isRepeated && hasUnnoticedRot(block, Number(id), machine)) {
        run.tolerance.review([block], (copy) => copy.file === file);
        continue;
      }
      const isKnown = isIndexed(removal, Number(id), block);
      const decidedMs = orderedAtMs.get(`${machine.host} ${id}`) ?? run.nowMs;
      checkRemoval(run, removal, { block, id: Number(id), isKnown, decidedMs });
    }
  };
  return {
    ...watch,
    onCall(from, { method }, reply) {
      if (method !== 'heartbeat' || from === undefined) return;
      const sentMs = run.nowMs;
      const note = (result: unknown): void => {
        for (const command of (result as HeartbeatReply).commands) {
          if (command.kind !== 'deleteContainer' && command.kind !== 'retireContainer') continue;
          const name = `${from.host} ${command.containerId}`;
          const isRepeated = sentMs - (orderedAtMs.get(name) ?? -PROOF_VALID_MS) < PROOF_VALID_MS;
          if (!isRepeated) orderedAtMs.set(name, sentMs);
        }
      };
      // The datanode gets the failure.
      reply.then(note, () => undefined);
    },
    onRemoval: (removal) => check(removal, removal.file.content.subarray(0, removal.keptBytes)),
    onOverwrite: (removal) => check(removal, (removal.replacement ?? removal.file).content),
  };
}
