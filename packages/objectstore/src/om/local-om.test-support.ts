/** An OM without Raft or a network, on a fake SCM. */

import { MetricRegistries, nodeRuntime } from 'kontiki';
import { Scheduler } from '../common/scheduler.js';
import { localService } from '../db/local-service.test-support.js';
import type { BlockId, Exclusions, Pipeline } from '../model/blocks.js';
import { StoreError } from '../model/errors.js';
import type { ScmClient } from '../rpc/api/scm-api.js';
import { omDefinition } from './definition.js';
import { LifecycleSweep } from './leader/lifecycle-sweep.js';
import {
  collectGarbage,
  expireAllocations,
  type Maintenance,
  purgeBlocks,
} from './leader/maintenance.js';
import { continueRestores, runSnapshotSchedules } from './leader/snapshot-work.js';
import { sweepTrash } from './leader/trash-sweep.js';
import { OM_METRICS, observeOm } from './metrics.js';
import { type OmSettings, omSettings } from './settings.js';

const uuid = (n: number): string => `00000000-0000-4000-8000-${String(n).padStart(12, '0')}`;

/** Its one member has the same id, and an address that nothing connects to. */
export function fakePipeline(n: number): Pipeline {
  return { id: uuid(n), members: [{ id: uuid(n), address: `node-${n}.invalid:9854` }] };
}

/** Serves the three calls that the OM makes. */
export class FakeScm {
  containers = [1, 2, 3, 4].map((containerId) => ({
    containerId,
    pipeline: fakePipeline(Math.ceil(containerId / 2)),
  }));
  readonly deleted: BlockId[] = [];
  readonly calls: string[] = [];
  /** While it is set, every call fails with it. */
  failure: StoreError | undefined;
  nextId = 1;

  readonly call = (async (method: string, args: unknown) => {
    this.calls.push(method);
    if (this.failure !== undefined) throw this.failure;
    if (method === 'reserveBlockIds') {
      const firstLocalId = this.nextId;
      this.nextId += (args as { count: number }).count;
      return { firstLocalId };
    }
    if (method === 'deleteBlocks') {
      this.deleted.push(...(args as { blocks: BlockId[] }).blocks);
      return {};
    }
    if (method !== 'writableContainers') throw new StoreError('NotSupported', method);
    const { containerIds, pipelineIds } = (args as { exclude?: Exclusions }).exclude ?? {};
    const containers = this.containers.filter(
      ({ containerId, pipeline }) =>
        !containerIds?.includes(containerId) && !pipelineIds?.includes(pipeline.id),
    );
    if (containers.length === 0) throw new StoreError('Unavailable', 'no writable container');
    return { containers };
  }) as ScmClient['call'];
}

export type LocalOm = Awaited<ReturnType<typeof localOm>>;

/** The result is an `OmClient`. Background work happens only in `maintain`. */
export async function localOm(
  options: {
    readonly settings?: Partial<OmSettings>;
    readonly now?: () => number;
    readonly level?: () => number;
    /** Only the commands see this doubt, and the sweeps do not. */
    readonly isTimeInDoubt?: () => boolean;
  } = {},
) {
  const scm = new FakeScm();
  const settings = omSettings(options.settings);
  let offsetMs = 0;
  const now = (): number => (options.now ?? Date.now)() + offsetMs;
  const { isTimeInDoubt = () => false } = options;
  const service = await localService(
    omDefinition({ scm, settings, isTimeInDoubt }),
    now,
    options.level,
  );
  const work: Maintenance = {
    read: (body) => service.database.read(body),
    om: service,
    scm,
    settings,
    counters: observeOm(new MetricRegistries().acquireSet(OM_METRICS, 'local'), () => undefined),
    signal: new AbortController().signal,
    now,
    doubt: () => undefined,
  };
  const lifecycle = new LifecycleSweep(work, new Scheduler(nodeRuntime()).task('lifecycle'));
  return {
    ...service,
    work,
    scm,
    settings,
    now,
    /** Moves the OM's clock forward. */
    advance(ms: number): void {
      offsetMs += ms;
    },
    /** Does all the background work that is due. */
    async maintain(): Promise<void> {
      await lifecycle.run();
      await sweepTrash(work);
      await runSnapshotSchedules(work);
      await continueRestores(work);
      await expireAllocations(work);
      await collectGarbage(work);
      await purgeBlocks(work);
    },
  };
}
