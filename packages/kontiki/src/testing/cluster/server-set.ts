import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { RaftClient, type RaftClientOptions } from '../../client/index.js';
import { InvalidArgumentError } from '../../common/errors.js';
import type { RaftOptions } from '../../config/registry.js';
import { createGroup, type RaftGroup } from '../../protocol/group.js';
import { RaftGroupId, type RaftPeerId } from '../../protocol/ids.js';
import type { RaftPeer } from '../../protocol/peer.js';
import type { RpcTransport, TlsOptions } from '../../rpc/transport.js';
import { nodeFileSystem, nodeRuntime } from '../../runtime/index.js';
import type { Division } from '../../server/division/division.js';
import { RaftServer } from '../../server/raft-server.js';
import { join } from '../../storage/paths.js';
import { Disk } from '../faults/disk.js';
import { type Disturbance, together } from '../faults/disturbance.js';
import type { Links } from '../faults/links.js';
import type { MountedDisk } from '../faults/mounted-disk.js';
import { TestStateMachine } from '../test-state-machine.js';
import { ClusterNetwork } from './network.js';
import { DEFAULT_OPTIONS, type MiniClusterOptions } from './options.js';

/** Options for restarting a server. */
export interface RestartOptions {
  /** Deletes the server's files first, as if it had lost its disk. Default: false. */
  readonly format?: boolean;
}

function streamOptionsOf({ dataStreamAddress: address }: RaftPeer): RaftOptions {
  const port = Number(address.slice(address.lastIndexOf(':') + 1));
  return { 'raft.datastream.type': 'NETTY', 'raft.netty.dataStream.port': port };
}

/** Starts, stops and looks up the servers of a cluster. */
export class ServerSet {
  /** The cluster's root directory, with one subdirectory per server id. */
  readonly directory: string;
  /** The running servers. */
  readonly servers = new Map<RaftPeerId, RaftServer>();
  /** Injects network faults. */
  readonly links: Links;
  protected readonly runtime = nodeRuntime();
  readonly #options: MiniClusterOptions;
  readonly #network: ClusterNetwork;
  readonly #disks = new Map<RaftPeerId, Disk>();
  readonly #mounted = new Map<RaftPeerId, MountedDisk>();
  readonly #known = new Map<RaftPeerId, RaftPeer>();
  #founders: readonly RaftPeer[] = [];
  #peersMade = 0;
  #groups: RaftGroup[] = [];

  protected constructor(options: MiniClusterOptions, directory: string) {
    this.#options = options;
    this.directory = directory;
    this.#network = new ClusterNetwork(options, this.runtime);
    this.links = this.#network.links;
  }

  protected static makeDirectory(): Promise<string> {
    return mkdtemp(join(tmpdir(), 'kontiki-cluster-'));
  }

  /** Creates the peers and groups without starting any server. */
  protected async prepare(): Promise<void> {
    const { servers = 3, listeners = 0, groups = 1 } = this.#options;
    const peers = await this.#createPeers(servers + listeners, listeners);
    this.#founders = peers;
    this.#groups = Array.from({ length: groups }, () =>
      createGroup(RaftGroupId.of(this.runtime.random.bytes(16)), peers),
    );
  }

  /** The groups, with their members as of the last change made through this cluster's methods. */
  get groups(): readonly RaftGroup[] {
    return this.#groups;
  }

  /** The first group. */
  get group(): RaftGroup {
    const [first] = this.#groups;
    if (first === undefined) throw new InvalidArgumentError('the cluster has no group');
    return first;
  }

  /** The members of the first group, or all servers if the cluster has no group. */
  get peers(): readonly RaftPeer[] {
    return this.#groups[0]?.peers ?? this.#founders;
  }

  protected setMembers(group: RaftGroup, peers: readonly RaftPeer[]): void {
    this.#groups = this.#groups.map((one) =>
      one.groupId.equals(group.groupId) ? createGroup(one.groupId, peers) : one,
    );
  }

  /** Ids of all servers that the cluster ever had. */
  get serverIds(): RaftPeerId[] {
    return [...this.#known.keys()];
  }

  /** Creates a peer with the next free id, without starting it or adding it to any group. */
  async createPeer(): Promise<RaftPeer> {
    const [peer] = await this.#createPeers(1);
    if (peer === undefined) throw new InvalidArgumentError('no peer was made');
    return peer;
  }

  /** Starts a new server with an empty configuration, which waits until a leader adds it. */
  async startNewServer(): Promise<RaftPeer> {
    const peer = await this.createPeer();
    await this.startServer(peer.id);
    return peer;
  }

  /** Starts all members that are not running. */
  async startAll(): Promise<void> {
    const stopped = this.peers.filter(({ id }) => !this.servers.has(id));
    await Promise.all(stopped.map(({ id }) => this.startServer(id)));
  }

  /**
   * Starts a stopped server from its existing files. Rejects with the server's startup error, or
   * with InvalidArgumentError if it is already running.
   */
  async startServer(id: RaftPeerId): Promise<RaftServer> {
    const peer = this.peer(id);
    if (this.servers.has(id)) throw new InvalidArgumentError(`server ${id} runs`);
    const { logger, options } = this.#options;
    const fileSystem = this.disk(id).mount();
    const tls = this.#network.tlsOf(id);
    const colon = peer.address.lastIndexOf(':');
    const server = RaftServer.create({
      id,
      groups: this.#startGroups(id),
      stateMachineRegistry: (groupId) => this.#options.stateMachine(id, groupId, { fileSystem }),
      transport: this.#network.transport(id),
      runtime: this.runtime,
      fileSystem,
      ...(logger === undefined ? {} : { logger }),
      ...(tls === undefined ? {} : { tls: { default: tls } }),
      options: {
        ...DEFAULT_OPTIONS,
        'raft.grpc.server.host': peer.address.slice(0, colon),
        'raft.grpc.server.port': Number(peer.address.slice(colon + 1)),
        ...(peer.dataStreamAddress === '' ? {} : streamOptionsOf(peer)),
        'raft.server.storage.dir': [this.directoryOf(id)],
        ...options,
      },
    });
    this.#mounted.set(id, fileSystem);
    this.servers.set(id, server);
    await server.start();
    return server;
  }

  /** Disconnects a server and then closes it, so the others see it disappear at once. */
  async stopServer(id: RaftPeerId): Promise<void> {
    const server = this.server(id);
    const cut = this.isolated(id);
    await server.close();
    this.servers.delete(id);
    cut.end();
  }

  /**
   * Simulates a process crash, as far as is possible in one process: from now on the server reaches
   * neither the network nor its disk. Earlier writes are kept, whether fsynced or not. The server
   * and state machine objects live on until they notice, so a state machine that bypasses the
   * cluster's `fileSystem` can still change its files.
   */
  async killServer(id: RaftPeerId): Promise<void> {
    this.server(id);
    const cut = together([this.links.cut({ from: id }), this.links.cut({ to: id })]);
    this.#mounted.get(id)?.abandon();
    await this.stopServer(id);
    cut.end();
  }

  /** Stops a server if it is running, then starts it. */
  async restartServer(id: RaftPeerId, options: RestartOptions = {}): Promise<RaftServer> {
    if (this.servers.has(id)) await this.stopServer(id);
    if (options.format === true) await this.formatServer(id);
    return this.startServer(id);
  }

  /** Stops all running servers, then starts all members. */
  async restartAll(options: RestartOptions = {}): Promise<void> {
    await Promise.all([...this.servers.keys()].map((id) => this.stopServer(id)));
    if (options.format === true) {
      await Promise.all(this.peers.map(({ id }) => this.formatServer(id)));
    }
    await this.startAll();
  }

  /**
   * Stops a server if it is running, then starts it at a new address with its existing files.
   * Resolves with the updated peer. The other servers learn the address from a configuration
   * change.
   */
  async moveServer(id: RaftPeerId): Promise<RaftPeer> {
    const peer = this.peer(id);
    if (this.servers.has(id)) await this.stopServer(id);
    const moved = { ...peer, address: await this.#network.createAddress(id) };
    this.#known.set(id, moved);
    await this.startServer(id);
    return moved;
  }

  /** Deletes all files of a stopped server. */
  async formatServer(id: RaftPeerId): Promise<void> {
    if (this.servers.has(id)) throw new InvalidArgumentError(`server ${id} runs`);
    await rm(this.directoryOf(id), { recursive: true, force: true });
  }

  /** The directory of a server. */
  directoryOf(id: RaftPeerId): string {
    return join(this.directory, id);
  }

  /** Injects faults into a server's disk. Faults persist across restarts. */
  disk(id: RaftPeerId): Disk {
    let disk = this.#disks.get(id);
    if (disk === undefined) {
      this.peer(id);
      const fileSystem = this.#options.fileSystem?.(id);
      // The files survive anything that happens to servers in this process, so fsync would only
      // cost time and, on a busy disk, trigger elections.
      disk = new Disk(fileSystem ?? nodeFileSystem(), this.runtime, fileSystem !== undefined);
      this.#disks.set(id, disk);
    }
    return disk;
  }

  /** Returns a running server. Throws InvalidArgumentError if it is not running. */
  server(id: RaftPeerId): RaftServer {
    const server = this.servers.get(id);
    if (server === undefined) throw new InvalidArgumentError(`server ${id} does not run`);
    return server;
  }

  /**
   * Returns a running server's division of a group. Throws InvalidArgumentError if the server is
   * not running, and GroupMismatchException if it does not host the group.
   */
  division(id: RaftPeerId, group = this.group): Division {
    return this.server(id).getDivision(group.groupId);
  }

  /** The divisions of all servers that currently host the group. */
  divisions(group = this.group): Division[] {
    return [...this.servers.values()]
      .map((server) => server.findDivision(group.groupId))
      .filter((division) => division !== undefined);
  }

  /** The id of the server that a division belongs to. */
  idOf(division: Division): RaftPeerId {
    return division.memberId.slice(0, division.memberId.indexOf('@'));
  }

  /** Creates a client transport to the cluster; filters of `links` refer to it by `name`. */
  transport(name = 'client'): RpcTransport {
    return this.#network.transport(name);
  }

  /** The TLS options for clients of the cluster; undefined without TLS. */
  get clientTls(): TlsOptions | undefined {
    return this.#network.tlsOf('client');
  }

  /** A client of the first group; close it before the cluster. */
  client(options: Partial<RaftClientOptions> = {}): RaftClient {
    const tls = this.clientTls;
    return RaftClient.create({
      group: this.group,
      transport: this.transport(),
      ...(tls === undefined ? {} : { tls: { default: tls } }),
      ...options,
    });
  }

  /** Ends all network and disk faults. */
  heal(): void {
    this.links.heal();
    for (const disk of this.#disks.values()) disk.heal();
  }

  /**
   * Ends all faults, opens the gates of all TestStateMachines, closes everything and deletes the
   * files. If an interceptor threw, rejects with its error.
   */
  async close(): Promise<void> {
    this.heal();
    for (const group of this.groups) {
      for (const { stateMachine } of this.divisions(group)) {
        if (stateMachine instanceof TestStateMachine) stateMachine.release();
      }
    }
    await Promise.all([...this.servers.values()].map((server) => server.close()));
    // A server that did not close in time may still be writing.
    await rm(this.directory, { recursive: true, force: true, maxRetries: 10 });
    this.links.throwFailure();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Fails all calls between a server and the other servers. */
  protected isolated(id: RaftPeerId): Disturbance {
    const isOther = (name: string): boolean => name !== id && this.#known.has(name);
    return together([
      this.links.cut({ from: id, to: isOther }),
      this.links.cut({ from: isOther, to: id }),
    ]);
  }

  async #createPeers(count: number, listeners = 0): Promise<RaftPeer[]> {
    const first = this.#peersMade;
    this.#peersMade += count;
    const peers = await this.#network.createPeers(first, count, listeners);
    for (const peer of peers) this.#known.set(peer.id, peer);
    return peers;
  }

  /** Returns a peer that the cluster created. Throws InvalidArgumentError for an unknown id. */
  peer(id: RaftPeerId): RaftPeer {
    const peer = this.#known.get(id);
    if (peer === undefined) throw new InvalidArgumentError(`there is no server ${id}`);
    return peer;
  }

  /** A new or removed server starts with an empty configuration until a leader sends one. */
  #startGroups(id: RaftPeerId): RaftGroup[] {
    const isFounder = this.#founders.some((peer) => peer.id === id);
    return this.#groups.map((group) => {
      const isMember = isFounder && group.peers.some((peer) => peer.id === id);
      return isMember ? group : createGroup(group.groupId, []);
    });
  }
}
