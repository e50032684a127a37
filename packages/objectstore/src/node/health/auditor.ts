import type { Logger, Runtime } from 'kontiki';
import { unlessAborted } from 'kontiki/internal';
import type { ClusterClient } from '../../client/cluster-client.js';
import { countLostBlocks } from '../../client/fsck/fsck.js';
import { loopSize } from '../../common/loop-size.js';
import { sleep } from '../../common/time.js';
import { isStoreError, messageOf } from '../../model/errors.js';
import { type Finding, finding } from '../../model/findings.js';
import { counted } from '../../model/text.js';

export interface AuditorDependencies {
  readonly client: Pick<ClusterClient, 'om' | 'scm' | 'blocks' | 'runtime'>;
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** Whether this node's member leads the SCM. */
  isLeader(): boolean;
}

const POLL_MS = 250;
const RECOUNT_MS = 10_000;
/** Each costs a seek in a large store, and audits wait meanwhile. */
const CONTAINERS_PER_POLL = loopSize(100, 4);

/**
 * Compares the OM's blocks with the datanodes' wherever the SCM has doubts
 * (`scm/review/audits.ts`), on the node that leads the SCM. The first time that it leads, it also
 * checks that the SCM knows every container that a key uses, since only a restart can have made the
 * SCM an old copy of itself.
 */
export class Auditor {
  readonly #deps: AuditorDependencies;
  readonly #closer = new AbortController();
  readonly #running: Promise<void>;
  #unknown: { readonly count: number; readonly atMs: number } | undefined;
  /** How far the count of unknown containers has come. */
  #counting = { after: 0, count: 0 };

  constructor(dependencies: AuditorDependencies) {
    this.#deps = dependencies;
    this.#running = this.#run();
  }

  get findings(): Finding[] {
    const count = this.#unknown?.count ?? 0;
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

  async #run(): Promise<void> {
    const { runtime, logger, isLeader } = this.#deps;
    const { signal } = this.#closer;
    while (!signal.aborted) {
      try {
        if (isLeader()) await unlessAborted(this.#audit(), signal);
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
    const { client, runtime } = this.#deps;
    const { signal } = this.#closer;
    const { audits } = await client.scm.call('takeAudits', {}, { signal });
    for (const { containerId, auditId, isMissing } of audits) {
      // Of a missing container it matters only whether any block is lost.
      const lostBlocks = isMissing
        ? Number(await this.#isUsed(containerId))
        : await countLostBlocks(client, containerId, signal);
      await client.scm.call('finishAudit', { containerId, auditId, lostBlocks }, { signal });
    }
    const known = this.#unknown;
    if (
      known === undefined ||
      (known.count > 0 && runtime.clock.nowMs() - known.atMs > RECOUNT_MS)
    ) {
      await this.#countMoreUnknown();
    }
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

  async #countMoreUnknown(): Promise<void> {
    const { om, scm } = this.#deps.client;
    const call = { signal: this.#closer.signal };
    let { after, count } = this.#counting;
    const used = await om.call('listUsedContainers', { after, limit: CONTAINERS_PER_POLL }, call);
    const unknown = await scm.call('findUnknown', { containerIds: used.items }, call);
    // Its last key may have been deleted since it was listed.
    for (const id of unknown.containerIds) if (await this.#isUsed(id)) count++;
    after = used.items.at(-1) ?? after;
    this.#counting = used.isTruncated ? { after, count } : { after: 0, count: 0 };
    if (!used.isTruncated) this.#unknown = { count, atMs: this.#deps.runtime.clock.nowMs() };
  }
}
