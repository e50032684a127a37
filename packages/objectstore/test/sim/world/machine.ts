import { posix } from 'node:path';
import { isProgrammingError, SimInode, type SimProcess } from 'kontiki/internal/simulator';
import type { StoredRows } from '#src/db/engine/types.js';
import type { NodeOptions, StoreNode } from '#src/index.js';
import { messageOf } from '#src/model/errors.js';
import type { Platform } from '#src/node/platform.js';
import { startNodeOn } from '#src/node/store-node.js';
import type { DatabaseName } from '../observer.js';
import type { Run } from '../run.js';
import { asTyped, nodeSettings, transferSettings } from '../settings.js';
import type { Gateway } from './gateway.js';
import type { SimHost } from './hosts.js';
import { loggerOf, platformOf } from './platform.js';
import type { SimThread } from './threads.js';
import { Volume } from './volume.js';

export const HOME = '/srv/node';
export const PORT = 9854;
export const DISK_PATHS = ['/mnt/a', '/mnt/b'] as const;
/** Only a scenario that uses the others has them. */
export const ALL_DISK_PATHS = [...DISK_PATHS, ...[...'cdefgh'].map((name) => `/mnt/${name}`)];

const DATABASE_FOLDERS = [
  ['om', 'om/db'],
  ['scm', 'scm/db'],
  ['datanode', 'datanode/index'],
] as const;

export const STOP_TIMEOUT_MS = 11_000;
const RESTART_MS = 700;
/** A supervisor ends a start that has waited so long for drives. */
const START_TIMEOUT_MS = 1500;

/** A machine with one node, across all runs of its process. A supervisor restarts that. */
export class Machine {
  readonly host: string;
  address: string;
  /** Holds the mount points, and whatever is written below one while nothing is mounted there. */
  readonly root: Volume;
  /** Holds the node's directory, if it has one. */
  readonly home: Volume;
  /** Its `--dir`. */
  readonly directoryFlag: string | undefined;
  readonly disks: readonly Volume[];
  readonly #diskPaths: readonly string[];
  readonly mounts = new Map<string, Volume>();
  /** The drive of another store that hides a volume from its processes, but not from `locate`. */
  readonly covers = new Map<Volume, Volume>();
  /** The folders in which its process keeps the metadata. */
  copies: readonly string[] = [HOME];
  /** The databases that its process has opened, in any copy, by their folders. */
  readonly instances = new Map<string, StoredRows>();
  /** Those in `metadata`. Their engines have only rows that are durable. */
  readonly databases = new Map<DatabaseName, { directory: string; rows: StoredRows }>();
  /** The id of the disk of each replica or shard whose rebuild its index has not seen finish. */
  readonly rebuilds = new Map<number, string>();
  flags: Partial<NodeOptions> = {};
  /** Override the flags while a mistake lasts. */
  mistakenFlags: Partial<NodeOptions> = {};
  wallShiftMs = 0;
  /** The wrong clock outlasts a restart. */
  keepsWrongClock = false;
  process: SimProcess | undefined;
  /** Set once the process is ready. */
  node: StoreNode | undefined;
  /** Those that accept connections. */
  readonly gateways = new Set<Gateway>();
  readonly threads = new Set<SimThread>();
  /** Also those that have outlived an earlier process. */
  readonly hosts = new Set<SimHost>();
  /** The starts in a row that have ended in a failure. */
  failures = 0;
  /** With which its process has last ended, unless it has been ready since. */
  lastFailure: unknown;
  /** It was a member of the OM and the SCM when it last became ready; undefined before that. */
  isMember: boolean | undefined;
  /** The groups, of `om` and `scm`, in which it is a listener that has not been made a voter. */
  readonly listensIn = new Set<string>();
  /** The machine is not among the OM's latest voters, so its database may be a former one. */
  isLeftOut = false;
  /** An operator is working on it, so it may refuse to start. */
  isMishandled = false;
  /** Its metadata is old or corrupt, so it may refuse to run until it is wiped. */
  isDoomed = false;
  /** Its index may not know all its containers. */
  mayLeak = false;
  /** The OM and the SCM have removed its members while it was down. */
  wasRemoved = false;
  /** The operator has asked for its removal since it was last ready, so nobody may miss it. */
  mayBeForgotten = false;
  /** It has started without one of its disks. */
  hasLackedDisk = false;
  startedAtMs = 0;
  /** How often its process was started. */
  starts = 0;
  /** Its process is a command, and no node. */
  runsCommand = false;
  /** A bit flips in the data of each reply that its datanode sends to a client. */
  corruptsReplies = false;
  isClone = false;
  isRetired = false;
  readonly #run: Run;
  #holds = 1;

  constructor(run: Run, host: string) {
    this.#run = run;
    this.host = host;
    this.address = `${host}:${PORT}`;
    this.root = this.#newVolume('/');
    this.home = this.#newVolume(HOME);
    this.#diskPaths = ALL_DISK_PATHS.slice(0, Math.max(DISK_PATHS.length, run.scenario.disks));
    this.disks = this.#diskPaths.map((path) => this.#newVolume(path));
    this.mountAll();
    const { disks, hasOnlyDisks, founders, redundancy } = run.scenario;
    if (disks > 0) this.flags = { disks: ALL_DISK_PATHS.slice(0, disks) };
    if (hasOnlyDisks && founders === 1) this.flags = { ...this.flags, redundancy };
    this.directoryFlag = hasOnlyDisks ? undefined : HOME;
  }

  get volumes(): Volume[] {
    return [this.root, this.home, ...this.disks];
  }

  /** The directories that the flags name for blocks. */
  get blockPaths(): readonly string[] {
    return this.flags.disks ?? [`${HOME}/blocks`];
  }

  /** Those, the ones that a mistake names, and the default, which stays in use (O-14a). */
  get diskPaths(): string[] {
    return [...this.blockPaths, ...(this.mistakenFlags.disks ?? []), `${HOME}/blocks`];
  }

  get blockVolumes(): Volume[] {
    return this.blockPaths.map((path) => this.locate(path)[0]);
  }

  get isHeld(): boolean {
    return this.#holds > 0;
  }

  get isReady(): boolean {
    return this.node !== undefined;
  }

  /** It is new, and has not been ready yet. */
  get isJoining(): boolean {
    return this.isMember === undefined && this.flags.join !== undefined;
  }

  get mayBeMember(): boolean {
    return this.isMember !== false;
  }

  /** The name by which its roles and its messages know its directory. */
  get directory(): string {
    return this.directoryFlag ?? `${this.blockPaths[0]}/metadata`;
  }

  /** The first of its copies, which the invariants take for the node's directory. */
  get metadata(): string {
    return this.copies[0] ?? HOME;
  }

  /** Its process has opened a database, or has other copies now. */
  updateDatabases(): void {
    for (const [name, folder] of DATABASE_FOLDERS) {
      const directory = `${this.metadata}/${folder}`;
      const rows = this.instances.get(directory);
      if (rows === undefined) this.databases.delete(name);
      else this.databases.set(name, { directory, rows });
    }
  }

  /** The id in its `node.json`. */
  get nodeId(): string | undefined {
    return (
      this.node?.id ?? /"id": *"([^"]+)"/.exec(this.textOf(`${this.metadata}/node.json`) ?? '')?.[1]
    );
  }

  diskIdAt(path: string): string | undefined {
    return /"id":"([^"]+)"/.exec(this.textOf(`${path}/disk.json`) ?? '')?.[1];
  }

  has(given: string): boolean {
    const [volume, path] = this.locate(given);
    return volume.tree.find(path) !== undefined;
  }

  /** Removes a file or a folder that may not exist, as an operator does. */
  delete(given: string): void {
    const [volume, path] = this.locate(given);
    if (!this.has(given)) return;
    volume.tree.remove(path);
    volume.tree.sync(volume.tree.folder(posix.dirname(path)));
  }

  textOf(given: string): string | undefined {
    const [volume, path] = this.locate(given);
    const file = volume.tree.find(path);
    return file instanceof SimInode ? Buffer.from(file.content).toString() : undefined;
  }

  /** The volume that holds a path, and the path within that volume. */
  locate(given: string): [Volume, string] {
    const path = given.includes('..') ? posix.normalize(given) : given;
    for (const [point, volume] of this.mounts) {
      if (!path.startsWith(point)) continue;
      const rest = path.slice(point.length);
      if (rest === '' || rest.startsWith('/')) return [volume, rest];
    }
    return [this.root, path];
  }

  /** Mounts each volume at its place, and drops what was written to the mount points. */
  mountAll(): void {
    const points = ['/srv', HOME, '/mnt', ...this.#diskPaths];
    this.root.restore(points.map((path) => [path, undefined]));
    this.mounts.set(HOME, this.home);
    for (const [n, path] of this.#diskPaths.entries()) this.mounts.set(path, this.disks[n]!);
  }

  /** Keeps the supervisor from starting the node, until `release`. A new machine is held once. */
  hold(): void {
    this.#holds++;
  }

  release(): void {
    this.#holds--;
    this.#start();
  }

  /** Written data stays in the page cache. */
  kill(): void {
    this.#end(5000);
  }

  /** Without `syncWrites` the store promises nothing about a power failure, so this only kills. */
  losePower(): void {
    this.#end(2_000_000);
    for (const host of [...this.hosts]) host.end();
    if (!this.#run.scenario.syncWrites) return;
    for (const volume of this.volumes) volume.losePower();
  }

  /** As a service manager does: asks the node to stop, and kills it if that takes too long. */
  async stop(): Promise<void> {
    const { node, process } = this;
    if (process?.isFrozen === false && node !== undefined) {
      this.#run.emit((observer) => observer.onStop?.(this));
      // The node logs a failure to close, and `stopped` ends the process.
      node.close().catch(() => undefined);
      await this.#run.until(() => this.process !== process, STOP_TIMEOUT_MS);
    }
    if (this.process === process) this.kill();
  }

  /** Runs a command on a machine that is held down. Undefined if its process is ended first. */
  async command<Result>(
    use: (platform: Platform) => Promise<Result>,
  ): Promise<{ result?: Result; error?: Error } | undefined> {
    const run = this.#run;
    const process = run.world.startProcess(this.host);
    let outcome: { result?: Result; error?: Error } | undefined;
    const refuse = (error: unknown): void => {
      if (isProgrammingError(error)) throw error;
      outcome = { error: error as Error };
    };
    [this.process, this.runsCommand] = [process, true];
    run.spawn(use(platformOf(run, this, process)).then((result) => (outcome = { result }), refuse));
    await run.until(() => outcome !== undefined || this.process !== process, Infinity);
    this.runsCommand = false;
    this.kill();
    return outcome;
  }

  /** Its node has said that it waits for drives. */
  async limitWait(reason: unknown): Promise<void> {
    const { process } = this;
    await this.#run.sleep(START_TIMEOUT_MS);
    if (this.process === process && this.instances.size === 0) this.#onEnd(reason);
  }

  retire(): void {
    this.hold();
    this.kill();
    this.isRetired = true;
  }

  #newVolume(name: string): Volume {
    const run = this.#run;
    const volume = new Volume(run, this, name);
    volume.watchers.add((use) => {
      const { operation, path } = use;
      if (operation === 'mkdir' || operation === 'write') {
        run.emit((observer) => observer.onGrowth?.(this, volume, path));
      }
      if (operation !== 'unlink' && operation !== 'remove') return;
      const file = volume.tree.find(path);
      if (!(file instanceof SimInode)) return;
      const machine = run.machines.find((one) => [...one.mounts.values()].includes(volume)) ?? this;
      run.emit((observer) => observer.onRemoval?.({ machine, volume, path, file, keptBytes: 0 }));
    });
    return volume;
  }

  /** Stands for `untilMounted`, which comes before a start and reads the real system's mounts. */
  get #awaitsMounts(): boolean {
    const paths = this.directoryFlag === undefined && this.starts > 0 ? this.blockPaths : [];
    const hasStore = paths.some(
      (one) => this.has(`${one}/disk.json`) || this.has(`${one}/metadata`),
    );
    return !hasStore && paths.some((path) => this.locate(path)[0] === this.root);
  }

  #start(): void {
    if (this.#holds > 0 || this.process !== undefined) return;
    const run = this.#run;
    if (this.#awaitsMounts) {
      run.spawn(run.sleep(500).then(() => this.#start()));
      return;
    }
    const process = run.world.startProcess(this.host);
    if (this.keepsWrongClock) process.wallShiftMs = this.wallShiftMs;
    this.process = process;
    this.startedAtMs = run.nowMs;
    this.starts++;
    for (const volume of this.volumes) volume.hasFailed = false;
    const options: NodeOptions = {
      ...nodeSettings(run.scenario),
      directory: this.directoryFlag,
      address: this.address,
      logger: loggerOf(run, this),
      transfer: transferSettings(process.random.chance(run.scenario.gatewayThreads ? 70 : 30)),
      ...this.flags,
      ...this.mistakenFlags,
    };
    run.note('node', `${this.host} starts`);
    run.emit((observer) => observer.onStart?.(this));
    const life = startNodeOn(platformOf(run, this, process), asTyped(run.scenario, options)).then(
      (node) => {
        if (this.process !== process) return undefined;
        this.#becomeReady(node);
        return node.stopped;
      },
    );
    const onEnd = (error: unknown): void => {
      if (this.process === process) this.#onEnd(error);
    };
    life.then(onEnd, onEnd);
  }

  #becomeReady(node: StoreNode): void {
    const run = this.#run;
    this.node = node;
    this.lastFailure = undefined;
    this.mayBeForgotten = false;
    run.clusterId ??= node.clusterId;
    if (run.successorIds.has(node.clusterId)) {
      run.clusterId = node.clusterId;
      run.successorIds.clear();
    }
    if (node.clusterId === run.clusterId) this.isMember = node.roles.includes('om');
    run.note('node', `${this.host} is ready as ${node.id.slice(0, 8)} (${node.roles})`);
    run.emit((observer) => observer.onReady?.(this));
    void run.sleep(5000).then(() => {
      if (this.node === node) this.failures = 0;
    });
  }

  #onEnd(error: unknown): void {
    const run = this.#run;
    if (error !== undefined) {
      this.failures++;
      this.lastFailure = error;
      run.note(
        'node',
        `${this.host} ${this.isReady ? 'stops' : 'fails to start'}: ${messageOf(error)}`,
      );
      run.emit((observer) => observer.onFailure?.(this, error));
    }
    this.kill();
  }

  #end(noticedWithinUs: number): void {
    const { process } = this;
    if (process === undefined) return;
    process.end();
    for (const thread of [...this.threads]) thread.end(noticedWithinUs);
    for (const host of [...this.hosts]) host.kill();
    this.#run.world.network.processEnded(process, noticedWithinUs);
    this.process = undefined;
    this.node = undefined;
    this.gateways.clear();
    this.databases.clear();
    this.instances.clear();
    void this.#run.sleep(RESTART_MS * (1 + Math.min(this.failures, 4))).then(() => this.#start());
  }
}
