import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { RaftOptions } from '#src/config/registry.js';
import { createGroup } from '#src/protocol/group.js';
import { ClientId, RaftGroupId } from '#src/protocol/ids.js';
import { createPeer, type RaftPeer } from '#src/protocol/peer.js';
import { type AdminOperation, ReplicationLevel } from '#src/protocol/requests.js';
import { MemoryNetwork, MemoryTransport } from '#src/rpc/memory/index.js';
import { NettyTransport } from '#src/rpc/netty/transport.js';
import type { OutgoingMessage, RpcChannel, RpcTransport } from '#src/rpc/transport.js';
import { nodeRuntime } from '#src/runtime/index.js';
import type { Division } from '#src/server/division/division.js';
import { RaftServer } from '#src/server/raft-server.js';
import { DEFAULT_OPTIONS } from '#src/testing/cluster/options.js';
import { eventually } from '#src/testing/eventually.js';
import { findFreePorts } from '#src/testing/process/free-ports.js';
import { bytes, RecordingStateMachine } from '#src/testing/recording-state-machine.js';

const HOSTS_MAX = 12;

export const GROUP_ID = RaftGroupId.parse('02511d47-d67c-49a3-9011-abb3109a44c1');

/** `n0@a n1@b` are the peers n0 at `a:1` and n1 at `b:1`. */
export function peersOf(list: string): RaftPeer[] {
  return list
    .split(' ')
    .filter((item) => item !== '')
    .map((item) => {
      const [id = '', host = id] = item.split('@');
      return createPeer({ id, address: `${host}:1` });
    });
}

export interface LooseServer {
  readonly server: RaftServer;
  readonly division: Division;
  readonly applied: readonly string[];
  /** Warnings and errors. */
  readonly lines: readonly string[];
}

/** Changes a message between two hosts, in place. */
export type Rewrite = (message: Buffer, from: string, to: string) => void;

/**
 * Servers with one group id on an in-memory network, each started with the id, peers and directory
 * that a test gives it, however wrong these are.
 */
export class LooseServers implements AsyncDisposable {
  /** Host names that resolve to another host. Like DNS, this affects only new connections. */
  readonly names = new Map<string, string>();
  rewrite: Rewrite | undefined;
  readonly #runtime = nodeRuntime();
  readonly #network = new MemoryNetwork();
  readonly #servers: RaftServer[] = [];
  readonly #root: string;
  readonly #options: RaftOptions;

  /** Free ports and the hosts that got one, if the servers use Netty RPC. */
  readonly #ports: readonly number[];
  readonly #hosts: string[] = [];

  private constructor(root: string, options: RaftOptions, ports: readonly number[]) {
    this.#ports = ports;
    this.#root = root;
    this.#options = options;
  }

  static async create(options: RaftOptions = {}): Promise<LooseServers> {
    const ports = process.env['KONTIKI_TEST_RPC'] === 'netty' ? await findFreePorts(HOSTS_MAX) : [];
    return new LooseServers(await mkdtemp(join(tmpdir(), 'kontiki-loose-')), options, ports);
  }

  /** The storage directory of the group on a disk. */
  directoryOf(disk: string): string {
    return join(this.#root, disk, GROUP_ID.uuid);
  }

  /** Starts `id@host` with a list of peers; its disk is named after the host by default. */
  async start(self: string, peers: string, disk?: string): Promise<LooseServer> {
    const [id = '', host = id] = self.split('@');
    const stateMachine = new RecordingStateMachine();
    const lines: string[] = [];
    const server = RaftServer.create({
      id,
      group: createGroup(GROUP_ID, peersOf(peers)),
      stateMachine,
      runtime: this.#runtime,
      transport: this.#transportOf(host),
      logger: {
        isEnabled: () => true,
        log: (level, line) => void ((level === 'warn' || level === 'error') && lines.push(line)),
      },
      options: {
        ...DEFAULT_OPTIONS,
        'raft.grpc.server.host': host,
        'raft.grpc.server.port': 1,
        'raft.server.storage.dir': [join(this.#root, disk ?? host)],
        ...this.#options,
      },
    });
    this.#servers.push(server);
    await server.start();
    return { server, division: server.getDivision(GROUP_ID), applied: stateMachine.applied, lines };
  }

  /** Starts the given servers, by default all peers. */
  startAll(peers: string, selves = peers): Promise<LooseServer[]> {
    return Promise.all(selves.split(' ').map((self) => this.start(self, peers)));
  }

  leaderOf(members: readonly LooseServer[]): Promise<LooseServer> {
    return eventually('a leader', () => members.find(({ division }) => division.isLeaderReady));
  }

  async write(members: readonly LooseServer[], value: string): Promise<void> {
    const head = this.#head();
    await eventually(`${value} is written`, async () => {
      const { server } = await this.leaderOf(members);
      const reply = await server.submit({
        ...head,
        serverId: server.id,
        repliedCallIds: [],
        message: bytes(value),
        type: { kind: 'write', replication: ReplicationLevel.MAJORITY },
        slidingWindowEntry: undefined,
        routingTable: undefined,
        spanContext: undefined,
      });
      return reply.success;
    });
  }

  /** Also rejects if the reply holds an exception. */
  async setPeers(members: readonly LooseServer[], peers: string): Promise<void> {
    const { server } = await this.leaderOf(members);
    const operation: AdminOperation = {
      kind: 'setConfiguration',
      mode: 'SET_UNCONDITIONALLY',
      peers: peersOf(peers),
      listeners: [],
      currentPeers: [],
      currentListeners: [],
    };
    const reply = await server.submitAdmin({ ...this.#head(), serverId: server.id, operation });
    if (reply.exception !== undefined) throw reply.exception;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.#servers.map((server) => server.close()));
    await rm(this.#root, { recursive: true, force: true });
  }

  #head() {
    const clientId = ClientId.of(this.#runtime.random.bytes(16));
    return { clientId, groupId: GROUP_ID, callId: 1, toLeader: true, timeoutMs: 0 };
  }

  #transportOf(host: string): RpcTransport {
    const inner =
      this.#ports.length > 0
        ? this.#nettyTransport()
        : new MemoryTransport({ runtime: this.#runtime, network: this.#network });
    return {
      createServer: (options) => inner.createServer(options),
      createChannel: (target, options) => {
        const name = target.slice(0, -':1'.length);
        const to = this.names.get(name) ?? name;
        return this.#rewritten(inner.createChannel(`${to}:1`, options), host, to);
      },
    };
  }

  /** Each host name stands for a port on loopback. */
  #nettyTransport(): RpcTransport {
    const netty = new NettyTransport({ runtime: this.#runtime });
    const portOf = (host = '') => {
      if (!this.#hosts.includes(host)) this.#hosts.push(host);
      return this.#ports[this.#hosts.indexOf(host)]!;
    };
    return {
      createServer: (options) =>
        netty.createServer({ ...options, host: '127.0.0.1', port: portOf(options.host) }),
      createChannel: (target, options) =>
        netty.createChannel(`127.0.0.1:${portOf(target.slice(0, -':1'.length))}`, options),
    };
  }

  #rewritten(channel: RpcChannel, from: string, to: string): RpcChannel {
    const pass = (message: OutgoingMessage, sender: string, receiver: string): Buffer => {
      const copy = Buffer.concat([message].flat());
      this.rewrite?.(copy, sender, receiver);
      return copy;
    };
    const [call, openStream] = [channel.call.bind(channel), channel.openStream.bind(channel)];
    channel.call = (path, request, options, done) =>
      call(path, pass(request, from, to), options, (status, reply) =>
        done(status, reply === undefined ? undefined : pass(reply, to, from)),
      );
    channel.openStream = (path, listener, options) => {
      const stream = openStream(
        path,
        {
          onMessage: (message) => listener.onMessage(pass(message, to, from)),
          onDrain: () => listener.onDrain?.(),
          onEnd: (status) => listener.onEnd(status),
        },
        options,
      );
      const send = stream.send.bind(stream);
      stream.send = (message) => send(pass(message, from, to));
      return stream;
    };
    return channel;
  }
}
