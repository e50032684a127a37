/** The work that a datanode does at intervals, without a command. */

import { within } from '../common/time.js';
import type { DiskBalancer } from './disk/disk-balancer.js';
import type { Environment } from './environment.js';
import type { Inventory } from './repair/inventory.js';
import type { Scrubber } from './repair/scrubber.js';
import type { Cleanup } from './storage/cleanup.js';
import type { ContainerSet } from './storage/container-set.js';

/** The longest pause between two looks for containers to scrub and blocks to forget. */
const PATROL_MS = 60_000;
/** While containers change, the disks get a new mark at every so many checks. */
const CHECKS_PER_MARK = 5;

export interface Chores {
  readonly containers: ContainerSet;
  readonly inventory: Pick<Inventory, 'patrol'>;
  readonly scrubber: Pick<Scrubber, 'hurry' | 'patrol' | 'resume' | 'verify'>;
  readonly cleanup: Pick<Cleanup, 'relieve' | 'resweep'>;
  readonly balancer: Pick<DiskBalancer, 'run'>;
  /** A disk has become full, or is no longer. */
  onNews(): void;
}

export function startChores(environment: Environment, chores: Chores): void {
  const { settings, tasks, runtime } = environment;
  const { containers, inventory, scrubber, balancer } = chores;
  const { disks, orphans } = containers;
  const { diskCheckMs, idleBlockMs } = settings;
  let fullDisks = 0;
  tasks.every(diskCheckMs, 'check the disks', async () => {
    // A disk that hangs must not hold up the next check of the others.
    const checked = disks.check();
    tasks.add('check a disk', checked);
    await within(runtime, diskCheckMs, Promise.allSettled([checked]));
    // A write to an open file succeeds even if the file was removed or replaced since.
    for (const one of containers.unclosed().filter(({ disk }) => disk?.isPrompt)) {
      await one.packs.checkActive().catch((error) => containers.onWriteError(one, error));
    }
    for (const { path } of disks.working) environment.files.forgetDirectory(path);
    const before = fullDisks;
    fullDisks = disks.all.filter(({ freeBytes }) => freeBytes === 0).length;
    if (fullDisks !== before) chores.onNews();
  });
  let markedCount = containers.changeCount;
  tasks.every(CHECKS_PER_MARK * diskCheckMs, 'mark the disks', async () => {
    // Until the index has flushed a change, a copy of it lacks no more than a crash would undo.
    if (markedCount >= containers.flushedCount) return;
    markedCount = containers.changeCount;
    await disks.renewMarks();
  });
  const patrolMs = Math.min(PATROL_MS, settings.scrubIntervalMs);
  tasks.every(patrolMs, 'scrub', () => scrubber.patrol(), 0);
  tasks.every(patrolMs, 'verify new replicas', async () => scrubber.hurry(), 0);
  scrubber.resume();
  tasks.every(patrolMs, 'resume a scrub', async () => scrubber.resume());
  // Without this, a heartbeat could call a disk empty that has orphans.
  const review = async (): Promise<void> => {
    if (disks.working.some(({ isEmptying }) => isEmptying)) await orphans.list();
  };
  tasks.every(diskCheckMs, 'examine a disk that is being emptied', review, 0);
  tasks.every(diskCheckMs, 'even out the disks', () => balancer.run());
  tasks.every(Math.min(PATROL_MS, idleBlockMs), 'forget idle blocks', async () => {
    for (const { openBlocks } of containers.unclosed()) {
      for (const [localId, block] of openBlocks) {
        const isIdle = runtime.clock.nowMs() - block.usedAtMs >= idleBlockMs;
        if (isIdle && block.logged === undefined && !block.hasStream) openBlocks.delete(localId);
      }
    }
  });
  const returnShards = () => orphans.returnShards((shard) => chores.cleanup.resweep(shard));
  tasks.every(diskCheckMs, 'use returned folders again', returnShards, 0);
  const removeReplaced = () => orphans.removeReplaced((copy) => scrubber.verify(copy));
  tasks.every(diskCheckMs, 'remove replaced folders', removeReplaced, 0);
  tasks.every(diskCheckMs, 'free dead space', async () => chores.cleanup.relieve());
  inventory.patrol();
  tasks.every(PATROL_MS, 'check the files', async () => inventory.patrol());
}
