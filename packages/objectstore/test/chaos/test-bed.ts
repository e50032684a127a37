import { mkdirSync, mkdtempSync, readdirSync, realpathSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Redundancy } from 'kontiki-objectstore';
import { ObjectStore } from 'kontiki-objectstore';
import { type NodeProcess, StoreCluster } from 'kontiki-objectstore/testing';
import { type Drive, DriveBed, whyNoDrives } from '../drives/shared.js';
import { clientEndpoint, type Endpoint, Gateway } from './endpoints.js';
import { BLOCK_BYTES, BUCKET, NODE_SETTINGS, PACKED_BYTES } from './settings.js';
import { FaultyDisks } from './shared.js';
import { ThreadKills } from './thread-kills.js';

export interface TestBedOptions {
  /** Further `NAME=VALUE` settings of the nodes. */
  readonly settings: readonly string[];
  readonly redundancy?: Redundancy | undefined;
  readonly requiresLossyDisk: boolean;
  /** Each node has so many gateway threads, which `killThread` can kill. */
  readonly threads?: number | undefined;
  onSkipped(what: string, why: string): void;
  onLog(node: number, line: string): void;
  /** A node ended, and no fault explains it. */
  onCrash(what: string): void;
}

interface Outage {
  readonly node: number;
  readonly fromMs: number;
  toMs: number;
}

export const NODES = [0, 1, 2] as const;
const WRITE_PATHS = ['auto', 'raft', 'stream'] as const;
/** The threads at the start. The first node serves on its main thread until a load starts some. */
const THREADS = [0, 2, 2] as const;
const DISK_BYTES = 160 * 2 ** 20;

/** Three node processes with their disks, the clients, and a record of who was down when. */
export class TestBed {
  readonly folder = realpathSync(mkdtempSync(join(tmpdir(), 'kontiki-store-chaos-')));
  readonly gateways: Gateway[] = [];
  readonly clients: Endpoint[] = [];
  /** Empty if file systems cannot be mounted here. */
  readonly smallDisks: Drive[] = [];
  readonly threadKills = new ThreadKills();
  readonly #options: TestBedOptions;
  readonly #stores: ObjectStore[] = [];
  readonly #outages: Outage[] = [];
  readonly #paused = new Set<number>();
  #cluster: StoreCluster | undefined;
  #driveBed: DriveBed | undefined;
  #isClosing = false;

  constructor(options: TestBedOptions) {
    this.#options = options;
  }

  get store(): ObjectStore {
    return this.#stores[0] as ObjectStore;
  }

  get addresses(): string[] {
    return this.#cluster?.addresses ?? [];
  }

  /** Those that would answer now. */
  get endpoints(): Endpoint[] {
    const nowMs = performance.now();
    const isUp = ({ node }: Gateway) => !this.#paused.has(node) && !this.#wasDown(node, nowMs);
    return [...this.gateways.filter(isUp), ...this.clients];
  }

  async start(): Promise<void> {
    this.#mountDisks();
    const { redundancy, threads, onLog } = this.#options;
    const settingsOf = (node: number): string[] => [
      `transfer.writePath=${WRITE_PATHS[node]}`,
      `s3.minThreads=${threads ?? THREADS[node]}`,
      ...NODE_SETTINGS,
      ...this.#options.settings,
    ];
    const cluster = await StoreCluster.start({
      parentDirectory: this.folder,
      redundancy,
      args: (node) => [
        ...['--disk', this.diskOf(node), '--bucket', BUCKET, '--log-level', 'info'],
        ...settingsOf(node).flatMap((s) => ['--set', s]),
      ],
      env: { ...this.#lossyDisks(), ...(threads !== undefined && ThreadKills.environment()) },
      onLog: (node, line) => {
        this.threadKills.onLog(node, line);
        onLog(node, line);
      },
    });
    this.#cluster = cluster;
    for (const node of NODES) {
      this.#watch(node);
      this.gateways.push(new Gateway(node, this.process(node).s3Port, cluster.credentials));
    }
    for (const writePath of ['raft', 'stream'] as const) {
      // One client has blocks that are large enough to be coded as they are written.
      const isCoding = redundancy !== undefined && writePath === 'stream';
      const blockBytes = isCoding ? 4 * BLOCK_BYTES : BLOCK_BYTES;
      const transfer = { blockBytes, packedBytes: PACKED_BYTES, writePath };
      const options = { transfer, connectTimeoutMs: 60_000 };
      const store = await ObjectStore.connect(cluster.addresses, options);
      this.#stores.push(store);
      this.clients.push(clientEndpoint(`${writePath} client`, store));
    }
  }

  process(node: number): NodeProcess {
    return this.#cluster?.nodes[node] as NodeProcess;
  }

  diskOf(node: number): string {
    return this.smallDisks[node]?.folder ?? join(this.folder, `disk${node + 1}`);
  }

  /** The block files and packs on a node's disk. */
  dataFiles(node: number): { path: string; sizeBytes: number }[] {
    const root = join(this.diskOf(node), 'containers');
    return namesIn(root).flatMap((container) =>
      namesIn(join(root, container)).flatMap((name) => {
        const path = join(root, container, name);
        const stats = statSync(path, { throwIfNoEntry: false });
        return stats === undefined ? [] : [{ path, sizeBytes: stats.size }];
      }),
    );
  }

  wipeDisk(node: number): void {
    const disk = this.diskOf(node);
    for (const name of namesIn(disk)) rmSync(join(disk, name), { recursive: true, maxRetries: 5 });
  }

  /** With lossy disks, this is a power failure. The signal is sent before this returns. */
  async kill(node: number): Promise<void> {
    this.#outages.push({ node, fromMs: performance.now(), toMs: Number.POSITIVE_INFINITY });
    await this.process(node).kill();
    this.threadKills.cancel(node);
  }

  /** Does nothing while the node is down, or the last victim has no successor. */
  killThread(node: number): void {
    if (this.#wasDown(node, performance.now()) || this.threadKills.isReplacing) return;
    this.threadKills.begin(node);
    this.process(node).signal('SIGUSR2');
  }

  async restart(node: number, args: readonly string[] = []): Promise<void> {
    await this.process(node).start(args);
    const outage = this.#outages.findLast((one) => one.node === node);
    if (outage !== undefined) outage.toMs = performance.now();
    this.#watch(node);
  }

  async whilePaused(node: number, action: () => unknown): Promise<void> {
    this.#paused.add(node);
    this.process(node).signal('SIGSTOP');
    try {
      await action();
    } finally {
      this.process(node).signal('SIGCONT');
      this.#paused.delete(node);
    }
  }

  /**
   * Whether a request since then may fail: its own gateway was down, or a majority was, or `error`
   * may be the end of a gateway thread.
   */
  excuses({ node }: Endpoint, sinceMs: number, error?: unknown): boolean {
    if (node !== undefined && this.#wasDown(node, sinceMs)) return true;
    if (node !== undefined && this.threadKills.excuses(node, sinceMs, error)) return true;
    const recent = this.#outages.filter(({ toMs }) => toMs >= sinceMs);
    return recent.some((a) =>
      recent.some((b) => a !== b && a.fromMs < b.toMs && b.fromMs < a.toMs),
    );
  }

  async close(): Promise<void> {
    this.#isClosing = true;
    for (const gateway of this.gateways) gateway.close();
    await Promise.all(this.#stores.map((store) => store.close()));
    await this.#cluster?.close();
    this.#driveBed?.close();
    rmSync(this.folder, { recursive: true, force: true });
  }

  #wasDown(node: number, sinceMs: number): boolean {
    return this.#outages.some((outage) => outage.node === node && outage.toMs >= sinceMs);
  }

  #watch(node: number): void {
    void this.process(node).exit.then((status) => {
      if (this.#isClosing || this.#wasDown(node, performance.now())) return;
      this.#options.onCrash(`node ${node + 1} ended by itself, with ${status}`);
    });
  }

  #mountDisks(): void {
    const why = whyNoDrives();
    if (why) {
      for (const node of NODES) mkdirSync(this.diskOf(node));
      this.#options.onSkipped('a full file system (a capacity limit stands in for it)', why);
      return;
    }
    this.#driveBed = new DriveBed(this.folder);
    this.smallDisks.push(...this.#driveBed.addMany(NODES.length, { sizeBytes: DISK_BYTES }));
  }

  #lossyDisks(): Readonly<Record<string, string>> {
    const disks = FaultyDisks.compile(this.folder);
    if (typeof disks !== 'string') {
      const environment = disks.environmentOf('all', this.folder, this.folder);
      return { ...environment, KONTIKI_DISK_PER_FILE: 'true' };
    }
    if (this.#options.requiresLossyDisk) throw new Error(`no lossy disk is available: ${disks}`);
    this.#options.onSkipped('loss of unsynced writes', disks);
    return {};
  }
}

/** A running node may remove the directory at any time. */
export function namesIn(directory: string): string[] {
  try {
    return readdirSync(directory);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw error;
  }
}
