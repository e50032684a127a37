import { randomUUID } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { createGroup, createPeer, type RaftGroup, RaftGroupId, type RaftPeer } from 'kontiki';
import { findFreePorts } from 'kontiki/testing';
import { makeCertificates, type PeerTls } from './certificates.js';
import { type ClientOptions, type LabClient, openClient } from './clients.js';
import {
  createMember,
  type LogLine,
  type Member,
  type MemberInfo,
  type MemberKind,
  type MemberOptions,
  ProcessMember,
  peersText,
} from './members.js';
import { PeerCallError } from './peer-error.js';
import type { RecordingProxy } from './proxy/recording-proxy.js';
import { within } from './within.js';

/** Timeouts that suit a busy two-core machine, for both kinds of server. */
const PROPERTIES: Readonly<Record<string, string>> = {
  'raft.server.rpc.timeout.min': '2s',
  'raft.server.rpc.timeout.max': '4s',
  'raft.server.rpc.first-election.timeout.min': '500ms',
  'raft.server.rpc.first-election.timeout.max': '1000ms',
  'raft.server.rpc.request.timeout': '10s',
  'raft.server.log.segment.size.max': '64KB',
  'raft.server.log.preallocated.size': '16KB',
  'raft.server.read.option': 'LINEARIZABLE',
};

const SLOW_TO_VOTE: Readonly<Record<string, string>> = {
  'raft.server.rpc.first-election.timeout.min': '4s',
  'raft.server.rpc.first-election.timeout.max': '5s',
};

/** Sends frequent heartbeats, so that commits propagate quickly, and tolerates long silence. */
const LEADING: Readonly<Record<string, string>> = {
  'raft.server.rpc.timeout.min': '600ms',
  'raft.server.rpc.timeout.max': '9s',
  'raft.server.rpc.first-election.timeout.min': '300ms',
  'raft.server.rpc.first-election.timeout.max': '600ms',
};

const FOLLOWING: Readonly<Record<string, string>> = {
  'raft.server.rpc.timeout.min': '6s',
  'raft.server.rpc.timeout.max': '9s',
  'raft.server.rpc.first-election.timeout.min': '30s',
  'raft.server.rpc.first-election.timeout.max': '40s',
};

/**
 * A Ratis server that campaigns before it has its configuration entry closes itself (H-17), and on
 * a busy machine a new member waits long for the leader.
 */
const SLOW_TO_CAMPAIGN: Readonly<Record<string, string>> = {
  'raft.server.rpc.timeout.min': '6s',
  'raft.server.rpc.timeout.max': '8s',
};

const NEVER_A_CANDIDATE: Readonly<Record<string, string>> = {
  'raft.server.rpc.timeout.min': '10min',
  'raft.server.rpc.timeout.max': '11min',
  'raft.server.rpc.first-election.timeout.min': '10min',
  'raft.server.rpc.first-election.timeout.max': '11min',
};

export interface ClusterOptions {
  /** One member each: m0, m1 ... */
  readonly kinds: readonly MemberKind[];
  /** Servers that can be made members later: n0, n1 ... */
  readonly newcomers?: readonly MemberKind[];
  readonly tls?: boolean;
  /** Host in the addresses of the members; 127.0.0.1 when absent. */
  readonly addressHost?: string;
  /** Own ports for clients and administration. */
  readonly separatePorts?: boolean;
  readonly properties?: Readonly<Record<string, string>>;
  /** Properties of individual members. */
  readonly ownProperties?: Readonly<Record<string, Readonly<Record<string, string>>>>;
  /** Every connection to a server goes through it. */
  readonly proxy?: RecordingProxy;
  /** Members of this kind are quicker to ask for votes at first, so that one of them leads. */
  readonly favoured?: MemberKind;
  /** This member leads until it dies: the others wait long before they ask for votes. */
  readonly leader?: string;
  /** Members that `start` does not start. */
  readonly startedLater?: readonly string[];
  /** Runs Kontiki members in their own processes, so that they can be killed like Ratis members. */
  readonly ownProcesses?: boolean;
}

/** Longer than even a busy machine needs; after this, the condition will never hold. */
const WAIT_MS = 240_000;
const POLL_MS = 50;
const TRANSFER_MS = 10_000;
/** A follower that lags for this long has been abandoned by its Ratis leader. */
const ABANDONED_MS = 20_000;

/** The kind of each server, by its id. */
function kindsOf({ kinds, newcomers = [] }: ClusterOptions): ReadonlyMap<string, MemberKind> {
  return new Map([
    ...kinds.map((kind, i) => [`m${i}`, kind] as const),
    ...newcomers.map((kind, i) => [`n${i}`, kind] as const),
  ]);
}

/** The state that all members report once they have applied everything. */
export interface Agreement extends MemberInfo {
  readonly records: readonly string[];
}

/** Servers of both kinds in one group. */
export class MixedCluster {
  readonly group: RaftGroup;
  readonly directory: string;
  readonly members = new Map<string, Member>();
  /** All servers, including those that are not members yet. */
  readonly peers: ReadonlyMap<string, RaftPeer>;
  readonly #newcomers = new Map<string, Member>();
  readonly #joining: ReadonlySet<string>;
  readonly #certificates: ReadonlyMap<string, PeerTls>;
  readonly #properties = new Map<string, Readonly<Record<string, string>>>();
  readonly #clients: LabClient[] = [];
  readonly #ownProcesses: boolean;
  readonly #rpcType: string;

  private constructor(
    options: ClusterOptions,
    ports: readonly number[],
    serverPorts: readonly number[],
    directory: string,
    certificates: ReadonlyMap<string, PeerTls>,
  ) {
    this.directory = directory;
    this.#certificates = certificates;
    this.#ownProcesses = options.ownProcesses ?? false;
    this.#rpcType = options.properties?.['raft.rpc.type'] ?? 'GRPC';
    const host = options.addressHost ?? '127.0.0.1';
    const address = (n: number) => `${host}:${ports[n] ?? 0}`;
    const kinds = kindsOf(options);
    const size = kinds.size;
    const peers = [...kinds.keys()].map((id, i) =>
      createPeer({
        id,
        address: address(i),
        ...(options.separatePorts === true
          ? { clientAddress: address(size + i), adminAddress: address(2 * size + i) }
          : {}),
      }),
    );
    const members = peers.slice(0, options.kinds.length);
    this.group = createGroup(RaftGroupId.parse(randomUUID()), members);
    this.#joining = new Set(peers.filter((peer) => !members.includes(peer)).map(({ id }) => id));
    this.peers = new Map(peers.map((peer) => [peer.id, peer]));
    peers.forEach((peer, i) => {
      const kind = kinds.get(peer.id) ?? 'kontiki';
      const slow = options.favoured !== undefined && kind !== options.favoured;
      this.#properties.set(peer.id, {
        ...PROPERTIES,
        ...(slow ? SLOW_TO_VOTE : {}),
        ...(options.leader === undefined ? {} : peer.id === options.leader ? LEADING : FOLLOWING),
        ...(this.#joining.has(peer.id) && kind !== 'kontiki' ? SLOW_TO_CAMPAIGN : {}),
        // Without a proxy they listen where their addresses say.
        ...(options.proxy === undefined ? {} : { 'raft.grpc.server.port': `${serverPorts[i]}` }),
        ...options.properties,
        ...options.ownProperties?.[peer.id],
      });
      const member = this.memberOn(kind, peer.id);
      if (members.includes(peer)) this.members.set(peer.id, member);
      else this.#newcomers.set(peer.id, member);
    });
  }

  /** Starts a server that a leader can then make a member. */
  async startNewcomer(id: string): Promise<RaftPeer> {
    const member = this.#newcomers.get(id);
    const peer = this.peers.get(id);
    if (member === undefined || peer === undefined) throw new Error(`there is no newcomer ${id}`);
    await member.start();
    this.#newcomers.delete(id);
    this.members.set(id, member);
    return peer;
  }

  /** Stops a server that is no longer a member. */
  async retire(id: string): Promise<void> {
    await this.member(id).kill();
    this.members.delete(id);
  }

  /** The peers with these ids, as an operation takes them; one may have a higher priority. */
  peersText(ids: readonly string[], preferred?: string): string {
    return peersText(
      ids.map((id) => {
        const peer = this.peers.get(id) as RaftPeer;
        return id === preferred ? createPeer({ ...peer, priority: 1 }) : peer;
      }),
    );
  }

  /** A member of the given kind, not started, with the name and the directory of another. */
  memberOn(kind: MemberKind, id: string): Member {
    return createMember(kind, this.#optionsOf(id), this.#ownProcesses);
  }

  #optionsOf(id: string): MemberOptions {
    const peer = this.peers.get(id);
    if (peer === undefined) throw new Error(`there is no member ${id}`);
    return {
      peer,
      group: this.group,
      storage: join(this.directory, id),
      tls: this.#certificates.get(id),
      properties: this.#properties.get(id) ?? PROPERTIES,
      joining: this.#joining.has(id),
    };
  }

  /** Starts another kind of server on the directory of a stopped member. */
  async changeHands(id: string, kind: MemberKind): Promise<Member> {
    if (this.member(id).isRunning) throw new Error(`${id} runs`);
    const member = this.memberOn(kind, id);
    await member.start();
    this.members.set(id, member);
    return member;
  }

  /** The entries in the directory of a member that does not run, as Java reads them. */
  async readLog(id: string): Promise<readonly LogLine[]> {
    const reader = new ProcessMember('java', {
      ...this.#optionsOf(id),
      // Alone, it never becomes a leader that appends.
      properties: { ...PROPERTIES, ...NEVER_A_CANDIDATE },
    });
    await reader.start();
    try {
      return await reader.log();
    } finally {
      await reader.kill();
    }
  }

  static async start(options: ClusterOptions): Promise<MixedCluster> {
    const directory = mkdtempSync(join(tmpdir(), 'kontiki-interop-'));
    const ids = [...kindsOf(options).keys()];
    const certificates =
      options.tls === true
        ? makeCertificates(join(directory, 'tls'), [...ids, 'client'])
        : new Map<string, PeerTls>();
    const { proxy } = options;
    const free = await findFreePorts(3 * ids.length);
    const ports =
      proxy === undefined
        ? free
        : await Promise.all(ids.map((id, i) => proxy.listenFor(id, free[i] ?? 0)));
    const cluster = new MixedCluster(options, ports, free, directory, certificates);
    try {
      const now = [...cluster.members].filter(
        ([id]) => options.startedLater?.includes(id) !== true,
      );
      await Promise.all(now.map(([, member]) => member.start()));
    } catch (error) {
      await cluster.close();
      throw error;
    }
    return cluster;
  }

  member(id: string): Member {
    const member = this.members.get(id);
    if (member === undefined) throw new Error(`there is no member ${id}`);
    return member;
  }

  get running(): readonly string[] {
    return [...this.members].filter(([, member]) => member.isRunning).map(([id]) => id);
  }

  async client(
    kind: MemberKind,
    leader?: string,
    options?: Partial<ClientOptions>,
  ): Promise<LabClient> {
    const client = await openClient(kind, {
      group: this.group,
      tls: this.#certificates.get('client'),
      properties: { 'raft.rpc.type': this.#rpcType },
      ...(leader === undefined ? {} : { leader }),
      ...options,
    });
    this.#clients.push(client);
    return client;
  }

  /** The TLS options for the `kontiki` command; empty without TLS. */
  get clientTlsOptions(): readonly string[] {
    const files = this.#certificates.get('client')?.files;
    if (files === undefined) return [];
    return ['--tls-ca', files.tlsCa, '--tls-cert', files.tlsCert, '--tls-key', files.tlsKey];
  }

  async infos(): Promise<ReadonlyMap<string, MemberInfo>> {
    const ids = this.running;
    const infos = await Promise.all(ids.map((id) => this.member(id).info()));
    return new Map(ids.map((id, i) => [id, infos[i] as MemberInfo]));
  }

  /** Waits for a leader that serves, and that the other running members follow. */
  waitForLeader(): Promise<string> {
    return this.waitFor('a leader that all follow', (infos) => {
      const term = Math.max(...[...infos.values()].map((info) => info.term));
      const found = [...infos].find(([, info]) => info.ready && info.term === term);
      const followed = [...infos.values()].every((info) => info.leader === found?.[0]);
      return followed ? found?.[0] : undefined;
    });
  }

  /**
   * Like `waitForLeader`, for a leader of this kind, or the `wanted` one. If a busy machine elected
   * another, leadership is transferred.
   */
  async waitForLeaderOf(kind: MemberKind, wanted?: string): Promise<string> {
    const isWanted = (id: string) =>
      this.member(id).kind === kind && (wanted === undefined || id === wanted);
    let client: LabClient | undefined;
    const until = performance.now() + WAIT_MS;
    for (;;) {
      const leader = await this.waitForLeader();
      if (isWanted(leader)) return leader;
      if (performance.now() > until) throw new Error(`${leader} leads, not ${wanted ?? kind}`);
      const target = this.running.find(isWanted);
      if (target === undefined) throw new Error(`no ${wanted ?? kind} runs`);
      client ??= await this.client('kontiki');
      await client.call('transfer', { server: target, timeoutMs: TRANSFER_MS }).catch((error) => {
        if (!(error instanceof PeerCallError)) throw error;
      });
    }
  }

  /** Waits until all running members have applied the same entries, and returns that state. */
  waitForAgreement(): Promise<Agreement> {
    let handOverAt = performance.now() + ABANDONED_MS;
    return this.waitFor('members that agree', async (infos) => {
      const all = [...infos.values()];
      const commit = Math.max(...all.map((info) => info.commit));
      const first = all[0];
      const same = (info: MemberInfo) =>
        info.applied === commit &&
        info.value === first?.value &&
        info.recordCount === first.recordCount;
      if (first === undefined || !all.every(same)) {
        if (performance.now() < handOverAt) return undefined;
        await this.#replaceForgetful(infos, commit);
        handOverAt = performance.now() + ABANDONED_MS;
        return undefined;
      }
      const [records = [], ...others] = await Promise.all(
        [...infos.keys()].map((id) => this.member(id).records()),
      );
      const text = records.join();
      return others.every((one) => one.join() === text) ? { ...first, records } : undefined;
    });
  }

  /**
   * A Ratis leader that fails while building a request sometimes stops replicating to that follower
   * ("is not running: skipping restart"). Only a new leader resumes it.
   */
  async #replaceForgetful(infos: ReadonlyMap<string, MemberInfo>, commit: number): Promise<void> {
    const leader = [...infos].find(([, info]) => info.ready)?.[0];
    if (leader === undefined || this.member(leader).kind === 'kontiki') return;
    const other = [...infos].find(([id, info]) => id !== leader && info.applied === commit)?.[0];
    if (other === undefined) return;
    const behind = [...infos].filter(([, info]) => info.applied < commit).map(([id]) => id);
    process.stderr.write(`${leader} (Java) does not serve ${behind.join()}: ${other} is to lead\n`);
    const client = await this.client('kontiki');
    await client.call('transfer', { server: other, timeoutMs: TRANSFER_MS }).catch((error) => {
      if (!(error instanceof PeerCallError)) throw error;
    });
  }

  async close(): Promise<void> {
    const closing = this.#clients.map((client) =>
      within(client.close(), `the end of a ${client.kind} client`),
    );
    // A graceful stop takes a Ratis server seconds, and the files are deleted anyway.
    const ending = [...this.members].map(([id, member]) =>
      within(member.kill(), `the end of ${id}, a ${member.kind} server`),
    );
    await Promise.all([...closing, ...ending]);
    rmSync(this.directory, { recursive: true, force: true });
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Waits until `condition` returns a value for the reports of the running members. */
  async waitFor<T>(
    what: string,
    condition: (infos: ReadonlyMap<string, MemberInfo>) => T | undefined | Promise<T | undefined>,
  ): Promise<T> {
    const until = performance.now() + WAIT_MS;
    for (;;) {
      const infos = await this.infos();
      const value = await condition(infos);
      if (value !== undefined) return value;
      if (performance.now() > until) {
        const seen = [...infos].map(([id, info]) => `${id}: ${JSON.stringify(info)}`);
        throw new Error(`no ${what} within ${WAIT_MS} ms:\n${seen.join('\n').slice(0, 4000)}`);
      }
      await sleep(POLL_MS);
    }
  }
}
