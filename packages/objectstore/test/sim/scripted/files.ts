import { posix } from 'node:path';
import { SimFolder, SimInode } from 'kontiki/internal/simulator';
import type { Run } from '../run.js';
import type { Machine } from '../world/machine.js';
import type { Image, Volume } from '../world/volume.js';

/** An operator's access to a machine's files. Each change is durable, and counts as a fault. */
export class Files {
  readonly #run: Run;
  readonly #machine: Machine;

  constructor(run: Run, machine: Machine) {
    this.#run = run;
    this.#machine = machine;
  }

  /** The sorted names in a folder. */
  list(folder: string): string[] {
    const [{ tree }, path] = this.#machine.locate(folder);
    return [...tree.folder(path).entries.keys()].sort();
  }

  /** The sorted paths of the matching files at any depth below a folder. */
  find(folder: string, pattern: RegExp): string[] {
    const [{ tree }, path] = this.#machine.locate(folder);
    const paths = [...tree.files(tree.folder(path), folder)].map(([name]) => name);
    return paths.filter((name) => pattern.test(name)).sort();
  }

  read(file: string): Buffer {
    const [{ tree }, path] = this.#machine.locate(file);
    return Buffer.from(tree.file(path).content);
  }

  /** A copy of a file or a folder, for `put`. */
  copy(given: string): Image {
    const [volume, path] = this.#machine.locate(given);
    const entries = volume.image().filter(([name]) => `${name}/`.startsWith(`${path}/`));
    if (entries.length === 0) throw new Error(`${this.#machine.host} has nothing at ${given}`);
    return entries.map(([name, content]) => [name.slice(path.length), content]);
  }

  /** Removes a file or a folder, or empties a drive. Returns what was there. */
  remove(given: string): Image {
    const image = this.copy(given);
    this.put(given, []);
    return image;
  }

  /** Replaces whatever is at a path. */
  put(given: string, image: Image): void {
    this.#change(given, (volume, path) => {
      if (path === '') return volume.restore(image);
      this.#machine.delete(given);
      const { tree } = volume;
      for (const [name, content] of image) {
        tree.put(path + name, content === undefined ? new SimFolder() : SimInode.of(content));
        tree.sync(tree.folder(posix.dirname(path + name)));
      }
    });
  }

  makeFolder(folder: string): void {
    this.put(folder, [['', undefined]]);
  }

  write(file: string, content: Uint8Array): void {
    this.put(file, [['', content]]);
  }

  truncate(file: string, sizeBytes: number): void {
    this.#change(file, ({ tree }, path) => {
      const inode = tree.file(path);
      inode.change(undefined, sizeBytes);
      inode.sync(inode.changeCount);
    });
  }

  flipBit(file: string, offset: number): void {
    this.#change(file, ({ tree }, path) => tree.file(path).rot(offset, 0), true);
  }

  #change(given: string, change: (volume: Volume, path: string) => void, isSilent = false): void {
    const [volume, path] = this.#machine.locate(given);
    this.#run.isCalm = false;
    this.#run.note('fault', `the script changes ${given} on ${this.#machine.host}`);
    this.#run.tolerance.harm(this.#machine, [volume], () => change(volume, path), isSilent);
  }
}
