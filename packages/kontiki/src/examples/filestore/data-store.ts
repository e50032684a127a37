import { stateMachineBodyOf } from '../../proto/wire/index.js';
import type { LogEntry } from '../../proto/wire/types.js';
import type { VirtualFileSystem } from '../../runtime/vfs/types.js';
import type { StateMachineDataApi, TransactionContext } from '../../statemachine/types.js';
import { crc32c } from '../../storage/crc32c.js';
import { RaftLogIOException, StorageCorruptedError } from '../../storage/errors.js';
import { join, resolve } from '../../storage/paths.js';
import { DataFile, OpenFiles } from './data-file.js';
import { FileTable } from './file-table.js';
import { FileVersion } from './file-version.js';
import { decodeRequest, type WriteHeader, withChecksum } from './messages.js';
import { dataFilePath, isPartFileName, normalizePath, parseDataFileName } from './paths.js';
import { SetAsideFiles } from './set-aside.js';
import { parseSideFileName } from './side-files.js';

const OPEN_FILES_MAX = 128;
/** How many rejected writes are remembered, so that they can still be replicated. */
const REFUSED_MAX = 65_536;

/** The header of a write in the log; undefined for other entries. Throws for an invalid path. */
export function headerOf(logData: Uint8Array, root: string): WriteHeader | undefined {
  const request = decodeRequest(logData);
  if (request.kind !== 'writeHeader') return undefined;
  return { ...request.header, path: normalizePath(request.header.path, root) };
}

/**
 * The state machine data of the file store. Data is written when its entry is appended, into the
 * file version that the entry belongs to. It is durable once `flush` resolves, which syncs each
 * written file once. Data that does not match the preceding log is not stored, as its entry will be
 * rejected when it is applied.
 */
export class FileDataStore implements StateMachineDataApi {
  /** Data is in use only until its write has settled. */
  readonly borrowsData = true;
  #root = '';
  #aside: SetAsideFiles | undefined;
  readonly table = new FileTable();
  readonly #fs: VirtualFileSystem;
  readonly #open = new OpenFiles(OPEN_FILES_MAX);
  readonly #dirty = new Set<DataFile>();
  readonly #refused = new Set<number>();
  /** Versions that are deleted, but still part of the latest snapshot. */
  #retired: FileVersion[] = [];
  /** Pending deletions; a new file with the same name must wait for them. */
  readonly #removals = new Map<string, Promise<void>>();
  #hasNewFiles = false;
  /** Settles when the most recently requested flush has ended. */
  #flushing: Promise<void> = Promise.resolve();

  constructor(fs: VirtualFileSystem) {
    this.#fs = fs;
  }

  /** Folder of the data files. */
  get root(): string {
    return this.#root;
  }

  /** Sets the folder of the data files, and creates it. */
  async prepare(root: string, aside: string): Promise<void> {
    this.#root = resolve(root);
    this.#aside = new SetAsideFiles(this.#fs, this.#root, aside);
    await this.#aside.takeBack();
  }

  /** Closes all files, and moves their folder out of the way until `takeBack`. */
  async setAside(): Promise<void> {
    await this.release();
    await this.#aside?.setAside();
  }

  async takeBack(): Promise<void> {
    await this.#aside?.takeBack();
  }

  /** A version whose file is not created here: it is already on disk, or missing. */
  existing(path: string, id: number, isCertain = true): FileVersion {
    const file = new DataFile(this.#fs, this.#open, dataFilePath(this.root, path, id), false);
    return FileVersion.found(path, id, file, isCertain);
  }

  /** A version that starts with an empty file. */
  create(path: string, id: number): FileVersion {
    const diskPath = dataFilePath(this.root, path, id);
    const file = new DataFile(this.#fs, this.#open, diskPath, true, this.#removals.get(diskPath));
    this.#dirty.add(file);
    this.#hasNewFiles = true;
    return FileVersion.empty(path, id, file);
  }

  /** Makes a complete, synced file the version that the entry at `id` starts. Durable. */
  async adopt(source: string, path: string, id: number): Promise<void> {
    const diskPath = dataFilePath(this.root, path, id);
    // Found at the start, though the log was truncated below them.
    const stale = this.table.versionsOf(path).filter((one) => one.id >= id && !one.isCertain);
    await Promise.all([...stale.map((one) => this.drop(one)), this.#removals.get(diskPath)]);
    await this.#fs.rename(source, diskPath);
    const version = this.existing(path, id);
    version.isClosed = true;
    this.table.add(version);
    await this.#fs.syncDirectory(this.root);
  }

  /** Undoes `adopt`. */
  async giveBack(target: string, path: string, id: number): Promise<void> {
    const version = this.table.find(path, id);
    if (version !== undefined) this.table.remove(version);
    await this.#fs.rename(dataFilePath(this.root, path, id), target);
  }

  /**
   * Registers files on disk that are not in the table. Leftovers up to `appliedIndex` are deleted.
   */
  async scan(appliedIndex: number): Promise<void> {
    const names = (await this.#fs.list(this.root))
      .filter((entry) => !entry.isDirectory)
      .map((entry) => entry.name);
    for (const name of names) {
      if (isPartFileName(name)) await this.#fs.unlink(join(this.root, name));
      const parsed = parseDataFileName(name);
      if (parsed === undefined) continue;
      const { path, versionId } = parsed;
      if (this.table.find(path, versionId) !== undefined) continue;
      if (versionId <= appliedIndex) await this.#fs.unlink(join(this.root, name));
      else this.table.add(this.existing(path, versionId, false));
    }
    for (const name of names) await this.#takeSideFile(name, appliedIndex);
  }

  async #takeSideFile(name: string, appliedIndex: number): Promise<void> {
    const side = parseSideFileName(name);
    if (side === undefined) return;
    const parsed = parseDataFileName(side.main);
    const version = parsed && this.table.find(parsed.path, parsed.versionId);
    const isOver = version === undefined || side.index <= appliedIndex;
    if (isOver) await this.#fs.unlink(join(this.root, name));
    else version.file.foundBeside(side.index);
  }

  write(entry: LogEntry, context: TransactionContext): Promise<void> {
    const data = entry.data ?? context.stateMachineData;
    if (data === undefined) {
      return Promise.reject(new RaftLogIOException(`entry ${entry.index} lacks its data`));
    }
    const header = this.#headerOf(context.logData);
    if (header === undefined || header.length !== data.length) {
      this.refused(entry.index);
      return Promise.resolve();
    }
    const stamped = header.checksum === undefined ? withChecksum(header, data) : header;
    const written: Promise<void>[] = [];
    for (const version of this.#targets(header, entry.index)) {
      this.#dirty.add(version.file);
      written.push(version.write(entry.index, stamped, data));
    }
    if (written.length === 0) this.refused(entry.index);
    if (written.length === 1 && written[0] !== undefined) return written[0];
    return Promise.all(written).then(() => undefined);
  }

  /**
   * Reads the data of an entry. Data that has since been replaced, deleted or rejected is returned
   * as zeros, since no reader can see it. Rejects with StorageCorruptedError if the data is
   * corrupt.
   */
  async read(entry: LogEntry, context: TransactionContext | undefined): Promise<Uint8Array> {
    const logData = context?.logData ?? stateMachineBodyOf(entry)?.logData;
    const header = logData === undefined ? undefined : this.#headerOf(logData);
    if (header === undefined) {
      throw new RaftLogIOException(`entry ${entry.index} is not a file write`);
    }
    let corruption: StorageCorruptedError | undefined;
    for (const version of this.#holders(header, entry.index)) {
      try {
        return await readEntry(version, entry.index, header);
      } catch (error) {
        if (!(error instanceof StorageCorruptedError)) throw error;
        corruption = error;
      }
    }
    if (corruption !== undefined && !this.#refused.has(entry.index)) throw corruption;
    return new Uint8Array(header.length);
  }

  flush(_index: number): Promise<void> {
    // Wait for the running flush: the files that it took are not durable until it ends.
    const flushed = this.#flushing.then(() => this.#flushAll());
    this.#flushing = flushed.catch(() => undefined);
    return flushed;
  }

  async #flushAll(): Promise<void> {
    const files = [...this.#dirty];
    const hasNewFiles = this.#hasNewFiles;
    this.#dirty.clear();
    this.#hasNewFiles = false;
    try {
      await Promise.all(files.map((file) => file.sync()));
      if (hasNewFiles) await this.#fs.syncDirectory(this.root);
    } catch (error) {
      // The next flush must fail too: this one may be for a snapshot, and the next for the log.
      for (const file of files) this.#dirty.add(file);
      this.#hasNewFiles ||= hasNewFiles;
      throw error;
    }
  }

  async truncate(index: number): Promise<void> {
    const work: Promise<void>[] = [];
    for (const version of [...this.table.all()]) {
      if (version.id >= index) {
        work.push(this.drop(version));
        continue;
      }
      this.#dirty.add(version.file);
      work.push(version.truncate(index));
    }
    await Promise.all(work);
  }

  /** Removes a version and deletes its file. */
  drop(version: FileVersion): Promise<void> {
    const { file } = version;
    this.table.remove(version);
    this.#dirty.delete(file);
    const removal = file.remove().finally(() => {
      if (this.#removals.get(file.path) === removal) this.#removals.delete(file.path);
    });
    this.#removals.set(file.path, removal);
    return removal;
  }

  /** Removes a version; its file stays until `removeRetired`. */
  retire(version: FileVersion): Promise<void> {
    this.table.remove(version);
    this.#dirty.delete(version.file);
    this.#retired.push(version);
    return version.file.release();
  }

  /** Deletes the files of retired versions. */
  async removeRetired(): Promise<void> {
    const retired = this.#retired;
    this.#retired = [];
    await Promise.all(retired.map((version) => this.drop(version)));
  }

  /** Forgets all versions; their files stay. */
  clear(): void {
    this.table.clear();
    this.#retired = [];
  }

  /** Records that the entry at `index` was rejected. */
  refused(index: number): void {
    this.#refused.add(index);
    if (this.#refused.size <= REFUSED_MAX) return;
    for (const oldest of this.#refused) {
      this.#refused.delete(oldest);
      return;
    }
  }

  /** Closes all files after their pending operations. */
  async release(): Promise<void> {
    const versions = [...this.table.all(), ...this.#retired];
    await Promise.all([
      ...versions.map((version) => version.file.release()),
      // The caller of the removal receives its error.
      ...[...this.#removals.values()].map((removal) => removal.catch(() => undefined)),
    ]);
  }

  #headerOf(logData: Uint8Array): WriteHeader | undefined {
    try {
      return headerOf(logData, this.root);
    } catch {
      // An invalid entry: the client gets the error when it is applied.
      return undefined;
    }
  }

  /**
   * The versions that the data of a write goes to. After a restart it may be unknown whether the
   * log contains the write that created a version found on disk; the data then also goes to the
   * previous version. This is safe: unapplied bytes are never visible and never overwrite other
   * data.
   */
  #targets(header: WriteHeader, index: number): FileVersion[] {
    const { path, offset } = header;
    const versions = this.table.versionsOf(path).filter((version) => version.id < index);
    if (offset === 0) {
      for (const stale of [...this.table.versionsOf(path)]) {
        // The write that created this version was truncated, or never reached the log.
        if (stale.id >= index) this.drop(stale).catch(() => undefined);
      }
      const version = this.create(path, index);
      this.table.add(version);
      return [version];
    }
    const newestCertain = versions.findLastIndex((version) => version.isCertain);
    return versions.slice(Math.max(0, newestCertain)).filter((version) => version.accepts(offset));
  }

  /** Versions that can hold the data of an entry, the likeliest first. */
  #holders(header: WriteHeader, index: number): FileVersion[] {
    const versions = this.table.versionsOf(header.path).filter((version) => version.id <= index);
    const own = versions.filter((version) => version.hasOpenWrite(index));
    return own.length > 0 ? own : versions.reverse();
  }
}

async function readEntry(
  version: FileVersion,
  index: number,
  header: WriteHeader,
): Promise<Uint8Array> {
  const { file } = version;
  const isRight = (bytes: Uint8Array): boolean =>
    bytes.length === header.length &&
    (header.checksum === undefined || crc32c(bytes) === header.checksum);
  const beside = await file.readBeside(index);
  if (beside !== undefined && isRight(beside)) return beside;
  const bytes = await file.read(header.offset, header.length);
  if (isRight(bytes)) return bytes;
  throw new StorageCorruptedError(file.path, header.offset, 'its checksum differs');
}
