import { messageOf, StoreError } from '../../model/errors.js';
import { incomingDirectoryOf } from '../disk/container-move.js';
import type { Disk } from '../disk/disk.js';
import { isInStep } from '../disk/disk-marks.js';
import type { Disks } from '../disk/disks.js';
import { takeBack } from '../disk/set-aside.js';
import { codeOf, type Environment } from '../environment.js';
import type { Container } from './container.js';
import { adoptFolder } from './manifest.js';
import type { ContainerRow } from './rows.js';
import { takeSpareFolder } from './spare-folder.js';

/** The parts of the store that a scan reads and fills. */
interface ScannedStore {
  readonly disks: Disks;
  readonly containers: ReadonlyMap<number, Container>;
  readonly unexpected: Map<string, number>;
  readonly replaced: Map<Container, Disk>;
}

/** Gives the store a container that its index lacks. */
type AddContainer = (id: number, row: ContainerRow) => Container;

/** At a start, matches the folders on the disks with the containers of the block index. */
export class DiskScan {
  readonly #environment: Environment;
  readonly #store: ScannedStore;
  readonly #add: AddContainer;

  constructor(environment: Environment, store: ScannedStore, add: AddContainer) {
    this.#environment = environment;
    this.#store = store;
    this.#add = add;
  }

  /** Each step needs the result of the one before it for all disks. */
  async run(): Promise<void> {
    const others = new Map<Disk, string[]>();
    await this.#withEachDisk(async (disk) => void others.set(disk, await this.#placeOn(disk)));
    await this.#withEachDisk(async (disk) => {
      others.set(disk, await this.#findMoved(disk, others.get(disk) ?? []));
    });
    await this.#withEachDisk((disk) => this.#examine(disk, others.get(disk) ?? []));
    await this.#withEachDisk(async (disk) => {
      const { containers, unexpected } = this.#store;
      for (const name of others.get(disk) ?? []) {
        const container = containers.get(Number(name));
        if (container?.row.isWrittenOff !== true) continue;
        await takeSpareFolder(this.#environment, unexpected, container, disk);
      }
    });
  }

  async #withEachDisk(task: (disk: Disk) => Promise<void>): Promise<void> {
    for (const disk of this.#store.disks.working) {
      await task(disk).catch((error) => {
        if (error instanceof StoreError) throw error;
        this.#store.disks.fail(disk, error);
      });
    }
  }

  /** Finds the containers of a disk, and returns the names of whatever else is among them. */
  async #placeOn(disk: Disk): Promise<string[]> {
    const { fs, logger } = this.#environment;
    const isTrusted = await isInStep(this.#environment, disk);
    if (!isTrusted) {
      const what = `the disk ${disk.path} and the block index are from different times`;
      logger.log('warn', `${what}: its containers are verified, and no unknown file is removed`);
      await takeBack(this.#environment, disk);
    }
    await fs.removeTree(incomingDirectoryOf(disk));
    // The last process may have made a container's folder, and ended or failed before this fsync.
    await fs.syncDirectory(disk.containersDirectory);
    const others: string[] = [];
    for (const { name } of await fs.list(disk.containersDirectory)) {
      const container = this.#store.containers.get(Number(name));
      if (container?.row.diskId !== disk.id || name !== `${container.id}`) {
        others.push(name);
        continue;
      }
      container.place(disk);
      if (container.row.isWrittenOff === true) container.update({ isWrittenOff: undefined });
      if (isTrusted) continue;
      await container.preserve();
      container.update({ scrubbedAtMs: 0, isUntidy: true });
    }
    return others;
  }

  /**
   * An index from a copy may name the disk from which a container has moved since. The container is
   * then taken from where it is, and verified. Returns the names that are left.
   */
  async #findMoved(disk: Disk, names: readonly string[]): Promise<string[]> {
    const { fs } = this.#environment;
    const others: string[] = [];
    for (const name of names) {
      const container = this.#store.containers.get(Number(name));
      const hasMoved =
        container?.isAbsent === true &&
        name === `${container.id}` &&
        this.#store.disks.find(container.row.diskId) !== undefined &&
        (await namesIn(fs, `${disk.containersDirectory}/${name}`)).length > 0;
      if (!hasMoved) {
        others.push(name);
        continue;
      }
      container.place(disk);
      await container.preserve();
      container.update({
        diskId: disk.id,
        replacedDiskId: undefined,
        scrubbedAtMs: 0,
        isUntidy: true,
      });
    }
    return others;
  }

  /** Notes what is no replica, and which of those folders a copy has replaced. */
  async #examine(disk: Disk, names: readonly string[]): Promise<void> {
    const { fs } = this.#environment;
    for (const name of names) {
      const path = `${disk.containersDirectory}/${name}`;
      const copy = this.#store.containers.get(Number(name));
      if (copy === undefined && (await this.#adopt(disk, name))) continue;
      const files = (await fs.stat(path)).isDirectory ? await namesIn(fs, path) : [name];
      // A crash can leave the empty folder of a container whose row was never flushed.
      if (files.length === 0) continue;
      this.#store.unexpected.set(path, lastPackOf(files));
      // An index from another time than the copy's disk may be wrong about what that has replaced.
      const isReplaced = copy?.row.replacedDiskId === disk.id && copy.row.scrubbedAtMs !== 0;
      if (isReplaced && name === `${copy.id}`) this.#store.replaced.set(copy, disk);
    }
  }

  async #adopt(disk: Disk, name: string): Promise<boolean> {
    if (!/^[1-9]\d*$/.test(name)) return false;
    const [id, directory] = [Number(name), `${disk.containersDirectory}/${name}`];
    const row = await adoptFolder(this.#environment, { id, diskId: disk.id, directory });
    if (row === undefined) return false;
    this.#add(id, row).place(disk);
    this.#environment.logger.log('info', `${directory} is taken into the block index`);
    return true;
  }
}

/** Notes the folders that an operator has put back since the start, and that no replica uses. */
export async function noteNewFolders(
  { fs, logger }: Environment,
  { containers, unexpected }: ScannedStore,
  disk: Disk,
): Promise<void> {
  for (const name of await namesIn(fs, disk.containersDirectory)) {
    const path = `${disk.containersDirectory}/${name}`;
    const isNew = (): boolean => {
      const container = containers.get(Number(name));
      return (
        !unexpected.has(path) && (container === undefined || container.row.isWrittenOff === true)
      );
    };
    if (!/^\d+$/.test(name) || !isNew()) continue;
    const files = await namesIn(fs, path).catch((error) => {
      logger.log('warn', `cannot read ${path}: ${messageOf(error)}`);
      return undefined;
    });
    if (files?.length === 0 || !isNew()) continue;
    unexpected.set(path, files === undefined ? Number.MAX_SAFE_INTEGER : lastPackOf(files));
  }
}

const lastPackOf = (files: readonly string[]): number =>
  files.reduce((last, file) => Math.max(last, Number(/^(\d+)\.pack$/.exec(file)?.[1] ?? 0)), 0);

/** A folder that does not exist has none. */
export async function namesIn(fs: Environment['fs'], directory: string): Promise<string[]> {
  try {
    return (await fs.list(directory)).map(({ name }) => name);
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return [];
    throw error;
  }
}
