/**
 * Checks that the file of every block exists and is long enough. The scrubber takes a week to read
 * all bytes, and the work of a careless `rm` must be known before the next node is wiped.
 */

import { sleep } from '../../common/time.js';
import { isStoreError } from '../../model/errors.js';
import { finding, type NodeFinding } from '../../model/findings.js';
import { counted } from '../../model/text.js';
import { codeOf, type Environment } from '../environment.js';
import type { Tasks } from '../limits.js';
import { readSlice, slicesOf } from '../storage/block-reader.js';
import type { Container } from '../storage/container.js';
import type { ContainerSet } from '../storage/container-set.js';
import { RECORD_HEADER_BYTES } from '../storage/pack-records.js';
import type { Block } from '../storage/rows.js';

/** The pause after a pass is `pauseRatio` times its duration, and at least `minPauseMs`. */
const WHEN_ASKED = { minPauseMs: 3000, pauseRatio: 20 };
const WHEN_IDLE = { minPauseMs: 3_600_000, pauseRatio: 200 };
/** How long `status` waits for a pass. */
const WAIT_MS = 1500;

interface Pass {
  readonly endMs: number;
  readonly durationMs: number;
  /** The containers that it found to lack files. */
  readonly lacking: number;
}

export class Inventory {
  readonly #environment: Environment;
  readonly #containers: ContainerSet;
  readonly #tasks: Tasks;
  #last: Pass | undefined;
  #running: Promise<unknown> | undefined;

  constructor(environment: Environment, containers: ContainerSet, tasks: Tasks) {
    this.#environment = environment;
    this.#containers = containers;
    this.#tasks = tasks;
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
    if (this.#last.lacking === 0) return [];
    const what = `${address} has lost files of ${counted(this.#last.lacking, 'container')}`;
    const next = 'Find out what removed them. They are copied back if another node has them';
    const fields = { node: address, containers: this.#last.lacking };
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
    this.#tasks.add('check the files of the blocks', pass);
    this.#running = Promise.allSettled([pass]);
  }

  async #run(): Promise<void> {
    const { clock } = this.#environment.runtime;
    const startMs = clock.nowMs();
    let lacking = 0;
    for (const container of [...this.#containers.values()]) {
      if (!container.isReplica || container.isCorrupt) continue;
      if (!(await this.#isComplete(container))) lacking++;
    }
    const endMs = clock.nowMs();
    this.#last = { endMs, durationMs: endMs - startMs, lacking };
  }

  async #isComplete(container: Container): Promise<boolean> {
    const packSizes = new Map<number, number>();
    for await (const page of container.blocks()) {
      for (const block of page) {
        this.#environment.signal.throwIfAborted();
        if (!container.isReplica) return true;
        const [pack, offset = 0] = block.record ?? [];
        const path =
          pack === undefined ? container.blockPath(block.localId) : container.packs.pathOf(pack);
        const size = packSizes.get(pack ?? -1) ?? (await this.#sizeOf(path));
        if (pack !== undefined) packSizes.set(pack, size);
        const end = block.length + (pack === undefined ? 0 : offset + RECORD_HEADER_BYTES);
        if (size < end && !(await this.#isReadable(container, block))) return false;
      }
    }
    return true;
  }

  /** A deletion or a compaction may explain the size. A failed read marks the container. */
  async #isReadable(container: Container, block: Block): Promise<boolean> {
    const last = [...slicesOf(block, Math.max(0, block.length - 1))].at(-1);
    // An open descriptor would hide that its file is gone.
    this.#environment.files.forgetDirectory(container.directory);
    try {
      if (last !== undefined) await readSlice(this.#environment, container, block, last);
      return true;
    } catch (error) {
      if (!isStoreError(error, 'Corrupt', 'NoSuchBlock')) throw error;
      return error.reason === 'NoSuchBlock';
    }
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
