/** The object manager: the namespace, and which blocks belong to which key. */
import { unknownMethod } from '../db/executor.js';
import { ReplicatedService, type ServiceContext } from '../db/replicated-service.js';
import { isStoreError } from '../model/errors.js';
import type { OmCommands, OmQueries } from '../rpc/om-api.js';
import type { ServiceRole } from '../rpc/role.js';
import type { ScmClient } from '../rpc/scm-api.js';
import { omDefinition } from './definition.js';
import { sweepLifecycle } from './leader/lifecycle-sweep.js';
import {
  collectGarbage,
  expireAllocations,
  type Maintenance,
  purgeBlocks,
  repeat,
} from './leader/maintenance.js';
import { statisticsOf } from './methods/accounting.js';
import { type InternalCommands, internalCommands } from './methods/internal.js';
import { OM_METRICS, observeOm } from './metrics.js';
import { type OmSettings, omSettings } from './settings.js';

export { type OmDefinitionOptions, omDefinition } from './definition.js';
export { OM_METRICS } from './metrics.js';
export { DEFAULT_OM_SETTINGS, type OmSettings } from './settings.js';

export interface OmContext extends ServiceContext {
  readonly scm: ScmClient;
  readonly settings?: Partial<OmSettings> | undefined;
}

/** Starts this node's member of the OM. It serves `OmApi` and `GroupApi`. */
export async function startOm(context: OmContext): Promise<ServiceRole> {
  const { scm, runtime, node } = context;
  const settings = omSettings(context.settings);
  const service = new ReplicatedService<OmCommands & InternalCommands, OmQueries>(
    omDefinition({ scm, runtime, settings }),
    context,
    ({ signal }) => lead(signal),
  );
  const counters = observeOm(service.raft.metrics.acquireSet(OM_METRICS, node.id), () => {
    try {
      return statisticsOf(service.database);
    } catch (error) {
      if (isStoreError(error)) return undefined;
      throw error;
    }
  });

  async function lead(signal: AbortSignal): Promise<void> {
    const work: Maintenance = {
      read: (body) => service.database.read(body),
      om: service,
      scm,
      settings,
      counters,
      signal,
      now: () => Math.floor(runtime.clock.wallTimeMs()),
    };
    const { maintenanceIntervalMs: intervalMs, lifecycleIntervalMs, dayMs } = settings;
    await Promise.all([
      repeat(work, context, intervalMs, expireAllocations),
      repeat(work, context, intervalMs, collectGarbage),
      repeat(work, context, intervalMs, purgeBlocks),
      repeat(work, context, Math.min(lifecycleIntervalMs, dayMs / 2), sweepLifecycle),
    ]);
  }

  try {
    await service.start();
  } catch (error) {
    await service.close();
    throw error;
  }
  return {
    raft: service.raft,
    handle(request) {
      counters.requests.increment();
      return Object.hasOwn(internalCommands, request.method)
        ? Promise.reject(unknownMethod('om', request.method))
        : service.handle(request);
    },
    updateTls: (tls) => service.raft.updateTls({ default: tls }),
    close: () => service.close(),
  };
}
