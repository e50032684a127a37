/** Reclaims the space of deleted blocks and containers, a little after they were deleted. */
import { codeOf } from '../../common/files.js';
import { messageOf } from '../../model/errors.js';
import type { Environment } from '../environment.js';
import type { Container } from './container.js';
import type { ContainerSet } from './container-set.js';
import { compact, sweep } from './deletion.js';
import { APPLIED, type ContainerRow } from './rows.js';

/** The pause before a container is cleaned up again after an error. */
const RETRY_MS = 30_000;

export class Cleanup {
  readonly #environment: Environment;
  readonly #containers: ContainerSet;
  readonly #queue = new Set<Container>();
  /** The state in which each container was last swept. Deletions remove their own files. */
  readonly #swept = new WeakMap<Container, ContainerRow['state']>();
  #isRunning = false;
  #checked: Promise<void> | undefined;

  constructor(environment: Environment, containers: ContainerSet) {
    this.#environment = environment;
    this.#containers = containers;
  }

  /**
   * Compaction waits for `checked`: it must know which containers lack files before it removes
   * others.
   */
  start(checked: Promise<void>): void {
    this.#checked = checked;
    this.#schedule();
  }

  request(container: Container): void {
    this.#queue.add(container);
    this.#schedule();
  }

  /** Has the next cleanup look for unused files, even if the state stays the same. */
  resweep(container: Container): void {
    this.#swept.delete(container);
  }

  #schedule(): void {
    if (this.#isRunning || this.#checked === undefined || this.#queue.size === 0) return;
    const { tasks, settings, signal } = this.#environment;
    this.#isRunning = true;
    tasks.after(settings.compactionDelayMs, 'clean up containers', async () => {
      try {
        await this.#checked;
        for (const container of [...this.#queue]) {
          signal.throwIfAborted();
          await container.exclusive(() => this.#cleanUp(container));
        }
      } finally {
        this.#isRunning = false;
        this.#schedule();
      }
    });
  }

  async #cleanUp(container: Container): Promise<void> {
    const environment = this.#environment;
    const { orphans } = this.#containers;
    const { state, pipelineId } = container.row;
    try {
      if (state === 'deleted') await this.#containers.purge(container);
      else if (container.disk?.isReadOnly === true) this.resweep(container);
      else if (container.isReplica) {
        if (this.#swept.get(container) !== state) await sweep(environment, orphans, container);
        this.#swept.set(container, state);
        // The records of truncated log entries are staged until here, which keeps their packs.
        const applied = environment.index.get(APPLIED, pipelineId ?? '')?.index ?? -1;
        const { staged } = container.packs;
        for (const [index, { isRecovered, localId }] of staged) {
          // An idle log never passes the index of an entry that a crash has kept out of it.
          const isDeleted =
            isRecovered === true &&
            container.row.state === 'open' &&
            container.find(localId) === 'deleted';
          if (index <= applied || state !== 'open' || isDeleted) staged.delete(index);
        }
        const isComplete = await compact(environment, orphans, container);
        if (!isComplete || container.row.state !== state) return;
        // Otherwise a power failure could bring back files that nothing looks for any more.
        container.syncLater();
        container.markClean();
      }
    } catch (error) {
      environment.signal.throwIfAborted();
      if (codeOf(error) === 'ENOENT') container.markCorrupt(messageOf(error));
      environment.logger.log('warn', `cannot tidy container ${container.id}: ${messageOf(error)}`);
      this.#containers.onWriteError(container, error);
      environment.tasks.after(RETRY_MS, 'clean up containers', async () => this.request(container));
    }
    this.#queue.delete(container);
  }
}
