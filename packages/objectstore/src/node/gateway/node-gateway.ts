/** The S3 gateway of a node: on the main thread, and on more threads when that is busy. */
import { LOG_LEVELS, type MetricRegistries, type TlsOptions } from 'kontiki';
import { unlessAborted } from 'kontiki/internal';
import type { TransferQueue } from '../../client/data/data-access.js';
import { transferSettingsOf } from '../../client/settings.js';
import { messageOf } from '../../model/errors.js';
import { withTicketKeys } from '../../s3/http/ticket-keys.js';
import { type S3GatewayOptions, type S3Tls, s3SettingsOf } from '../../s3/index.js';
import type { Resources } from '../resources.js';
import { datanodeSettingsOf, type RoleEnvironment } from '../roles.js';
import { lookUpFor } from './lookup-host.js';
import { startGateway } from './start-gateway.js';
import { ThreadPool, type ThreadPoolOptions } from './thread-pool.js';

export interface GatewayEnvironment extends RoleEnvironment {
  readonly metrics: MetricRegistries;
  readonly resources: Resources;
}

export interface NodeGateway {
  readonly port: number;
  /** The transfer queue of the main thread's gateway, which the console shares. */
  readonly queue: TransferQueue;
  /** New connections get this certificate. If it is unusable, this throws and the old one stays. */
  updateTls(tls: S3Tls): void;
  /** For the connections of its threads to other nodes. */
  updateClusterTls(tls: TlsOptions): void;
}

type Health = NonNullable<S3GatewayOptions['health']>;

export async function startNodeGateway(
  environment: GatewayEnvironment,
  health: Health,
): Promise<NodeGateway> {
  const { options, client, directory, platform, metrics, logger, resources, signal } = environment;
  const tls = options.s3?.tls && withTicketKeys(options.s3.tls, environment.runtime);
  const pool = poolOf(environment, health, tls, () => gateway.port);
  const s3 = { ...options.s3, tls };
  const gateway = await startGateway(s3, {
    client,
    logger,
    metrics,
    health,
    spool: directory.mirror.scratch,
    platform: platform.s3,
    team: pool?.team,
    audit: environment.audit?.record,
  });
  const close = async (): Promise<void> => {
    await Promise.all([pool?.close(), gateway.close()]);
  };
  resources.add('S3 gateway', { close });
  if (pool !== undefined) await unlessAborted(pool.start(gateway.member), signal);
  return {
    port: gateway.port,
    queue: gateway.queue,
    updateTls(renewed) {
      const https = withTicketKeys(renewed, environment.runtime);
      gateway.updateTls(https);
      pool?.updateTls({ https });
    },
    updateClusterTls: (cluster) => pool?.updateTls({ cluster }),
  };
}

function poolOf(
  environment: GatewayEnvironment,
  health: Health,
  https: S3Tls | undefined,
  port: () => number,
): ThreadPool | undefined {
  const { options, directory, runtime, logger, local } = environment;
  const settings = s3SettingsOf(options.s3?.settings);
  if (settings.threads === 0 && settings.minThreads === 0) return undefined;
  const platform = environment.platform.threads?.();
  if (platform === undefined) {
    const why = 'this version of Node cannot bring a connection to another thread here';
    logger.log('warn', `s3.threads has no effect, because ${why}. Use Node 26.6 or newer`);
    return undefined;
  }
  const { fileThreads } = environment.platform.fileSystem;
  fileThreads?.allowGatewayThreads(Math.max(settings.threads, settings.minThreads));
  return new ThreadPool({
    platform,
    runtime,
    logger,
    settings,
    certificates: { cluster: options.tls, https },
    datanode: local.datanode,
    setup: () => setupOf(environment, port()),
    conditions: () => ({
      driveDepth: fileThreads?.depth(),
      mostReads: fileThreads?.mostThreadReads,
      spoolDirectory: directory.mirror.scratch.directory,
      spoolFolderId: directory.mirror.scratch.folderId,
      moves: directory.record?.moves,
      promptDisks: local.datanode()?.promptDisks ?? [],
    }),
    handlers: {
      async control({ attached: argsText, ...request }) {
        const parsed = argsText && { args: JSON.parse(argsText), isParsed: true, argsText };
        return { result: await local.dispatch(Object.assign(request, parsed)) };
      },
      lookUp: (lookup) => lookUpFor(local, lookup),
      checkReady: () => health.checkReady?.(),
      isSafeToStop: async () => ({ isSafe: (await health.isSafeToStop?.()) === true }),
      audit: (entry) => environment.audit?.add(entry),
      accessLog({ line }) {
        try {
          options.s3?.accessLog?.(line);
        } catch (error) {
          logger.log('warn', `s3: the access log has failed: ${messageOf(error)}`, { error });
        }
      },
    },
  });
}

function setupOf(
  { options, record, cluster, client, logger, local }: RoleEnvironment,
  port: number,
): ReturnType<ThreadPoolOptions['setup']> {
  const { accessLog, tls: _tls, ...s3 } = options.s3 ?? {};
  return {
    node: { id: record.id, address: record.address },
    hasDatanode: record.roles.includes('datanode'),
    omStamps: record.roles.includes('om') ? local.omStamps.memory : undefined,
    cluster: { ...cluster, om: client.om.members, scm: client.scm.members },
    s3: { ...s3, port },
    hasAccessLog: accessLog !== undefined,
    hasAuditLog: options.audit !== undefined,
    transfer: transferSettingsOf(options.transfer),
    raft: { datanode: options.datanode, properties: options.properties },
    diskTimeoutMs: datanodeSettingsOf(options).diskTimeoutMs,
    packBytes: datanodeSettingsOf(options).packBytes,
    logLevels: LOG_LEVELS.filter((level) => logger.isEnabled(level)),
  };
}
