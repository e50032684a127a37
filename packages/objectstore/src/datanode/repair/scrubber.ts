/**
 * Reads and verifies every block: in a round once per interval, and on demand (spec: O-141). The
 * row of each container has the time of its last verification, so a restart loses no position.
 */

import type { Budget, Task } from '../../common/scheduler.js';
import { Throttle } from '../../common/tasks.js';
import { pacer } from '../../common/time.js';
import type { Chunk } from '../../model/checksums.js';
import { type Finding, finding } from '../../model/findings.js';
import { durationText } from '../../model/text.js';
import type { ScrubStatus } from '../../rpc/api/node-api.js';
import type { Environment } from '../environment.js';
import { storedSlicesOf, verifyBlock } from '../storage/block-reader.js';
import { onEachDrive } from '../storage/by-drive.js';
import type { Container } from '../storage/container.js';
import type { ContainerSet } from '../storage/container-set.js';
import { type Block, SCRUB, type ScrubRow } from '../storage/rows.js';
import { ScrubSchedule } from './scrub-schedule.js';

/** A pass on demand stores its position after so many containers for each disk. */
const BATCH_PER_DISK = 4;

const bytesOf = ({ isReplica, row }: Container): number => (isReplica ? row.usedBytes : 0);

export class Scrubber {
  readonly #environment: Environment;
  readonly #containers: ContainerSet;
  readonly #schedule: ScrubSchedule;
  readonly #task: Task;
  readonly #limit: Throttle;
  readonly #onDemand: Budget;
  /** For containers that must be verified at once. */
  readonly #urgent: Budget;
  /** Of the pass on demand that runs in this process. */
  #running: AbortController | undefined;
  #bytes = { doneBytes: 0, totalBytes: 0 };
  #isHurried = false;

  constructor(environment: Environment, containers: ContainerSet) {
    const { runtime, settings, scheduler } = environment;
    const limitOfCopies = new Throttle(runtime, settings.syncBytesPerSecond);
    this.#environment = environment;
    this.#containers = containers;
    this.#schedule = new ScrubSchedule(environment, containers.byVerification);
    this.#task = scheduler.task('scrub');
    this.#limit = new Throttle(runtime, settings.scrubBytesPerSecond);
    this.#onDemand = this.#task.budget('routine', limitOfCopies);
    this.#urgent = this.#task.budget('repair', limitOfCopies);
  }

  get status(): ScrubStatus {
    const { pass, last } = this.#row;
    const isKnown = this.#containers.unverified().length === 0;
    return {
      ...(isKnown && { verifiedSinceMs: Math.round(this.#schedule.oldestMs) }),
      ...(pass && { running: { startedMs: pass.startedMs, ...this.#bytes } }),
      ...(last && { last }),
    };
  }

  findings(node: string): Finding[] {
    const ageMs = this.#schedule.lateAgeMs;
    if (ageMs === undefined) return [];
    const what = `${node} has blocks that no scrub has verified for ${durationText(ageMs)}`;
    const next =
      'Wait while its scrub catches up. If this stays, raise `datanode.scrubBytesPerSecond` if ' +
      'you have set it, give the drives idle time, or raise `datanode.scrubIntervalMs`';
    return [finding('ScrubLate', { node }, what, next)];
  }

  /** Begins a pass over all containers, unless one is in progress. It outlasts a restart. */
  async request(): Promise<void> {
    const { runtime, index } = this.#environment;
    if (this.#row.pass === undefined) {
      let lastId = 0;
      for (const id of this.#containers.keys()) lastId = Math.max(lastId, id);
      const startedMs = Math.round(runtime.clock.wallTimeMs());
      this.#save({ pass: { startedMs, doneId: 0, lastId, corrupt: 0, absent: 0 } });
    }
    await index.flush();
    this.resume();
  }

  async cancel(): Promise<void> {
    this.#running?.abort();
    this.#running = undefined;
    this.#save({ pass: undefined });
    await this.#environment.index.flush();
  }

  /** Goes on with a pass that a restart or an error has interrupted. */
  resume(): void {
    if (this.#running !== undefined || this.#row.pass === undefined) return;
    const running = new AbortController();
    this.#running = running;
    const done = this.#pass(running.signal)
      .catch((error) => {
        if (error !== running.signal.reason) throw error;
      })
      .finally(() => {
        if (this.#running === running) this.#running = undefined;
      });
    this.#environment.tasks.add('scrub on demand', done);
  }

  /** Verifies the containers that are due. */
  async patrol(): Promise<void> {
    const schedule = this.#schedule;
    const task = this.#task;
    const { runtime } = this.#environment;
    const pause = pacer(runtime);
    await onEachDrive(runtime, await schedule.round(), async (own) => {
      let bytes = 0;
      for (const container of own) {
        bytes += bytesOf(container);
        await pause();
      }
      const rate = new Throttle(runtime, schedule.rateFor(bytes));
      const budget = task.budget('routine', rate, this.#limit);
      // A rebuild or a scrub on demand may have verified it meanwhile.
      return task.each(own, async (one) => schedule.wants(one) && this.#scrub(one, budget));
    });
  }

  /** Verifies the replicas that have never been, ahead of other work. */
  hurry(): void {
    if (this.#isHurried) return;
    this.#isHurried = true;
    const done = this.#verifyNew().finally(() => {
      this.#isHurried = false;
    });
    this.#environment.tasks.add('verify new replicas', done);
  }

  /** Reads a container now, and resolves to whether it is intact. */
  async verify(container: Container): Promise<boolean> {
    return (await this.#scrub(container, this.#urgent)) === true;
  }

  get #row(): ScrubRow {
    return this.#environment.index.get(SCRUB, '') ?? {};
  }

  #save(change: ScrubRow): void {
    const row = { ...this.#row, ...change };
    this.#environment.index.write((tx) => tx.put(SCRUB, '', row));
  }

  async #verifyNew(): Promise<void> {
    const containers = this.#containers;
    // A write-off may bring back further ones during a round.
    for (let due = containers.unverified(); due.length > 0; due = containers.unverified()) {
      await onEachDrive(this.#environment.runtime, due, (own) =>
        this.#task.each(own, async (one) => one.integrity === 'unverified' && this.verify(one)),
      );
    }
  }

  async #restOf(doneId: number, lastId: number) {
    const pause = pacer(this.#environment.runtime);
    const rest = { left: [] as Container[], doneBytes: 0, totalBytes: 0 };
    let isSorted = true;
    for (const container of this.#containers.values()) {
      const { id } = container;
      if (id > lastId) continue;
      isSorted &&= id > (rest.left.at(-1)?.id ?? 0);
      rest.totalBytes += bytesOf(container);
      if (id > doneId) rest.left.push(container);
      else rest.doneBytes += bytesOf(container);
      const paused = pause();
      if (paused !== undefined) await paused;
    }
    if (!isSorted) rest.left.sort((a, b) => a.id - b.id);
    return rest;
  }

  async #pass(cancelled: AbortSignal): Promise<void> {
    const { pass } = this.#row;
    if (pass === undefined) return;
    const { startedMs, doneId, lastId } = pass;
    let { corrupt, absent } = pass;
    const { left, ...bytes } = await this.#restOf(doneId, lastId);
    const { totalBytes } = bytes;
    const size = BATCH_PER_DISK * Math.max(1, this.#containers.disks.working.length);
    this.#bytes = bytes;
    await this.#task.run(left.length, async (advance) => {
      for (let at = 0; at < left.length; at += size) {
        const batch = left.slice(at, at + size);
        await onEachDrive(this.#environment.runtime, batch, async (own) => {
          for (const container of own) {
            if ((await this.#scrub(container, this.#onDemand, cancelled)) === false) corrupt++;
            if (container.isAbsent) absent++;
            bytes.doneBytes = Math.min(totalBytes, bytes.doneBytes + bytesOf(container));
            advance();
          }
        });
        cancelled.throwIfAborted();
        this.#save({ pass: { ...pass, doneId: batch.at(-1)?.id ?? doneId, corrupt, absent } });
      }
    });
    cancelled.throwIfAborted();
    const endedMs = Math.round(this.#environment.runtime.clock.wallTimeMs());
    this.#save({ pass: undefined, last: { startedMs, endedMs, corrupt, absent } });
  }

  /** Resolves to whether it is intact, and to undefined if it was not read to its end. */
  async #scrub(container: Container, budget: Budget, cancelled?: AbortSignal) {
    const { files } = this.#environment;
    if (!container.isReplica) return undefined;
    if (container.isCorrupt) return false;
    // An open descriptor would hide that its file is gone.
    files.forgetDirectory(container.directory);
    const isIntact = await this.#verify(container, budget, cancelled);
    if (isIntact !== undefined && container.isReplica) {
      container.markVerified();
    }
    return isIntact;
  }

  async #verify(container: Container, budget: Budget, cancelled?: AbortSignal) {
    const environment = this.#environment;
    async function* throttled(block: Block): AsyncGenerator<Chunk, void> {
      for (const slice of storedSlicesOf(block)) {
        await budget.take(slice.length, environment.signal);
        yield slice;
        environment.metrics.scrubbed.increment(slice.length);
      }
    }
    for await (const block of container.blocks()) {
      if (cancelled?.aborted === true) return undefined;
      const failure = await verifyBlock(environment, container, block, throttled(block));
      if (!container.isReplica) return undefined;
      // A corrupt container is marked by now, and its rebuild verifies the rest.
      if (failure?.reason === 'Corrupt') return false;
    }
    return true;
  }
}
