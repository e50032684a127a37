import { setTimeout as sleep } from 'node:timers/promises';
import {
  createConsoleLogger,
  createGroup,
  createPeer,
  type Division,
  type RaftGroup,
  type RaftPeer,
  RaftPeerRole,
  RaftServer,
} from 'kontiki';
import type { PeerTls } from './certificates.js';
import { LabMachine } from './lab-machine.js';
import { type PeerArguments, PeerProcess, type RatisVersion } from './peer-process.js';

/** `java` is the newest release. */
export type MemberKind = 'java' | 'java-3.2.1' | 'kontiki';

/** The release that a kind stands for; undefined for Kontiki. */
export function ratisVersion(kind: MemberKind): RatisVersion | undefined {
  if (kind === 'kontiki') return undefined;
  return kind === 'java' ? '3.3.0' : '3.2.1';
}

/** A member's report of its own state. */
export interface MemberInfo {
  readonly role: string;
  /** Leader that serves requests. */
  readonly ready: boolean;
  readonly leader: string | null;
  readonly term: number;
  readonly commit: number;
  readonly applied: number;
  /** -1 when the log is empty. */
  readonly lastIndex: number;
  /** Index of the newest snapshot; -1 when there is none. */
  readonly snapshot: number;
  /** State of the machine. */
  readonly value: number;
  readonly recordCount: number;
}

/** An entry of a log. */
export interface LogLine {
  readonly term: number;
  readonly index: number;
  readonly kind: string;
  /** Of its bytes in the file. */
  readonly md5: string;
}

export interface MemberOptions {
  readonly peer: RaftPeer;
  readonly group: RaftGroup;
  readonly storage: string;
  readonly tls: PeerTls | undefined;
  readonly properties: Readonly<Record<string, string>>;
  /** Starts without a configuration, and waits for a leader to send one. */
  readonly joining?: boolean;
}

/** A server of either kind. */
export interface Member {
  readonly kind: MemberKind;
  readonly isRunning: boolean;
  start(): Promise<void>;
  /** Stops gracefully. */
  stop(): Promise<void>;
  /** Stops as in a crash, as far as this kind of member allows. */
  kill(): Promise<void>;
  info(): Promise<MemberInfo>;
  /**
   * All records of the state machine. They are large, so fetch them after the other checks pass.
   */
  records(): Promise<readonly string[]>;
}

/** Peers as the Java peer reads them. */
export function peersText(peers: readonly RaftPeer[]): string {
  return peers
    .map((p) => [p.id, p.address, p.clientAddress, p.adminAddress, p.priority].join('|'))
    .join(',');
}

/** Parses the output of `peersText`. */
export function peersOf(text: string): readonly RaftPeer[] {
  const parts = text === '' ? [] : text.split(',');
  return parts.map((one) => {
    const [id = '', address = '', clientAddress = '', adminAddress = '', priority = ''] =
      one.split('|');
    return createPeer({ id, address, clientAddress, adminAddress, priority: Number(priority) });
  });
}

/** A member with a process of its own, which can be killed. */
export class ProcessMember implements Member {
  readonly kind: MemberKind;
  readonly options: MemberOptions;
  #peer: PeerProcess | undefined;

  constructor(kind: MemberKind, options: MemberOptions) {
    this.kind = kind;
    this.options = options;
  }

  get isRunning(): boolean {
    return this.#peer !== undefined;
  }

  async start(): Promise<void> {
    const { peer, group, storage, tls, properties, joining = false } = this.options;
    const version = ratisVersion(this.kind);
    const process = await (version === undefined
      ? PeerProcess.startKontiki()
      : PeerProcess.startJava(version));
    const args: PeerArguments = {
      id: peer.id,
      group: group.groupId.uuid,
      peers: peersText(joining ? [peer] : group.peers),
      joining: joining ? 'true' : undefined,
      storage,
      ...tls?.files,
      ...properties,
    };
    try {
      await process.command('startServer', args);
    } catch (error) {
      await process.kill();
      throw error;
    }
    this.#peer = process;
  }

  async stop(): Promise<void> {
    const peer = this.#peer;
    this.#peer = undefined;
    await peer?.close();
  }

  async kill(): Promise<void> {
    const peer = this.#peer;
    this.#peer = undefined;
    await peer?.kill();
  }

  /** Pauses the process for a while, as swapping or a long garbage collection would. */
  async freeze(durationMs: number): Promise<void> {
    const peer = this.#peer;
    peer?.freeze();
    await sleep(durationMs);
    peer?.thaw();
  }

  /** Blocks the main thread of a Kontiki server; its other threads go on. */
  async block(durationMs: number): Promise<void> {
    await this.#peer?.command('block', { durationMs });
  }

  async info(): Promise<MemberInfo> {
    return (await this.#ask('serverInfo')) as MemberInfo;
  }

  async records(): Promise<readonly string[]> {
    return (await this.#ask('serverRecords')) as string[];
  }

  /** The entries of the log, as Java reads them. */
  async log(): Promise<readonly LogLine[]> {
    return (await this.#ask('serverLog')) as LogLine[];
  }

  #ask(command: string): Promise<unknown> {
    const { id } = this.options.peer;
    if (this.#peer === undefined) throw new Error(`${id} does not run`);
    return this.#peer.command(command, { id });
  }
}

const ROLE_NAMES = Object.fromEntries(
  Object.entries(RaftPeerRole).map(([name, role]) => [role, name]),
);

export class KontikiMember implements Member {
  readonly kind = 'kontiki';
  readonly #options: MemberOptions;
  #server: RaftServer | undefined;
  #machine = new LabMachine();

  constructor(options: MemberOptions) {
    this.#options = options;
  }

  get isRunning(): boolean {
    return this.#server !== undefined;
  }

  async start(): Promise<void> {
    const { peer, storage, tls, properties } = this.#options;
    const group =
      this.#options.joining === true
        ? createGroup(this.#options.group.groupId, [])
        : this.#options.group;
    this.#machine = new LabMachine();
    const level = process.env['KONTIKI_INTEROP_LOG'];
    const server = RaftServer.create({
      id: peer.id,
      group,
      stateMachineRegistry: (groupId) =>
        groupId.equals(group.groupId) ? this.#machine : new LabMachine(),
      ...(tls === undefined ? {} : { tls: { default: tls.options } }),
      ...(level === undefined ? {} : { logger: createConsoleLogger() }),
      options: {
        'raft.server.storage.dir': [storage],
        'raft.grpc.server.port': portOf(peer.address),
        ...(peer.clientAddress === ''
          ? {}
          : { 'raft.grpc.client.port': portOf(peer.clientAddress) }),
        ...(peer.adminAddress === '' ? {} : { 'raft.grpc.admin.port': portOf(peer.adminAddress) }),
        ...properties,
      },
    });
    await server.start();
    this.#server = server;
  }

  async stop(): Promise<void> {
    const server = this.#server;
    this.#server = undefined;
    await server?.close();
  }

  kill(): Promise<void> {
    return this.stop();
  }

  get division(): Division {
    if (this.#server === undefined) throw new Error(`${this.#options.peer.id} does not run`);
    return this.#server.getDivision(this.#options.group.groupId);
  }

  async info(): Promise<MemberInfo> {
    const { division } = this;
    if (division.failure !== undefined) throw division.failure;
    return {
      role: ROLE_NAMES[division.role] ?? '',
      ready: division.isLeaderReady,
      leader: division.leaderId ?? null,
      term: division.currentTerm,
      commit: division.commitIndex,
      applied: division.appliedIndex,
      lastIndex: division.logInfo.lastEntry?.index ?? -1,
      snapshot: division.logInfo.lastSnapshot?.index ?? -1,
      value: this.#machine.value,
      recordCount: this.#machine.records.length,
    };
  }

  async records(): Promise<readonly string[]> {
    return [...this.#machine.records];
  }
}

function portOf(address: string): number {
  return Number(address.slice(address.lastIndexOf(':') + 1));
}

/** Kontiki members run in this process, unless they are given their own. */
export function createMember(
  kind: MemberKind,
  options: MemberOptions,
  ownProcess: boolean,
): Member {
  return kind !== 'kontiki' || ownProcess
    ? new ProcessMember(kind, options)
    : new KontikiMember(options);
}
