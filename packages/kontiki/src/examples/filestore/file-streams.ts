import { stateMachineBodyOf } from '../../proto/wire/index.js';
import type { LogEntry } from '../../proto/wire/types.js';
import { IllegalArgumentException, RaftIOException } from '../../protocol/exceptions.js';
import type { RaftClientRequest } from '../../protocol/requests.js';
import type { VirtualFile, VirtualFileSystem } from '../../runtime/vfs/types.js';
import type { DataStreamSink, StateMachineStreamApi } from '../../statemachine/stream-api.js';
import { StorageCorruptedError } from '../../storage/errors.js';
import type { FileDataStore } from './data-store.js';
import type { FileQueries } from './file-queries.js';
import { decodeRequest } from './messages.js';
import { normalizePath, partFilePath } from './paths.js';

const CHUNK_BYTES = 1024 * 1024;
/** An fsync starts in the background after so many bytes, so that the last one is short. */
const WRITE_BEHIND_BYTES = 32 * 1024 * 1024;

interface FileHeader {
  readonly path: string;
  readonly length: number;
}

/** A file that arrives as a data stream. It has a temporary name until it is linked. */
export class StreamedFile implements DataStreamSink {
  readonly acceptsSharedMemory = true;
  readonly path: string;
  readonly length: number;
  readonly partPath: string;
  readonly #fs: VirtualFileSystem;
  readonly #file: VirtualFile;
  #isOpen = true;
  #writtenBytes = 0;
  #syncedBytes = 0;
  #isSyncing = false;
  /** The latest fsync. Once one has failed, so do all later ones. */
  #lastSync: Promise<void> = Promise.resolve();

  constructor(header: FileHeader, partPath: string, file: VirtualFile, fs: VirtualFileSystem) {
    this.path = header.path;
    this.length = header.length;
    this.partPath = partPath;
    this.#file = file;
    this.#fs = fs;
  }

  write(data: Uint8Array, offset: number): Promise<void> {
    return this.writev([data], offset);
  }

  async writev(chunks: readonly Uint8Array[], offset: number): Promise<void> {
    const end = chunks.reduce((sum, { length }) => sum + length, offset);
    if (end > this.length) throw this.#wrongLength(`at least ${end}`);
    const file = this.#file;
    await (file.writeUncached?.(chunks, offset) ?? file.writev(chunks, offset));
    this.#writtenBytes = end;
    if (!this.#isSyncing && end - this.#syncedBytes >= WRITE_BEHIND_BYTES) {
      this.sync().catch(() => undefined); // the sync of `close` reports it
    }
  }

  sync(): Promise<void> {
    this.#isSyncing = true;
    this.#lastSync = this.#lastSync.then(async () => {
      const writtenBytes = this.#writtenBytes;
      if (writtenBytes > this.#syncedBytes) await this.#file.datasync();
      this.#syncedBytes = writtenBytes;
      this.#isSyncing = false;
    });
    return this.#lastSync;
  }

  /** Syncs whether the client asks for it or not: the link promises durability. */
  async close(): Promise<void> {
    if (this.#writtenBytes !== this.length) throw this.#wrongLength(`${this.#writtenBytes}`);
    await this.sync();
    this.#isOpen = false;
    await this.#file.close();
  }

  async cleanUp(): Promise<void> {
    await this.#lastSync.catch(() => undefined); // the data is not needed
    try {
      if (this.#isOpen) await this.#file.close();
    } finally {
      await this.#fs.unlink(this.partPath);
    }
  }

  #wrongLength(actual: string): IllegalArgumentException {
    const text = `The header says ${this.length} bytes, but there are ${actual}, path=${this.path}`;
    return new IllegalArgumentException(text);
  }
}

export interface FileStreamsDependencies {
  readonly fs: VirtualFileSystem;
  readonly store: Pick<FileDataStore, 'root' | 'table' | 'adopt' | 'giveBack'>;
  readonly queries: Pick<FileQueries, 'stream'>;
  appliedIndex(): number;
}

/** Whole files as data streams, in and out. Unlike writes, they carry no checksums. */
export class FileStreams implements StateMachineStreamApi<StreamedFile> {
  readonly #dependencies: FileStreamsDependencies;

  constructor(dependencies: FileStreamsDependencies) {
    this.#dependencies = dependencies;
  }

  async stream({ message, clientId, callId }: RaftClientRequest): Promise<StreamedFile> {
    const { fs, store } = this.#dependencies;
    const header = this.#headerOf(message);
    const partPath = partFilePath(store.root, clientId.uuid, callId);
    return new StreamedFile(header, partPath, await fs.open(partPath, 'w'), fs);
  }

  async link(file: StreamedFile | undefined, entry: LogEntry): Promise<void> {
    if (file === undefined) {
      throw new RaftIOException(
        `this server missed the file of entry ${entry.index}: set raft.datastream.type=NETTY, ` +
          'so that it can fetch it from another member',
      );
    }
    await this.#dependencies.store.adopt(file.partPath, file.path, entry.index);
  }

  unlink(file: StreamedFile, entry: LogEntry): Promise<void> {
    return this.#dependencies.store.giveBack(file.partPath, file.path, entry.index);
  }

  /** A file that was replaced or deleted since is gone; zeros stand for it, as for writes. */
  async *read(entry: LogEntry): AsyncGenerator<Uint8Array> {
    const { fs, store, appliedIndex } = this.#dependencies;
    const { path, length } = this.#headerOf(stateMachineBodyOf(entry)?.logData);
    const diskPath = store.table.find(path, entry.index)?.file.path;
    if (diskPath === undefined && appliedIndex() < entry.index) {
      throw new RaftIOException(`the file of entry ${entry.index} is not here`);
    }
    const buffer = new Uint8Array(Math.min(length, CHUNK_BYTES));
    const file = diskPath === undefined ? undefined : await fs.open(diskPath, 'r');
    try {
      for (let offset = 0; offset < length; ) {
        const chunk = buffer.subarray(0, Math.min(buffer.length, length - offset));
        const count = (await file?.read(chunk, offset)) ?? chunk.length;
        if (count === 0)
          throw new StorageCorruptedError(diskPath ?? path, offset, 'it ends too early');
        yield chunk.subarray(0, count);
        offset += count;
      }
    } finally {
      await file?.close();
    }
  }

  query({ message }: RaftClientRequest): AsyncIterable<Uint8Array> {
    return this.#dependencies.queries.stream(message);
  }

  #headerOf(message: Uint8Array | undefined): FileHeader {
    const request = decodeRequest(message ?? new Uint8Array(0));
    if (request.kind !== 'stream' || request.length < 0) {
      throw new IllegalArgumentException(
        'the header of a data stream must name a path and a length',
      );
    }
    const path = normalizePath(request.path, this.#dependencies.store.root);
    return { path, length: request.length };
  }
}
