import { setMaxListeners } from 'node:events';
import {
  isCorruption,
  type RaftClientRequest,
  type RaftGroupId,
  RaftLogIOException,
  type RaftServer,
  type RpcServer,
  StorageNotFormattedError,
  type TlsOptions,
} from 'kontiki';
import { Semaphore } from 'kontiki/internal';
import { logEvent } from '../common/log-events.js';
import { Scheduler } from '../common/scheduler.js';
import { Tasks } from '../common/tasks.js';
import { Database } from '../db/database.js';
import { levelOf } from '../db/levels.js';
import { isUnreadable } from '../db/salvage/damaged-files.js';
import { type EngineChoice, storageOf } from '../db/storage.js';
import { OpenFiles } from '../drive/open-files.js';
import type { NodeRef } from '../model/blocks.js';
import { messageOf, StoreError } from '../model/errors.js';
import { type Finding, finding } from '../model/findings.js';
import type { DiskReport } from '../rpc/api/heartbeat-api.js';
import type { ScmClient } from '../rpc/api/scm-api.js';
import { DecodedReads } from '../rpc/datanode/decoded-reads.js';
import { Locations } from '../rpc/datanode/locations.js';
import { ReadConnections } from '../rpc/datanode/read-connections.js';
import { Suspects } from '../rpc/datanode/suspects.js';
import type { DatanodeRole, RoleContext } from '../rpc/role.js';
import { startChores } from './chores.js';
import { ShardWrites } from './coding/shard-writes.js';
import { Commands } from './commands.js';
import type { Disk } from './disk/disk.js';
import { DiskBackups } from './disk/disk-backups.js';
import { DiskBalancer } from './disk/disk-balancer.js';
import { DiskQueues, type DiskQueuesContext } from './disk/disk-queues.js';
import type { DiskPaths } from './disk/disks.js';
import { setEmptying } from './disk/emptying.js';
import type { Environment } from './environment.js';
import { findingsOf } from './findings.js';
import { DATANODE_GAUGES, totalOf } from './gauges.js';
import { Heartbeats } from './heartbeats.js';
import { raiseLevel } from './level.js';
import { DATANODE_METRICS } from './metrics.js';
import { limitLargeReads } from './read/large-reads.js';
import { LocalReads } from './read/local-reads.js';
import { ReadRequests } from './read/read-requests.js';
import type { RebuildDependencies } from './rebuild/block-sources.js';
import { rebuildReads } from './rebuild/rebuild-reads.js';
import { restoreBlocks } from './rebuild/restore.js';
import { Inventory } from './repair/inventory.js';
import { Scrubber } from './repair/scrubber.js';
import { createRaftServer, createReadServer } from './servers.js';
import type { DatanodeSettings } from './settings.js';
import { Cleanup } from './storage/cleanup.js';
import { type ContainerEvents, ContainerSet } from './storage/container-set.js';
import { INDEX_FORMAT, INDEX_RESIDENT } from './storage/rows.js';
import { PortThreads, type PortThreadsContext, pauseMsMaxOf } from './threads/port-threads.js';
import { BlockDrafts } from './write/drafts.js';
import { LocalWrites } from './write/local-writes.js';
import { Pipelines } from './write/pipelines.js';
import type { LeaderMemory } from './write/state-machine.js';

export interface DatanodeContext
  extends RoleContext,
    EngineChoice,
    DiskPaths,
    DiskQueuesContext,
    PortThreadsContext {
  /** Whether a disk has a copy of the node's metadata. */
  readonly hasMetadata?: ((disk: string) => boolean) | undefined;
  /** The clusters that this one succeeds. Their disks are its own. */
  readonly formerClusterIds?: readonly string[] | undefined;
  /** The id that its disks name, if that is not its own. */
  readonly diskOwnerId?: string | undefined;
  /** See `Heartbeat.raisesReplicas`. */
  readonly raisesReplicas?: boolean | undefined;
  readonly zone?: string | undefined;
  /** See `HeartbeatsDependencies`. */
  readonly isCutOff?: (() => boolean) | undefined;
  /** No heartbeat is sent, and so no command is executed, before `register` is called. */
  readonly registersLater?: boolean | undefined;
  readonly scm: ScmClient;
  readonly settings?: Partial<DatanodeSettings> | undefined;
}

const MAX_OTHER_REPLICAS = 2;
const MAX_FETCHES = 4;
const MAX_LARGE_READS = 16;
const PEER_TIMEOUT_MS = 5000;
const PEER_READS = { timeoutMs: PEER_TIMEOUT_MS, lendsChunks: true };
const AVOID_PEER_MS = 10_000;

/** Wires the parts of a datanode together. */
export class Datanode implements DatanodeRole {
  readonly raft: RaftServer;
  readonly reads: LocalReads;
  readonly writes: LocalWrites;
  readonly drafts: BlockDrafts;
  readonly backups: DiskBackups;
  readonly scrubber: Scrubber;
  readonly #balancer: DiskBalancer;
  readonly #context: DatanodeContext;
  readonly #environment: Environment;
  readonly #closer = new AbortController();
  readonly #containers: ContainerSet;
  readonly #cleanup: Cleanup;
  readonly #inventory: Inventory;
  readonly #connections: ReadConnections;
  readonly #pipelines: Pipelines;
  readonly #commands: Commands;
  readonly #rebuilding: RebuildDependencies;
  readonly #heartbeats: Heartbeats;
  readonly #threads: PortThreads;
  readonly #readServer: RpcServer;
  /** While it is set, the server leaves the groups that it finds on disk alone. */
  #opensGroupsLater = false;
  #isOpen = false;
  #closing: Promise<void> | undefined;

  private constructor(
    context: DatanodeContext,
    { settings, index }: Pick<Environment, 'settings' | 'index'>,
  ) {
    const { node, clusterId, runtime, logger, tls, diskOwnerId = node.id } = context;
    const { signal } = this.#closer;
    setMaxListeners(0, signal);
    this.#context = context;
    this.raft = createRaftServer(context, settings, this.#machineOf);
    const queues = new DiskQueues(context, settings);
    const fs = queues.fileSystem;
    const registry = this.raft.metrics.acquireSet(DATANODE_METRICS, node.id, { server: node.id });
    const metrics = registry.instruments(DATANODE_METRICS);
    const files = new OpenFiles(fs, settings.maxOpenFiles, logger);
    this.#threads = new PortThreads(context, settings, pauseMsMaxOf(this.raft));
    const { buffers, checksums, transport } = this.#threads;
    const tasks = new Tasks(runtime, logger, signal);
    const { scheduler = new Scheduler(runtime) } = context;
    const io = { fs, queues, files, buffers, checksums, index, scheduler };
    const environment: Environment = { settings, runtime, logger, metrics, tasks, signal, ...io };
    const onNews = (): void => this.#heartbeats.hurry();
    const containers = new ContainerSet(
      environment,
      { clusterId, nodeId: diskOwnerId, formerClusterIds: context.formerClusterIds ?? [] },
      this.#containerEvents(),
    );
    const cleanup = new Cleanup(environment, containers);
    const connections = new ReadConnections({ tls, runtime, transport, ...PEER_READS });
    const shared = { environment, containers, connections, nodeId: node.id, onNews };
    const memory: LeaderMemory = { pendingBytes: 0 };
    const fetches = new Semaphore(MAX_FETCHES);
    const isLocal = (request: RaftClientRequest) => this.writes.hasSent(request);
    const pipelines = new Pipelines({ ...shared, memory, fetches, isLocal }, this.raft);
    const connect = (peer: NodeRef) => (peer.id === node.id ? this.reads : connections.to(peer));
    const shardWrites = new ShardWrites(environment, containers);
    this.#rebuilding = { ...shared, ...rebuildReads(shared, () => this.reads) };
    const commands = new Commands({ ...this.#rebuilding, pipelines, cleanup, shardWrites, onNews });
    this.#environment = environment;
    this.#containers = containers;
    this.#cleanup = cleanup;
    const parity = (): number => containers.shards.parity?.most ?? 0;
    this.backups = new DiskBackups({ ...context, environment, disks: containers.disks, parity });
    this.#inventory = new Inventory(environment, containers);
    this.scrubber = new Scrubber(environment, containers);
    const mayMove = (): boolean => this.isRegistered && !this.#heartbeats.isFrozen;
    this.#balancer = new DiskBalancer(environment, containers, mayMove);
    this.#connections = connections;
    this.#pipelines = pipelines;
    this.#commands = commands;
    this.#heartbeats = new Heartbeats({ ...context, environment, containers, pipelines, commands });
    const suspects = new Suspects<string>(runtime.clock, AVOID_PEER_MS);
    const decoded = new DecodedReads(new Locations(context), { connect, suspects, signal });
    const coding = { decoded, writes: shardWrites };
    const requests = new ReadRequests(environment, containers, coding, pipelines);
    const largeReads = limitLargeReads(containers, MAX_LARGE_READS);
    const service = { nodeId: node.id, requests, metrics, largeReads };
    this.#readServer = createReadServer(context, this.#threads, service);
    this.reads = new LocalReads(service, { ...node, runtime, signal, timeoutMs: PEER_TIMEOUT_MS });
    this.writes = new LocalWrites(shared, this.raft);
    this.drafts = new BlockDrafts(shared, this.raft, shardWrites);
    const { scrubber } = this;
    registry.observe(DATANODE_GAUGES, { runtime, containers, pipelines, scrubber, memory });
  }

  static async start(context: DatanodeContext, settings: DatanodeSettings): Promise<Datanode> {
    try {
      return await Datanode.#start(context, settings, false);
    } catch (error) {
      const isOfLog =
        error instanceof StorageNotFormattedError ||
        error instanceof RaftLogIOException ||
        (isUnreadable(error) && messageOf(error).includes('/raft/'));
      if (!isOfLog && !isCorruption(error)) throw error;
      const text = `a Raft log is broken, and is skipped: ${messageOf(error)}`;
      context.logger.log('error', text, logEvent({ code: 'raft-log-skipped' }));
      return Datanode.#start(context, settings, true);
    }
  }

  static async #start(
    context: DatanodeContext,
    settings: DatanodeSettings,
    opensGroupsLater: boolean,
  ): Promise<Datanode> {
    const fs = context.fileSystem;
    await fs.mkdir(context.directory, { recursive: true });
    const hasLogs = await fs.exists(`${context.directory}/raft`);
    let datanode: Datanode | undefined;
    const index = await Database.open({
      directory: `${context.directory}/index`,
      format: INDEX_FORMAT,
      resident: INDEX_RESIDENT,
      storage: storageOf(context),
      mustExist: hasLogs ? 'this datanode has run before' : undefined,
      runtime: context.runtime,
      beforeFlush: async () =>
        datanode === undefined ? undefined : datanode.#containers.syncFiles(),
      onFailure: (error) => context.onFailure(error),
    });
    try {
      datanode = new Datanode(context, { settings, index });
      await datanode.#open(opensGroupsLater);
      return datanode;
    } catch (error) {
      // The first error is the one to report.
      await (datanode ?? index).close().catch(() => undefined);
      throw error;
    }
  }

  get isRegistered(): boolean {
    return this.#heartbeats.isRegistered;
  }

  get hasLostScm(): boolean {
    return this.#heartbeats.hasLostScm;
  }

  get isCatchingUp(): boolean {
    return this.#heartbeats.isCatchingUp;
  }

  get deadBytes(): number {
    return totalOf(this.#containers, 'deadBytes');
  }

  get promptDisks(): readonly string[] {
    return this.#containers.disks.working.flatMap(({ path, isPrompt }) => (isPrompt ? path : []));
  }

  ownsDisk(id: string): boolean {
    return this.#containers.disks.owns(id);
  }

  get metadataDisks(): readonly Disk[] {
    return this.#containers.disks.all.filter(({ mayHoldMetadata }) => mayHoldMetadata);
  }

  get parity(): DatanodeRole['parity'] {
    const replicas = Math.min(MAX_OTHER_REPLICAS, this.partners.length);
    const { most = 0, own = 0 } = this.#containers.shards.parity ?? {};
    return most + replicas === 0 ? undefined : { most: Math.max(most, replicas), own };
  }

  get partners(): readonly NodeRef[] {
    return this.#pipelines.partners;
  }

  get level(): number {
    return levelOf(this.#environment.index);
  }

  raiseLevel(level: number): void {
    raiseLevel(this.#environment.index, level);
  }

  register(): void {
    this.#heartbeats.start();
  }

  async findings(): Promise<Finding[]> {
    const { address } = this.#context.node;
    const findings = findingsOf(this.#containers, address, await this.unaccounted());
    findings.push(...(await this.#inventory.findings(address)));
    findings.push(...(await this.backups.laterFindings(address)));
    return [...findings, ...this.knownFindings];
  }

  get knownFindings(): Finding[] {
    const { address } = this.#context.node;
    const parts = [this.backups, this.#balancer, this.scrubber];
    const findings = parts.flatMap((part) => part.findings(address));
    if (!this.#heartbeats.isScmOutdated) return findings;
    const what = `${address} ignores the SCM, which is at an earlier term than it has been`;
    const next = 'If the SCM was restored from a copy on purpose, restart that datanode';
    return [finding('ScmOutdated', { node: address }, what, next), ...findings];
  }

  async unaccounted(): Promise<string[]> {
    const onDisks = await this.#containers.orphans.list();
    return [...onDisks, ...(await this.#pipelines.orphanLogs())];
  }

  async searchDisks(): Promise<void> {
    await this.#containers.orphans.list('all disks');
  }

  async removeUnaccounted(path: string): Promise<void> {
    if (!(await this.unaccounted()).includes(path)) return;
    await this.#containers.orphans.remove(path, { kind: 'confirmed' });
  }

  async restoreBlocks(containerId: number): Promise<void> {
    await restoreBlocks(this.#rebuilding, containerId);
    this.scrubber.hurry();
  }

  findKeptFolders(localIds: readonly number[]): Promise<string[]> {
    return this.#containers.orphans.foldersWith(localIds);
  }

  async writeOffDisk(path: string): Promise<number> {
    const count = await this.#containers.writeOff(path);
    await this.#environment.index.flush();
    this.scrubber.hurry();
    return count;
  }

  describeDisk(path: string): DiskReport {
    return this.#containers.reportOf(this.#containers.disks.at(path));
  }

  async setDiskEmptying(path: string, isEmptying: boolean): Promise<void> {
    setEmptying(this.#containers, path, isEmptying);
    await this.#environment.index.flush();
    this.#heartbeats.hurry();
  }

  updateTls(tls: TlsOptions): void {
    this.raft.updateTls({ default: tls });
    this.#readServer.updateTls?.(tls);
    this.#connections.updateTls(tls);
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #open(opensGroupsLater: boolean): Promise<void> {
    await this.#containers.open(this.#context);
    await this.#pipelines.load();
    await this.#readServer.listen();
    this.#opensGroupsLater = opensGroupsLater;
    await this.raft.start();
    this.#opensGroupsLater = false;
    if (opensGroupsLater) await this.#pipelines.recoverEach();
    startChores(this.#environment, {
      containers: this.#containers,
      inventory: this.#inventory,
      scrubber: this.scrubber,
      balancer: this.#balancer,
      cleanup: this.#cleanup,
      onNews: () => this.#heartbeats.hurry(),
    });
    this.backups.scheduleScrubs();
    this.#cleanup.start((container) => this.#inventory.examineOnce(container));
    this.#isOpen = true;
    if (this.#context.registersLater !== true) this.register();
  }

  async #close(): Promise<void> {
    this.#closer.abort(new StoreError('Closed', 'the datanode is closed'));
    for (const part of [this.#heartbeats, this.#commands, this.#pipelines]) {
      part.stop();
    }
    await Promise.all([this.raft.close(), this.#readServer.close(0)]);
    await this.#connections.close();
    await this.#threads.close();
    await this.#environment.tasks.settled();
    for (const container of this.#containers.values()) await container.settled();
    try {
      if (this.#isOpen) this.#containers.closeShards();
      if (this.#isOpen) await this.#containers.disks.renewMarks();
      await this.#environment.index.close();
    } finally {
      await this.#environment.files.close();
      await this.#containers.disks.close();
    }
  }

  readonly #machineOf = (groupId: RaftGroupId) =>
    this.#opensGroupsLater ? undefined : this.#pipelines.createMachine(groupId);

  #containerEvents(): ContainerEvents {
    return {
      onNews: () => this.#heartbeats.hurry(),
      onCleanupNeeded: (container) => this.#cleanup.request(container),
      onReturn: () => this.scrubber.hurry(),
      hasMetadata: (path) => this.#context.hasMetadata?.(path) === true,
      isAtRest: (pipelineId) => this.#pipelines.isAtRest(pipelineId),
    };
  }
}
