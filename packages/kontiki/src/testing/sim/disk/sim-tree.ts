import type { SeededRandom } from '../../../common/seeded-random.js';
import { SimInode } from './sim-inode.js';

/** A directory: its visible entries, and those that survive a power failure. */
export class SimFolder {
  readonly entries = new Map<string, SimNode>();
  readonly durable = new Map<string, SimNode>();
}

export type SimNode = SimFolder | SimInode;

/** One atomic change of directory entries; a rename may touch two directories. */
interface NameChange {
  readonly folders: readonly SimFolder[];
  apply(entriesOf: (folder: SimFolder) => Map<string, SimNode>): void;
}

function systemError(code: string, path: string): Error {
  return Object.assign(new Error(`${code}: ${path}`), { code, path });
}

/**
 * The directory tree of a disk. A change is durable once its directory is fsynced. Until then, a
 * power failure keeps only a prefix of each directory's changes.
 */
export class SimTree {
  #root = new SimFolder();
  #changes: NameChange[] = [];
  /** A cache of split directory paths, since the same few are used in every disk operation. */
  readonly #names = new Map<string, readonly string[]>();

  /** The node at a path, or undefined. */
  find(path: string): SimNode | undefined {
    const slash = Math.max(0, path.lastIndexOf('/'));
    let node: SimNode | undefined = this.#root;
    for (const name of this.#namesOf(path.slice(0, slash))) {
      if (!(node instanceof SimFolder)) return undefined;
      node = node.entries.get(name);
    }
    const last = path.slice(slash + 1);
    if (last === '') return node;
    return node instanceof SimFolder ? node.entries.get(last) : undefined;
  }

  /** The node at a path that survives any power failure, or undefined. */
  findDurable(path: string): SimNode | undefined {
    let node: SimNode | undefined = this.#root;
    for (const name of this.#namesOf(path)) {
      if (!(node instanceof SimFolder)) return undefined;
      node = node.durable.get(name);
    }
    return node;
  }

  #namesOf(path: string): readonly string[] {
    let names = this.#names.get(path);
    if (names === undefined) {
      names = path.split('/').filter((name) => name !== '');
      this.#names.set(path, names);
    }
    return names;
  }

  /** Throws ENOENT or EISDIR. */
  file(path: string): SimInode {
    const node = this.find(path);
    if (node instanceof SimInode) return node;
    throw systemError(node === undefined ? 'ENOENT' : 'EISDIR', path);
  }

  /** Throws ENOENT or ENOTDIR. */
  folder(path: string): SimFolder {
    const node = this.find(path);
    if (node instanceof SimFolder) return node;
    throw systemError(node === undefined ? 'ENOENT' : 'ENOTDIR', path);
  }

  /** Links a node at a path, replacing any existing node. */
  put(path: string, node: SimNode): void {
    const { folder, name } = this.#place(path);
    this.#change({
      folders: [folder],
      apply: (entriesOf) => entriesOf(folder).set(name, node),
    });
  }

  remove(path: string): void {
    const { folder, name } = this.#place(path);
    if (!folder.entries.has(name)) throw systemError('ENOENT', path);
    this.#change({ folders: [folder], apply: (entriesOf) => entriesOf(folder).delete(name) });
  }

  rename(from: string, to: string): void {
    const node = this.find(from);
    if (node === undefined) throw systemError('ENOENT', from);
    const target = this.find(to);
    if (target instanceof SimFolder && target.entries.size > 0) throw systemError('ENOTEMPTY', to);
    const old = this.#place(from);
    const next = this.#place(to);
    this.#change({
      folders: [old.folder, next.folder],
      apply: (entriesOf) => {
        entriesOf(old.folder).delete(old.name);
        entriesOf(next.folder).set(next.name, node);
      },
    });
  }

  makeFolder(path: string, recursive: boolean): void {
    const found = this.find(path);
    if (found instanceof SimFolder && recursive) return;
    if (found !== undefined) throw systemError('EEXIST', path);
    const parent = path.slice(0, path.lastIndexOf('/'));
    if (recursive && parent !== '') this.makeFolder(parent, true);
    this.put(path, new SimFolder());
  }

  /** Makes all changes in a directory durable, along with earlier changes elsewhere. */
  sync(folder: SimFolder): void {
    const wanted = new Set([folder]);
    const kept: NameChange[] = [];
    const durable: NameChange[] = [];
    for (const change of [...this.#changes].reverse()) {
      if (change.folders.some((one) => wanted.has(one))) {
        for (const one of change.folders) wanted.add(one);
        durable.push(change);
      } else kept.push(change);
    }
    this.#changes = kept.reverse();
    for (const change of durable.reverse()) change.apply((one) => one.durable);
  }

  /** The tree as it would be after a power failure now. */
  afterPowerLoss(random: SeededRandom): SimTree {
    const lost = new Set<SimFolder>();
    const keptPercent = random.below(101);
    for (const change of this.#changes) {
      const isLost = change.folders.some((one) => lost.has(one)) || !random.chance(keptPercent);
      if (isLost) for (const folder of change.folders) lost.add(folder);
      else change.apply((one) => one.durable);
    }
    const found = new SimTree();
    found.#root = surviving(this.#root, random, new Map());
    return found;
  }

  /** Every file, with its path. */
  *files(folder = this.#root, path = ''): Generator<readonly [string, SimInode]> {
    for (const [name, node] of folder.entries) {
      if (node instanceof SimInode) yield [`${path}/${name}`, node];
      else yield* this.files(node, `${path}/${name}`);
    }
  }

  #place(path: string): { folder: SimFolder; name: string } {
    const slash = path.lastIndexOf('/');
    return { folder: this.folder(path.slice(0, slash)), name: path.slice(slash + 1) };
  }

  #change(change: NameChange): void {
    change.apply((one) => one.entries);
    this.#changes.push(change);
  }
}

function surviving(
  folder: SimFolder,
  random: SeededRandom,
  known: Map<SimNode, SimNode>,
): SimFolder {
  const found = new SimFolder();
  for (const [name, node] of folder.durable) {
    let copy = known.get(node);
    if (copy === undefined) {
      copy =
        node instanceof SimInode ? node.afterPowerLoss(random) : surviving(node, random, known);
      known.set(node, copy);
    }
    found.entries.set(name, copy);
    found.durable.set(name, copy);
  }
  return found;
}
