/** The object manager: the namespace, and which blocks belong to which key. */

import { unknownMethod } from '../db/executor.js';
import { ReplicatedService, type ServiceContext } from '../db/replicated-service.js';
import type { Audit } from '../model/audit.js';
import { isStoreError } from '../model/errors.js';
import type { MasterKey } from '../model/master-keys.js';
import type { KeyRef, OmClock, OmCommands, OmQueries, ReadOptions } from '../rpc/api/om-api.js';
import type { ScmClient } from '../rpc/api/scm-api.js';
import type { ControlRequest } from '../rpc/control/control-protocol.js';
import type { ResultOf } from '../rpc/control/service.js';
import { measureBlock } from '../rpc/datanode/block-lengths.js';
import { Locations } from '../rpc/datanode/locations.js';
import type { ServiceRole } from '../rpc/role.js';
import { admitCommand, type Refusals } from './admission.js';
import { omDefinition } from './definition.js';
import { FileSettler } from './file-settler.js';
import { type BlockAccess, readWithBlocks } from './inline-moves.js';
import type { ClusterTime } from './leader/cluster-time.js';
import type { PostJson } from './leader/event-delivery.js';
import { OmLeader } from './leader/om-leader.js';
import { LockedOutSearch } from './locked-out.js';
import { statisticsOf } from './methods/accounting.js';
import { parseEventPage } from './methods/events.js';
import { type InternalCommands, internalCommands } from './methods/internal.js';
import { OM_METRICS, observeOm } from './metrics.js';
import { type OmSettings, omSettings } from './settings.js';
import type { ProviderIo } from './sign-in/provider-io.js';
import { SIGN_IN_METHODS } from './sign-in/sign-in-calls.js';
import { type SiteCommands, siteCommands } from './site/commands.js';
import type { SiteService } from './site/host.js';
import { Keyring, storeKeysOf } from './state/keyring.js';

export { type OmDefinitionOptions, omDefinition } from './definition.js';
export { OM_METRICS } from './metrics.js';
export { recountReferences } from './recount.js';
export { recountUsage } from './recount-usage.js';
export { keyNameIn, prepareRestoredOm } from './restored.js';
export { DEFAULT_OM_SETTINGS, type OmSettings } from './settings.js';
export type { PostJson, ProviderIo };

export interface OmContext extends ServiceContext {
  readonly scm: ScmClient;
  readonly settings?: Partial<OmSettings> | undefined;
  readonly masterKeys?: readonly MasterKey[] | undefined;
  /** The store begins to use the master key only when something is to be encrypted. */
  readonly isMasterKeyOnDemand?: boolean | undefined;
  /** The operator has given up the store's master key, so another may take its place. */
  readonly isMasterKeyLost?: boolean | undefined;
  /** Without it, the events of webhooks wait. */
  readonly postJson?: PostJson | undefined;
  readonly providerIo?: ProviderIo | undefined;
  /** Is told what lifecycle rules and the trash delete. */
  readonly audit?: Audit | undefined;
  /** Reaches the datanodes. Without it, this member takes no inline bytes and recovers no lease. */
  readonly access?: BlockAccess | undefined;
  /** Without it, this member keeps no copy at another site. */
  readonly site?: SiteService | undefined;
  /** Why this member confirms no such command of a client now. */
  refusalOfWrites?(isUpload: boolean): Error | undefined;
}

/** The calls for which background work makes way, although they may move no block. */
const OF_CLIENTS = /^(lookup|listDirectory|listVersions|(get|list|delete)Keys?)$/;

type OmService = ReplicatedService<OmCommands & InternalCommands & SiteCommands, OmQueries>;

/**
 * Starts this node's member of the OM. It serves `OmApi`, `OmClock`, `OmKeys`, `OmDelivery`,
 * `OmSignIn`, `OmSite` and `GroupApi`.
 */
export async function startOm(context: OmContext): Promise<ServiceRole> {
  const { scm, runtime, node } = context;
  const settings = omSettings(context.settings);
  const keyring = new Keyring(context.masterKeys ?? [], runtime.random);
  let leader: OmLeader | undefined;
  const isTimeInDoubt = (): boolean => leader?.time.doubt() !== undefined;
  const refusals: Refusals = {
    ofWrites: (isUpload) => context.refusalOfWrites?.(isUpload),
    ofNewUploads: () => leader?.refusalOfUploads(),
  };
  const admitInline = (): string =>
    refusals.ofNewUploads() ? 'full' : (leader?.inline?.admit() ?? 'no-pipeline');
  const service: OmService = new ReplicatedService(
    omDefinition({ scm, runtime, settings, keyring, isTimeInDoubt, admitInline }),
    context,
    (leadership) => {
      // A stop waits for the leader's tasks, so they must not wait for an SCM without a majority.
      const files = fileSettlerOf(context, service, leadership.signal);
      leader = new OmLeader({ context, service, leadership, settings, keyring, counters, files });
      return leader.run();
    },
  );
  const files = fileSettlerOf(context, service);
  const counters = observeOm(service.raft.metrics.acquireSet(OM_METRICS, node.id), () =>
    statisticsIfOpen(service),
  );

  let served = 0;
  context.scheduler?.watchClients('om', () => served);
  const lockedOut = new LockedOutSearch({
    database: () => service.database,
    keyring,
    clock: runtime.clock,
    logger: context.logger,
  });

  async function handleWithoutLog(request: ControlRequest): Promise<unknown> {
    if (request.method === 'describeMasterKeys') {
      return { ...masterKeysOf(context, service, keyring), lockedOut: lockedOut.describe() };
    }
    if (request.method === 'probeSite' && context.site) return context.site.probe(request.args);
    if (leader === undefined || leader.hasEnded) throw service.notLeader();
    return await askLeader(leader, request, keyring, settings);
  }

  try {
    await service.start();
  } catch (error) {
    await service.close();
    throw error;
  }
  return {
    raft: service.raft,
    get findings() {
      return leader?.findings;
    },
    handle(request) {
      if (WITHOUT_LOG.has(request.method)) return handleWithoutLog(request);
      if (request.method !== 'probeMember') counters.requests.increment();
      if (OF_CLIENTS.test(request.method)) served++;
      if (KEY_READS.has(request.method)) return readKeys(request, service, context.access, files);
      if (!service.isCommand(request.method)) return service.handle(request);
      const run = () => runCommand(request, service, files, leader?.hasEnded === false);
      return admitCommand(request, refusals, run);
    },
    updateTls: (tls) => service.raft.updateTls({ default: tls }),
    close: () => service.close(),
  };
}

function runCommand(
  request: ControlRequest,
  service: OmService,
  files: ReturnType<typeof fileSettlerOf>,
  isLeader: boolean,
): Promise<unknown> {
  const { method } = request;
  if (method === 'recoverLease') return recoverLease(request, service, files);
  if (method === 'createSnapshot' && isLeader) return createSnapshot(request, service, files);
  const isInternal = Object.hasOwn(internalCommands, method) || Object.hasOwn(siteCommands, method);
  if (isInternal) throw unknownMethod('om', method);
  return service.handle(request);
}

function masterKeysOf(context: OmContext, service: OmService, keyring: Keyring) {
  return {
    ids: keyring.ids,
    isOnDemand: context.isMasterKeyOnDemand,
    masterKeyId: storeKeysOf(service.database).at(-1)?.masterKeyId,
    neededIds: keyring.neededIds(service.database),
  };
}

async function askLeader(
  leader: OmLeader,
  request: ControlRequest,
  keyring: Keyring,
  settings: OmSettings,
): Promise<unknown> {
  const { method, args } = request;
  const { time, keys, events, signIns, site } = leader;
  if (site && SITE_METHODS.includes(method)) return await site.handle(request);
  if (method === 'prepareEncryption') {
    await keys.prepare();
    return { keyNames: keyring.names };
  }
  if (method === 'acceptClock') time.accept();
  if (method === 'acceptClock' || method === 'getTime') return describeTime(time, settings);
  if (events && method === 'listWaitingEvents') return await events.list(parseEventPage(args));
  if (signIns && SIGN_IN_METHODS.includes(method)) return await signIns.handle(request);
  throw unknownMethod('om', method);
}

function statisticsIfOpen(service: OmService) {
  try {
    return statisticsOf(service.database);
  } catch (error) {
    if (isStoreError(error)) return undefined;
    throw error;
  }
}

function fileSettlerOf(
  context: OmContext,
  service: OmService,
  signal?: AbortSignal,
): FileSettler | undefined {
  const { access, runtime } = context;
  if (access === undefined) return undefined;
  const lengths = { locations: new Locations(context), blocks: access.blocks, runtime, signal };
  return new FileSettler({
    om: service,
    read: (body) => service.database.read(body),
    measure: (block, isFinal) => measureBlock(lengths, block, isFinal),
  });
}

async function recoverLease(request: ControlRequest, service: OmService, files?: FileSettler) {
  const result = (await service.handle(request)) as ResultOf<OmCommands, 'recoverLease'>;
  const { key } = request.args as KeyRef;
  if (result.openId !== undefined) await files?.recover(result.openId, key);
  return result;
}

async function createSnapshot(request: ControlRequest, service: OmService, files?: FileSettler) {
  // The command itself refuses arguments that are malformed.
  const { volume, bucket } = (request.args ?? {}) as Record<string, unknown>;
  if (typeof volume === 'string' && typeof bucket === 'string') {
    await files?.settleBucket({ volume, bucket });
  }
  return await service.handle(request);
}

function readKeys(
  request: ControlRequest,
  service: OmService,
  access?: BlockAccess,
  files?: FileSettler,
): Promise<unknown> {
  const read = () =>
    access !== undefined && needsBlocks(request)
      ? readWithBlocks(access, () => service.handle(request))
      : service.handle(request);
  if (files === undefined || request.method === 'listDirectory') return read();
  return files.read(read, (request.args ?? {}) as ReadOptions);
}

const SITE_METHODS = ['describeSite', 'runSiteJob'];
const WITHOUT_LOG = new Set([
  'probeSite',
  ...SITE_METHODS,
  'getTime',
  'acceptClock',
  'describeMasterKeys',
  'prepareEncryption',
  'listWaitingEvents',
  ...SIGN_IN_METHODS,
]);

const KEY_READS = new Set(['getKey', 'lookup', 'listDirectory']);

/** Whether the caller reads keys, and does not know of inline bytes. */
function needsBlocks({ args }: ControlRequest): boolean {
  const { withBlocks, knownLevel } = (args ?? {}) as ReadOptions;
  return withBlocks === true && !knownLevel;
}

function describeTime(time: ClusterTime, settings: OmSettings): ResultOf<OmClock, 'getTime'> {
  const doubt = time.doubt();
  const timeMs = Math.floor(time.nowMs());
  const toleranceMs = settings.clockToleranceMs;
  return { timeMs, toleranceMs, isShared: time.isShared, ...(doubt && { doubt }) };
}

export { TRUSTED_TIME } from './state/tables.js';
