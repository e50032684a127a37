import { randomUUID } from 'node:crypto';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { fileURLToPath } from 'node:url';
import { RaftClient, type RaftClientOptions } from '../../client/index.js';
import { InvalidArgumentError } from '../../common/errors.js';
import { createGroup, type RaftGroup } from '../../protocol/group.js';
import { RaftGroupId, type RaftPeerId } from '../../protocol/ids.js';
import { createPeer, type RaftPeer } from '../../protocol/peer.js';
import type { TlsOptions } from '../../rpc/transport.js';
import { join } from '../../storage/paths.js';
import { createTlsIssuer } from '../certificates.js';
import type { RestartOptions } from '../cluster/server-set.js';
import { eventually } from '../eventually.js';
import { findFreePorts } from './free-ports.js';
import { type FoundLeader, findLeader } from './leader-probe.js';
import { RestartableServer } from './restartable-server.js';
import type { ServerProcess } from './server-process.js';

/** Options of `ProcessCluster.start`. */
export interface ProcessClusterOptions {
  /** `counter`, `filestore`, `arithmetic`, or the path of a module with a state machine. */
  readonly stateMachine: string;
  /** Number of servers. Default: 3. */
  readonly size?: number;
  /** Whether to use mutual TLS with generated certificates. Default: true. */
  readonly tls?: boolean;
  /** Settings for every server. */
  readonly properties?: Readonly<Record<string, string>>;
  /** Default: a random id. */
  readonly groupId?: RaftGroupId;
  /** Where the cluster's directory is created. Default: the system's temporary directory. */
  readonly parentDirectory?: string;
  /** The servers' log level. Default: `warn`. */
  readonly logLevel?: string;
  /** The path of the `kontiki` script. Default: the one in this package. */
  readonly commandPath?: string;
  /** How long a server may take to become ready. Default: 60 s. */
  readonly readyTimeoutMs?: number;
  /**
   * Opens an indirect route, such as a proxy, to the server that listens on `port`. Other servers
   * and clients connect to the returned port. Default: direct connections.
   */
  readonly route?: (id: RaftPeerId, port: number) => Promise<number>;
  /**
   * Called before a server's first start, with the directory in which the server creates `storage`.
   * The result is added to the environment of the server's process.
   */
  readonly prepare?: (id: RaftPeerId, folder: string) => Readonly<Record<string, string>>;
}

/** A server that is yet to be started, and its listening port. */
interface Place {
  readonly peer: RaftPeer;
  readonly port: number;
}

interface Member {
  readonly peer: RaftPeer;
  readonly server: RestartableServer;
}

const STOP_TIMEOUT_MS = 60_000;
const LEADER_WAIT_MS = 60_000;
const ownCommand = () => fileURLToPath(new URL('../../../bin/kontiki.cjs', import.meta.url));

/**
 * Runs the servers of one group as local `kontiki server` processes, in a temporary directory. They
 * can be killed, frozen and restarted. No server outlives the process that created the cluster.
 */
export class ProcessCluster {
  readonly directory: string;
  /** The TLS options for clients; undefined without TLS. */
  readonly clientTls: TlsOptions | undefined;
  readonly #options: ProcessClusterOptions;
  readonly #issue: (name: string) => TlsOptions | undefined;
  readonly #members = new Map<RaftPeerId, Member>();
  #group: RaftGroup;

  private constructor(options: ProcessClusterOptions, directory: string, places: Place[]) {
    this.#options = options;
    this.directory = directory;
    const peers = places.map(({ peer }) => peer);
    this.#group = createGroup(options.groupId ?? RaftGroupId.parse(randomUUID()), peers);
    this.#issue = (options.tls ?? true) ? createTlsIssuer() : () => undefined;
    this.clientTls = this.#issue('client');
    for (const place of places) this.#addMember(place, peers);
  }

  /** Creates the directory and starts all servers. If one fails to start, none is left running. */
  static async start(options: ProcessClusterOptions): Promise<ProcessCluster> {
    const places = await findPlaces(options, 0, options.size ?? 3);
    const parent = options.parentDirectory ?? tmpdir();
    const directory = mkdtempSync(join(parent, 'kontiki-cluster-'));
    const cluster = new ProcessCluster(options, directory, places);
    const started = await Promise.allSettled(
      cluster.peers.map((peer) => cluster.startServer(peer.id)),
    );
    const failed = started.find((result) => result.status === 'rejected');
    if (failed !== undefined) {
      await cluster.kill();
      throw failed.reason;
    }
    return cluster;
  }

  /** The group, with its members as of the last `setMembers`. */
  get group(): RaftGroup {
    return this.#group;
  }

  get peers(): readonly RaftPeer[] {
    return this.#group.peers;
  }

  /** The running process of a server. Throws InvalidArgumentError when it is not running. */
  server(id: RaftPeerId): ServerProcess {
    return this.#find(id).server.process;
  }

  /** Whether a server's process is running, frozen or not. */
  isRunning(id: RaftPeerId): boolean {
    return this.#find(id).server.isRunning;
  }

  /** The servers that exited unexpectedly, with the tails of their logs. */
  get failures(): readonly string[] {
    return [...this.#members.values()].flatMap(({ server: { lastProcess } }) =>
      lastProcess?.hasFailed === true
        ? [`${lastProcess.id} ended by itself: ${lastProcess.logTail}`]
        : [],
    );
  }

  /**
   * Starts a server that is not running, and waits until it is ready. Rejects with
   * ServerProcessError.
   */
  startServer(id: RaftPeerId): Promise<void> {
    return this.#find(id).server.start();
  }

  /** Starts a new server, which waits until `setMembers` or a client adds it to the group. */
  async startNewServer(): Promise<RaftPeer> {
    const [place] = await findPlaces(this.#options, this.#members.size, 1);
    if (place === undefined) throw new InvalidArgumentError('there is no port for a new server');
    this.#addMember(place, undefined);
    await this.startServer(place.peer.id);
    return place.peer;
  }

  /**
   * Stops a server gracefully (SIGTERM). Rejects with ServerProcessError unless it exits with 0.
   */
  stopServer(id: RaftPeerId): Promise<void> {
    return this.server(id).stop(STOP_TIMEOUT_MS);
  }

  /** Kills a server as a crash would (SIGKILL). */
  async killServer(id: RaftPeerId): Promise<void> {
    await this.server(id).kill();
  }

  /** Stops a server if it is running, then starts it. With `format`, deletes its files first. */
  async restartServer(id: RaftPeerId, options: RestartOptions = {}): Promise<void> {
    if (this.isRunning(id)) await this.stopServer(id);
    if (options.format === true) {
      rmSync(this.#storageOf(id), { recursive: true, force: true });
    }
    await this.startServer(id);
  }

  /** Suspends a server (SIGSTOP), as if its machine had frozen, until `thawServer`. */
  freezeServer(id: RaftPeerId): void {
    this.server(id).suspend();
  }

  /** Resumes a frozen server (SIGCONT). */
  thawServer(id: RaftPeerId): void {
    this.server(id).resume();
  }

  /**
   * The running leader with the highest term, or undefined if there is none. Rejects with
   * MultipleLeadersError if that term has two leaders.
   */
  async leader(): Promise<FoundLeader | undefined> {
    await using client = this.#probe();
    return await findLeader(client, this.#runningIds());
  }

  /** Waits for a leader. Rejects with ConditionTimeoutError. */
  async waitForLeader(timeoutMs = LEADER_WAIT_MS): Promise<RaftPeerId> {
    await using client = this.#probe();
    const found = await eventually(
      'a server leads',
      () => findLeader(client, this.#runningIds()),
      timeoutMs,
    );
    return found.id;
  }

  /** Changes the membership through a client. Rejects with the client's error. */
  async setMembers(peers: readonly RaftPeer[]): Promise<void> {
    await using client = this.client();
    await client.admin().setConfiguration(peers);
    this.#group = createGroup(this.#group.groupId, peers);
  }

  /** A client of the group; close it before the cluster. */
  client(options: Partial<RaftClientOptions> = {}): RaftClient {
    return RaftClient.create({
      group: this.group,
      ...(this.clientTls === undefined ? {} : { tls: { default: this.clientTls } }),
      ...options,
    });
  }

  /**
   * Stops all servers gracefully, including frozen ones, and deletes the directory (unless
   * `keepFiles`). Rejects if a server does not exit with 0; the others are still stopped.
   */
  async stop(options: { readonly keepFiles?: boolean } = {}): Promise<void> {
    const stopped = await Promise.allSettled(
      [...this.#members.values()].map(({ server }) => {
        if (server.isRunning) server.process.resume();
        return server.stop(STOP_TIMEOUT_MS);
      }),
    );
    const failed = stopped.find((result) => result.status === 'rejected');
    if (options.keepFiles !== true && failed === undefined) this.#deleteFiles();
    if (failed !== undefined) throw failed.reason;
  }

  /** Kills all servers at once and deletes the folder (unless `keepFiles`). */
  async kill(options: { readonly keepFiles?: boolean } = {}): Promise<void> {
    await Promise.all([...this.#members.values()].map(({ server }) => server.kill()));
    if (options.keepFiles !== true) this.#deleteFiles();
  }

  /** Kills all servers and deletes the directory, for cleanup with `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.kill();
  }

  #deleteFiles(): void {
    rmSync(this.directory, { recursive: true, force: true });
  }

  #runningIds(): RaftPeerId[] {
    return [...this.#members.values()]
      .filter(({ server }) => server.isRunning)
      .map(({ peer }) => peer.id);
  }

  /** A client that knows all servers, including non-members. */
  #probe(): RaftClient {
    const peers = [...this.#members.values()].map(({ peer }) => peer);
    return this.client({ group: createGroup(this.#group.groupId, peers) });
  }

  #find(id: RaftPeerId): Member {
    const member = this.#members.get(id);
    if (member === undefined) throw new InvalidArgumentError(`there is no server ${id}`);
    return member;
  }

  #storageOf(id: RaftPeerId): string {
    return join(this.directory, id, 'storage');
  }

  /** Without `members` the server waits until it is added. */
  #addMember({ peer, port }: Place, members: readonly RaftPeer[] | undefined): void {
    const options = this.#options;
    const home = join(this.directory, peer.id);
    mkdirSync(home);
    const known = (members ?? [peer]).map(({ id, address }) => `${id}:${address}`).join(',');
    const arguments_ = [options.commandPath ?? ownCommand(), 'server'];
    arguments_.push('--id', peer.id, '--peers', known);
    if (members === undefined) arguments_.push('--join');
    arguments_.push('--raftGroup', this.group.groupId.uuid);
    arguments_.push('--storage', this.#storageOf(peer.id));
    arguments_.push('--stateMachine', options.stateMachine);
    arguments_.push('--log-level', options.logLevel ?? 'warn');
    for (const [key, value] of Object.entries(options.properties ?? {})) {
      arguments_.push('-D', `${key}=${value}`);
    }
    if (options.route !== undefined) arguments_.push('-D', `raft.grpc.server.port=${port}`);
    const tls = this.#issue(peer.id);
    if (tls !== undefined) arguments_.push(...writeTlsFiles(home, tls));
    const server = new RestartableServer({
      id: peer.id,
      arguments: arguments_,
      logPath: join(home, 'server.log'),
      readyTimeoutMs: options.readyTimeoutMs ?? 60_000,
      environment: options.prepare?.(peer.id, home) ?? {},
    });
    this.#members.set(peer.id, { peer, server });
  }
}

async function findPlaces(
  options: ProcessClusterOptions,
  first: number,
  count: number,
): Promise<Place[]> {
  const ports = await findFreePorts(count);
  const places = ports.map(async (port, i): Promise<Place> => {
    const id = `n${first + i}`;
    const reachedAt = (await options.route?.(id, port)) ?? port;
    return { peer: createPeer({ id, address: `127.0.0.1:${reachedAt}` }), port };
  });
  return Promise.all(places);
}

function writeTlsFiles(home: string, tls: TlsOptions): string[] {
  const files = {
    '--tls-ca': tls.trustCertificates,
    '--tls-cert': tls.certificateChain,
    '--tls-key': tls.privateKey,
  };
  return Object.entries(files).flatMap(([option, content]) => {
    if (content === undefined) return [];
    const path = join(home, `${option.slice(2)}.pem`);
    writeFileSync(path, content, { mode: 0o600 });
    return [option, path];
  });
}
