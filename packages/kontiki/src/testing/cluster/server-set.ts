import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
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
import { Disk } from '../faults/disk.js';
import { type Disturbance, together } from '../faults/disturbance.js';
import type { Links } from '../faults/links.js';
import type { MountedDisk } from '../faults/mounted-disk.js';
import { TestStateMachine } from '../test-state-machine.js';
import { ClusterNetwork } from './network.js';
import { DEFAULT_OPTIONS, type MiniClusterOptions } from './options.js';

/** How a server starts again. */
export interface RestartOptions {
  /** It has lost its disk: it starts with nothing. Default: with what it had. */
  readonly format?: boolean;
}

function streamOptionsOf({ dataStreamAddress: address }: RaftPeer): RaftOptions {
  const port = Number(address.slice(address.lastIndexOf(':') + 1));
  return { 'raft.datastream.type': 'NETTY', 'raft.netty.dataStream.port': port };
}

/** The servers of a cluster: how they start, stop, and are found. */
export class ServerSet {
  /** All files of the cluster; each server has a folder of its name in it. */
  readonly directory: string;
  /** The servers that run. */
  readonly servers = new Map<RaftPeerId, RaftServer>();
  /** What happens to messages on their way. */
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

  /** Makes the peers and groups; no server is started. */
  protected async prepare(): Promise<void> {
    const { servers = 3, listeners = 0, groups = 1 } = this.#options;
    const peers = await this.#createPeers(servers + listeners, listeners);
    this.#founders = peers;
    this.#groups = Array.from({ length: groups }, () =>
      createGroup(RaftGroupId.of(this.runtime.random.bytes(16)), peers),
    );
  }

  /** The groups, with their members as of the last change that the cluster's own methods made. */
  get groups(): readonly RaftGroup[] {
    return this.#groups;
  }

  /** The first group. */
  get group(): RaftGroup {
    const [first] = this.#groups;
    if (first === undefined) throw new InvalidArgumentError('the cluster has no group');
    return first;
  }

  /** Members of the first group; the servers, when the cluster was made without a group. */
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

  /** A peer that is not started, behind all others in number: no server knows of it yet. */
  async createPeer(): Promise<RaftPeer> {
    const [peer] = await this.#createPeers(1);
    if (peer === undefined) throw new InvalidArgumentError('no peer was made');
    return peer;
  }

  /** A server that knows no member of the groups: it waits until a leader adds it. */
  async startNewServer(): Promise<RaftPeer> {
    const peer = await this.createPeer();
    await this.startServer(peer.id);
    return peer;
  }

  /** Starts all members that do not run. */
  async startAll(): Promise<void> {
    const stopped = this.peers.filter(({ id }) => !this.servers.has(id));
    await Promise.all(stopped.map(({ id }) => this.startServer(id)));
  }

  /**
   * Starts a server that does not run, with what its disk has. Rejects with what its start fails
   * with, and with InvalidArgumentError when it runs.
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

  /** Cuts the server off, then closes it: others see it vanish at once. */
  async stopServer(id: RaftPeerId): Promise<void> {
    const server = this.server(id);
    const cut = this.isolated(id);
    await server.close();
    this.servers.delete(id);
    cut.end();
  }

  /**
   * Ends a server as a crash of its process would, as far as that can be done in one process: from
   * one moment to the next nothing of it reaches the network or its disk. What was written before
   * stays, synced or not. The objects of the server and of its state machine live on until they
   * have noticed: a state machine that uses files without the `fileSystem` of its cluster can still
   * change these.
   */
  async killServer(id: RaftPeerId): Promise<void> {
    this.server(id);
    const cut = together([this.links.cut({ from: id }), this.links.cut({ to: id })]);
    this.#mounted.get(id)?.abandon();
    await this.stopServer(id);
    cut.end();
  }

  /** Stops a server that runs, and starts it. */
  async restartServer(id: RaftPeerId, options: RestartOptions = {}): Promise<RaftServer> {
    if (this.servers.has(id)) await this.stopServer(id);
    if (options.format === true) await this.formatServer(id);
    return this.startServer(id);
  }

  /** Stops all servers that run, and starts all members. */
  async restartAll(options: RestartOptions = {}): Promise<void> {
    await Promise.all([...this.servers.keys()].map((id) => this.stopServer(id)));
    if (options.format === true) {
      await Promise.all(this.peers.map(({ id }) => this.formatServer(id)));
    }
    await this.startAll();
  }

  /**
   * Stops a server that runs, and starts it at another address with what its disk has. Resolves
   * with the peer as it is reached from now on: the others find it there when a change of members
   * tells them.
   */
  async moveServer(id: RaftPeerId): Promise<RaftPeer> {
    const peer = this.peer(id);
    if (this.servers.has(id)) await this.stopServer(id);
    const moved = { ...peer, address: await this.#network.createAddress(id) };
    this.#known.set(id, moved);
    await this.startServer(id);
    return moved;
  }

  /** Deletes all files of a server that does not run. */
  async formatServer(id: RaftPeerId): Promise<void> {
    if (this.servers.has(id)) throw new InvalidArgumentError(`server ${id} runs`);
    await rm(this.directoryOf(id), { recursive: true, force: true });
  }

  /** The folder of a server. */
  directoryOf(id: RaftPeerId): string {
    return join(this.directory, id);
  }

  /** What happens to the files of a server, over its restarts. */
  disk(id: RaftPeerId): Disk {
    let disk = this.#disks.get(id);
    if (disk === undefined) {
      this.peer(id);
      const fileSystem = this.#options.fileSystem?.(id);
      // Files outlive whatever happens to servers in this process: to sync them would only cost
      // time, and on a busy disk elections.
      disk = new Disk(fileSystem ?? nodeFileSystem(), this.runtime, fileSystem !== undefined);
      this.#disks.set(id, disk);
    }
    return disk;
  }

  /** A running server. Throws InvalidArgumentError when it does not run. */
  server(id: RaftPeerId): RaftServer {
    const server = this.servers.get(id);
    if (server === undefined) throw new InvalidArgumentError(`server ${id} does not run`);
    return server;
  }

  /**
   * A running server's part in a group. Throws InvalidArgumentError when the server does not run,
   * GroupMismatchException when it does not host the group.
   */
  division(id: RaftPeerId, group = this.group): Division {
    return this.server(id).getDivision(group.groupId);
  }

  /** Of all servers that host the group by now. */
  divisions(group = this.group): Division[] {
    return [...this.servers.values()]
      .map((server) => server.findDivision(group.groupId))
      .filter((division) => division !== undefined);
  }

  /** Name of the server that a division belongs to. */
  idOf(division: Division): RaftPeerId {
    return division.memberId.slice(0, division.memberId.indexOf('@'));
  }

  /** A transport to the cluster, for clients; `name` is what `links` know it by. */
  transport(name = 'client'): RpcTransport {
    return this.#network.transport(name);
  }

  /** What a client of the cluster needs to connect; undefined without TLS. */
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

  /** Ends all disturbances of messages and disks. */
  heal(): void {
    this.links.heal();
    for (const disk of this.#disks.values()) disk.heal();
  }

  /**
   * Ends all disturbances, opens the gates of all TestStateMachines, closes everything and removes
   * the files. Rejects with what an interceptor threw.
   */
  async close(): Promise<void> {
    this.heal();
    for (const group of this.groups) {
      for (const { stateMachine } of this.divisions(group)) {
        if (stateMachine instanceof TestStateMachine) stateMachine.release();
      }
    }
    await Promise.all([...this.servers.values()].map((server) => server.close()));
    // What a server left behind that did not end in time may still write.
    await rm(this.directory, { recursive: true, force: true, maxRetries: 10 });
    this.links.throwFailure();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Cuts all calls between a server and the others. */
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

  /** A peer that the cluster made. Throws InvalidArgumentError when it made none of that name. */
  peer(id: RaftPeerId): RaftPeer {
    const peer = this.#known.get(id);
    if (peer === undefined) throw new InvalidArgumentError(`there is no server ${id}`);
    return peer;
  }

  /** Who is to be added, or has left, knows no members until a leader tells. */
  #startGroups(id: RaftPeerId): RaftGroup[] {
    const isFounder = this.#founders.some((peer) => peer.id === id);
    return this.#groups.map((group) => {
      const isMember = isFounder && group.peers.some((peer) => peer.id === id);
      return isMember ? group : createGroup(group.groupId, []);
    });
  }
}
