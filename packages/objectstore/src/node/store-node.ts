import { setMaxListeners } from 'node:events';
import {
  MetricRegistries,
  type MetricRegistry,
  NULL_LOGGER,
  type RaftServer,
  type TlsOptions,
} from 'kontiki';
import type { ClusterClient } from '../client/cluster-client.js';
import { DEFAULT_USER, ObjectStore } from '../client/object-store.js';
import { transferSettingsOf } from '../client/settings.js';
import { logEvent } from '../common/log-events.js';
import { messageOf, StoreError } from '../model/errors.js';
import type { RoleName } from '../rpc/api/node-api.js';
import { checkDisksHoldPolicy } from './config/first-policy.js';
import { checkListeners } from './config/listeners.js';
import { checkNodeOptions, type HttpsOptions, type NodeOptions } from './config/options.js';
import { resolveAddresses } from './config/own-address.js';
import { applyOzoneProperties } from './config/ozone-properties.js';
import { startFrontEnds, startWebConsole } from './front-ends/front-ends.js';
import { checkOzoneOptions, type OzoneAddress } from './front-ends/ozone.js';
import { NodeLog } from './health/node-log.js';
import { namesOf } from './health/node-names.js';
import { NodeCore } from './node-core.js';
import { machinePlatform, type Platform } from './platform.js';
import { followingMoves } from './recovery/moves.js';
import { keepLaterBackups } from './recovery/own-backups.js';
import { isForDamage, repairDatabases, type SelfRepairContext } from './recovery/self-repair.js';
import { Resources } from './resources.js';
import { checkRoleOptions, datanodeSettingsOf } from './roles.js';
import type { Founding } from './startup/bootstrap.js';
import { foundsAlone } from './startup/first-record.js';
import { recordFor, withStoreAdvice } from './startup/identity.js';
import { MustRejoin } from './startup/membership.js';
import { untilMounted } from './startup/mounts.js';
import type { NodeDirectory } from './startup/node-file.js';
import { stateOf } from './startup/node-record.js';
import { checkFrontEndPorts } from './startup/preflight.js';
import { openForStart } from './startup/rejoin.js';
import { type FirstKey, setUpContent, untilWritable } from './startup/set-up.js';

/** A running node. */
export interface StoreNode extends AsyncDisposable {
  /** Identifies the node, and stays the same over restarts and changes of its address. */
  readonly id: string;
  /** `HOST:PORT` of its first cluster port, for `ObjectStore.connect` and the option `join`. */
  readonly address: string;
  /** Identifies the cluster, and is the same on all its nodes. */
  readonly clusterId: string;
  /** The roles with which it has started, also if the options named none. */
  readonly roles: readonly RoleName[];
  /** The URL of the S3 gateway, with the role `s3`. */
  readonly s3Endpoint: string | undefined;
  /** With the option `ozone`. */
  readonly ozone: OzoneAddress | undefined;
  /** The base URL of `/metrics`, `/livez` and `/readyz`, with the option `monitoring`. */
  readonly monitoringUrl: string | undefined;
  /** With the option `console`. */
  readonly consoleUrl: string | undefined;
  /** The preset access key, or else the oldest of an administrator. */
  readonly accessKey: FirstKey | undefined;
  /** A client that runs in this node, and is closed with it. */
  readonly client: ObjectStore;
  /** The Raft server of each role, for inspection. */
  readonly raftServers: Readonly<Partial<Record<'om' | 'scm' | 'datanode', RaftServer>>>;
  /** Resolves when the node has stopped: to the error, if it stopped by itself. */
  readonly stopped: Promise<Error | undefined>;
  /** Renews the certificates of the cluster's ports, or of HTTPS. Open connections stay. */
  updateTls(tls: {
    /** For mutual TLS on the cluster's ports. */
    readonly cluster?: TlsOptions | undefined;
    /** For the S3 gateway and the console. */
    readonly https?: HttpsOptions | undefined;
  }): void;
  /** Finishes the requests in flight, hands over leaderships, and stops. */
  close(): Promise<void>;
}

const READY_TIMEOUT_MS = 2000;

/**
 * Starts a node, and resolves when the store can be written to. In a cluster that takes a majority
 * of the nodes, and all `peers` at the first start. It also waits for drives that it cannot do
 * without, until `signal` aborts.
 */
export async function startNode(given: NodeOptions): Promise<StoreNode> {
  checkNodeOptions(given);
  await untilMounted(given);
  return await startNodeOn(machinePlatform({ logger: given.logger }), given);
}

interface Embedding {
  readonly founding?: Founding | undefined;
  /** The id of the node that this process has run on these drives before. */
  readonly formerId?: string | undefined;
  /** Copies of its directory may run beside it, as separate stores. */
  readonly mayBeCopy?: boolean;
  /** Is called once the store has what the options declare, and before users are served. */
  readonly prepareStore?: ((om: ClusterClient['om']) => Promise<void>) | undefined;
  /** Is called once the directory is known to be a node's, and before the roles start. */
  readonly prepareDirectory?: ((directory: NodeDirectory) => Promise<void>) | undefined;
}

/** `startNode` on the given clock, network and disks. */
export async function startNodeOn(
  platform: Platform,
  given: NodeOptions,
  embedding: Embedding = {},
): Promise<StoreNode> {
  checkNodeOptions(given);
  const logger = given.logger ?? NULL_LOGGER;
  const options = applyOzoneProperties(given, logger);
  checkRoleOptions(options);
  checkListeners(options);
  checkOzoneOptions(options);
  transferSettingsOf(options.transfer);
  /** The failure of an attempt that has met a damaged database. The next one tries a repair. */
  let damage: unknown;
  for (;;) {
    const life = new NodeLife(new NodeLog(logger, platform.runtime));
    const abort = (): void => life.controller.abort(options.signal?.reason);
    options.signal?.throwIfAborted();
    options.signal?.addEventListener('abort', abort);
    try {
      return await start(platform, options, life, embedding, damage);
    } catch (error) {
      // The failure to start is the one to report; those of closing are in the log.
      await life.close().catch(() => undefined);
      const failure = life.failure ?? error;
      const triesRepair = damage === undefined && isForDamage(failure);
      if (!triesRepair && !(failure instanceof MustRejoin)) throw withStoreAdvice(error);
      damage = triesRepair ? error : undefined;
    } finally {
      options.signal?.removeEventListener('abort', abort);
    }
  }
}

/** The state of a node from its start to its stop. */
class NodeLife {
  readonly controller = new AbortController();
  readonly resources: Resources;
  readonly logger: NodeLog;
  readonly stopped: Promise<Error | undefined>;
  isReady = false;
  #stop: (failure: Error | undefined) => void = () => undefined;
  #failure: Error | undefined;
  #closing: Promise<void> | undefined;

  constructor(logger: NodeLog) {
    this.logger = logger;
    this.resources = new Resources(logger);
    this.stopped = new Promise((resolve) => {
      this.#stop = resolve;
    });
    setMaxListeners(0, this.controller.signal);
  }

  get failure(): Error | undefined {
    return this.#failure;
  }

  /** A start that is in progress sees the abort, and closes the node itself. */
  fail(error: Error): void {
    if (this.#failure !== undefined || this.#closing !== undefined) return;
    this.#failure = error;
    const startsAgain = error instanceof MustRejoin && !this.isReady;
    const fields = logEvent({ code: 'node-stopping' }, { error });
    if (!startsAgain) this.logger.log('error', `the node stops: ${error.message}`, fields);
    this.controller.abort(error);
    if (this.isReady) this.close().catch(() => undefined);
  }

  close(): Promise<void> {
    this.isReady = false;
    this.logger.close();
    this.controller.abort(new StoreError('Closed', 'the node is closed'));
    this.#closing ??= this.resources.close().finally(() => this.#stop(this.#failure));
    return this.#closing;
  }
}

/** Finds out who the node is, and refuses what would fail later. The cluster stays as it is. */
async function prepare(
  platform: Platform,
  options: NodeOptions,
  life: NodeLife,
  formerId?: string,
) {
  const { resources, logger } = life;
  const { signal } = life.controller;
  const context = { platform, options, logger, signal, formerId };
  const directory = await openForStart(context, {
    platform,
    directory: options.directory,
    disks: options.disks ?? [],
    timeoutMs: datanodeSettingsOf(options).diskTimeoutMs,
    logger,
    signal,
    onFailure: (error) => life.fail(error),
  });
  resources.add('directory', directory);
  const addresses = await resolveAddresses(options, directory.record?.address, platform);
  const identity = recordFor(directory.record, addresses.address, options, platform.runtime);
  if (directory.record === undefined && foundsAlone(addresses)) checkDisksHoldPolicy(options);
  await checkFrontEndPorts(platform, options, { ...identity, bindHost: addresses.bindHost });
  // The directory has the moves once they are stored, and loses them when they are complete.
  const stored = directory.record;
  const moves = () => (directory.record === stored ? identity : directory.record)?.moves;
  const runtime = identity.moves ? followingMoves(platform.runtime, moves) : platform.runtime;
  return { directory, addresses, identity, runtime };
}

async function start(
  platform: Platform,
  options: NodeOptions,
  life: NodeLife,
  { mayBeCopy = false, formerId, founding, prepareDirectory, prepareStore }: Embedding,
  damage: unknown,
): Promise<StoreNode> {
  const { resources, logger } = life;
  const { signal } = life.controller;
  const prepared = await prepare(platform, options, life, formerId);
  const { directory, addresses, identity, runtime } = prepared;
  const onFailure = (error: Error): void => life.fail(withStoreAdvice(error));
  const deps = { options, addresses, directory, resources, runtime, logger, signal, onFailure };
  const core = new NodeCore({ ...deps, platform, mayBeCopy, founding }, identity);
  logger.names = namesOf(identity, core.roles);
  const metrics = new MetricRegistries();
  const monitoringUrl = await monitor(options, addresses.address, life, core, metrics);

  if (damage !== undefined) await repairOrThrow({ ...deps, platform }, damage);
  const environment = await core.start(prepareDirectory);
  const { client, record, cluster } = environment;
  resources.add('leaderships', { close: () => handOver(core) });
  const listen = async () => {
    const parts = { ...environment, metrics, resources };
    const frontEnds = await startFrontEnds({ ...parts, checkReady: readinessOf(life, core) });
    const web = await startWebConsole(parts, frontEnds);
    return { frontEnds, web };
  };
  // A joining node does all that can fail before the cluster counts on it.
  const early = stateOf(record) === 'joining' ? await listen() : undefined;
  await core.takePlace(environment);
  const store = new ObjectStore(client, DEFAULT_USER, () => Promise.resolve());
  const setUp = { client, runtime, logger, signal };
  const accessKey = await setUpContent(setUp, store, options);
  await prepareStore?.(client.om);
  await core.learnLevel();
  await compareBackups(core, { client, node: record, signal }, logger);
  const { frontEnds, web } = early ?? (await listen());
  const shortage = platform.fileSystem.fileThreads?.shortage;
  if (shortage !== undefined) logger.log('warn', shortage);
  // The one node that is left of a larger store serves reads while it waits for others.
  if (cluster.formerIds === undefined || cluster.om.length > 1) await untilWritable(setUp);
  signal.throwIfAborted();
  life.isReady = true;
  return {
    id: record.id,
    address: record.address,
    clusterId: cluster.id,
    roles: record.roles,
    s3Endpoint: frontEnds.s3?.endpoint,
    ozone: frontEnds.ozone,
    monitoringUrl,
    consoleUrl: web?.url,
    accessKey,
    client: store,
    get raftServers() {
      return Object.fromEntries(core.running.map(([name, { raft }]) => [name, raft]));
    },
    stopped: life.stopped,
    updateTls({ cluster: clusterTls, https }) {
      if (clusterTls !== undefined) core.updateTls(clusterTls);
      if (clusterTls !== undefined) frontEnds.s3?.updateClusterTls(clusterTls);
      const isOnlyForConsole = options.console?.tls && !options.s3?.tls;
      if (https !== undefined && !isOnlyForConsole) frontEnds.s3?.updateTls(https);
      if (https !== undefined) web?.updateHttps(https);
    },
    close: () => life.close(),
    [Symbol.asyncDispose]: () => life.close(),
  };
}

async function repairOrThrow(
  context: Omit<SelfRepairContext, 'disks'> & { readonly options: NodeOptions },
  damage: unknown,
): Promise<void> {
  if (!(await repairDatabases({ ...context, disks: context.options.disks ?? [] }))) throw damage;
}

/** A backup that cannot be read must not keep the node from starting. */
async function compareBackups(
  { roles: { om, datanode } }: NodeCore,
  member: Omit<Parameters<typeof keepLaterBackups>[0], 'backups'>,
  logger: NodeLog,
): Promise<void> {
  if (om === undefined || datanode === undefined) return;
  await keepLaterBackups({ ...member, backups: datanode.backups }).catch((error) => {
    member.signal.throwIfAborted();
    const what = 'the metadata cannot be compared with its last backup';
    logger.log('warn', `${what}: ${messageOf(error)}. The next round of backups tries again`);
  });
}

function readinessOf(life: NodeLife, core: NodeCore): () => Promise<void> {
  return async () => {
    if (!life.isReady) throw new StoreError('Unavailable', 'the node is starting or stopping');
    await core.checkReady(READY_TIMEOUT_MS);
  };
}

async function handOver(core: NodeCore): Promise<void> {
  await Promise.all(core.running.map(([, { raft }]) => raft.handOver()));
}

/** Starts before the node has joined, so that a supervisor sees that it is alive. */
async function monitor(
  options: NodeOptions,
  address: string,
  life: NodeLife,
  core: NodeCore,
  metrics: MetricRegistries,
): Promise<string | undefined> {
  if (options.monitoring === undefined) return undefined;
  const { startMonitoring } = await import('./front-ends/monitoring.js');
  core.observeCluster(metrics);
  const registries = (): (readonly [string, MetricRegistry[]])[] => [
    ['gateway', metrics.list()],
    ...core.running.map(([name, { raft }], index) => {
      // All servers measure the same process.
      const isWanted = (one: MetricRegistry) => index === 0 || one !== raft.processMetrics;
      return [name, raft.metrics.list().filter(isWanted)] as const;
    }),
  ];
  const checkReady = readinessOf(life, core);
  const monitoring = await startMonitoring({
    ...options.monitoring,
    address,
    registries,
    checkReady,
  });
  return life.resources.add('monitoring port', monitoring).url;
}
