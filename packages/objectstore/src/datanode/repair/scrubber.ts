/** Reads and verifies every block: each container once per interval, and all of them on demand. */

import { Throttle } from '../../common/tasks.js';
import { pacer } from '../../common/time.js';
import type { Chunk } from '../../model/checksums.js';
import type { ScrubStatus } from '../../rpc/api/node-api.js';
import type { Environment } from '../environment.js';
import { storedSlicesOf, verifyBlock } from '../storage/block-reader.js';
import type { Container } from '../storage/container.js';
import type { ContainerSet } from '../storage/container-set.js';
import { type Block, SCRUB, type ScrubRow } from '../storage/rows.js';

export class Scrubber {
  readonly #environment: Environment;
  readonly #containers: ContainerSet;
  readonly #throttle: Throttle;
  /** For a pass on demand, and for containers that must be verified at once. */
  readonly #urgentThrottle: Throttle;
  /** Of the pass on demand that runs in this process. */
  #running: AbortController | undefined;
  #isHurried = false;

  constructor(environment: Environment, containers: ContainerSet) {
    const { runtime, settings } = environment;
    this.#environment = environment;
    this.#containers = containers;
    this.#throttle = new Throttle(runtime, settings.scrubBytesPerSecond);
    this.#urgentThrottle = new Throttle(runtime, settings.syncBytesPerSecond);
  }

  get status(): ScrubStatus {
    const { pass, last } = this.#row;
    let verifiedSinceMs = this.#environment.runtime.clock.wallTimeMs();
    const bytes = { doneBytes: 0, totalBytes: 0 };
    for (const { id, isReplica, row } of this.#containers.values()) {
      if (!isReplica) continue;
      verifiedSinceMs = Math.min(verifiedSinceMs, row.scrubbedAtMs);
      if (pass === undefined || id > pass.lastId) continue;
      bytes.totalBytes += row.usedBytes;
      if (id <= pass.doneId) bytes.doneBytes += row.usedBytes;
    }
    return {
      ...(verifiedSinceMs > 0 && { verifiedSinceMs: Math.round(verifiedSinceMs) }),
      ...(pass && { running: { startedMs: pass.startedMs, ...bytes } }),
      ...(last && { last }),
    };
  }

  /** Begins a pass over all containers, unless one is in progress. It outlasts a restart. */
  async request(): Promise<void> {
    const { runtime, index } = this.#environment;
    if (this.#row.pass === undefined) {
      const lastId = [...this.#containers.keys()].reduce((a, b) => Math.max(a, b), 0);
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
    const done = this.#pass(running.signal).finally(() => {
      if (this.#running === running) this.#running = undefined;
    });
    this.#environment.tasks.add('scrub on demand', done);
  }

  /** Verifies the containers that are due. */
  async patrol(): Promise<void> {
    const { runtime, settings } = this.#environment;
    const { byVerification } = this.#containers;
    // A time far ahead comes from a clock that was wrong.
    const isDue = (atMs: number): boolean =>
      Math.abs(runtime.clock.wallTimeMs() - atMs) >= settings.scrubIntervalMs;
    const times = byVerification.keys().filter((key) => key !== 'unverified');
    const pause = pacer(runtime);
    for (const key of ['unverified' as const, ...times.filter(isDue).sort((a, b) => a - b)]) {
      for (const container of byVerification.get(key)) {
        await this.#scrub(container, key === 'unverified' ? this.#urgentThrottle : this.#throttle);
        // The containers of a failed disk are passed over without any I/O.
        if (!container.isReplica) await pause();
      }
    }
  }

  /** Verifies the replicas that have never been, without waiting for the next patrol. */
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
    return (await this.#scrub(container, this.#urgentThrottle)) === true;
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
      for (const container of due) {
        if (container.integrity === 'unverified') await this.verify(container);
      }
    }
  }

  async #pass(cancelled: AbortSignal): Promise<void> {
    let { pass } = this.#row;
    if (pass === undefined) return;
    const { doneId, lastId } = pass;
    const all = [...this.#containers.values()].filter(({ id }) => id > doneId && id <= lastId);
    for (const container of all.sort((a, b) => a.id - b.id)) {
      const isIntact = await this.#scrub(container, this.#urgentThrottle, cancelled);
      if (cancelled.aborted) return;
      pass = {
        ...pass,
        doneId: container.id,
        corrupt: pass.corrupt + Number(isIntact === false),
        absent: pass.absent + Number(container.isAbsent),
      };
      this.#save({ pass });
    }
    const { startedMs, corrupt, absent } = pass;
    const endedMs = Math.round(this.#environment.runtime.clock.wallTimeMs());
    this.#save({ pass: undefined, last: { startedMs, endedMs, corrupt, absent } });
  }

  /** Resolves to whether it is intact, and to undefined if it was not read to its end. */
  async #scrub(container: Container, throttle: Throttle, cancelled?: AbortSignal) {
    const { files } = this.#environment;
    if (!container.isReplica) return undefined;
    if (container.isCorrupt) return false;
    // An open descriptor would hide that its file is gone.
    files.forgetDirectory(container.directory);
    const isIntact = await this.#verify(container, throttle, cancelled);
    if (isIntact !== undefined && container.isReplica) {
      container.markVerified();
    }
    return isIntact;
  }

  async #verify(container: Container, throttle: Throttle, cancelled?: AbortSignal) {
    const environment = this.#environment;
    async function* throttled(block: Block): AsyncGenerator<Chunk, void> {
      for (const slice of storedSlicesOf(block)) {
        await throttle.take(slice.length, environment.signal);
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
