import { type Logger, withPrefix } from 'kontiki';
import { join, resolve } from 'kontiki/internal';
import { checkDeclarations } from '../client/access/declarations.js';
import type { ClusterClient } from '../client/cluster-client.js';
import { withDefaults } from '../common/options.js';
import type { Scheduler } from '../common/scheduler.js';
import {
  type DatanodeSettings,
  DEFAULT_DATANODE_SETTINGS,
  startDatanode,
} from '../datanode/index.js';
import { RebuildingRole } from '../db/rebuilding-role.js';
import type { ServiceContext } from '../db/replicated-service.js';
import type { RowStamps } from '../db/row-stamps.js';
import { DAY_MS } from '../model/lifecycle.js';
import { parseMasterKeys } from '../model/master-keys.js';
import { DEFAULT_OM_SETTINGS, startOm } from '../om/index.js';
import { omSettings } from '../om/settings.js';
import type { SiteService } from '../om/site/host.js';
import type { ClusterDescription } from '../rpc/api/node-api.js';
import type { Connections } from '../rpc/control/connections.js';
import type { ControlHandler } from '../rpc/control/control-protocol.js';
import { createDirectory } from '../rpc/file-system.js';
import type { DatanodeRole, ServiceRole } from '../rpc/role.js';
import type { StoreRuntime } from '../rpc/transport.js';
import { checkS3Options, s3SettingsOf } from '../s3/index.js';
import { DEFAULT_SCM_SETTINGS, startScm } from '../scm/index.js';
import { resolveSettings as scmSettings } from '../scm/settings.js';
import { siteService } from '../site/index.js';
import type { AuditLog } from './audit/audit-log.js';
import { masterKeysOf } from './config/master-keys.js';
import type { NodeOptions } from './config/options.js';
import { type RaftRoleName, raftPropertiesFor } from './config/raft-properties.js';
import { shortOfSpace } from './metadata/limits.js';
import type { Platform } from './platform.js';
import type { NodeDirectory } from './startup/node-file.js';
import type { NodeRecord } from './startup/node-record.js';

/** What the roles of one node are started from. */
export interface RoleEnvironment {
  readonly options: NodeOptions;
  readonly directory: NodeDirectory;
  readonly record: NodeRecord;
  readonly cluster: ClusterDescription;
  readonly bindHost: string;
  readonly connections: Connections;
  readonly client: ClusterClient;
  /** The node itself, for its gateway threads. */
  readonly local: {
    readonly dispatch: ControlHandler;
    readonly omStamps: RowStamps;
    datanode(): DatanodeRole | undefined;
  };
  readonly platform: Platform;
  readonly runtime: StoreRuntime;
  readonly logger: Logger;
  readonly scheduler: Scheduler;
  /** Undefined if the audit log is off. */
  readonly audit?: Pick<AuditLog, 'record' | 'add'> | undefined;
  readonly signal: AbortSignal;
  refusalOfWrites(isUpload: boolean): Error | undefined;
  isCutOff(): boolean;
  /** Serves the calls of a role whose start has not finished. */
  serveEarly(role: 'om' | 'scm', handle: ControlHandler): void;
  onFailure(error: Error): void;
}

/** Throws for a setting that a role would refuse, before anything is started or stored. */
export function checkRoleOptions(options: NodeOptions): void {
  parseMasterKeys(options.masterKeys ?? []);
  checkS3Options(options.s3);
  s3SettingsOf(options.s3?.settings);
  checkDeclarations(options.declarations ?? {});
  omSettings(withDefaults('om', DEFAULT_OM_SETTINGS, options.om?.settings));
  withDefaults('scm', DEFAULT_SCM_SETTINGS, options.scm?.settings);
  scmSettings(options.scm?.settings);
  datanodeSettingsOf(options);
  for (const role of ['om', 'scm', 'datanode'] as const) raftPropertiesFor(role, options);
}

export const datanodeSettingsOf = (options: NodeOptions): DatanodeSettings =>
  withDefaults('datanode', DEFAULT_DATANODE_SETTINGS, options.datanode?.settings);

export async function startScmRole(environment: RoleEnvironment): Promise<ServiceRole> {
  const settings = scmSettings(environment.options.scm?.settings);
  return await startService('scm', environment, (context) => startScm({ ...context, settings }));
}

export async function startOmRole(environment: RoleEnvironment): Promise<ServiceRole> {
  const { options, client } = environment;
  const own = environment.cluster.expiresUploads && { abandonedUploadMs: DAY_MS };
  const settings = withDefaults('om', { ...DEFAULT_OM_SETTINGS, ...own }, options.om?.settings);
  const { postJson, providerIo } = environment.platform;
  const { mirror, path } = environment.directory;
  const keys = await masterKeysOf(mirror.fileSystem, path, options);
  return await startService('om', environment, (context) =>
    startOm({
      ...context,
      ...keys,
      stamps: environment.local.omStamps,
      isMasterKeyLost: options.masterKeyLost,
      scm: client.scm,
      access: client,
      site: siteServiceOf(environment),
      settings,
      postJson,
      providerIo,
      audit: environment.audit?.record,
      refusalOfWrites: environment.refusalOfWrites,
      shortOfSpace: () => shortOfSpace(mirror),
    }),
  );
}

/** A member that hangs fails the probe of a target after this long. */
const PROBE_TIMEOUT_MS = 30_000;

function siteServiceOf(environment: RoleEnvironment): SiteService | undefined {
  const { options, platform, directory, client, connections, runtime, signal } = environment;
  const { openTarget } = platform;
  if (openTarget === undefined) return undefined;
  const call = { clusterId: client.clusterId, service: 'om', requestId: '-' } as const;
  return siteService({
    runtime,
    signal,
    logger: withPrefix(environment.logger, 'site'),
    data: client.data,
    task: environment.scheduler.task('site'),
    openTarget,
    ownFolders: [directory.path, ...(options.disks ?? [])].map((path) => resolve(path)),
    async probeMember({ address }, access, file) {
      const request = { ...call, method: 'probeSite', args: { access, file } };
      await connections.send(address, request, PROBE_TIMEOUT_MS, signal);
    },
  });
}

export async function startDatanodeRole(environment: RoleEnvironment): Promise<DatanodeRole> {
  const { options, client, directory } = environment;
  const { portThreads, ...rest } = datanodeSettingsOf(options);
  const disks = (options.disks ?? []).map((disk) => resolve(disk));
  const defaultDisk = options.disks?.length === 0 ? undefined : join(directory.path, 'blocks');
  const isFounder = environment.cluster.founders.some(({ id }) => id === environment.record.id);
  const raisesReplicas = !isFounder && options.replicas === undefined;
  const context = await contextOf('datanode', environment);
  const formerClusterIds = environment.cluster.formerIds;
  const { mirror } = directory;
  return await startDatanode({
    ...context,
    disks,
    defaultDisk,
    diskFileSystem: environment.platform.fileSystem,
    drives: mirror.places.drives,
    checksumPlatform: environment.platform.checksums,
    hasMetadata: (disk) => mirror.copies.members.includes(mirror.places.ofDisk(disk)),
    raisesReplicas,
    formerClusterIds,
    diskOwnerId: environment.record.diskOwnerId,
    registersLater: true,
    zone: options.zone,
    isCutOff: environment.isCutOff,
    scm: client.scm,
    // Threads follow the load if `portThreads` is not set, which differs from a value of 0.
    settings:
      options.datanode?.settings?.portThreads === undefined ? rest : { ...rest, portThreads },
  });
}

async function startService(
  name: 'om' | 'scm',
  environment: RoleEnvironment,
  start: (context: ServiceContext) => Promise<ServiceRole>,
): Promise<ServiceRole> {
  return await RebuildingRole.start({
    name,
    start,
    signal: environment.signal,
    context: await contextOf(name, environment),
    serveEarly: (handle) => environment.serveEarly(name, handle),
  });
}

async function contextOf(
  role: RaftRoleName,
  environment: RoleEnvironment,
): Promise<ServiceContext> {
  const { options, record, cluster, bindHost, connections, runtime, onFailure } = environment;
  const directory = join(environment.directory.path, role);
  const { fileSystem, engine: databaseEngine } = environment.directory.mirror;
  await createDirectory(fileSystem, directory);
  const founders = cluster.founders
    .filter(({ roles }) => roles.includes(role))
    .map(({ id, address }) => ({ id, address: id === record.id ? record.address : address }));
  return {
    node: { id: record.id, address: record.address },
    clusterId: cluster.id,
    directory,
    bindHost,
    tls: options.tls,
    raft: raftPropertiesFor(role, options),
    founders: !record.hasRejoined && founders.some(({ id }) => id === record.id) ? founders : [],
    connections,
    runtime,
    fileSystem,
    databaseEngine,
    scheduler: environment.scheduler,
    logger: withPrefix(environment.logger, role),
    onFailure,
  };
}
