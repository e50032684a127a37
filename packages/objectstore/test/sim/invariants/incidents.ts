/** The rules of a freeze, a repair and the backups (O-28 to O-30). */

import { posix } from 'node:path';
import { SimFolder } from 'kontiki/internal/simulator';
import type { BlockId } from '#src/index.js';
import type { HeartbeatReply } from '#src/rpc/api/heartbeat-api.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import { describeBlock } from '../workload/copies.js';
import type { Block } from '../workload/ledger.js';
import type { Machine } from '../world/machine.js';
import type { Volume } from '../world/volume.js';
import { isBeingReconciled } from './reconciled-logs.js';

const BACKUP = /^(\d+)-(metadata|index)-([\da-f]{8})\.backup$/;

/** The path of the backup that is this file, or has it. */
const backupOf = (path: string): string => path.replace(/(\.backup)\/.*/, '$1');

/** Whether a power failure would keep all that is in a file or a folder. */
function isWhole(node): boolean {
  if (!(node instanceof SimFolder)) return node?.isFullyDurable === true;
  return [...node.entries].every(([name, one]) => node.durable.get(name) === one && isWhole(one));
}

/** Since when the store is certain to be frozen. Infinite if it is not. */
export function frozenSinceMs({ frozen, tolerance }: Run): number {
  if (frozen === undefined) return Infinity;
  const freeze = { startedMs: frozen.sinceMs, endedMs: frozen.sinceMs };
  return tolerance.mayBeUndone(freeze) ? Infinity : frozen.sinceMs;
}

/** Nothing is deleted while the store is frozen. `faults/incidents.ts` checks the expiry. */
export function freezes(run: Run): Observer {
  const fail = (what: string): void => {
    if (frozenSinceMs(run) < Infinity) run.fail('freeze', `the store is frozen, and ${what}`);
  };
  return {
    // A request that the OM made before the freeze may be repeated after it.
    onDeletion(block) {
      const { sinceMs = Infinity, values } = run.frozen ?? {};
      if (block.startedMs > sinceMs || values?.has(block.value)) {
        fail(`the OM frees ${describeBlock(block)}`);
      }
    },
    onCall(from, { method }, reply) {
      const { frozen } = run;
      if (method !== 'heartbeat' || frozen === undefined) return;
      const check = (result: unknown): void => {
        const command = (result as HeartbeatReply).commands.find(({ kind }) =>
          /^(delete|retire)/.test(kind),
        );
        if (command && run.frozen === frozen) fail(`${from?.host} gets ${JSON.stringify(command)}`);
      };
      // The datanode gets the failure.
      reply.then(check, () => undefined);
    },
  };
}

/** A repair frees no block that a key uses, and gives up only what a fault has destroyed. */
export function repairs(run: Run): Observer {
  const fail = (block: Block, what: string): void => {
    if (run.tolerance.isInDoubt(block.containerId)) return;
    run.fail('safe repairs', `fsck --repair ${what} ${describeBlock(block)}`);
  };
  return {
    onDeletion(block, from) {
      if (from === undefined && block.isCommitted) fail(block, 'frees');
    },
    onCall(_from, { method, args }) {
      const { blocks = [] } = method === 'recordLostBlocks' ? (args as { blocks: BlockId[] }) : {};
      for (const block of blocks.map((id) => run.ledger.find(id))) {
        if (block?.mayBeLost === false) fail(block, 'records the loss of');
      }
      if (method !== 'dismissKey') return;
      const { key, block: id } = args as { key: string; block: BlockId };
      const block = run.ledger.find(id);
      if (block?.mayBeLost === false) fail(block, `dismisses ${key} for`);
    },
  };
}

/** The numbers of the backups in a folder that survive a power failure. */
function durableBackups(volume: Volume, folder: string, kind: string | undefined): number[] {
  const names = volume.tree.find(folder) ? [...volume.tree.folder(folder).entries.keys()] : [];
  return names.flatMap((name) => {
    const [, number, own] = BACKUP.exec(name) ?? [];
    return own === kind && volume.isDurable(`${folder}/${name}`) ? Number(number) : [];
  });
}

/**
 * A freeze keeps the backups from before it (O-97a). A node decides what to remove after it has
 * named a new backup, so a removal counts if the freeze was confirmed before that.
 */
export function frozenBackups(run: Run): Observer {
  /** For each machine, when a backup first got each name, and when the last new one did. */
  const named = new Map<Machine, { readonly atMs: Map<string, number>; lastMs: number }>();
  return {
    // A node that was wiped uses the same names again.
    onReady(machine) {
      const paths = machine.volumes.flatMap(({ tree }) => [...tree.files()].map(([path]) => path));
      const left = new Set(paths.map((path) => posix.basename(backupOf(path))));
      const { atMs } = named.get(machine) ?? {};
      for (const name of atMs?.keys() ?? []) if (!left.has(name)) atMs?.delete(name);
    },
    onRenamed(machine, from, to) {
      if (!from.endsWith('/backups/unfinished')) return;
      const own = named.get(machine) ?? { atMs: new Map(), lastMs: 0 };
      named.set(machine, own);
      if (own.atMs.has(posix.basename(to))) return;
      own.atMs.set(posix.basename(to), run.nowMs);
      own.lastMs = run.nowMs;
    },
    onRemoval({ machine, path }) {
      const { atMs, lastMs = 0 } = named.get(machine) ?? {};
      const sinceMs = frozenSinceMs(run);
      if (sinceMs >= lastMs || (atMs?.get(posix.basename(backupOf(path))) ?? Infinity) >= sinceMs)
        return;
      run.fail('freeze', `the store is frozen, and ${machine.host} removes ${path}`);
    },
  };
}

/** A backup is durable before it has its name or replaces one. A restore deletes nothing. */
export function backups(run: Run): Observer {
  const NAME = 'backups';
  /** The clusters whose metadata was backed up, by the start of their id. */
  const backedUp = new Set<string | undefined>();
  return {
    onRenamed(machine, from, to) {
      if (!from.endsWith('/backups/unfinished')) return;
      const [, , kind, cluster] = BACKUP.exec(posix.basename(to)) ?? [];
      if (kind === 'metadata') backedUp.add(cluster);
      const [volume, folder] = machine.locate(posix.dirname(to));
      const stored = volume.tree.find(`${folder}/${posix.basename(to)}`);
      if (stored instanceof SimFolder) run.reach('checkpoint stored');
      if (stored !== undefined && !isWhole(stored)) {
        run.fail(NAME, `${machine.host} renames ${from} before its content is durable`);
      }
      if (volume.isHarmed || volume.isDurable(folder)) return;
      run.fail(NAME, `${machine.host} stores ${to} in a folder that is not durable`);
    },
    onRemoval(removal) {
      const { machine, volume, path } = removal;
      const isScratch = /\.staged\/|\/(db|index)(\.incoming)?\/|\.(json|lock|tmp)$/.test(path);
      // `reconciled-logs.ts` checks that another copy has the entries that a copy gives up.
      if (machine.runsCommand && !isScratch && !isBeingReconciled(removal)) {
        run.fail(NAME, `a restore on ${machine.host} removes ${path}`);
      }
      const [, number, kind, cluster = ''] = BACKUP.exec(posix.basename(backupOf(path))) ?? [];
      const own = machine.node?.clusterId.slice(0, cluster.length);
      if (number === undefined || own === undefined) return;
      if (own !== cluster) {
        run.reach('backup of a former cluster removed');
        if (backedUp.has(own)) return;
        return run.fail(NAME, `${machine.host} removes ${path}, and its cluster has no backup`);
      }
      run.reach('old backup removed');
      const others = durableBackups(volume, posix.dirname(backupOf(path)), kind);
      if (others.some((other) => other > Number(number))) return;
      run.fail(NAME, `${machine.host} removes ${path}, and ${volume.name} has no later backup`);
    },
  };
}
