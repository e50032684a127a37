/** How shards are built, placed and closed (O-52 to O-57). */
import { posix } from 'node:path';
import { BLOCKS, CONTAINERS, keyOf, MANIFEST } from '#src/datanode/storage/rows.js';
import type { Batch } from '#src/db/engine/types.js';
import { numberKey, numberOfKey } from '#src/db/keys.js';
import type { ShardOf } from '#src/model/pieces.js';
import type { Heartbeat, HeartbeatReply } from '#src/rpc/api/heartbeat-api.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import { describeBlock } from '../workload/copies.js';
import type { Machine } from '../world/machine.js';
import { changesOf, durableRow, findDisk } from './index-rows.js';
import { reportsOf } from './reports.js';

const NAME = 'whole shards';

type Held = ShardOf & { readonly isCorrupt: boolean };

/** A new shard has every block, and a manifest that names only durable bytes. */
export function builds(run: Run): Observer {
  const problemOf = (machine: Machine, batch: Batch, id: number, { ownerId }: ShardOf) => {
    const { ledger, tolerance } = run;
    // After a fault, the sources may lack a block too.
    const lacking = ledger.needed.find(
      (block) =>
        block.containerId === ownerId &&
        block.isCommitted &&
        !tolerance.wasHarmed(ownerId, block.startedMs) &&
        !durableRow(machine, ['datanode', BLOCKS], keyOf(id, block.localId), batch),
    );
    return lacking && !tolerance.isInDoubt(ownerId) ? describeBlock(lacking) : undefined;
  };
  return {
    onBatch(machine, database, batch) {
      for (const [key, row] of database === 'datanode' ? changesOf(batch, CONTAINERS) : []) {
        if (row?.state !== 'closed' || row.shard === undefined) continue;
        if (durableRow(machine, ['datanode', CONTAINERS], key)?.state !== 'copying') continue;
        const id = numberOfKey(key);
        const [volume, path] = findDisk(machine, row.diskId) ?? [];
        const hasManifest =
          row.blockCount === 0 ||
          volume?.isHarmed !== false ||
          volume.isDurable(`${path}/containers/${id}/${MANIFEST}`);
        const lacked = hasManifest ? problemOf(machine, batch, id, row.shard) : 'a manifest';
        if (lacked) run.fail(NAME, `${machine.host} closes the new shard ${id} without ${lacked}`);
      }
    },
    onRename(machine, path) {
      const [, id] = /\/containers\/(\d+)\/manifest/.exec(path) ?? [];
      if (id === undefined) return;
      const row = durableRow(machine, ['datanode', CONTAINERS], numberKey(Number(id)));
      const [volume, folder] = machine.locate(posix.dirname(path));
      if (row?.state !== 'copying' || volume.isHarmed) return;
      const names = [...volume.tree.folder(folder).entries.keys()];
      // The packs that the folder had before are only kept to be set aside.
      const isNew = (one: string): boolean =>
        one.endsWith('.pack') && Number.parseInt(one, 10) > (row.preservedPacks ?? 0);
      const name = names.find((one) => isNew(one) && !volume.isDurable(`${folder}/${one}`));
      if (name === undefined) return;
      run.fail('order of writes', `${machine.host} renames ${path} before ${name} is durable`);
    },
  };
}

/** A node may be an old copy of itself, so no shard takes writes after a start. */
export function openShards(run: Run): Observer {
  /** The start of its node in which each shard was first reported as open. */
  const startIds = new Map<string, string>();
  return {
    onCall(from, { method, args }) {
      if (method !== 'heartbeat') return;
      const { node, startId } = args as Heartbeat;
      for (const { containerId, state, shard } of reportsOf(args as Heartbeat)) {
        if (state !== 'open' || shard === undefined) continue;
        const name = `${node.id} ${containerId}`;
        if (!startIds.has(name)) startIds.set(name, startId);
        // Another history may have given the same id to a new shard.
        if (startIds.get(name) === startId || run.tolerance.isInDoubt(containerId)) continue;
        run.fail(NAME, `${from?.host} has started again, and its shard ${containerId} is open`);
      }
    },
  };
}

/** Where the cluster survives the loss of a node, none gets more than `m` shards of a layout. */
export function spreadShards(run: Run): Observer {
  /** By process: the layout of each shard that it has told the SCM of. */
  const reported = new WeakMap<object, Map<number, Held>>();
  /** The nodes that the SCM has answered, and those that the operator has told to leave. */
  const joined = new Set<string>();
  const leaving = new Set<string>();
  /** The shards of a set may be spread over disks if too few nodes have been in service for it. */
  let fewestNodes = Infinity;
  return {
    onCall(from, { method, args }, reply) {
      if (method === 'decommissionNode' || method === 'removeNode') {
        leaving.add((args as { nodeId: string }).nodeId);
        fewestNodes = Math.min(fewestNodes, [...joined].filter((id) => !leaving.has(id)).length);
      }
      if (method !== 'heartbeat' || from?.process === undefined) return;
      const { host, process } = from;
      const held = reported.get(process) ?? new Map<number, Held>();
      reported.set(process, held);
      for (const id of (args as Heartbeat).removedContainerIds) held.delete(id);
      for (const { containerId, shard, isCorrupt = false } of reportsOf(args as Heartbeat)) {
        if (shard !== undefined) held.set(containerId, { ...shard, isCorrupt });
      }
      const check = (result: unknown): void => {
        const { tolerance, ledger, nowMs } = run;
        joined.add((args as Heartbeat).node.id);
        for (const command of (result as HeartbeatReply).commands) {
          if (command.kind !== 'buildContainer' || held.has(command.containerId)) continue;
          if (command.shard === undefined) continue;
          const { firstId, ownerId, k, m } = command.shard;
          // With one replica, a set is spread over disks, and it stays so when the count rises.
          const { startedMs = nowMs } =
            ledger.needed.find((one) => one.containerId === ownerId) ?? {};
          if (fewestNodes * m < k + m || tolerance.replicasSince(startedMs) < 2) continue;
          if (tolerance.isInDoubt(ownerId)) continue;
          const { holders = [] } =
            command.sources.layouts.find((one) => one.firstId === firstId) ?? {};
          // A shard that another node has too is about to be retired on one of them.
          const isOwn = ([id, one]: [number, Held]): boolean =>
            one.firstId === firstId && !one.isCorrupt && (holders[id - firstId]?.length ?? 0) <= 1;
          const count = [...held].filter(isOwn).length;
          if (count < m) continue;
          run.fail(NAME, `${host} has ${count} shards of a layout, and is to build another`);
        }
      };
      // The datanode gets the failure.
      reply.then(check, () => undefined);
    },
  };
}
