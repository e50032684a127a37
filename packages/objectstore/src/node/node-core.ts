import { isDeepStrictEqual } from 'node:util';
import type { Logger, MetricRegistries, TlsOptions } from 'kontiki';
import { ClusterClient } from '../client/cluster-client.js';
import { transferSettingsOf } from '../client/settings.js';
import { logEvent } from '../common/log-events.js';
import { Scheduler } from '../common/scheduler.js';
import { backoffMs, sleep } from '../common/time.js';
import { RowStamps } from '../db/row-stamps.js';
import { parseAddress } from '../model/address.js';
import { messageOf, StoreError } from '../model/errors.js';
import type { ClusterDescription, NodeDescription, RoleName } from '../rpc/api/node-api.js';
import { Connections } from '../rpc/control/connections.js';
import { ControlServer } from '../rpc/control/control-server.js';
import type { DatanodeRole, Role, ServiceRole } from '../rpc/role.js';
import type { StoreRuntime } from '../rpc/transport.js';
import { AuditLog } from './audit/audit-log.js';
import { type BackgroundWork, startBackgroundWork } from './background-work.js';
import { defaultPolicyOf, mirrorOfReplicas, setFirstPolicy } from './config/first-policy.js';
import { checkMasterKey } from './config/master-keys.js';
import type { NodeOptions } from './config/options.js';
import type { Addresses } from './config/own-address.js';
import { type RaftRoleName, raftPropertiesFor } from './config/raft-properties.js';
import { observeCluster } from './health/cluster-metrics.js';
import { membersOf, portFindings } from './health/inspection.js';
import { configurationOf, leads } from './health/leadership.js';
import { observeTasks } from './health/task-health.js';
import { NodeLinks } from './links/node-links.js';
import { checkDrivesAnswer } from './metadata/limits.js';
import { Protection } from './metadata/protection.js';
import { NodeService } from './node-service.js';
import type { Platform } from './platform.js';
import { afterMoves, hasOldMembers } from './recovery/moves.js';
import {
  checkNotSucceeded,
  type SuccessionContext,
  settleSuccession,
  watchSuccession,
} from './recovery/succession.js';
import type { Resources } from './resources.js';
import { type RoleEnvironment, startDatanodeRole, startOmRole, startScmRole } from './roles.js';
import { AddressClaims } from './startup/address-claims.js';
import {
  checkCluster,
  checkMove,
  checkVacated,
  type Founding,
  findCluster,
} from './startup/bootstrap.js';
import { storeFirstRecord } from './startup/first-record.js';
import { ensureMembership, MustRejoin } from './startup/membership.js';
import type { NodeDirectory } from './startup/node-file.js';
import { admitted, type NodeRecord, removedFrom, stateOf } from './startup/node-record.js';
import { isMemberNeeded, raiseReplicas } from './startup/set-up.js';

export interface NodeCoreDependencies {
  readonly options: NodeOptions;
  readonly addresses: Addresses;
  readonly directory: NodeDirectory;
  readonly resources: Resources;
  readonly platform: Platform;
  readonly runtime: StoreRuntime;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  /** Copies of its directory may run beside it, as separate stores. */
  readonly mayBeCopy: boolean;
  readonly founding: Founding | undefined;
  onFailure(error: Error): void;
}

const SERVICES = ['scm', 'om'] as const;

/** The log is closed after all that it records, since it is among the first resources. */
function openAuditLog(
  deps: NodeCoreDependencies,
  node: string,
  clusterId: () => string | undefined,
) {
  const { options, platform, runtime, logger, resources } = deps;
  const parts = { node, clusterId, postJson: platform.postJson, runtime, logger };
  return options.audit && resources.add('audit log', new AuditLog(options.audit, parts));
}

/** A node without its front ends: its control port, its cluster, and its three Raft roles. */
export class NodeCore {
  readonly roles: { om?: ServiceRole; scm?: ServiceRole; datanode?: DatanodeRole } = {};
  readonly #deps: NodeCoreDependencies;
  readonly #control: ControlServer;
  readonly #connections: Connections;
  readonly #startId: string;
  readonly #protection: Protection;
  readonly #scheduler: Scheduler;
  readonly #claims: AddressClaims;
  readonly #audit: AuditLog | undefined;
  readonly #links: NodeLinks;
  #record: NodeRecord;
  #work: BackgroundWork | undefined;
  #client: ClusterClient | undefined;

  constructor(deps: NodeCoreDependencies, record: NodeRecord) {
    const { options, addresses, runtime, logger } = deps;
    const { tls } = options;
    this.#deps = deps;
    this.#record = record;
    const clusterId = () => this.#record.cluster?.id;
    const audit = openAuditLog(deps, record.address, clusterId);
    this.#audit = audit;
    this.#control = new ControlServer({
      host: addresses.bindHost,
      port: parseAddress(record.address).port,
      tls,
      runtime,
      logger,
      clusterId,
      onServed: audit?.recordCall,
      membersOf: (service) =>
        service === 'node' ? [] : afterMoves(this.#record, this.#record.cluster?.[service] ?? []),
      isOtherNode: (...meant) => this.#links.isOtherNode(...meant),
      forward: (...call) => this.#links.forward(...call),
    });
    this.#startId = Buffer.from(runtime.random.bytes(12)).toString('base64url');
    const scheduler = new Scheduler(runtime);
    this.#scheduler = scheduler;
    const { roles } = this;
    this.#protection = new Protection({ ...deps, roles, scheduler, record: () => this.#record });
    deps.resources.add('watch of the metadata', this.#protection.upkeep);
    const service = new NodeService({
      mirror: deps.directory.mirror,
      upkeep: this.#protection.upkeep,
      scheduler: this.#scheduler,
      platform: deps.platform,
      roles: this.roles,
      client: () => this.#client,
      audit,
      zone: deps.options.zone,
      signal: deps.signal,
      describe: () => this.#describe(),
      hadLaterMetadata: () => this.#record.hadLaterMetadata === true,
      onClaim: (claim) => this.#claims.receive(claim),
      onProbe: (args) => this.#links.watch.receive(args),
      findings: () =>
        [this.#links, this.#work, this.#claims, this.#protection, roles.om, audit].flatMap(
          (one) => one?.findings ?? [],
        ),
    });
    this.#control.register('node', (request) => service.handle(request));
    const local = { address: record.address, dispatch: this.#control.dispatch.bind(this.#control) };
    this.#connections = new Connections({ tls, runtime, local });
    this.#links = new NodeLinks({
      ...this.#succession(),
      connections: this.#connections,
      platform: deps.platform,
      options,
      runtime,
      roles,
    });
    this.#claims = new AddressClaims({
      ...this.#succession(),
      signal: deps.signal,
      ignoresClaims: deps.mayBeCopy,
      describe: () => this.#describe(),
      isLeader: () => this.roles.om !== undefined && leads(this.roles.om),
      onFailure: deps.onFailure,
    });
  }

  /** Finds the cluster and starts the roles. Nothing in the cluster changes before `takePlace`. */
  async start(
    prepareDirectory?: (directory: NodeDirectory) => Promise<void>,
  ): Promise<RoleEnvironment> {
    const { options, addresses, directory, resources, runtime, logger, signal } = this.#deps;
    await this.#audit?.check();
    resources.add('control connections', this.#connections);
    resources.add('link watch', this.#links.watch);
    await resources.add('control port', this.#control).listen();
    if (directory.record === undefined) await storeFirstRecord(this.#deps, this.#record);
    await prepareDirectory?.(directory);
    const cluster = await this.#findCluster();
    const watched = {
      ...this.#succession(),
      learnMembers: () => this.#learnMembers(),
      afterCheck: (closed: AbortSignal) => this.#claims.claim(closed),
    };
    resources.add('succession', watchSuccession(watched, this.#deps.onFailure));
    const client = resources.add('client', this.#createClient(cluster));
    const setUp = { client, runtime, logger, signal };
    const { id, address, roles } = this.#record;
    const isOptional =
      this.#record.cluster === undefined &&
      options.roles === undefined &&
      !cluster.founders.some((founder) => founder.id === id);
    const isMember = !isOptional || (await isMemberNeeded(setUp, address));
    await this.#save({ cluster, roles: isMember ? roles : ['datanode', 's3'] });

    for (const role of this.#record.formerRoles ?? []) await directory.setAside(role);
    if (this.#record.formerRoles?.length) await this.#save({ formerRoles: [] });

    const environment: RoleEnvironment = {
      options,
      directory,
      record: this.#record,
      cluster,
      bindHost: addresses.bindHost,
      connections: this.#connections,
      client,
      local: {
        dispatch: (request) => this.#control.dispatch(request),
        omStamps: new RowStamps(),
        datanode: () => this.roles.datanode,
      },
      platform: this.#deps.platform,
      runtime,
      logger,
      signal,
      scheduler: this.#scheduler,
      audit: this.#audit,
      refusalOfWrites: (isUpload) => this.#protection.refusal(isUpload),
      isCutOff: () => this.#links.watch.isCutOff,
      serveEarly: (name, handle) => this.#control.register(name, handle),
      onFailure: this.#deps.onFailure,
    };
    await this.#startServices(environment);
    await this.#askUnlistedMembers(cluster);
    await this.#claims.untilNoCopy();
    if (this.#record.roles.includes('datanode')) {
      this.roles.datanode = resources.add('datanode', await startDatanodeRole(environment));
    }
    this.#protection.upkeep.verifySoon();
    this.#links.watch.start(cluster.id);
    return environment;
  }

  /**
   * Makes the node a member of its groups and a datanode of the SCM. The datanode comes last, so
   * that a node with another history than the cluster's stops before it executes any command.
   */
  async takePlace(environment: RoleEnvironment): Promise<void> {
    const { client, cluster } = environment;
    const { options, runtime, logger, signal } = this.#deps;
    const context = { client, runtime, logger, signal, connections: this.#connections };
    const services = SERVICES.filter((name) => this.roles[name] !== undefined);
    const { om } = this.roles;
    if (om !== undefined && !options.masterKeyLost) await checkMasterKey(context, om);
    const formerRoles: RoleName[] = [];
    for (const service of services) {
      const standing = await ensureMembership(context, service, this.#record);
      if (standing === 'removed') formerRoles.push(service);
      if (standing === 'member') continue;
      const next = standing === 'not-needed' ? 'which has enough others' : 'and joins it again';
      logger.log(
        'warn',
        `this node is no longer a member of the ${service.toUpperCase()}, ${next}`,
        standing === 'removed' ? logEvent({ code: 'member-rejoining' }) : undefined,
      );
    }
    if (formerRoles.length > 0) {
      await this.#save(removedFrom(this.#record, formerRoles));
      throw new MustRejoin();
    }
    const isFirstStart = stateOf(this.#record) === 'founding';
    const mirror = await mirrorOfReplicas(context, this.#record, cluster, options);
    if (mirror === undefined) await raiseReplicas(context, this.#record, cluster, options.replicas);
    await this.#save(admitted(this.#record));
    this.#work = startBackgroundWork(environment, this.roles, this.#deps.resources);
    const { datanode } = this.roles;
    datanode?.register();
    for (let attempt = 0; datanode?.isRegistered === false; attempt++) {
      await sleep(runtime, backoffMs(attempt), signal);
    }
    const policy = options.redundancy ?? mirror;
    const isDefault = policy === undefined;
    const wish = policy ?? defaultPolicyOf(options, cluster, this.#deps.directory.mirror);
    if (wish) await setFirstPolicy(context, cluster, { policy: wish, isFirstStart, isDefault });
    await this.#protection.untilMirrored();
  }

  /** The OM of a new store has a level only after its first command. */
  async learnLevel(): Promise<void> {
    await this.#work?.levels.hurry();
  }

  get running(): readonly (readonly [name: RaftRoleName, role: Role])[] {
    return Object.entries(this.roles) as [RaftRoleName, Role][];
  }

  /** Rejects unless this node can reach the OM and, as a datanode, has the data that it should. */
  async checkReady(timeoutMs: number): Promise<void> {
    checkDrivesAnswer(this.#deps.directory.mirror);
    this.#links.checkReady();
    if (this.roles.datanode?.hasLostScm === true) {
      throw new StoreError('Unavailable', 'the SCM does not answer the heartbeats of this node');
    }
    if (this.roles.datanode?.isCatchingUp === true) {
      throw new StoreError('Unavailable', 'this node is still getting the data that it lacks');
    }
    await this.#client?.om.call('lookup', { volume: 's3v' }, { timeoutMs });
  }

  observeCluster(metrics: MetricRegistries): void {
    const { runtime, logger, signal } = this.#deps;
    const leader = () => (this.roles.om && leads(this.roles.om) ? this.#client : undefined);
    observeCluster({ metrics, nodeId: this.#record.id, runtime, logger, signal, leader });
    this.#links.observe(metrics, () =>
      portFindings(this.#record.address, { platform: this.#deps.platform, roles: this.roles }),
    );
    observeTasks(metrics, this.#record.id, this.#scheduler, runtime);
    this.#audit?.observe(metrics, this.#record.id);
  }

  updateTls(tls: TlsOptions): void {
    if (this.#deps.options.tls === undefined || !tls.mutual) {
      throw new StoreError('InvalidArgument', 'mutual TLS cannot be turned on or off at run time');
    }
    this.#control.updateTls(tls);
    this.#connections.updateTls(tls);
    this.#links.watch.updateTls(tls);
    this.#client?.blocks.updateTls(tls);
    for (const [, role] of this.running) role.updateTls(tls);
  }

  async #findCluster(): Promise<ClusterDescription> {
    const { options, platform, addresses, runtime, logger, signal } = this.#deps;
    const self = this.#describe();
    const connections = this.#connections;
    const context = { self, join: addresses.join, connections, runtime, logger, signal };
    const { cluster } = this.#record;
    if (cluster === undefined) return await findCluster(context, this.#deps.founding);
    const stored = this.#deps.directory.record;
    if (stored !== undefined && stored.address !== self.address) {
      if (this.#record.moves?.[stored.address] !== undefined) {
        // The node's own connections would follow the move.
        const direct = new Connections({ tls: options.tls, runtime: platform.runtime });
        const check = checkVacated({ ...context, connections: direct }, stored.address);
        await check.finally(() => direct.close());
      } else if (stored.startedRoles.length > 0) {
        await checkMove(context, this.#deps.mayBeCopy ? undefined : stored.address);
      }
    }
    await this.#claims.checkUnclaimed();
    await checkCluster(context, cluster);
    await settleSuccession({ ...this.#succession(), signal });
    return this.#record.cluster ?? cluster;
  }

  /**
   * A node that was killed soon after others joined has them only in its Raft logs. The store may
   * have been restored on one of them, so they are asked before this node serves (spec: O-31).
   */
  async #askUnlistedMembers({ om, scm }: ClusterDescription): Promise<void> {
    const listed = new Set([...om, ...scm, this.#record.address]);
    const members = SERVICES.flatMap((name) => membersOf(this.roles[name], name));
    const seeds = members.filter((address) => !listed.has(address));
    if (seeds.length === 0) return;
    await checkNotSucceeded({ ...this.#succession(), seeds, signal: this.#deps.signal });
  }

  #succession(): Omit<SuccessionContext, 'signal'> {
    const { addresses, runtime, logger } = this.#deps;
    return {
      connections: this.#connections,
      runtime,
      logger,
      seeds: [...addresses.peers, ...addresses.join],
      record: () => this.#record,
      save: (changes) => this.#save(changes),
    };
  }

  #createClient(cluster: ClusterDescription): ClusterClient {
    const { options, addresses, platform, runtime, logger } = this.#deps;
    const seeds = [...addresses.peers, ...addresses.join];
    const withSeeds = (members: readonly string[]) => [...new Set([...members, ...seeds])];
    this.#client = new ClusterClient({
      cluster: { ...cluster, om: withSeeds(cluster.om), scm: withSeeds(cluster.scm) },
      connections: this.#connections,
      tls: options.tls,
      settings: transferSettingsOf(options.transfer),
      raft: raftPropertiesFor('datanode', options),
      localNodeId: this.#record.id,
      localDisks: { blocks: () => this.roles.datanode?.reads, fileSystem: platform.fileSystem },
      localReads: (id) => (id === this.#record.id ? this.roles.datanode?.reads : undefined),
      localWrites: () => this.roles.datanode?.writes,
      runtime,
      logger,
      onMembers: (service, members) => this.#noteMembers(service, members),
    });
    return this.#client;
  }

  /** Both starts settle before a failure is thrown, so that whatever started gets closed. */
  async #startServices(environment: RoleEnvironment): Promise<void> {
    const { resources } = this.#deps;
    const starts = SERVICES.filter((name) => this.#record.roles.includes(name)).map(
      async (name) => {
        const role = await (name === 'om' ? startOmRole : startScmRole)(environment);
        this.roles[name] = role;
        this.#control.register(name, role.handle);
        this.#client?.[name].learn([this.#record.address]);
        resources.add(name, {
          close: () => {
            this.#noteMembers(name, membersOf(this.roles[name], name));
            this.#control.unregister(name);
            return role.close();
          },
        });
      },
    );
    for (const result of await Promise.allSettled(starts)) {
      if (result.status === 'rejected') throw result.reason;
    }
  }

  #describe(): NodeDescription {
    const { id, address, roles, cluster, succession } = this.#record;
    const { peers } = this.#deps.addresses;
    const self = { id, address, roles, peers, startId: this.#startId, succession };
    if (cluster === undefined) return self;
    const [om, scm] = (['om', 'scm'] as const).map((service) => {
      const members = membersOf(this.roles[service], service);
      return afterMoves(this.#record, members.length > 0 ? members : cluster[service]);
    });
    const members = { om: om ?? [], scm: scm ?? [] };
    return { ...self, ...configurationOf(this.roles.om), cluster: { ...cluster, ...members } };
  }

  /** The client of a node that leads is never redirected, and so hears of no new member. */
  #learnMembers(): void {
    for (const name of SERVICES) {
      const members = membersOf(this.roles[name], name);
      if (members.length > (this.#record.cluster?.[name].length ?? 0))
        this.#noteMembers(name, members);
    }
  }

  /** Stores the members, so that a restart finds the cluster although the founders are gone. */
  #noteMembers(service: 'om' | 'scm', members: readonly string[]): void {
    const { cluster } = this.#record;
    if (cluster === undefined || members.length === 0) return;
    const changes = { cluster: { ...cluster, [service]: members.toSorted() } };
    const hasMoved = this.#record.moves && !hasOldMembers({ ...this.#record, ...changes });
    this.#save({ ...changes, ...(hasMoved && { moves: undefined }) }).catch((error) => {
      this.#deps.logger.log('warn', `the list of members was not stored: ${messageOf(error)}`);
    });
  }

  async #save(changes: Partial<NodeRecord>): Promise<void> {
    const { directory } = this.#deps;
    this.#record = { ...this.#record, ...changes };
    if (!isDeepStrictEqual(this.#record, directory.record)) await directory.save(this.#record);
  }
}
