import { isDeepStrictEqual } from 'node:util';
import type { Logger, TlsOptions } from 'kontiki';
import { ClusterClient } from '../client/cluster-client.js';
import { transferSettingsOf } from '../client/settings.js';
import { unknownMethod } from '../db/executor.js';
import { nodeAddressOf, parseAddress } from '../model/address.js';
import { messageOf, StoreError } from '../model/errors.js';
import { Connections } from '../rpc/connections.js';
import { ControlServer } from '../rpc/control-server.js';
import type { ClusterDescription, NodeDescription } from '../rpc/node-api.js';
import type { DatanodeRole, Role, ServiceRole } from '../rpc/role.js';
import type { StoreRuntime } from '../rpc/transport.js';
import { checkCluster, findCluster } from './bootstrap.js';
import type { NodeDirectory, NodeRecord } from './node-file.js';
import type { NodeOptions } from './options.js';
import type { Addresses } from './own-address.js';
import type { Platform } from './platform.js';
import { type RaftRoleName, raftPropertiesFor } from './raft-properties.js';
import type { Resources } from './resources.js';
import { type RoleEnvironment, startDatanodeRole, startOmRole, startScmRole } from './roles.js';
import { isMemberNeeded, takePlace, untilAvailable } from './set-up.js';

export interface NodeCoreDependencies {
  readonly options: NodeOptions;
  readonly addresses: Addresses;
  readonly directory: NodeDirectory;
  readonly resources: Resources;
  readonly platform: Platform;
  readonly runtime: StoreRuntime;
  readonly logger: Logger;
  readonly signal: AbortSignal;
  onFailure(error: Error): void;
}

const SERVICES = ['scm', 'om'] as const;

/** A node without its front ends: its control port, its cluster, and its three Raft roles. */
export class NodeCore {
  readonly roles: { om?: ServiceRole; scm?: ServiceRole; datanode?: DatanodeRole } = {};
  readonly #deps: NodeCoreDependencies;
  readonly #control: ControlServer;
  readonly #connections: Connections;
  #record: NodeRecord;
  #client: ClusterClient | undefined;

  constructor(deps: NodeCoreDependencies, record: NodeRecord) {
    const { options, addresses, runtime, logger } = deps;
    const { tls } = options;
    this.#deps = deps;
    this.#record = record;
    this.#control = new ControlServer({
      host: addresses.bindHost,
      port: parseAddress(record.address).port,
      tls,
      runtime,
      logger,
      clusterId: () => this.#record.cluster?.id,
      membersOf: (service) => (service === 'node' ? [] : (this.#record.cluster?.[service] ?? [])),
    });
    this.#control.register('node', async ({ method }) => {
      if (method !== 'describe') throw unknownMethod('node', method);
      return this.#describe();
    });
    const local = { address: record.address, dispatch: this.#control.dispatch.bind(this.#control) };
    this.#connections = new Connections({ tls, runtime, local });
  }

  /** Resolves when the node is in its cluster and its roles run. */
  async start(): Promise<RoleEnvironment> {
    const { options, addresses, directory, resources, runtime, logger, signal } = this.#deps;
    resources.add('control connections', this.#connections);
    await resources.add('control port', this.#control).listen();
    if (directory.record === undefined) await this.#save({});
    const cluster = await this.#findCluster();
    const client = resources.add('client', this.#createClient(cluster));
    const setUp = { client, runtime, logger, signal };
    const { id, address, roles } = this.#record;
    const isOptional =
      this.#record.cluster === undefined &&
      options.roles === undefined &&
      !cluster.founders.some((founder) => founder.id === id);
    const isMember = !isOptional || (await isMemberNeeded(setUp, address));
    await this.#save({ cluster, roles: isMember ? roles : ['datanode', 's3'] });

    const environment: RoleEnvironment = {
      options,
      directory: directory.path,
      record: this.#record,
      cluster,
      bindHost: addresses.bindHost,
      connections: this.#connections,
      client,
      platform: this.#deps.platform,
      runtime,
      logger,
      signal,
      serveEarly: (name, handle) => this.#control.register(name, handle),
      onFailure: this.#deps.onFailure,
    };
    await this.#startServices(environment);
    if (!this.#record.isSetUp) await takePlace(setUp, this.#record, cluster);
    const { replicas } = options;
    if (replicas !== undefined) {
      await untilAvailable(setUp, (call) => client.scm.call('setReplicas', { replicas }, call));
    }
    if (this.#record.roles.includes('datanode')) {
      this.roles.datanode = resources.add('datanode', await startDatanodeRole(environment));
    }
    const startedRoles = this.#record.roles.filter((role) => role !== 's3');
    await this.#save({ startedRoles, isSetUp: true });
    return environment;
  }

  get running(): readonly (readonly [name: RaftRoleName, role: Role])[] {
    return Object.entries(this.roles) as [RaftRoleName, Role][];
  }

  /** Rejects unless this node can reach the OM and, as a datanode, is known to the SCM. */
  async checkReady(timeoutMs: number): Promise<void> {
    if (this.roles.datanode?.isRegistered === false) {
      throw new StoreError('Unavailable', 'the SCM does not answer the heartbeats of this node');
    }
    await this.#client?.om.call('lookup', { volume: 's3v' }, { timeoutMs });
  }

  updateTls(tls: TlsOptions): void {
    if (this.#deps.options.tls === undefined || !tls.mutual) {
      throw new StoreError('InvalidArgument', 'mutual TLS cannot be turned on or off at run time');
    }
    this.#control.updateTls(tls);
    this.#connections.updateTls(tls);
    this.#client?.blocks.updateTls(tls);
    for (const [, role] of this.running) role.updateTls(tls);
  }

  async #findCluster(): Promise<ClusterDescription> {
    const { addresses, runtime, logger, signal } = this.#deps;
    const [self, connections] = [this.#describe(), this.#connections];
    const context = { self, join: addresses.join, connections, runtime, logger, signal };
    const { cluster } = this.#record;
    if (cluster === undefined) return await findCluster(context);
    await checkCluster(context, cluster);
    return cluster;
  }

  #createClient(cluster: ClusterDescription): ClusterClient {
    const { options, addresses, runtime, logger } = this.#deps;
    const seeds = [...addresses.peers, ...addresses.join];
    const withSeeds = (members: readonly string[]) => [...new Set([...members, ...seeds])];
    this.#client = new ClusterClient({
      cluster: { ...cluster, om: withSeeds(cluster.om), scm: withSeeds(cluster.scm) },
      connections: this.#connections,
      tls: options.tls,
      settings: transferSettingsOf(options.transfer),
      raft: raftPropertiesFor('datanode', options),
      localNodeId: this.#record.id,
      localReads: (id) => (id === this.#record.id ? this.roles.datanode?.reads : undefined),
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
            this.#noteMembers(name, this.#localMembers(name));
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
    const { id, address, roles, cluster } = this.#record;
    const self = { id, address, roles, peers: this.#deps.addresses.peers };
    if (cluster === undefined) return self;
    const [om, scm] = (['om', 'scm'] as const).map((service) => {
      const members = this.#localMembers(service);
      return members.length > 0 ? members : cluster[service];
    });
    return { ...self, cluster: { ...cluster, om: om ?? [], scm: scm ?? [] } };
  }

  /** The members as this node's own member knows them; empty if it has none. */
  #localMembers(service: 'om' | 'scm'): string[] {
    const raft = this.roles[service]?.raft;
    const peers = raft?.groupIds.flatMap((id) => raft.findDivision(id)?.group.peers ?? []) ?? [];
    return peers.map(({ address }) => nodeAddressOf(address, `${service}Raft`));
  }

  /** Stores the members, so that a restart finds the cluster although the founders are gone. */
  #noteMembers(service: 'om' | 'scm', members: readonly string[]): void {
    const { cluster } = this.#record;
    if (cluster === undefined || members.length === 0) return;
    this.#save({ cluster: { ...cluster, [service]: members.toSorted() } }).catch((error) => {
      this.#deps.logger.log('warn', `the list of members was not stored: ${messageOf(error)}`);
    });
  }

  async #save(changes: Partial<NodeRecord>): Promise<void> {
    const { directory } = this.#deps;
    this.#record = { ...this.#record, ...changes };
    if (!isDeepStrictEqual(this.#record, directory.record)) await directory.save(this.#record);
  }
}
