import type { Logger, Runtime } from 'kontiki';
import { unlessAborted } from 'kontiki/internal';
import type { ClusterClient } from '../../client/cluster-client.js';
import { countLostBlocks } from '../../client/fsck/fsck.js';
import { loopSize } from '../../common/loop-size.js';
import type { Task } from '../../common/scheduler.js';
import { sleep } from '../../common/time.js';
import { isStoreError, messageOf } from '../../model/errors.js';
import { type Finding, finding } from '../../model/findings.js';
import { counted } from '../../model/text.js';

export interface AuditorDependencies {
  readonly client: Pick<ClusterClient, 'om' | 'scm' | 'blocks' | 'runtime'>;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly task: Task;
  /** Whether this node's member leads the SCM. */
  isLeader(): boolean;
}

const POLL_MS = 250;
const RECOUNT_MS = 10_000;
/** The pause before a recount is at least so many times the duration of a count. */
const PAUSE_RATIO = 10;
/** Each costs a seek in a large store. */
const CONTAINERS_PER_STEP = loopSize(100, 4);

/**
 * Compares the OM's blocks with the datanodes' wherever the SCM has doubts
 * (`scm/review/audits.ts`), on the node that leads the SCM. The first time that it leads, it also
 * checks that the SCM knows every container that a key uses, since only a restart can have made the
 * SCM an old copy of itself.
 */
export class Auditor {
  readonly #deps: AuditorDependencies;
  readonly #closer = new AbortController();
  readonly #running: Promise<unknown>;
  #unknownCount = 0;
  #countAtMs = Number.NEGATIVE_INFINITY;
  /** How far the count of unknown containers has come. */
  #counting = { after: 0, count: 0 };

  constructor(dependencies: AuditorDependencies) {
    this.#deps = dependencies;
    this.#running = Promise.all([
      this.#run(() => this.#audit()),
      this.#run(
        () => this.#count(),
        () => this.#countAtMs === Number.POSITIVE_INFINITY,
      ),
    ]);
  }

  get findings(): Finding[] {
    const count = this.#unknownCount;
    if (count === 0 || !this.#deps.isLeader()) return [];
    const what = `Keys use ${counted(count, 'container')} that the SCM does not know`;
    const next =
      'The SCM is older than the OM: start it from its current directories. Otherwise run ' +
      '`kontiki-objectstore fsck --repair`, which makes them known to it';
    return [finding('KeysUseUnknownContainers', { containers: count }, what, next)];
  }

  async close(): Promise<void> {
    this.#closer.abort();
    await this.#running;
  }

  async #run(round: () => Promise<void>, isDone = () => false): Promise<void> {
    const { runtime, logger, isLeader } = this.#deps;
    const { signal } = this.#closer;
    while (!signal.aborted && !isDone()) {
      try {
        if (isLeader()) await unlessAborted(round(), signal);
      } catch (cause) {
        // The audit stays pending, which `status` shows.
        const level = signal.aborted || isStoreError(cause) ? 'debug' : 'error';
        logger.log(level, `an audit failed, and will be repeated: ${messageOf(cause)}`);
      }
      // It rejects only when the signal aborts.
      await sleep(runtime, POLL_MS, signal).catch(() => undefined);
    }
  }

  async #audit(): Promise<void> {
    const { client } = this.#deps;
    const { signal } = this.#closer;
    const { audits } = await client.scm.call('takeAudits', {}, { signal });
    for (const { containerId, auditId, isMissing } of audits) {
      // Of a missing container it matters only whether any block is lost.
      const lostBlocks = isMissing
        ? Number(await this.#isUsed(containerId))
        : await countLostBlocks(client, containerId, signal);
      await client.scm.call('finishAudit', { containerId, auditId, lostBlocks }, { signal });
    }
  }

  async #count(): Promise<void> {
    const { task, runtime } = this.#deps;
    const startMs = runtime.clock.nowMs();
    if (startMs < this.#countAtMs) return;
    await task.run(1, async () => {
      while (await this.#countMoreUnknown()) await task.step('routine', this.#closer.signal);
    });
    const nowMs = runtime.clock.nowMs();
    const pauseMs = Math.max(RECOUNT_MS, PAUSE_RATIO * (nowMs - startMs));
    this.#countAtMs = this.#unknownCount === 0 ? Number.POSITIVE_INFINITY : nowMs + pauseMs;
  }

  /** A member of 0.1.0 cannot tell. */
  async #isUsed(containerId: number): Promise<boolean> {
    const args = { after: containerId - 1, limit: 1 };
    try {
      const call = { signal: this.#closer.signal };
      const { items } = await this.#deps.client.om.call('listUsedContainers', args, call);
      return items[0] === containerId;
    } catch (cause) {
      if (isStoreError(cause, 'NotSupported')) return true;
      throw cause;
    }
  }

  /** False at the end. */
  async #countMoreUnknown(): Promise<boolean> {
    const { om, scm } = this.#deps.client;
    const call = { signal: this.#closer.signal };
    let { after, count } = this.#counting;
    const used = await om.call('listUsedContainers', { after, limit: CONTAINERS_PER_STEP }, call);
    const unknown = await scm.call('findUnknown', { containerIds: used.items }, call);
    // Its last key may have been deleted since it was listed.
    for (const id of unknown.containerIds) if (await this.#isUsed(id)) count++;
    after = used.items.at(-1) ?? after;
    this.#counting = used.isTruncated ? { after, count } : { after: 0, count: 0 };
    if (!used.isTruncated) this.#unknownCount = count;
    return used.isTruncated;
  }
}
