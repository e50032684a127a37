/** The node's directory as a file system whose every change is made in all copies. */
import type { DirectoryEntry, FileLock, VirtualFile } from 'kontiki';
import { isWithin, Semaphore } from 'kontiki/internal';
import { unlessMissing } from '../common/files.js';
import { allFinished } from '../common/tasks.js';
import type { Device } from '../rpc/devices.js';
import type { DiskSpace, StoreFileSystem } from '../rpc/file-system.js';
import type { Copies, Holder } from './copies.js';
import type { Place } from './place.js';

type Buffers = readonly Uint8Array[];

class MirroredFile implements VirtualFile, Holder {
  /** Below the root of a copy. Undefined once the file is removed. */
  name: string | undefined;
  readonly handles = new Map<Place, VirtualFile>();
  writeThrough?: NonNullable<VirtualFile['writeThrough']>;
  readonly #copies: Copies;
  readonly #isWritable: boolean;

  constructor(copies: Copies, name: string, flags: string) {
    this.#copies = copies;
    this.name = name;
    this.#isWritable = flags !== 'r';
  }

  /** All copies are on one kind of file system object, so they have the method or all lack it. */
  offerWriteThrough(): void {
    if ([...this.handles.values()].some((file) => file.writeThrough === undefined)) return;
    this.writeThrough = (buffers, at) => this.#change((file) => file.writeThrough?.(buffers, at));
  }

  writev(buffers: Buffers, position: number): Promise<void> {
    return this.#change((file) => file.writev(buffers, position));
  }

  read(buffer: Uint8Array, position: number): Promise<number> {
    if (this.handles.size === 1) return this.#read((file) => file.read(buffer, position));
    // A late read may yet fill its buffer, after the caller has reused that.
    return this.#read(async (file) => {
      const own = Buffer.allocUnsafe(buffer.length);
      return own.subarray(0, await file.read(own, position));
    }).then((bytes) => bytes.copy(buffer));
  }

  datasync(): Promise<void> {
    return this.#change((file) => file.datasync());
  }

  sync(): Promise<void> {
    return this.#change((file) => file.sync());
  }

  truncate(sizeBytes: number): Promise<void> {
    return this.#change((file) => file.truncate(sizeBytes));
  }

  allocate(sizeBytes: number): Promise<void> {
    return this.#change((file) => file.allocate(sizeBytes));
  }

  size(): Promise<number> {
    return this.#read((file) => file.size());
  }

  async close(): Promise<void> {
    this.#copies.holders.delete(this);
    const handles = [...this.handles.values()];
    this.handles.clear();
    this.name = undefined;
    await allFinished(handles.map((file) => file.close()));
  }

  async attach(place: Place): Promise<void> {
    if (this.name === undefined) return;
    const file = await place.fs.open(place.path + this.name, this.#isWritable ? 'r+' : 'r');
    if (this.name === undefined) await file.close();
    else this.handles.set(place, file);
  }

  detach(place: Place): void {
    // The copy is dropped, and the log says why.
    this.handles
      .get(place)
      ?.close()
      .catch(() => undefined);
    this.handles.delete(place);
  }

  #change(operation: (file: VirtualFile) => Promise<void> | undefined): Promise<void> {
    return this.#copies.change((place) => {
      const file = this.handles.get(place);
      if (file !== undefined) return operation(file);
      // A copy that was made after the file was removed does not have it.
      return this.handles.size > 0 ? undefined : Promise.reject(closed());
    });
  }

  #read<Result>(operation: (file: VirtualFile) => Promise<Result>): Promise<Result> {
    const places = this.#copies.readable.filter((place) => this.handles.has(place));
    if (places.length === 0) return Promise.reject(closed());
    const read = (place: Place): Promise<Result> => {
      const file = this.handles.get(place);
      return file === undefined ? Promise.reject(closed()) : operation(file);
    };
    return this.#copies.read(read, places);
  }
}

const closed = (): Error =>
  Object.assign(new Error('EBADF: the file is closed'), { code: 'EBADF' });

/** Paths are below `root`, which stands for each copy's own folder. */
export class MirroredFileSystem implements StoreFileSystem {
  readonly #copies: Copies;
  readonly #root: string;
  /** Two changes of one name must come in the same order in all copies. */
  readonly #order = new Semaphore(1);

  constructor(copies: Copies, root: string) {
    this.#copies = copies;
    this.#root = root;
  }

  async open(path: string, flags: string): Promise<VirtualFile> {
    const copies = this.#copies;
    const file = new MirroredFile(copies, this.#nameOf(path), flags);
    const open = async (place: Place): Promise<void> => {
      file.handles.set(place, await place.fs.open(this.#in(place, path), flags));
      if (!copies.members.includes(place)) file.detach(place);
    };
    try {
      await this.#inOrder(async () => {
        copies.holders.add(file);
        await copies.onEach(open);
      });
    } catch (error) {
      await Promise.allSettled([file.close()]);
      throw error;
    }
    file.offerWriteThrough();
    return file;
  }

  readFile(path: string): Promise<Uint8Array> {
    return this.#copies.read((place) => place.fs.readFile(this.#in(place, path)));
  }

  rename(from: string, to: string): Promise<void> {
    return this.#inOrder(async () => {
      await this.#copies.onEach((one) => one.fs.rename(this.#in(one, from), this.#in(one, to)));
      this.#moveOpenFiles(to, undefined);
      this.#moveOpenFiles(from, to);
    });
  }

  unlink(path: string): Promise<void> {
    return this.#inOrder(async () => {
      await this.#copies.onEach((place) => place.fs.unlink(this.#in(place, path)));
      this.#moveOpenFiles(path, undefined);
    });
  }

  mkdir(path: string, options: Parameters<StoreFileSystem['mkdir']>[1]): Promise<void> {
    const make = (place: Place) => place.fs.mkdir(this.#in(place, path), options);
    return this.#inOrder(() => this.#copies.onEach(make));
  }

  removeTree(path: string): Promise<void> {
    return this.#inOrder(async () => {
      this.#moveOpenFiles(path, undefined);
      await this.#copies.onEach((place) => place.fs.removeTree(this.#in(place, path)));
    });
  }

  /** The names in any copy, since one that was emptied must not make a file seem absent. */
  async list(path: string): Promise<DirectoryEntry[]> {
    const lists = await this.#askEach((place) => place.fs.list(this.#in(place, path)));
    return [...new Map(lists.flat().map((entry) => [entry.name, entry])).values()];
  }

  async exists(path: string): Promise<boolean> {
    return (await this.#askEach((place) => place.fs.exists(this.#in(place, path)))).includes(true);
  }

  stat(path: string): ReturnType<StoreFileSystem['stat']> {
    return this.#copies.read((place) => place.fs.stat(this.#in(place, path)));
  }

  async isWritable(path: string): Promise<boolean> {
    const ask = (place: Place) => place.fs.isWritable(this.#in(place, path));
    return (await this.#askEach(ask)).includes(true);
  }

  syncDirectory(path: string): Promise<void> {
    return this.#copies.change((place) => place.fs.syncDirectory(this.#in(place, path)));
  }

  /** The node goes on for as long as one copy has space. */
  async freeBytes(path: string, skipsReserved?: boolean): Promise<number> {
    const each = this.#askEach((place) => place.fs.freeBytes(this.#in(place, path), skipsReserved));
    return Math.max(...(await each));
  }

  space(path: string): Promise<DiskSpace> {
    return this.#copies.read((place) => place.fs.space(this.#in(place, path)));
  }

  pin(path: string): Promise<never> {
    return Promise.reject(new Error(`${path} stands for several folders, each with its own pin`));
  }

  link(_from: string, to: string): Promise<never> {
    return Promise.reject(new Error(`${to} stands for several files, which cannot be one`));
  }

  deviceOf(path: string): Promise<Device> {
    return this.#copies.read((place) => place.fs.deviceOf(this.#in(place, path)));
  }

  /** A copy that is made later gets the file without the lock: its place has a lock of its own. */
  async tryLock(path: string, content: string): Promise<FileLock | undefined> {
    const locks = new Map<Place, FileLock | undefined>();
    const holder: Holder = {
      attach: async () => undefined,
      // The copy is dropped, and the log says why.
      detach: (place) =>
        void locks
          .get(place)
          ?.release()
          .catch(() => undefined),
    };
    const release = async (): Promise<void> => {
      this.#copies.holders.delete(holder);
      await allFinished([...locks.values()].flatMap((lock) => lock?.release() ?? []));
    };
    const lock = async (place: Place) =>
      locks.set(place, await place.fs.tryLock(this.#in(place, path), content));
    this.#copies.holders.add(holder);
    await this.#inOrder(() => this.#copies.onEach(lock)).catch(async (error) => {
      await Promise.allSettled([release()]);
      throw error;
    });
    if (![...locks.values()].includes(undefined)) return { release };
    await release();
    return undefined;
  }

  #nameOf(path: string): string {
    return path.slice(this.#root.length);
  }

  #in(place: Place, path: string): string {
    return place.path + this.#nameOf(path);
  }

  #inOrder(change: () => Promise<void>): Promise<void> {
    const copies = this.#copies;
    return copies.gated(() => (copies.members.length === 1 ? change() : this.#order.run(change)));
  }

  #moveOpenFiles(from: string, to: string | undefined): void {
    const name = this.#nameOf(from);
    for (const file of this.#copies.holders) {
      if (!(file instanceof MirroredFile) || !isWithin(file.name ?? '', name)) continue;
      file.name = to && this.#nameOf(to) + file.name?.slice(name.length);
    }
  }

  /** The answers of the copies that are prompt and have one. Rejects if none has. */
  async #askEach<Result>(question: (place: Place) => Promise<Result>): Promise<Result[]> {
    const { members } = this.#copies;
    const prompt = members.filter(({ drive }) => drive.pace === 'prompt');
    if (prompt.length < 2) return [await this.#copies.read(question)];
    const replies = await Promise.allSettled(prompt.map((place) => unlessMissing(question(place))));
    const answers = replies.flatMap((one) =>
      one.status === 'fulfilled' && one.value !== undefined ? [one.value] : [],
    );
    return answers.length > 0 ? answers : [await this.#copies.read(question)];
  }
}
