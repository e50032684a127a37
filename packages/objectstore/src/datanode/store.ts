import { numberKey, numberOfKey } from '../db/keys.js';
import { messageOf } from '../model/errors.js';
import { Container, type ContainerListener } from './container.js';
import { type Disk, type DiskOwner, Disks } from './disks.js';
import { codeOf, type Environment, makeDirectory } from './environment.js';
import { CONTAINERS, type ContainerRow, PIPELINES } from './rows.js';

/** What a store tells its datanode. */
export interface StoreEvents {
  /** The SCM should hear of it at once. */
  onNews(): void;
  onUntidy(container: Container): void;
}

/** The containers of a datanode, on its disks. */
export class Store {
  readonly containers = new Map<number, Container>();
  readonly disks: Disks;
  /** The containers whose reports have changed. The heartbeat takes them out. */
  readonly changed = new Set<number>();
  readonly #environment: Environment;
  readonly #events: StoreEvents;
  readonly #listener: ContainerListener;
  /** Those that are open or sealed. */
  readonly #unclosed = new Set<Container>();
  /** What must be durable before the next flush of the index. */
  #unsynced = new Map<string, Container>();
  readonly #newDirectories = new Set<Promise<unknown>>();
  #grownBytes = 0;

  constructor(environment: Environment, owner: DiskOwner, events: StoreEvents) {
    this.#environment = environment;
    this.#events = events;
    this.disks = new Disks(environment, owner, (disk) => this.#onDiskChange(disk));
    this.#listener = {
      changed: (container, before) => this.#onChange(container, before),
      syncLater: (container, path) => this.#unsynced.set(path ?? container.directory, container),
    };
  }

  async open(paths: readonly string[]): Promise<void> {
    const { index, fs } = this.#environment;
    await this.disks.open(paths);
    const directories = new Map<Disk, Set<string>>();
    for (const disk of this.disks.all.filter(({ failure }) => failure === undefined)) {
      try {
        const entries = await fs.list(disk.containersDirectory);
        directories.set(disk, new Set(entries.map(({ name }) => name)));
      } catch (error) {
        this.disks.fail(disk, error);
      }
    }
    const all = Number.MAX_SAFE_INTEGER;
    for (const [key, row] of await index.read((reader) => reader.scan(CONTAINERS).take(all))) {
      const container = this.#add(numberOfKey(key), row);
      const disk = this.disks.find(row.diskId);
      if (disk !== undefined && directories.get(disk)?.has(`${container.id}`))
        container.place(disk);
      else this.#onUnavailable(container);
      if (row.state === 'copying') container.update({ state: 'deleted', isUntidy: true });
      if (container.row.isUntidy === true) this.#events.onUntidy(container);
      // A copy has replaced this replica while its disk was away.
      for (const [other, names] of container.isReplica ? directories : []) {
        if (other === disk || !names.has(`${container.id}`) || row.state !== 'closed') continue;
        await fs
          .removeTree(`${other.containersDirectory}/${container.id}`)
          .catch((error) => this.disks.fail(other, error));
      }
    }
  }

  /** The open and sealed containers, of one pipeline or of all. */
  unclosed(pipelineId?: string): Container[] {
    const all = [...this.#unclosed];
    return pipelineId === undefined ? all : all.filter(({ row }) => row.pipelineId === pipelineId);
  }

  /** The disk that the next container would get. */
  chooseDisk(): Disk | undefined {
    const open = this.unclosed();
    return this.disks.choose((disk) => open.filter((container) => container.disk === disk).length);
  }

  /**
   * The container that a pipeline's log names, created if it is new. The caller vouches that this
   * member's log is intact, so that a container without a row was never written.
   */
  ofPipeline(containerId: number, pipelineId: string): Container {
    const known = this.containers.get(containerId);
    if (known === undefined) return this.create(containerId, 'open', pipelineId);
    // Otherwise its row could be dropped, and the rest of the log would make a partial replica.
    if (known.row.pipelineId === undefined) known.update({ pipelineId });
    return known;
  }

  /** Makes an empty container. One with this id must have been cleared. */
  create(id: number, state: 'open' | 'copying', pipelineId: string | undefined): Container {
    const { fs, index, runtime } = this.#environment;
    const disk = this.chooseDisk();
    const row: ContainerRow = {
      ...{ state, pipelineId, diskId: disk?.id ?? '', scrubbedAtMs: runtime.clock.wallTimeMs() },
      ...{ usedBytes: 0, blockCount: 0, commitSequenceId: 0, deletionSequence: 0 },
      ...{ logEnd: undefined, isCorrupt: undefined, isUntidy: undefined, recoverFrom: undefined },
    };
    const container = this.containers.get(id) ?? this.#add(id, row);
    container.update(row);
    this.#events.onNews();
    if (disk === undefined) {
      this.#onUnavailable(container);
      return container;
    }
    container.place(disk);
    const made = makeDirectory(fs, container.directory);
    const settled = made.catch((error) => this.onWriteError(container, error));
    this.#newDirectories.add(settled);
    void settled.then(() => this.#newDirectories.delete(settled));
    container.ready = Promise.all([made, index.flush()]).then(() => undefined);
    // Each writer gets the error.
    container.ready.catch(() => undefined);
    return container;
  }

  /** Removes the files and rows of a deleted container, and its own row if no log can name it. */
  async purge(container: Container): Promise<void> {
    const { index } = this.#environment;
    // After an earlier purge, a new replica may have its directory and its keys.
    if (this.containers.get(container.id) !== container) return;
    await this.clear(container);
    const { pipelineId } = container.row;
    if (pipelineId !== undefined && index.get(PIPELINES, pipelineId) !== undefined) return;
    index.write((tx) => tx.delete(CONTAINERS, numberKey(container.id)));
    this.containers.delete(container.id);
  }

  /** Removes the files and the blocks of a container that is no replica any more. */
  async clear(container: Container): Promise<void> {
    const { fs, files, index } = this.#environment;
    await Promise.all([index.flush(), container.settled()]);
    const { disk, directory } = container;
    if (disk !== undefined) {
      await fs.removeTree(directory);
      files.forgetDirectory(directory);
      await fs.syncDirectory(disk.containersDirectory);
    }
    await container.clearRows('all');
    container.openBlocks.clear();
    container.update({ usedBytes: 0, blockCount: 0 });
  }

  /** Draws the consequences of a failed write or fsync. */
  onWriteError({ disk }: Container, error: unknown): void {
    const code = codeOf(error);
    if (disk === undefined) return;
    if (code === 'EIO' || code === 'EROFS' || code === 'EACCES') this.disks.fail(disk, error);
    if (code === 'ENOSPC' || code === 'EDQUOT') disk.consume(Number.MAX_SAFE_INTEGER);
    this.#events.onNews();
  }

  /** Makes durable what the next flush of the index refers to. Never rejects. */
  async syncFiles(): Promise<void> {
    const { fs, files } = this.#environment;
    const unsynced = this.#unsynced;
    this.#unsynced = new Map();
    const syncs = [...unsynced].map(async ([path, container]) => {
      try {
        if (path === container.directory) await fs.syncDirectory(path);
        else await files.use(path, 'existing', (file) => file.datasync());
      } catch (error) {
        // It was deleted meanwhile.
        if (codeOf(error) === 'ENOENT') return;
        container.markCorrupt(`cannot fsync ${path}: ${messageOf(error)}`);
        this.onWriteError(container, error);
      }
    });
    await Promise.all([...syncs, ...this.#newDirectories]);
  }

  #add(id: number, row: ContainerRow): Container {
    const container = new Container(this.#environment, this.#listener, id, row);
    this.containers.set(id, container);
    if (row.state === 'open' || row.state === 'sealed') this.#unclosed.add(container);
    return container;
  }

  #onChange(container: Container, before: ContainerRow): void {
    const { row } = container;
    this.changed.add(container.id);
    if (row.isUntidy === true) this.#events.onUntidy(container);
    if (row.state === 'open' || row.state === 'sealed') this.#unclosed.add(container);
    else this.#unclosed.delete(container);
    this.#grownBytes += Math.max(0, row.usedBytes - before.usedBytes);
    const isNews =
      row.state !== before.state ||
      row.isCorrupt !== before.isCorrupt ||
      row.deletionSequence !== before.deletionSequence ||
      this.#grownBytes >= this.#environment.settings.reportAfterBytes;
    if (!isNews) return;
    this.#grownBytes = 0;
    this.#events.onNews();
  }

  #onDiskChange(disk: Disk): void {
    for (const container of this.containers.values()) {
      if (container.row.diskId === disk.id) this.#onUnavailable(container);
    }
    this.#events.onNews();
  }

  /** Its rows are kept, as its files may return. It misses writes from now on, so it is sealed. */
  #onUnavailable(container: Container): void {
    const { state, diskId } = container.row;
    this.changed.add(container.id);
    if (state === 'open') container.update({ state: 'sealed', logEnd: undefined });
    if (state === 'deleted' || this.disks.find(diskId) === undefined) return;
    this.#environment.logger.log('error', `the directory of container ${container.id} is gone`);
  }
}
