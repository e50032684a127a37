import { codeOf, makeDirectory, namesIn } from '../../common/files.js';
import { allFinished } from '../../common/tasks.js';
import { markCoded } from '../../db/format.js';
import { numberKey } from '../../db/keys.js';
import { DatabaseError } from '../../db/records.js';
import { messageOf, StoreError } from '../../model/errors.js';
import { assertRule } from '../../model/rules.js';
import type { DiskReport } from '../../rpc/api/heartbeat-api.js';
import type { Disk } from '../disk/disk.js';
import type { DiskOwner } from '../disk/disk-opener.js';
import { type DiskPaths, Disks } from '../disk/disks.js';
import type { Environment } from '../environment.js';
import { Orphans } from '../orphans/orphans.js';
import { readContainerRows } from '../start/container-rows.js';
import { DiskScan } from '../start/disk-scan.js';
import { Container, type ContainerListener } from './container.js';
import { ContainerGroups } from './container-groups.js';
import { CONTAINERS, type ContainerRow, INDEX_FORMAT, PIPELINES } from './rows.js';
import { Shards } from './shards.js';

/** The scrubber's interval is divided into so many periods, whose containers are due together. */
const SCRUB_PERIODS = 256;

/** What the containers tell their datanode. */
export interface ContainerEvents {
  /** The SCM should hear of it at once. */
  onNews(): void;
  onCleanupNeeded(container: Container): void;
  /** A disk has returned with containers that may have to be verified. */
  onReturn(): void;
  /** Whether a disk has a copy of the node's metadata. */
  hasMetadata(path: string): boolean;
  /** See `Pipelines.isAtRest`. */
  isAtRest(pipelineId: string): boolean;
}

/** The containers of a datanode, on its disks. */
export class ContainerSet {
  readonly disks: Disks;
  readonly orphans: Orphans;
  readonly shards = new Shards();
  /** By the id of the disk that their rows name. */
  readonly byDisk = new ContainerGroups(({ diskId }) => diskId);
  /** By the start of the period in which they were last verified, if they need not be at once. */
  readonly byVerification: ContainerGroups<number | 'unverified'>;
  /** The containers whose reports have changed. The heartbeat takes them out. */
  readonly changed = new Set<number>();
  /** The containers that have been absent. The heartbeat takes out those that no longer are. */
  readonly absent = new Set<number>();
  /** Counts the changes of containers. */
  changeCount = 0;
  /** The value of `changeCount` when the last flush of the index began. */
  flushedCount = 0;
  readonly #containers = new Map<number, Container>();
  readonly #environment: Environment;
  readonly #events: ContainerEvents;
  readonly #listener: ContainerListener;
  /** Those that are open or sealed. */
  readonly #unclosed = new Set<Container>();
  /** What must be durable before the next flush of the index. */
  #unsynced = new Map<string, Container>();
  readonly #newDirectories = new Set<Promise<unknown>>();
  #grownBytes = 0;

  constructor(environment: Environment, owner: DiskOwner, events: ContainerEvents) {
    this.#environment = environment;
    this.#events = events;
    const periodMs = Math.ceil(environment.settings.scrubIntervalMs / SCRUB_PERIODS);
    this.byVerification = new ContainerGroups(({ state, scrubbedAtMs: atMs }) => {
      if (state === 'copying') return undefined;
      return atMs === 0 ? 'unverified' : Math.floor(atMs / periodMs) * periodMs;
    });
    this.disks = new Disks(environment, owner, {
      onChange: (disk) => this.#onDiskChange(disk),
      onPace: () => events.onNews(),
      mayReturn: (id) =>
        this.unclosed().every(
          ({ row }) =>
            row.diskId !== id || row.state !== 'open' || events.isAtRest(row.pipelineId ?? ''),
        ),
      scan: (disk) => new DiskScan(environment, this).rescan(disk).then(events.onReturn),
    });
    this.orphans = new Orphans(environment, this);
    this.#listener = {
      changed: (container, before) => this.#onChange(container, before),
      placed: (container) => this.shards.notePlacement(container),
      syncLater: (container, path) => this.#unsynced.set(path ?? container.directory, container),
    };
  }

  get size(): number {
    return this.#containers.size;
  }

  get(id: number): Container | undefined {
    return this.#containers.get(id);
  }

  keys(): IterableIterator<number> {
    return this.#containers.keys();
  }

  values(): IterableIterator<Container> {
    return this.#containers.values();
  }

  async open(paths: DiskPaths): Promise<void> {
    const diskIds = new Set<string>();
    await readContainerRows(this.#environment.index, (id, row) => {
      this.add(id, row).needsRecovery = row.shard === undefined;
      diskIds.add(row.diskId);
    });
    await allFinished(this.unclosed().map((container) => container.loadIfOpen()));
    await this.disks.open(paths, diskIds);
    await new DiskScan(this.#environment, this).run();
    for (const container of this.#containers.values()) {
      if (container.disk === undefined) this.#onUnavailable(container);
      if (container.row.isUntidy === true) this.#events.onCleanupNeeded(container);
    }
    await this.disks.renewMarks();
  }

  /**
   * Stops waiting for the containers that are missing from the disk at `path`, and returns their
   * number. Their rows stay, so they are served again if the disk returns after all, or from an
   * earlier folder on another disk.
   */
  async writeOff(path: string): Promise<number> {
    const absent = [...this.#containers.values()].filter(
      ({ isAbsent, row }) => isAbsent && this.disks.describe(row.diskId).path === path,
    );
    const hasFolder = ({ id }: Container): boolean => this.orphans.disksWith(id).length > 0;
    const adopting = absent.filter(hasFolder);
    for (const container of absent) if (!hasFolder(container)) container.writeOff();
    // `fsck --repair` refuses to run while a container is absent. So each of these stays absent
    // until its earlier folder was tried, which a repair could otherwise delete as an orphan.
    for (const container of adopting) {
      await container.exclusive(async () => {
        await this.orphans.adoptAnyFolder(container);
        if (container.isAbsent) container.writeOff();
      });
    }
    this.disks.forgetUnnamed(path);
    return absent.length;
  }

  reportOf({ id, path, isEmptying, keepsData, report }: Disk): DiskReport {
    if (!isEmptying) return report;
    const hasMetadata = this.#events.hasMetadata(path);
    const containersLeft = Number(hasMetadata) + this.byDisk.get(id).size;
    const hasOrphans = keepsData && !report.failure;
    return { ...report, isEmptying, containersLeft, ...(hasOrphans && { keepsData }) };
  }

  /** The open and sealed containers, of one pipeline or of all. */
  unclosed(pipelineId?: string): Container[] {
    const all = [...this.#unclosed];
    return pipelineId === undefined ? all : all.filter(({ row }) => row.pipelineId === pipelineId);
  }

  /** At a stop, which spares the next start the search for their pieces (spec: O-52d). */
  closeShards(): void {
    try {
      for (const one of this.unclosed()) if (one.row.unindexedFrom !== undefined) one.close();
    } catch (error) {
      // The index has reported its failure, and the next start searches after all.
      if (!(error instanceof DatabaseError)) throw error;
    }
  }

  /** Those whose disk or folder is missing. */
  missing(): Container[] {
    return [...this.absent]
      .map((id) => this.get(id))
      .filter((one): one is Container => !!one?.isAbsent);
  }

  /** The replicas that must be read soon. */
  unverified(): Container[] {
    return [...this.byVerification.get('unverified')].filter(
      ({ isReplica, integrity }) => isReplica && integrity === 'unverified',
    );
  }

  /** Whether it serves the blocks of a container by decoding: it has a shard, and no replica. */
  decodes(containerId: number): boolean {
    if (this.#containers.get(containerId)?.isReplica === true) return false;
    return this.shards.of(containerId).length > 0;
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
    const known = this.#containers.get(containerId);
    if (known === undefined) return this.create(containerId, 'open', pipelineId);
    if (known.isForeignTo(pipelineId)) {
      const what = `this node has another container with the id ${containerId}`;
      throw new StoreError('ContainerClosed', `${what}, from before a restore`);
    }
    // Otherwise its row could be dropped, and the rest of the log would make a partial replica.
    if (known.row.pipelineId === undefined) known.joinPipeline(pipelineId);
    return known;
  }

  /** Makes an empty container. One with this id must have been cleared. */
  create(
    id: number,
    state: 'open' | 'copying',
    pipelineId: string | undefined,
    { origin, shard }: Pick<ContainerRow, 'origin' | 'shard'> = {},
  ): Container {
    const { fs, index, runtime } = this.#environment;
    const disk = shard
      ? this.shards.chooseDisk(shard, this.disks.lasting, this.orphans.homes)
      : this.chooseDisk();
    if (shard !== undefined) index.write((tx) => markCoded(tx, INDEX_FORMAT.name));
    const { lastPack, removed } = (disk && this.orphans.claim(disk, id)) ?? {};
    const row: ContainerRow = {
      state,
      pipelineId,
      origin,
      shard,
      diskId: disk?.id ?? '',
      scrubbedAtMs: runtime.clock.wallTimeMs(),
      preservedPacks: lastPack,
      usedBytes: 0,
      blockCount: 0,
      idSum: 0,
      commitSequenceId: 0,
      deletionSequence: 0,
    };
    const container = this.#containers.get(id) ?? this.add(id, row);
    container.needsRecovery = false;
    this.shards.delete(container);
    container.begin(row);
    this.shards.add(container);
    this.#events.onNews();
    if (disk === undefined) {
      container.writeOff();
      return container;
    }
    container.place(disk);
    const make = (): Promise<void> => makeDirectory(fs, container.directory);
    const made = removed === undefined ? make() : removed.then(make);
    const settled = made.catch((error) => this.onWriteError(container, error));
    this.#newDirectories.add(settled);
    void settled.then(() => this.#newDirectories.delete(settled));
    container.ready = allFinished([made, index.flush()]);
    // Each writer gets the error.
    container.ready.catch(() => undefined);
    return container;
  }

  /** Removes the files and rows of a deleted container, and its own row if no log can name it. */
  async purge(container: Container): Promise<void> {
    const { index } = this.#environment;
    // After an earlier purge, a new replica may have its directory and its keys.
    if (this.#containers.get(container.id) !== container) return;
    await this.clear(container);
    const { pipelineId } = container.row;
    if (pipelineId !== undefined && index.get(PIPELINES, pipelineId) !== undefined) return;
    this.shards.delete(container);
    if (this.#explainsFolder(container)) return;
    index.write((tx) => tx.delete(CONTAINERS, numberKey(container.id)));
    this.#containers.delete(container.id);
  }

  /**
   * Whether the row of a deleted container must stay, as the proof that a folder may be removed:
   * the folder that it has replaced, or its own on a disk that is away. The next startup checks
   * such a row again.
   */
  #explainsFolder({ id, row }: Container): boolean {
    const { disks, orphans } = this;
    const isAway = (diskId: string | undefined): boolean =>
      diskId !== undefined && disks.find(diskId) === undefined && !disks.isReplaced(diskId);
    const hasReplaced = orphans.disksWith(id).some((disk) => disk.id === row.replacedDiskId);
    return (
      row.wasEmptied === true && (hasReplaced || [row.diskId, row.replacedDiskId].some(isAway))
    );
  }

  /** Removes the files and the blocks of a container that is no replica any more. */
  async clear(container: Container): Promise<void> {
    const { fs, files, index } = this.#environment;
    await Promise.all([index.flush(), container.settled()]);
    const { state } = container.row;
    const violation = `the files of the ${state} container ${container.id} would be removed`;
    assertRule(state === 'deleted' || state === 'copying', 'O-8', violation);
    const { disk, directory } = container;
    // On a disk that cannot be changed, the folder becomes an orphan.
    if (disk?.isWritable === true) {
      for (const name of await namesIn(fs, directory)) await this.orphans.rescue(container, name);
      await fs.removeTree(directory);
      files.forgetDirectory(directory);
      await fs.syncDirectory(disk.containersDirectory);
    }
    await container.clearRows('all');
  }

  /** Draws the consequences of a failed write or fsync. */
  onWriteError({ disk }: Container, error: unknown): void {
    if (disk === undefined) return;
    this.disks.onWriteError(disk, error);
    this.#events.onNews();
  }

  /** Makes durable what the next flush of the index refers to; see `beforeFlush`. Never rejects. */
  async syncFiles(): Promise<'again' | undefined> {
    const { fs, files } = this.#environment;
    const unsynced = this.#unsynced;
    this.#unsynced = new Map();
    this.flushedCount = this.changeCount;
    const unmarked = [...unsynced.values()].filter((one) => one.integrity !== 'unsynced');
    const syncs = [...unsynced].map(async ([path, container]) => {
      try {
        if (path === container.directory) await fs.syncDirectory(path);
        else await files.use(path, 'existing', (file) => file.datasync());
      } catch (error) {
        // It was deleted meanwhile.
        if (codeOf(error) === 'ENOENT') return;
        container.lostWrites++;
        container.markCorrupt(`cannot fsync ${path}: ${messageOf(error)}`);
        container.markUnsynced();
        this.onWriteError(container, error);
      }
    });
    await Promise.all([...syncs, ...this.#newDirectories]);
    // The fsync of a log entry may also have set the mark since the rows of this flush were taken.
    const hasMarked = unmarked.some((one) => one.integrity === 'unsynced');
    return hasMarked ? 'again' : undefined;
  }

  /** Takes in a container that has a row, and no folder yet. */
  add(id: number, row: ContainerRow): Container {
    const container = new Container(this.#environment, this.#listener, id, row);
    this.#containers.set(id, container);
    this.shards.add(container);
    this.#index(container);
    return container;
  }

  #index(container: Container, before?: ContainerRow): void {
    const { state } = container.row;
    if (state === 'open' || state === 'sealed') this.#unclosed.add(container);
    else this.#unclosed.delete(container);
    this.byDisk.update(container, before);
    this.byVerification.update(container, before);
  }

  #onChange(container: Container, before: ContainerRow): void {
    const { row } = container;
    this.changeCount++;
    if (container.isAbsent) this.absent.add(container.id);
    this.changed.add(container.id);
    if (row.isUntidy === true) this.#events.onCleanupNeeded(container);
    this.#index(container, before);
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
    if (disk.failure !== undefined) this.orphans.forget(disk);
    // Those that are deleted are in no group, and a disk that returns has their folders.
    for (const container of disk.failure === undefined ? this.values() : this.byDisk.get(disk.id)) {
      if (container.row.diskId !== disk.id) continue;
      if (disk.failure !== undefined || container.isAbsent) this.#onUnavailable(container);
      else this.#onAvailable(container);
    }
    this.#events.onNews();
  }

  #onAvailable(container: Container): void {
    this.changed.add(container.id);
    if (container.row.isUntidy === true) this.#events.onCleanupNeeded(container);
  }

  /**
   * Its rows are kept, as its files may return. An open container stays open, because its
   * pipeline's log may have entries for it that are not applied yet. Its last writes may not have
   * reached the disk, so it is verified when it returns.
   */
  #onUnavailable(container: Container): void {
    const { state, diskId } = container.row;
    this.changed.add(container.id);
    if (!container.isAbsent) return;
    this.absent.add(container.id);
    if (state !== 'closed') container.markForVerification();
    if (this.disks.find(diskId) === undefined) return;
    this.#environment.logger.log('error', `the directory of container ${container.id} is gone`);
  }
}
