/** Reclaims the space of deleted blocks and containers, a little after they were deleted. */

import { codeOf } from '../../common/files.js';
import { messageOf } from '../../model/errors.js';
import type { Disk } from '../disk/disk.js';
import type { Environment } from '../environment.js';
import { driveOf } from './by-drive.js';
import type { Container } from './container.js';
import type { ContainerSet } from './container-set.js';
import { measureDeadBytes } from './dead-space.js';
import { compact, sweep } from './deletion.js';
import { APPLIED, type ContainerRow } from './rows.js';

/** The pause before a container is cleaned up again after an error. */
const RETRY_MS = 30_000;
/** A disk that is short of space has so many of its containers examined at each check. */
const RELIEF_CONTAINERS = 64;
const NO_PACKS: readonly number[] = [];

export class Cleanup {
  readonly #environment: Environment;
  readonly #containers: ContainerSet;
  /** By drive. One that is here has a round that is running or scheduled, once this has started. */
  readonly #queues = new Map<string, Set<Container>>();
  /** The containers that are left to examine on each disk that is short of space. */
  readonly #reliefs = new WeakMap<Disk, Container[]>();
  /** The state in which each container was last swept. Deletions remove their own files. */
  readonly #swept = new WeakMap<Container, ContainerRow['state']>();
  #check: ((container: Container) => Promise<void>) | undefined;

  constructor(environment: Environment, containers: ContainerSet) {
    this.#environment = environment;
    this.#containers = containers;
  }

  /** `check` comes first, since a container that lacks files must not lose the others. */
  start(check: (container: Container) => Promise<void>): void {
    this.#check = check;
    for (const [drive, queue] of this.#queues) this.#schedule(drive, queue);
  }

  request(container: Container): void {
    const drive = driveOf(container);
    if (this.#queues.get(drive)?.add(container)) return;
    const queue = new Set([container]);
    this.#queues.set(drive, queue);
    if (this.#check !== undefined) this.#schedule(drive, queue);
  }

  /** Has each container with dead bytes compacted once when its disk becomes short of space. */
  relieve(): void {
    const { disks, byDisk } = this.#containers;
    for (const disk of disks.working) {
      if (!disk.isShortOfSpace) {
        if (this.#reliefs.get(disk)?.length === 0) this.#reliefs.delete(disk);
        continue;
      }
      const left = this.#reliefs.get(disk) ?? [...byDisk.get(disk.id)];
      this.#reliefs.set(disk, left);
      const last = left.at(-1);
      if (last && (this.#queues.get(driveOf(last))?.size ?? 0) >= RELIEF_CONTAINERS) continue;
      for (const container of left.splice(-RELIEF_CONTAINERS)) {
        if (container.isReplica && container.row.deadBytes) container.markForCleanup();
      }
    }
  }

  /** Has the next cleanup look for unused files, even if the state stays the same. */
  resweep(container: Container): void {
    this.#swept.delete(container);
    container.shrunkPacks = undefined;
  }

  #schedule(drive: string, queue: Set<Container>): void {
    const { tasks, scheduler, settings, signal } = this.#environment;
    tasks.after(settings.compactionDelayMs, 'clean up containers', async () => {
      try {
        await scheduler.task('compaction').each([...queue], (container) => {
          signal.throwIfAborted();
          return container.exclusive(() => this.#cleanUp(container, queue));
        });
      } finally {
        if (queue.size > 0) this.#schedule(drive, queue);
        else this.#queues.delete(drive);
      }
    });
  }

  async #cleanUp(container: Container, queue: Set<Container>): Promise<void> {
    const environment = this.#environment;
    const { orphans } = this.#containers;
    const { state, pipelineId } = container.row;
    try {
      if (state === 'deleted') await this.#containers.purge(container);
      else if (container.disk?.isReadOnly === true) this.resweep(container);
      else if (container.isReplica) {
        await this.#check?.(container);
        if (this.#swept.get(container) !== state) await sweep(environment, orphans, container);
        this.#swept.set(container, state);
        // The records of truncated log entries are staged until here, which keeps their packs.
        const applied = environment.index.get(APPLIED, pipelineId ?? '')?.index ?? -1;
        const { staged } = container.packs;
        for (const { index, isRecovered, localId } of staged.values()) {
          // An idle log never passes the index of an entry that a crash has kept out of it.
          const isDeleted =
            isRecovered === true &&
            container.row.state === 'open' &&
            container.find(localId) === 'deleted';
          if (index <= applied || state !== 'open' || isDeleted) staged.delete(index);
        }
        const isFirst = state === 'closed' && container.shrunkPacks === undefined;
        const isComplete = await compact(environment, orphans, container);
        if (isFirst && container.isReplica) await measureDeadBytes(environment, container);
        if (!isComplete || container.row.state !== state) return;
        // Otherwise a power failure could bring back files that nothing looks for any more.
        container.syncLater();
        container.markClean();
        if (state === 'closed' && !container.isCorrupt) container.shrunkPacks = NO_PACKS;
      }
    } catch (error) {
      environment.signal.throwIfAborted();
      container.shrunkPacks = undefined;
      if (codeOf(error) === 'ENOENT') container.markCorrupt(messageOf(error));
      environment.logger.log('warn', `cannot tidy container ${container.id}: ${messageOf(error)}`);
      this.#containers.onWriteError(container, error);
      environment.tasks.after(RETRY_MS, 'clean up containers', async () => this.request(container));
    }
    queue.delete(container);
  }
}
