/**
 * Removes the folders that copies have replaced while their disk was away, or that a move has left.
 * A copy may have rotted unread since it was made, so it is read first (spec: O-13).
 */
import type { Disk } from '../disk/disk.js';
import type { Environment } from '../environment.js';
import type { Container } from '../storage/container.js';
import type { Store } from '../storage/store.js';
import type { Scrubber } from './scrubber.js';

export class ReplacedFolders {
  readonly #environment: Environment;
  readonly #store: Store;
  readonly #scrubber: Pick<Scrubber, 'verify'>;

  constructor(environment: Environment, store: Store, scrubber: Pick<Scrubber, 'verify'>) {
    this.#environment = environment;
    this.#store = store;
    this.#scrubber = scrubber;
  }

  /** The folders that go without an operator, unless their copies turn out to be corrupt. */
  get paths(): string[] {
    return [...this.#store.replaced]
      .filter(([container, disk]) => this.#isDue(container, disk))
      .map(([container, disk]) => pathOf(container, disk));
  }

  /** The folder of a corrupt copy is a source for its repair, and has its turn after that. */
  async removeAll(): Promise<void> {
    for (const [container, disk] of [...this.#store.replaced]) {
      if (this.#isDue(container, disk)) {
        await container.exclusive(() => this.#remove(container, disk));
      }
    }
  }

  async #remove(container: Container, disk: Disk): Promise<void> {
    const { fs, logger } = this.#environment;
    const { disks, replaced, unexpected } = this.#store;
    const path = pathOf(container, disk);
    const isIntact = await this.#scrubber.verify(container).catch((error) => {
      replaced.delete(container);
      throw error;
    });
    // It may have moved, or lost its disk, since its turn came.
    const isReplaced = isIntact && this.#isDue(container, disk);
    if (!isReplaced) return;
    replaced.delete(container);
    try {
      await fs.removeTree(path);
    } catch (error) {
      return disks.fail(disk, error);
    }
    unexpected.delete(path);
    logger.log('info', `${path} is removed, since its copy ${container.directory} is intact`);
  }

  #isDue(container: Container, disk: Disk): boolean {
    const { state, isCorrupt, replacedDiskId } = container.row;
    const isCopy = container.isReplica && state === 'closed' && replacedDiskId === disk.id;
    const isLeft =
      disk.failure === undefined && this.#store.unexpected.has(pathOf(container, disk));
    return isCopy && isCorrupt !== true && isLeft;
  }
}

const pathOf = ({ id }: Container, disk: Disk): string => `${disk.containersDirectory}/${id}`;
