/**
 * Checks that the file of every block exists (spec: O-142). A scrub comes once a week, and the work
 * of a careless `rm` must be known before the next node is wiped.
 *
 * It compares a listing of a container's folder with the sum in its row. Only if they differ does
 * it read the rows, and ask for the size of each file. It also does so for the first blocks of each
 * drive in a pass. The first pass takes all containers. Later ones take the next few of each disk,
 * and all again if they find a loss.
 */

import { basename } from 'kontiki/internal';
import { codeOf } from '../../common/files.js';
import { sleep } from '../../common/time.js';
import { finding, type NodeFinding } from '../../model/findings.js';
import { counted } from '../../model/text.js';
import type { Environment } from '../environment.js';
import { placeOf, storedSlicesOf, verifyBlock } from '../storage/block-reader.js';
import { fileSumOf } from '../storage/block-rows.js';
import { onEachDrive } from '../storage/by-drive.js';
import type { Container } from '../storage/container.js';
import type { ContainerSet } from '../storage/container-set.js';
import { Rotation } from '../storage/rotation.js';
import { type Block, extentOf, fromBlockRow, storedBytesOf, TOMBSTONE } from '../storage/rows.js';

/** The pause after a pass is `pauseRatio` times its duration, and at least `minPauseMs`. */
const WHEN_ASKED = { minPauseMs: 3000, pauseRatio: 20 };
const WHEN_IDLE = { minPauseMs: 86_400_000, pauseRatio: 200 };
/** How long `status` waits for a pass. */
const WAIT_MS = 1500;
const SAMPLE_CONTAINERS = 64;
const SAMPLE_BLOCKS = 1000;

interface Pass {
  readonly endMs: number;
  readonly durationMs: number;
}

export class Inventory {
  readonly #environment: Environment;
  readonly #containers: ContainerSet;
  readonly #rotation = new Rotation<Container>();
  /** Those whose files this process has compared with their rows. */
  readonly #examined = new WeakSet<Container>();
  /** The containers that were found to lack files. */
  readonly #lacking = new Set<Container>();
  #last: Pass | undefined;
  #running: Promise<unknown> | undefined;
  #isCheckingAll = false;

  constructor(environment: Environment, containers: ContainerSet) {
    this.#environment = environment;
    this.#containers = containers;
  }

  /** Starts the first pass, or one that is due although nobody has asked. */
  patrol(): void {
    this.#startIfDue(WHEN_IDLE);
  }

  /** Compares the files of a container with its rows, unless this process has done so. */
  async examineOnce(container: Container): Promise<void> {
    if (!this.#examined.has(container)) await this.#examine(container);
  }

  async findings(address: string): Promise<NodeFinding[]> {
    const { runtime } = this.#environment;
    this.#startIfDue(WHEN_ASKED);
    if (this.#running !== undefined) {
      const waiting = new AbortController();
      await Promise.race([this.#running, sleep(runtime, WAIT_MS, waiting.signal)]);
      waiting.abort();
    }
    if (this.#last === undefined) {
      const what = `${address} has not yet checked that the files of its blocks exist`;
      const next = 'Wait, or read its log if this lasts';
      return [{ ...finding('FilesUnchecked', { node: address }, what, next), blocksStop: true }];
    }
    // A container that was repaired or rebuilt since is no longer corrupt, or is gone.
    for (const one of this.#lacking) {
      if (!one.isCorrupt || !one.isReplica) this.#lacking.delete(one);
    }
    const containers = this.#lacking.size;
    if (containers === 0) return [];
    const what = `${address} has lost files of ${counted(containers, 'container')}`;
    const next = 'Find out what removed them. They are copied back if another node has them';
    const fields = { node: address, containers };
    return [{ ...finding('FilesLost', fields, what, next), blocksStop: true }];
  }

  #startIfDue({ minPauseMs, pauseRatio }: typeof WHEN_ASKED): void {
    const { clock } = this.#environment.runtime;
    const last = this.#last;
    const dueMs = last && last.endMs + Math.max(minPauseMs, pauseRatio * last.durationMs);
    if (this.#running !== undefined || (dueMs !== undefined && clock.nowMs() < dueMs)) return;
    const pass = this.#run().finally(() => {
      this.#running = undefined;
    });
    this.#environment.tasks.add('check the files of the blocks', pass);
    this.#running = Promise.allSettled([pass]);
  }

  async #run(): Promise<void> {
    const { clock } = this.#environment.runtime;
    const startMs = clock.nowMs();
    const { disks, byDisk } = this.#containers;
    const sample = disks.working.flatMap(({ id }) => [
      ...this.#rotation.next(byDisk.get(id), SAMPLE_CONTAINERS),
    ]);
    // Other findings tell of what an earlier pass has found.
    if (!this.#isCheckingAll) this.#lacking.clear();
    await onEachDrive(this.#environment.runtime, sample, (own) => this.#check(own));
    const isAllDue = this.#last === undefined || this.#lacking.size > 0;
    this.#last = { endMs: clock.nowMs(), durationMs: clock.nowMs() - startMs };
    if (!isAllDue || this.#isCheckingAll) return;
    this.#environment.tasks.add('check the files of the blocks', this.#checkAll(new Set(sample)));
  }

  /** That takes minutes on a large node, so nothing waits for it. */
  async #checkAll(sampled: ReadonlySet<Container>): Promise<void> {
    const { disks, byDisk } = this.#containers;
    const ofDrive = (own: readonly { id: string }[]): Container[] =>
      ([] as Container[]).concat(...own.map(({ id }) => [...byDisk.get(id)]));
    const working = disks.working.map((disk) => ({ id: disk.id, disk }));
    this.#isCheckingAll = true;
    await onEachDrive(this.#environment.runtime, working, (own) =>
      this.#check(ofDrive(own), sampled),
    ).finally(() => {
      this.#isCheckingAll = false;
    });
  }

  /** Without `sampled` they are the sample, which `status` waits for. It gives way to no client. */
  #check(containers: readonly Container[], sampled?: ReadonlySet<Container>): Promise<void> {
    const { scheduler, signal } = this.#environment;
    const task = scheduler.task('inventory');
    let blocksLeft = sampled === undefined ? SAMPLE_BLOCKS : 0;
    return task.each(containers, async (container) => {
      const { blockCount } = container.row;
      if (!container.isReplica || container.isCorrupt || blockCount === 0) return;
      if (sampled?.has(container)) return;
      if (sampled !== undefined) await task.step('routine', signal);
      if (blockCount <= blocksLeft) blocksLeft -= blockCount;
      else if (await this.#isListed(container)) return;
      await this.#examine(container);
    });
  }

  async #isListed({ row: { fileSum }, directory }: Container): Promise<boolean> {
    if (fileSum === undefined) return false;
    try {
      const entries = await this.#environment.fs.list(directory);
      return fileSumOf(entries.map(({ name }) => name)) === fileSum;
    } catch (error) {
      // The look at each file meets it again, and marks the container.
      if (codeOf(error) === undefined) throw error;
      return false;
    }
  }

  async #examine(container: Container): Promise<void> {
    const { row } = container;
    const sizes = new Map<string, number>();
    for await (const page of container.rowPages()) {
      for (const [localId, stored] of page) {
        this.#environment.signal.throwIfAborted();
        if (stored === TOMBSTONE) continue;
        if (!container.isReplica || container.isCorrupt) return;
        const block = extentOf(localId, stored);
        if (block.record === undefined && block.length === 0) continue;
        const [path, offset] = placeOf(container, block);
        const size = sizes.get(path) ?? (await this.#sizeOf(path));
        sizes.set(path, size);
        if (size >= offset + storedBytesOf(block)) continue;
        await this.#readEnd(container, fromBlockRow(localId, stored));
      }
    }
    this.#examined.add(container);
    const fileSum = fileSumOf([...sizes.keys()].map((path) => basename(path)));
    const isUnchanged = container.isReplica && container.row === row;
    if (isUnchanged && fileSum !== row.fileSum) container.recordFiles({ fileSum });
  }

  /**
   * For a block whose file is too short. A deletion or a compaction may explain the size, so the
   * end of the block is read, which marks the container if it fails.
   */
  async #readEnd(container: Container, block: Block): Promise<void> {
    // An open descriptor would hide that its file is gone.
    this.#environment.files.forgetDirectory(container.directory);
    const end = storedSlicesOf(block, block.length - 1);
    const failure = await verifyBlock(this.#environment, container, block, end);
    if (failure?.reason === 'Corrupt') this.#lacking.add(container);
  }

  /** Zero for a file that is missing, or that its disk cannot describe. */
  async #sizeOf(path: string): Promise<number> {
    try {
      return (await this.#environment.fs.stat(path)).sizeBytes;
    } catch (error) {
      if (codeOf(error) === undefined) throw error;
      return 0;
    }
  }
}
