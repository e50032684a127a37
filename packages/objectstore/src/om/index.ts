/** The object manager: the namespace, and which blocks belong to which key. */
import { unknownMethod } from '../db/executor.js';
import type { Leadership } from '../db/group-leader.js';
import { ReplicatedService, type ServiceContext } from '../db/replicated-service.js';
import { isStoreError } from '../model/errors.js';
import { describeDoubt } from '../rpc/clock-doubt.js';
import type { ClockDoubt, OmClock, OmCommands, OmQueries } from '../rpc/om-api.js';
import type { ServiceRole } from '../rpc/role.js';
import type { ScmClient } from '../rpc/scm-api.js';
import type { ResultOf } from '../rpc/service.js';
import { omDefinition } from './definition.js';
import { ClusterTime } from './leader/cluster-time.js';
import { sweepLifecycle } from './leader/lifecycle-sweep.js';
import {
  collectGarbage,
  expireAllocations,
  type Maintenance,
  noteTime,
  purgeBlocks,
  repeat,
} from './leader/maintenance.js';
import { statisticsOf } from './methods/accounting.js';
import { type InternalCommands, internalCommands } from './methods/internal.js';
import { OM_METRICS, observeOm } from './metrics.js';
import { type OmSettings, omSettings } from './settings.js';
import { TRUSTED_TIME } from './state/tables.js';

export { type OmDefinitionOptions, omDefinition } from './definition.js';
export { OM_METRICS } from './metrics.js';
export { prepareRestoredOm } from './restored.js';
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
    (leadership) => lead(leadership),
  );
  const counters = observeOm(service.raft.metrics.acquireSet(OM_METRICS, node.id), () => {
    try {
      return statisticsOf(service.database);
    } catch (error) {
      if (isStoreError(error)) return undefined;
      throw error;
    }
  });

  let leader: { readonly time: ClusterTime; readonly signal: AbortSignal } | undefined;

  async function lead(leadership: Leadership): Promise<void> {
    const { signal } = leadership;
    const time = new ClusterTime({
      clock: runtime.clock,
      settings,
      storedMs: service.database.get(TRUSTED_TIME, ''),
      witnesses: () => leadership.witnesses,
    });
    leadership.timeMs = () => time.nowMs();
    leader = { time, signal };
    const work: Maintenance = {
      read: (body) => service.database.read(body),
      om: service,
      scm,
      settings,
      counters,
      signal,
      now: () => Math.floor(time.nowMs()),
      doubt: () => time.doubt(),
    };
    await maintain(work, context, leadership);
  }

  async function tellTime(method: string): Promise<ResultOf<OmClock, 'getTime'>> {
    if (leader === undefined || leader.signal.aborted) throw service.notLeader();
    if (method === 'acceptClock') leader.time.accept();
    return describeTime(leader.time, settings);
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
      if (request.method === 'getTime' || request.method === 'acceptClock') {
        return tellTime(request.method);
      }
      if (request.method !== 'probeMember') counters.requests.increment();
      return Object.hasOwn(internalCommands, request.method)
        ? Promise.reject(unknownMethod('om', request.method))
        : service.handle(request);
    },
    updateTls: (tls) => service.raft.updateTls({ default: tls }),
    close: () => service.close(),
  };
}

/** Does the leader's background work until its leadership ends. */
async function maintain(work: Maintenance, context: OmContext, leadership: Leadership) {
  const { maintenanceIntervalMs: intervalMs, lifecycleIntervalMs, dayMs } = work.settings;
  let lastKind: ClockDoubt['kind'] | undefined;
  async function watchClock(): Promise<void> {
    const doubt = work.doubt();
    if (doubt !== undefined && doubt.kind !== lastKind) {
      const { what, next } = describeDoubt(doubt);
      context.logger.log('warn', `${what}. ${next}`);
    }
    lastKind = doubt?.kind;
    if (leadership.level >= 2) await noteTime(work);
  }
  await Promise.all([
    repeat(work, context, intervalMs, watchClock),
    repeat(work, context, intervalMs, expireAllocations),
    repeat(work, context, intervalMs, collectGarbage),
    repeat(work, context, intervalMs, purgeBlocks),
    repeat(work, context, Math.min(lifecycleIntervalMs, dayMs / 2), sweepLifecycle),
  ]);
}

function describeTime(time: ClusterTime, settings: OmSettings): ResultOf<OmClock, 'getTime'> {
  const doubt = time.doubt();
  const [timeMs, toleranceMs] = [Math.floor(time.nowMs()), settings.clockToleranceMs];
  return { timeMs, toleranceMs, isShared: time.isShared, ...(doubt && { doubt }) };
}
