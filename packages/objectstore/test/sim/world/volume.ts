import { type DiskUse, SimDisk, SimFolder, SimInode, SimTree } from 'kontiki/internal/simulator';
import type { Run } from '../run.js';
import type { Machine } from './machine.js';

export const VOLUME_BYTES = 100 * 1024 ** 3;

/** The operations that change a volume. */
export const CHANGES = /^(create|write|allocate|truncate|mkdir|rename|unlink|remove)$/;

/** A copy of a volume: the content of each file, and undefined for each folder. */
export type Image = readonly (readonly [path: string, content: Uint8Array | undefined])[];

const METADATA_FOLDERS = new Set(['om', 'scm', 'datanode']);

/** One disk of a machine. Its paths start at its mount point. */
export class Volume extends SimDisk {
  readonly name: string;
  readonly owner: Machine;
  /** What `space` reports. A fault that lowers it also makes the writes fail. */
  availableBytes = VOLUME_BYTES;
  /** A fault has changed or failed its files, so they may not be what the index says. */
  #isHarmed = false;
  /** Something else than a lack of space has harmed it. */
  hasMalfunctioned = false;
  /** No operation ends before this time. */
  hungUntilMs = 0;
  /** When it was last pulled from under a running node. */
  pulledAtMs = Number.NEGATIVE_INFINITY;
  /** A fault has made all of it unreadable, some time before it destroys its files. */
  hasDied = false;
  isReadOnly = false;
  /** A fault of the whole drive is in progress. */
  isBroken = false;
  /** A fault has changed its copy of the metadata, and the node has not made that anew yet. */
  hasLostMetadata = false;
  /** It was replaced by an empty one at some time. */
  wasWiped = false;
  /** The files of blocks that an operator has deleted. */
  readonly deletedPaths = new Set<string>();
  /** The intact files whose reads a fault makes fail for now. */
  readonly unreadable = new Set<SimInode>();
  /** Until when each container has had such files. A copy from that time may lack blocks. */
  readonly readErrorsUntilMs = new Map<string, number>();
  /** Called for each operation that succeeds, just before it takes effect. */
  readonly watchers = new Set<(use: DiskUse) => void>();

  constructor(run: Run, owner: Machine, name: string) {
    const syncUs = [100, run.scenario.syncUs] as const;
    super(run.world.loop, run.world.random('disk'), { accessUs: [10, 200], syncUs });
    this.owner = owner;
    this.name = `${owner.host}:${name}`;
  }

  get isHarmed(): boolean {
    return this.#isHarmed;
  }

  set isHarmed(isHarmed: boolean) {
    this.#isHarmed = isHarmed;
    this.hasMalfunctioned = isHarmed;
  }

  override wipe(): void {
    super.wipe();
    this.wasWiped = true;
  }

  override faultOf(use: DiskUse): string | undefined {
    const code = super.faultOf(use);
    if (code === 'ENOSPC') this.#isHarmed = true;
    else if (code !== undefined) this.isHarmed = true;
    else for (const watcher of this.watchers) watcher(use);
    return code;
  }

  override drawUs(use: DiskUse): number {
    return super.drawUs(use) + Math.max(0, Math.ceil(this.hungUntilMs * 1000) - this.loop.nowUs);
  }

  /** Its copy of the metadata may be dropped at any moment. */
  get isUnreliable(): boolean {
    return this.isBroken || this.faults.size > 0 || this.availableBytes < VOLUME_BYTES;
  }

  /** The paths of the folders that hold containers. */
  get containerRoots(): string[] {
    const roots: string[] = [];
    const visit = (folder: SimFolder, path: string): void => {
      for (const [name, node] of folder.entries) {
        if (!(node instanceof SimFolder) || METADATA_FOLDERS.has(name)) continue;
        if (name === 'containers') roots.push(`${path}/${name}`);
        else visit(node, `${path}/${name}`);
      }
    };
    visit(this.tree.folder(''), '');
    return roots;
  }

  get containerNames(): string[] {
    return this.containerRoots.flatMap((root) => [...this.tree.folder(root).entries.keys()]);
  }

  /** The files of all containers. */
  get blockFiles(): (readonly [path: string, file: SimInode])[] {
    return this.containerRoots.flatMap((root) => [
      ...this.tree.files(this.tree.folder(root), root),
    ]);
  }

  /** Whether a name survives a power failure, and for a file its content too. */
  isDurable(path: string): boolean {
    const node = this.tree.find(path);
    if (node === undefined || node !== this.tree.findDurable(path)) return false;
    return !(node instanceof SimInode) || node.isFullyDurable;
  }

  /** As a snapshot of the file system takes it: all that is visible, at one moment. */
  image(): Image {
    const image: [string, Uint8Array | undefined][] = [];
    const visit = (folder: SimFolder, path: string): void => {
      for (const [name, node] of folder.entries) {
        image.push([
          `${path}/${name}`,
          node instanceof SimInode ? node.content.slice() : undefined,
        ]);
        if (node instanceof SimFolder) visit(node, `${path}/${name}`);
      }
    };
    visit(this.tree.folder(''), '');
    return image;
  }

  /** Replaces all content, durably. */
  restore(image: Image): void {
    this.tree = new SimTree();
    for (const [path, content] of image) {
      const slash = path.lastIndexOf('/');
      const parent = this.tree.folder(path.slice(0, slash));
      const node = content === undefined ? new SimFolder() : SimInode.of(content);
      parent.entries.set(path.slice(slash + 1), node);
      parent.durable.set(path.slice(slash + 1), node);
    }
  }
}
