/**
 * After a restart, a block of an open container may be in its pipeline's log alone, so that every
 * replica denies it. A leader has applied that log, and so has a replica that is no longer open.
 */
import { sleep } from '../../common/time.js';
import { type Cluster, containerStatus } from './fsck-container.js';

const ELECTION_WAIT_MS = 30_000;
const POLL_MS = 200;

/** Waits for the logs of several containers, within one time limit from its first use. */
export class OpenLogs {
  readonly #cluster: Cluster;
  readonly #signal: AbortSignal | undefined;
  #deadlineMs: number | undefined;

  constructor(cluster: Cluster, signal: AbortSignal | undefined) {
    this.#cluster = cluster;
    this.#signal = signal;
  }

  /** Resolves to false if the container's pipeline still has no leader at the time limit. */
  async untilApplied(containerId: number): Promise<boolean> {
    const { runtime } = this.#cluster;
    while (!(await this.#isApplied(containerId))) {
      this.#deadlineMs ??= runtime.clock.nowMs() + ELECTION_WAIT_MS;
      if (runtime.clock.nowMs() >= this.#deadlineMs) return false;
      await sleep(runtime, POLL_MS, this.#signal);
    }
    return true;
  }

  async #isApplied(containerId: number): Promise<boolean> {
    const status = await containerStatus(this.#cluster, containerId);
    const { state, pipelineId, replicas = [] } = status ?? {};
    const isOpen = state === 'open' || replicas.some((one) => one.isAlive && one.state === 'open');
    if (!isOpen) return true;
    const { pipelines } = await this.#cluster.scm.call('getStatus', {}, { signal: this.#signal });
    const pipeline = pipelines.find(({ id }) => id === pipelineId);
    // Open shards have no log.
    return pipeline === undefined ? replicas.length === 0 : pipeline.leaderId !== undefined;
  }
}
