/**
 * Checks that the file of every block exists and is long enough. The scrubber takes a week to read
 * all bytes, and the work of a careless `rm` must be known before the next node is wiped.
 */

import { codeOf } from '../../common/files.js';
import { sleep } from '../../common/time.js';
import { finding, type NodeFinding } from '../../model/findings.js';
import { counted } from '../../model/text.js';
import type { Environment } from '../environment.js';
import { placeOf, storedSlicesOf, verifyBlock } from '../storage/block-reader.js';
import type { Container } from '../storage/container.js';
import type { ContainerSet } from '../storage/container-set.js';
import { storedBytesOf } from '../storage/rows.js';

/** The pause after a pass is `pauseRatio` times its duration, and at least `minPauseMs`. */
const WHEN_ASKED = { minPauseMs: 3000, pauseRatio: 20 };
const WHEN_IDLE = { minPauseMs: 3_600_000, pauseRatio: 200 };
/** How long `status` waits for a pass. */
const WAIT_MS = 1500;

interface Pass {
  readonly endMs: number;
  readonly durationMs: number;
  /** The containers that it found to lack files. */
  readonly lacking: readonly number[];
}

export class Inventory {
  readonly #environment: Environment;
  readonly #containers: ContainerSet;
  #last: Pass | undefined;
  #running: Promise<unknown> | undefined;

  constructor(environment: Environment, containers: ContainerSet) {
    this.#environment = environment;
    this.#containers = containers;
  }

  /** Starts the first pass, or one that is due although nobody has asked. */
  patrol(): void {
    this.#startIfDue(WHEN_IDLE);
  }

  /** Resolves when the first pass has ended. */
  async untilChecked(): Promise<void> {
    if (this.#last === undefined) await this.#running;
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
    const containers = this.#last.lacking.filter(
      (id) => this.#containers.get(id)?.isCorrupt,
    ).length;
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
    const lacking: number[] = [];
    for (const container of [...this.#containers.values()]) {
      if (!container.isReplica || container.isCorrupt) continue;
      if (!(await this.#isComplete(container))) lacking.push(container.id);
    }
    const endMs = clock.nowMs();
    this.#last = { endMs, durationMs: endMs - startMs, lacking };
  }

  async #isComplete(container: Container): Promise<boolean> {
    const environment = this.#environment;
    const packSizes = new Map<string, number>();
    for await (const block of container.blocks()) {
      if (!container.isReplica) return true;
      const [path, offset] = placeOf(container, block);
      const size = packSizes.get(path) ?? (await this.#sizeOf(path));
      if (block.record !== undefined) packSizes.set(path, size);
      if (size >= offset + storedBytesOf(block)) continue;
      // A deletion or a compaction may explain the size, so the end of the block is read, which
      // marks the container if it fails. An open descriptor would hide that its file is gone.
      environment.files.forgetDirectory(container.directory);
      const end = storedSlicesOf(block, block.length - 1);
      const failure = await verifyBlock(environment, container, block, end);
      if (failure?.reason === 'Corrupt') return false;
    }
    return true;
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
