import type { Timer } from 'kontiki';
import { loanOf } from 'kontiki';
import { isStoreError, messageOf } from '../../model/errors.js';
import { codeOf, type Environment } from '../environment.js';
import { type Tasks, Throttle } from '../limits.js';
import { piecesOf, readPiece } from '../storage/block-reader.js';
import type { Container } from '../storage/container.js';
import { compact, sweep } from '../storage/deletion.js';
import { APPLIED, type ContainerRow } from '../storage/rows.js';
import type { Store } from '../storage/store.js';
import type { Inventory } from './inventory.js';

/** The longest pause between two looks for containers to scrub and blocks to forget. */
const PATROL_MS = 60_000;
/** The pause before a container is tidied again after an error. */
const RETRY_MS = 30_000;
/** While containers change, the disks get a new mark at every so many checks. */
const CHECKS_PER_MARK = 5;

/** The background work of a datanode: disk checks, compaction and the scrubber. */
export class Maintenance {
  readonly #environment: Environment;
  readonly #tasks: Tasks;
  readonly #throttle: Throttle;
  /** For containers that must be verified at once. */
  readonly #urgentThrottle: Throttle;
  readonly #untidy = new Set<Container>();
  /** The state in which each container was last swept. Deletions remove their own files. */
  readonly #swept = new WeakMap<Container, ContainerRow['state']>();
  readonly #timers = new Set<Timer>();
  #store: Store | undefined;
  #isTidying = false;

  constructor(environment: Environment, tasks: Tasks) {
    this.#environment = environment;
    this.#tasks = tasks;
    this.#throttle = new Throttle(environment.runtime, environment.settings.scrubBytesPerSecond);
    this.#urgentThrottle = new Throttle(
      environment.runtime,
      environment.settings.syncBytesPerSecond,
    );
  }

  start(store: Store, inventory: Pick<Inventory, 'patrol'>, onDiskFull: () => void): void {
    const { settings } = this.#environment;
    this.#store = store;
    let fullDisks = 0;
    this.#every(settings.diskCheckMs, 'check the disks', async () => {
      await store.disks.check();
      await this.#reopenFiles(store);
      const before = fullDisks;
      fullDisks = store.disks.all.filter(({ freeBytes }) => freeBytes === 0).length;
      if (fullDisks !== before) onDiskFull();
    });
    let markedCount = store.changeCount;
    this.#every(CHECKS_PER_MARK * settings.diskCheckMs, 'mark the disks', async () => {
      if (markedCount === store.changeCount) return;
      markedCount = store.changeCount;
      await store.disks.renewMarks();
    });
    const patrolMs = Math.min(PATROL_MS, settings.scrubIntervalMs);
    const scrub = (): Promise<void> => this.#scrub(store);
    this.#after(0, 'scrub', () => scrub().finally(() => this.#every(patrolMs, 'scrub', scrub)));
    this.#every(Math.min(PATROL_MS, settings.idleBlockMs), 'forget idle blocks', async () =>
      this.#forgetIdleBlocks(store),
    );
    inventory.patrol();
    this.#every(PATROL_MS, 'check the files', async () => inventory.patrol());
    this.#scheduleTidying();
  }

  stop(): void {
    for (const timer of this.#timers) timer.cancel();
  }

  /** Has a container swept and compacted soon. */
  tidy(container: Container): void {
    this.#untidy.add(container);
    this.#scheduleTidying();
  }

  /** Has the next tidying look for unused files, even if the state stays the same. */
  resweep(container: Container): void {
    this.#swept.delete(container);
  }

  #scheduleTidying(): void {
    const store = this.#store;
    if (this.#isTidying || store === undefined || this.#untidy.size === 0) return;
    this.#isTidying = true;
    this.#after(this.#environment.settings.compactionDelayMs, 'tidy containers', async () => {
      try {
        for (const container of [...this.#untidy]) {
          this.#environment.signal.throwIfAborted();
          await container.exclusive(() => this.#tidy(store, container));
        }
      } finally {
        this.#isTidying = false;
        this.#scheduleTidying();
      }
    });
  }

  async #tidy(store: Store, container: Container): Promise<void> {
    const environment = this.#environment;
    const { state, pipelineId } = container.row;
    try {
      if (state === 'deleted') await store.purge(container);
      else if (container.isReplica) {
        if (this.#swept.get(container) !== state) await sweep(environment, container);
        this.#swept.set(container, state);
        // The records of truncated entries.
        const applied = environment.index.get(APPLIED, pipelineId ?? '')?.index ?? -1;
        const { staged } = container.packs;
        for (const [index, { isRecovered, localId }] of staged) {
          // An idle log never passes the index of an entry that a crash has kept out of it.
          const isDeleted = isRecovered === true && container.find(localId) === 'deleted';
          if (index <= applied || state !== 'open' || isDeleted) staged.delete(index);
        }
        if (!(await compact(environment, container)) || container.row.state !== state) return;
        container.update({ isUntidy: undefined });
      }
    } catch (error) {
      environment.signal.throwIfAborted();
      if (codeOf(error) === 'ENOENT') container.markCorrupt(messageOf(error));
      environment.logger.log('warn', `cannot tidy container ${container.id}: ${messageOf(error)}`);
      store.onWriteError(container, error);
      this.#after(RETRY_MS, 'tidy containers', async () => this.tidy(container));
    }
    this.#untidy.delete(container);
  }

  async #scrub(store: Store): Promise<void> {
    const { runtime, settings, files } = this.#environment;
    const nowMs = runtime.clock.wallTimeMs();
    // A time far ahead comes from a clock that was wrong.
    const due = [...store.containers.values()].filter(
      ({ row: { scrubbedAtMs: atMs } }) =>
        atMs === 0 || Math.abs(nowMs - atMs) >= settings.scrubIntervalMs,
    );
    for (const container of due.sort((a, b) => a.row.scrubbedAtMs - b.row.scrubbedAtMs)) {
      if (!container.isReplica || container.row.isCorrupt === true) continue;
      // An open descriptor would hide that its file is gone.
      files.forgetDirectory(container.directory);
      await this.#verify(container);
      if (container.isReplica) container.update({ scrubbedAtMs: runtime.clock.wallTimeMs() });
    }
  }

  async #verify(container: Container): Promise<void> {
    const environment = this.#environment;
    const throttle = container.row.scrubbedAtMs === 0 ? this.#urgentThrottle : this.#throttle;
    for await (const page of container.blocks()) {
      for (const block of page) {
        try {
          for (const piece of piecesOf(block)) {
            await throttle.take(piece.length, environment.signal);
            loanOf(await readPiece(environment, container, block, piece))?.release();
            environment.metrics.scrubbed.increment(piece.length);
          }
        } catch (error) {
          // A corrupt container is marked by now, and its repair verifies the rest.
          if (isStoreError(error, 'Corrupt') || !container.isReplica) return;
          if (!isStoreError(error, 'NoSuchBlock')) throw error;
        }
      }
    }
  }

  /** A write to an open file succeeds even if the file was removed or replaced since. */
  async #reopenFiles(store: Store): Promise<void> {
    for (const container of store.unclosed().filter(({ isReplica }) => isReplica)) {
      const isLost = await container.packs.hasLostActive().catch((error) => {
        store.onWriteError(container, error);
      });
      if (isLost === true) container.markCorrupt('a pack was removed or replaced while in use');
    }
    for (const { path } of store.disks.working) this.#environment.files.forgetDirectory(path);
  }

  #forgetIdleBlocks(store: Store): void {
    const { runtime, settings } = this.#environment;
    for (const { openBlocks } of store.unclosed()) {
      for (const [localId, block] of openBlocks) {
        const isIdle = runtime.clock.nowMs() - block.usedAtMs >= settings.idleBlockMs;
        if (isIdle && block.logged === undefined && !block.hasStream) openBlocks.delete(localId);
      }
    }
  }

  #every(intervalMs: number, what: string, task: () => Promise<void>): void {
    this.#after(intervalMs, what, () => task().finally(() => this.#every(intervalMs, what, task)));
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
