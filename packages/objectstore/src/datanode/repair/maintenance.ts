import type { Timer } from 'kontiki';
import { messageOf } from '../../model/errors.js';
import type { DiskBalancer } from '../disk/disk-balancer.js';
import { codeOf, type Environment } from '../environment.js';
import type { Tasks } from '../limits.js';
import type { Container } from '../storage/container.js';
import type { ContainerSet } from '../storage/container-set.js';
import { compact, sweep } from '../storage/deletion.js';
import { APPLIED, type ContainerRow } from '../storage/rows.js';
import type { Inventory } from './inventory.js';
import type { Scrubber } from './scrubber.js';

/** The longest pause between two looks for containers to scrub and blocks to forget. */
const PATROL_MS = 60_000;
/** The pause before a container is cleaned up again after an error. */
const RETRY_MS = 30_000;
/** While containers change, the disks get a new mark at every so many checks. */
const CHECKS_PER_MARK = 5;

export interface Chores {
  readonly inventory: Pick<Inventory, 'patrol' | 'untilChecked'>;
  readonly scrubber: Pick<Scrubber, 'patrol' | 'resume' | 'verify'>;
  readonly balancer: Pick<DiskBalancer, 'run'>;
}

/** The background work of a datanode: disk checks, compaction, and the timers of the rest. */
export class Maintenance {
  readonly #environment: Environment;
  readonly #tasks: Tasks;
  readonly #needingCleanup = new Set<Container>();
  /** The state in which each container was last swept. Deletions remove their own files. */
  readonly #swept = new WeakMap<Container, ContainerRow['state']>();
  readonly #timers = new Set<Timer>();
  #containers: ContainerSet | undefined;
  #isCleaning = false;
  /** Compaction must know which containers lack files before it removes others. */
  #checked: Promise<void> | undefined;

  constructor(environment: Environment, tasks: Tasks) {
    this.#environment = environment;
    this.#tasks = tasks;
  }

  start(containers: ContainerSet, chores: Chores, onDiskFull: () => void): void {
    const { inventory, scrubber, balancer } = chores;
    const { settings } = this.#environment;
    this.#containers = containers;
    let fullDisks = 0;
    this.#every(settings.diskCheckMs, 'check the disks', async () => {
      await containers.disks.check();
      await this.#reopenFiles(containers);
      const before = fullDisks;
      fullDisks = containers.disks.all.filter(({ freeBytes }) => freeBytes === 0).length;
      if (fullDisks !== before) onDiskFull();
    });
    let markedCount = containers.changeCount;
    this.#every(CHECKS_PER_MARK * settings.diskCheckMs, 'mark the disks', async () => {
      if (markedCount === containers.changeCount) return;
      markedCount = containers.changeCount;
      await containers.disks.renewMarks();
    });
    const patrolMs = Math.min(PATROL_MS, settings.scrubIntervalMs);
    this.#every(patrolMs, 'scrub', () => scrubber.patrol(), 0);
    scrubber.resume();
    this.#every(patrolMs, 'resume a scrub', async () => scrubber.resume());
    // Otherwise a heartbeat could call a disk empty that has orphans.
    const review = async (): Promise<void> => {
      if (containers.disks.working.some(({ isEmptying }) => isEmptying))
        await containers.orphans.list();
    };
    this.#every(settings.diskCheckMs, 'examine a disk that is being emptied', review, 0);
    this.#every(settings.diskCheckMs, 'even out the disks', () => balancer.run());
    this.#every(Math.min(PATROL_MS, settings.idleBlockMs), 'forget idle blocks', async () =>
      this.#forgetIdleBlocks(containers),
    );
    const removeReplaced = (): Promise<void> =>
      containers.orphans.removeReplaced((copy) => scrubber.verify(copy));
    this.#every(settings.diskCheckMs, 'remove replaced folders', removeReplaced, 0);
    inventory.patrol();
    this.#checked = inventory.untilChecked();
    this.#every(PATROL_MS, 'check the files', async () => inventory.patrol());
    this.#scheduleCleanup();
  }

  stop(): void {
    for (const timer of this.#timers) timer.cancel();
  }

  /** Has a container swept and compacted soon. */
  requestCleanup(container: Container): void {
    this.#needingCleanup.add(container);
    this.#scheduleCleanup();
  }

  /** Has the next cleanup look for unused files, even if the state stays the same. */
  resweep(container: Container): void {
    this.#swept.delete(container);
  }

  #scheduleCleanup(): void {
    const containers = this.#containers;
    if (this.#isCleaning || containers === undefined || this.#needingCleanup.size === 0) return;
    this.#isCleaning = true;
    this.#after(this.#environment.settings.compactionDelayMs, 'clean up containers', async () => {
      try {
        await this.#checked;
        for (const container of [...this.#needingCleanup]) {
          this.#environment.signal.throwIfAborted();
          await container.exclusive(() => this.#cleanUp(containers, container));
        }
      } finally {
        this.#isCleaning = false;
        this.#scheduleCleanup();
      }
    });
  }

  async #cleanUp(containers: ContainerSet, container: Container): Promise<void> {
    const environment = this.#environment;
    const { state, pipelineId } = container.row;
    try {
      if (state === 'deleted') await containers.purge(container);
      else if (container.isReplica) {
        if (this.#swept.get(container) !== state)
          await sweep(environment, containers.orphans, container);
        this.#swept.set(container, state);
        // The records of truncated entries.
        const applied = environment.index.get(APPLIED, pipelineId ?? '')?.index ?? -1;
        const { staged } = container.packs;
        for (const [index, { isRecovered, localId }] of staged) {
          // An idle log never passes the index of an entry that a crash has kept out of it.
          const isDeleted = isRecovered === true && container.find(localId) === 'deleted';
          if (index <= applied || state !== 'open' || isDeleted) staged.delete(index);
        }
        const isComplete = await compact(environment, containers.orphans, container);
        if (!isComplete || container.row.state !== state) return;
        // Otherwise a power failure could bring back files that nothing looks for any more.
        container.syncLater();
        container.markClean();
      }
    } catch (error) {
      environment.signal.throwIfAborted();
      if (codeOf(error) === 'ENOENT') container.markCorrupt(messageOf(error));
      environment.logger.log('warn', `cannot tidy container ${container.id}: ${messageOf(error)}`);
      containers.onWriteError(container, error);
      this.#after(RETRY_MS, 'clean up containers', async () => this.requestCleanup(container));
    }
    this.#needingCleanup.delete(container);
  }

  /** A write to an open file succeeds even if the file was removed or replaced since. */
  async #reopenFiles(containers: ContainerSet): Promise<void> {
    for (const container of containers.unclosed().filter(({ isReplica }) => isReplica)) {
      await container.packs
        .checkActive()
        .catch((error) => containers.onWriteError(container, error));
    }
    for (const { path } of containers.disks.working) this.#environment.files.forgetDirectory(path);
  }

  #forgetIdleBlocks(containers: ContainerSet): void {
    const { runtime, settings } = this.#environment;
    for (const { openBlocks } of containers.unclosed()) {
      for (const [localId, block] of openBlocks) {
        const isIdle = runtime.clock.nowMs() - block.usedAtMs >= settings.idleBlockMs;
        if (isIdle && block.logged === undefined && !block.hasStream) openBlocks.delete(localId);
      }
    }
  }

  #every(intervalMs: number, what: string, task: () => Promise<void>, firstMs = intervalMs): void {
    this.#after(firstMs, what, () => task().finally(() => this.#every(intervalMs, what, task)));
  }

  #after(delayMs: number, what: string, task: () => Promise<void>): void {
    const { runtime, signal } = this.#environment;
    if (signal.aborted) return;
    const run = (): void => {
      this.#timers.delete(timer);
      this.#tasks.add(what, task());
    };
    const timer = runtime.timers.schedule(delayMs, run, true);
    this.#timers.add(timer);
  }
}
