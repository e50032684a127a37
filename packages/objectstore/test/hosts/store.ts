/**
 * A store of real processes with the default settings, one on each host of a bed. They have the
 * host names, the flags and the one certificate of the Helm chart.
 */
import { type ChildProcess, execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { type ClusterStatus, ObjectStore } from 'kontiki-objectstore';
import { Gateway } from '../chaos/endpoints.js';
import { BUCKET, WAIT_MS } from '../chaos/settings.js';
import { FOLDER, type Host, type HostBed, shell } from './bed.js';

export interface BedStoreOptions {
  readonly size: number;
  /** The command of another release. */
  readonly program?: string | undefined;
  readonly flags: readonly string[];
  onLog(line: string): void;
}

export const PROGRAM = fileURLToPath(new URL('../../bin/kontiki-objectstore.cjs', import.meta.url));
export const PORTS = [9854, 9859] as const;
const CREDENTIALS = { id: 'bed-of-hosts', secret: 'a-secret-for-the-bed-of-hosts' };
const ENVIRONMENT = {
  PATH: process.env['PATH'],
  HOME: FOLDER,
  KONTIKI_ACCESS_KEY: CREDENTIALS.id,
  KONTIKI_SECRET_KEY: CREDENTIALS.secret,
};
const TLS_FLAGS = ['--tls-ca=/run/ca.crt', '--tls-cert=/run/tls.crt', '--tls-key=/run/tls.key'];
const FOUNDERS = 3;

/** Polls until `complaint` has none. Otherwise rejects with the last one. */
export async function until(what: string, complaint: () => Promise<unknown>): Promise<void> {
  for (const endMs = performance.now() + WAIT_MS; ; await sleep(1000)) {
    const last = await complaint().catch(String);
    if (!last) return;
    if (performance.now() > endMs) throw new Error(`waited in vain for ${what}: ${last}`);
  }
}

export class BedNode {
  readonly host: Host;
  readonly name: string;
  readonly address: string;
  program = PROGRAM;
  /** Replaced at each startup, when the node may have another IP address. */
  gateway: Gateway;
  readonly #store: BedStore;
  #child: ChildProcess | undefined;

  constructor(store: BedStore, host: Host) {
    this.#store = store;
    this.host = host;
    this.name = `store-${host.n - 1}.store`;
    this.address = `${this.name}:${PORTS[0]}`;
    this.gateway = new Gateway(host.n - 1, 9878, CREDENTIALS, host.ip);
  }

  get isRunning(): boolean {
    return this.#child?.exitCode === null && this.#child.signalCode === null;
  }

  start(): void {
    const { host, address } = this;
    const { options, nodes } = this.#store;
    const founders = nodes.slice(0, FOUNDERS).map((node) => node.address);
    const [file = '', ...args] = [
      ...[...host.prefix, process.execPath, this.program, 'start', `--dir=/run/node${host.n}`],
      ...[`--address=${address}`, `${host.n > FOUNDERS ? '--join' : '--peers'}=${founders}`],
      ...['--bind=0.0.0.0', '--s3-host=0.0.0.0', '--metrics-host=0.0.0.0', '--no-console'],
      ...[`--bucket=${BUCKET}`, ...TLS_FLAGS, ...options.flags],
    ];
    const child = spawn(file, args, { env: ENVIRONMENT, stdio: ['ignore', 'ignore', 'pipe'] });
    createInterface(child.stderr).on('line', (line) => options.onLog(`node${host.n} ${line}`));
    this.#child = child;
    this.gateway = new Gateway(host.n - 1, 9878, CREDENTIALS, host.ip);
  }

  async stop(signal: 'SIGTERM' | 'SIGKILL'): Promise<void> {
    const child = this.#child;
    if (child === undefined || !this.isRunning) return;
    await Promise.all([once(child, 'exit'), child.kill(signal)]);
  }

  /** Why a health check fails, or undefined. The timeout is that of the chart's readiness probe. */
  async complaintAt(path: '/readyz' | '/livez'): Promise<string | undefined> {
    try {
      const reply = await this.#get(path);
      const text = await reply.text();
      return reply.ok ? undefined : `node ${this.host.n}: ${text.trim()}`;
    } catch (error) {
      return `node ${this.host.n}: ${error}`;
    }
  }

  async metrics(): Promise<string> {
    return (await this.#get('/metrics')).text();
  }

  /** Runs a command of this node's release on its host, as `kubectl exec` would. */
  async command(...words: string[]): Promise<void> {
    const flags = [`--node=${this.address}`, ...TLS_FLAGS];
    const [file = '', ...args] = [...this.host.prefix, process.execPath, this.program, ...words];
    await promisify(execFile)(file, [...args, ...flags], { env: ENVIRONMENT });
  }

  #get(path: string): Promise<Response> {
    return fetch(`http://${this.host.ip}:9860${path}`, { signal: AbortSignal.timeout(3000) });
  }
}

export class BedStore {
  readonly nodes: BedNode[] = [];
  readonly bed: HostBed;
  readonly options: BedStoreOptions;

  private constructor(bed: HostBed, options: BedStoreOptions) {
    this.bed = bed;
    this.options = options;
  }

  /** Resolves when each node has taken an upload, and `status` finds nothing. */
  static async start(bed: HostBed, options: BedStoreOptions): Promise<BedStore> {
    const store = new BedStore(bed, options);
    const { nodes } = store;
    while (nodes.length < options.size) {
      const node = new BedNode(store, await bed.addHost());
      node.program = options.program ?? PROGRAM;
      bed.names.publish(node.name, node.host.ip);
      nodes.push(node);
    }
    makeCertificate(nodes.map(({ name }) => name));
    for (const group of [nodes.slice(0, FOUNDERS), nodes.slice(FOUNDERS)]) {
      for (const node of group) node.start();
      await store.untilReady(group);
    }
    for (const { gateway } of nodes) await gateway.put('first', Buffer.alloc(1024 * 1024));
    await store.untilWell();
    return store;
  }

  async untilReady(nodes: readonly BedNode[] = this.nodes): Promise<void> {
    for (const node of nodes) await until('a ready node', () => node.complaintAt('/readyz'));
  }

  async untilWell(): Promise<void> {
    await this.untilReady();
    await until('a store without findings', async () =>
      (await this.status()).findings.map(({ what }) => what).join('; '),
    );
  }

  /** Asks from this process, which reaches every node. */
  async status(): Promise<ClusterStatus> {
    const pem = (name: string): Buffer => readFileSync(join(FOLDER, name));
    const tls = {
      trustCertificates: pem('ca.crt'),
      certificateChain: pem('tls.crt'),
      privateKey: pem('tls.key'),
      mutual: true,
    };
    const addresses = this.nodes.filter((node) => node.isRunning).map(({ address }) => address);
    const client = await ObjectStore.connect(addresses, { tls });
    return await client.admin.status().finally(() => client.close());
  }

  /** The node that leads the OM, and then the others. */
  async leaderFirst(): Promise<[BedNode, BedNode, BedNode, ...BedNode[]]> {
    let address: string | undefined;
    await until('a leader of the OM', async () => {
      const { om } = await this.status();
      address = om?.members.find(({ id }) => id === om.leaderId)?.address;
      return address === undefined;
    });
    const rank = (node: BedNode): number => Number(node.address !== address);
    return this.nodes.toSorted((a, b) => rank(a) - rank(b)) as [BedNode, BedNode, BedNode];
  }
}

/** As `docs/objectstore/helm.md` makes it. */
function makeCertificate(names: readonly string[]): void {
  const key = '-newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes';
  const hosts = names.map((name) => `DNS:${name}`);
  shell(`openssl req -x509 ${key} -subj '/CN=object store' -keyout ca.key -out ca.crt
    printf '%s\\n' subjectAltName=${hosts} extendedKeyUsage=serverAuth,clientAuth > tls.ext
    openssl req -new ${key} -subj /CN=store -keyout tls.key |
      openssl x509 -req -extfile tls.ext -CA ca.crt -CAkey ca.key -CAcreateserial -out tls.crt`);
}
