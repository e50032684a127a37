/** Hosts on a network with faults, for tests and benchmarks; see `contributing/fault-tests.md`. */
import { execFileSync, spawn } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { NameServer } from './name-server.js';
import { isInNamespaces } from './namespaces.js';

/** One direction between two hosts. What is absent works without limit. */
export interface LinkOptions {
  /** The round trip that two such directions make. */
  readonly roundTripMs?: number;
  /** The share of the packets that are lost, from 0 to 1. */
  readonly loss?: number;
  /** Larger packets are lost, and no ICMP message says so. */
  readonly mtu?: number;
  /** Packets for these TCP ports are lost. */
  readonly closedPorts?: readonly [low: number, high: number];
}

export interface Host {
  /** Its port at the switch. */
  readonly n: number;
  /** The words that run a command on it. */
  readonly prefix: readonly string[];
  ip: string;
}

/** It is in memory, so that only the network is slow. */
export const FOLDER = '/run';
const SWITCH_SOURCE = fileURLToPath(new URL('./switch.c', import.meta.url));
const MAX_HOSTS = 7;
/** Of this process. It reaches every host without delay or loss. */
const OWN: Host = { n: 0, prefix: [], ip: '192.0.2.250' };

export function shell(script: string, { prefix }: Pick<Host, 'prefix'> = OWN): string {
  const [file = '', ...args] = [...prefix, 'sh', '-ec', script];
  return execFileSync(file, args, { cwd: FOLDER, encoding: 'utf8', stdio: 'pipe' });
}

/** A process has one bed, which lasts as long as it does; see `inNamespaces`. */
export class HostBed {
  readonly names = new NameServer();
  readonly hosts: Host[] = [];
  readonly #tell: (...words: (string | number)[]) => Promise<void>;
  #lastAddress = 0;

  private constructor() {
    if (!isInNamespaces()) throw new Error('a bed of hosts needs namespaces of its own');
    shell(`mount -t tmpfs -o size=12g none ${FOLDER}`);
    writeFileSync(join(FOLDER, 'resolv.conf'), `nameserver ${OWN.ip}\n`);
    const compile = `cc -std=gnu23 -O2 -o switch '${SWITCH_SOURCE}'`;
    shell(`mount --bind resolv.conf /etc/resolv.conf; ${compile}`);
    const child = spawn(join(FOLDER, 'switch'), { stdio: ['pipe', 'pipe', 'inherit'] });
    const replies = createInterface(child.stdout)[Symbol.asyncIterator]();
    this.#tell = async (...words) => {
      if (words.length > 0) child.stdin.write(`${words.join(' ')}\n`);
      if ((await replies.next()).done) throw new Error('the switch has ended');
    };
  }

  static async start(): Promise<HostBed> {
    const bed = new HostBed();
    await bed.#tell();
    await bed.#connect(OWN);
    await bed.names.listen(OWN.ip);
    return bed;
  }

  async addHost(): Promise<Host> {
    const n = this.hosts.length + 1;
    if (n > MAX_HOSTS) throw new Error(`a bed has at most ${MAX_HOSTS} hosts`);
    const host = { n, prefix: ['nsenter', `--net=/run/netns/host${n}`], ip: this.newAddress() };
    this.hosts.push(host);
    shell(`ip netns add host${n}; ip link set port${n} netns host${n}`);
    await this.#connect(host);
    return host;
  }

  newAddress(): string {
    this.#lastAddress = (this.#lastAddress % 249) + 1;
    return `192.0.2.${this.#lastAddress}`;
  }

  /** Packets for its address vanish from now on, as those for a deleted pod do. */
  async unplug(host: Host): Promise<void> {
    await this.#tell('address', lastByteOf(host.ip), -1);
    shell(`ip address flush dev port${host.n}`, host);
  }

  async plug(host: Host, ip: string): Promise<void> {
    host.ip = ip;
    shell(`ip address add ${ip}/24 dev port${host.n}`, host);
    await this.#tell('address', lastByteOf(ip), host.n);
  }

  setDirection(from: Host, to: Host, options: LinkOptions): Promise<void> {
    const { roundTripMs = 0, loss = 0, mtu = 0, closedPorts = [0, 0] } = options;
    const [delayUs, lossPpm] = [Math.round(roundTripMs * 500), Math.round(loss * 1e6)];
    return this.#tell('link', from.n, to.n, delayUs, lossPpm, mtu, ...closedPorts);
  }

  /** Sets both directions between a host and each of `others`. */
  async setLinks(host: Host, options: LinkOptions, others = this.hosts): Promise<void> {
    for (const other of others.filter((one) => one !== host)) {
      await this.setDirection(host, other, options);
      await this.setDirection(other, host, options);
    }
  }

  /** 0 is no limit. */
  limit({ n }: Host, megabitsPerSecond: number): Promise<void> {
    return this.#tell('rate', n, megabitsPerSecond * 125_000);
  }

  /** Its present connections to other hosts lose all packets. New ones work. */
  forgetConnections({ n }: Host): Promise<void> {
    return this.#tell('forget', n);
  }

  /** Ends every fault but forgotten connections. */
  async heal(): Promise<void> {
    this.names.isSilent = false;
    for (const host of this.hosts) {
      await this.setLinks(host, {});
      await this.limit(host, 0);
    }
  }

  /** Every namespace may choose Reno, so results do not depend on the machine's default. */
  async #connect(host: Host): Promise<void> {
    shell(`ip link set lo up; ip link set port${host.n} txqueuelen 10000 up`, host);
    shell('echo reno > /proc/sys/net/ipv4/tcp_congestion_control', host);
    await this.plug(host, host.ip);
  }
}

const lastByteOf = (ip: string): string => ip.slice(ip.lastIndexOf('.') + 1);
