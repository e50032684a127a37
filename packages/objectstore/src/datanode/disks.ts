import { dirname, resolve } from 'node:path';
import { RaftGroupId, type Runtime } from 'kontiki';
import * as v from 'valibot';
import { messageOf, StoreError } from '../model/errors.js';
import { decodeJson, encodeJson } from '../rpc/control-protocol.js';
import type { DiskReport } from '../rpc/scm-api.js';
import { codeOf, type Environment } from './environment.js';
import { DISKS, INDEX_ID } from './rows.js';

const FORMAT_VERSION = 1;
const IDENTITY_FILE = 'disk.json';
/** What a disk may hold before it is formatted. */
const LEFTOVERS = new Set(['lost+found', `${IDENTITY_FILE}.new`]);

const VERSIONED = v.object({ version: v.number() });
const IDENTITY = v.object({
  id: v.string(),
  clusterId: v.string(),
  nodeId: v.string(),
  indexId: v.string(),
});

type Identity = v.InferOutput<typeof IDENTITY>;

export interface DiskOwner {
  readonly clusterId: string;
  readonly nodeId: string;
}

export function randomUuid(runtime: Runtime): string {
  return RaftGroupId.of(runtime.random.bytes(16)).uuid;
}

/** A data directory. Once it has failed it stays so; a repaired one is a new object. */
export class Disk {
  readonly id: string;
  readonly path: string;
  /** The size of its blocks. */
  usedBytes = 0;
  failure: string | undefined;
  readonly #settings: Environment['settings'];
  #totalBytes = 0;
  #availableBytes = 0;

  constructor(id: string, path: string, settings: Environment['settings']) {
    this.id = id;
    this.path = path;
    this.#settings = settings;
  }

  get containersDirectory(): string {
    return `${this.path}/containers`;
  }

  /** What new blocks may use. */
  get freeBytes(): number {
    if (this.failure !== undefined) return 0;
    const belowCapacity = this.#settings.diskCapacityBytes - this.usedBytes;
    return Math.max(0, Math.min(belowCapacity, this.#availableBytes - this.#reserveBytes));
  }

  /** Until its containers are closed, a follower may use half of the reserve. */
  get isExhausted(): boolean {
    return this.#availableBytes < this.#reserveBytes / 2;
  }

  get report(): DiskReport {
    const { id, path, freeBytes, usedBytes, failure } = this;
    const capacityBytes = Math.min(this.#totalBytes, this.#settings.diskCapacityBytes);
    return { id, path, capacityBytes, freeBytes, usedBytes, ...(failure && { failure }) };
  }

  get #reserveBytes(): number {
    return Math.min(this.#settings.diskReserveBytes, Math.floor(this.#totalBytes / 4));
  }

  /** Accounts for a write until the next `measure`. */
  consume(bytes: number): void {
    this.#availableBytes -= bytes;
  }

  async measure(fs: Pick<Environment['fs'], 'space'>): Promise<void> {
    const { totalBytes, availableBytes } = await fs.space(this.path);
    this.#totalBytes = totalBytes;
    this.#availableBytes = availableBytes;
  }
}

/** The disks of a datanode: their identities, health and space. */
export class Disks {
  readonly all: Disk[] = [];
  readonly #environment: Environment;
  readonly #owner: Omit<Identity, 'id'>;
  readonly #onChange: (disk: Disk) => void;

  /** `onChange` is called when a disk has failed, or has replaced one that had. */
  constructor(environment: Environment, owner: DiskOwner, onChange: (disk: Disk) => void) {
    const { index, runtime } = environment;
    const indexId = index.get(INDEX_ID, '') ?? randomUuid(runtime);
    index.write((tx) => tx.put(INDEX_ID, '', indexId));
    this.#environment = environment;
    this.#owner = { ...owner, indexId };
    this.#onChange = onChange;
  }

  /** Opens or formats each path. A disk that cannot be used is kept, with its failure. */
  async open(paths: readonly string[]): Promise<void> {
    const { index, settings, runtime } = this.#environment;
    const known = await index.read((reader) => reader.scan(DISKS).take(Number.MAX_SAFE_INTEGER));
    await index.flush();
    for (const path of paths.map((given) => resolve(given))) {
      const formerId = known.findLast(([, formerPath]) => formerPath === path)?.[0];
      try {
        this.all.push(await this.#open(path, formerId !== undefined));
      } catch (error) {
        const disk = new Disk(formerId ?? randomUuid(runtime), path, settings);
        this.all.push(disk);
        this.#markFailed(disk, error);
      }
    }
  }

  /** The disk with this id, if it works. */
  find(id: string): Disk | undefined {
    return this.all.find((disk) => disk.id === id && disk.failure === undefined);
  }

  /** The disk for a new container: the one with the most space for each open container. */
  choose(openContainersOn: (disk: Disk) => number): Disk | undefined {
    const score = (disk: Disk): number => disk.freeBytes / (1 + openContainersOn(disk));
    const working = this.all.filter((disk) => disk.failure === undefined);
    return working.sort((a, b) => score(b) - score(a))[0];
  }

  fail(disk: Disk, cause: unknown): void {
    if (disk.failure !== undefined) return;
    this.#markFailed(disk, cause);
    this.#environment.files.forgetDirectory(disk.path);
    this.#onChange(disk);
  }

  /** Measures each disk, fails one that is gone or swapped, and formats an empty replacement. */
  async check(): Promise<void> {
    for (const [n, disk] of this.all.entries()) {
      if (disk.failure !== undefined) {
        // The reason why it cannot be used has been reported.
        if (!(await this.#isEmpty(disk.path).catch(() => false))) continue;
        const replacement = await this.#open(disk.path, true).catch(() => undefined);
        if (replacement === undefined) continue;
        this.all[n] = replacement;
        this.#onChange(replacement);
        continue;
      }
      try {
        if ((await this.#readIdentity(disk.path))?.id !== disk.id) {
          throw new Error('it was removed, wiped or swapped. Put it back and restart the node');
        }
        await disk.measure(this.#environment.fs);
      } catch (error) {
        if (codeOf(error) !== 'EMFILE' && codeOf(error) !== 'ENFILE') this.fail(disk, error);
      }
    }
  }

  #markFailed(disk: Disk, cause: unknown): void {
    disk.failure = messageOf(cause);
    this.#environment.logger.log('error', `the disk ${disk.path} is not used: ${disk.failure}`);
  }

  async #open(path: string, wasUsed: boolean): Promise<Disk> {
    const { fs, index, settings } = this.#environment;
    const identity = (await this.#readIdentity(path)) ?? (await this.#format(path, wasUsed));
    const twin = this.find(identity.id);
    if (twin !== undefined) throw new Error(`it is the same disk as ${twin.path}, or a copy of it`);
    const disk = new Disk(identity.id, path, settings);
    if (!(await fs.exists(disk.containersDirectory))) {
      await fs.mkdir(disk.containersDirectory, { recursive: false });
      await fs.syncDirectory(path);
    }
    await disk.measure(fs);
    index.write((tx) => tx.put(DISKS, disk.id, path));
    return disk;
  }

  /** Undefined if there is none. Throws if the disk is not ours. */
  async #readIdentity(path: string): Promise<Identity | undefined> {
    const file = `${path}/${IDENTITY_FILE}`;
    let json: unknown;
    try {
      json = decodeJson(await this.#environment.fs.readFile(file));
    } catch (error) {
      if (codeOf(error) === 'ENOENT') return undefined;
      if (!(error instanceof SyntaxError)) throw error;
    }
    if (v.is(VERSIONED, json) && json.version !== FORMAT_VERSION) {
      throw new StoreError(
        'UnsupportedFormat',
        `it has format version ${json.version}, and this release reads version ` +
          `${FORMAT_VERSION}. Start the release that wrote it`,
      );
    }
    if (!v.is(IDENTITY, json)) throw new Error(`${file} is corrupt. Restore it, or empty the disk`);
    const { clusterId, nodeId, indexId } = this.#owner;
    const foreign = (whose: string): Error =>
      new Error(`it belongs to ${whose}. Check the path, or empty the disk to reuse it`);
    if (json.clusterId !== clusterId) throw foreign(`the cluster ${json.clusterId}`);
    if (json.nodeId !== nodeId) throw foreign(`the node ${json.nodeId}`);
    if (json.indexId !== indexId) throw foreign('a block index that this node has lost');
    return json;
  }

  async #format(path: string, wasUsed: boolean): Promise<Identity> {
    const { fs, runtime, logger } = this.#environment;
    if (!(await fs.exists(path))) {
      if (wasUsed) {
        throw new Error('it is missing. Mount it and restart, or create an empty directory there');
      }
      await fs.mkdir(path, { recursive: true });
    }
    if (!(await this.#isEmpty(path))) {
      throw new Error(`it has no ${IDENTITY_FILE} and is not empty. Choose an empty directory`);
    }
    if (wasUsed) logger.log('warn', `the disk ${path} is empty, and is used as a new one`);
    const identity = { version: FORMAT_VERSION, id: randomUuid(runtime), ...this.#owner };
    const file = await fs.open(`${path}/${IDENTITY_FILE}.new`, 'w');
    try {
      await file.writev([encodeJson(identity)], 0);
      await file.sync();
    } finally {
      await file.close();
    }
    await fs.rename(`${path}/${IDENTITY_FILE}.new`, `${path}/${IDENTITY_FILE}`);
    await Promise.all([fs.syncDirectory(path), fs.syncDirectory(dirname(path))]);
    return identity;
  }

  async #isEmpty(path: string): Promise<boolean> {
    return (await this.#environment.fs.list(path)).every(({ name }) => LEFTOVERS.has(name));
  }
}
