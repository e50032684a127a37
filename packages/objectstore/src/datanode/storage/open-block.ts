import { loanOf, Semaphore } from 'kontiki/internal';
import { codeOf } from '../../common/files.js';
import { isDriveError } from '../../drive/errors.js';
import { SMALL_BLOCK_BYTES } from '../../model/blocks.js';
import {
  ChecksumType,
  type Chunk,
  lengthOf,
  RunningChecksums,
  sameChunk,
} from '../../model/checksums.js';
import { StoreError } from '../../model/errors.js';
import { asBuffer } from '../../proto/wire.js';
import type { Environment } from '../environment.js';

/** What a block uses of its container. */
export interface BlockOwner {
  readonly directory: string;
  readonly ready: Promise<void>;
  syncLater(path?: string): void;
}

/** A PutBlock that is in the log. */
export interface LoggedCommit {
  readonly index: number;
  readonly chunks: readonly Chunk[];
  /** The file has all its bytes. */
  isHeld: boolean;
}

/** Supplies the chunks of a commit that this member lacks. */
export interface ChunkSupply {
  /** Limits the blocks that are completed at a time. */
  readonly turns: Pick<Semaphore, 'acquire' | 'release'>;
  /** Undefined if the block was deleted meanwhile. The bytes may be lent: see `loanOf`. */
  fetch(chunk: Chunk): Promise<Uint8Array | undefined>;
}

/**
 * Why a read has given no bytes. `wrong`: the file is too short, or fails the checksums. `missing`:
 * no file has that name. An error says nothing about the bytes, which may be intact (spec: O-29g).
 */
export type ReadFault = 'wrong' | 'missing' | Error;

/** The bytes of a chunk. Large ones are lent: a caller that reads many releases their `loanOf`. */
export async function readChunkAt(
  { files, buffers, checksums }: Pick<Environment, 'files' | 'buffers' | 'checksums'>,
  path: string,
  position: number,
  chunk: Chunk,
): Promise<Buffer | ReadFault> {
  const lent = chunk.length > SMALL_BLOCK_BYTES ? buffers.lend(chunk.length) : undefined;
  const data = lent === undefined ? Buffer.allocUnsafe(chunk.length) : asBuffer(lent);
  try {
    const count = await files.read(path, data, position);
    return count === data.length && (await checksums.matches(chunk, data)) ? data : 'wrong';
  } catch (error) {
    if (codeOf(error) === 'ENOENT') return 'missing';
    if (isDriveError(error)) return error as Error;
    throw error;
  }
}

/**
 * The file of a block that is being written, by WriteChunk or by a data stream. Its operations run
 * in the order of the calls. It remembers which chunks the file has, so that a commit need not read
 * them back; all of that may be forgotten at any time.
 */
export class OpenBlock {
  readonly path: string;
  /** The last commit that is not applied yet. */
  logged: LoggedCommit | undefined;
  usedAtMs: number;
  /** The file in which another thread writes the bytes of the stream; see `write/drafts.ts`. */
  #draftPath: string | undefined;
  readonly #environment: Environment;
  readonly #owner: BlockOwner;
  readonly #order = new Semaphore(1);
  /** By offset: the chunks that the file has once the queued operations are done. */
  readonly #held = new Map<number, Chunk>();
  #heldEnd = 0;
  /** Changes whenever bytes of the file may be replaced. */
  #generation = 0;
  /** The checksums of the data stream that may write to the file. */
  #stream: RunningChecksums | undefined;
  #uncheckedBytes = 0;
  /** A data stream of this process has created the file, so no fsync has failed unseen. */
  #isCreatedHere = false;
  #hasDurableName = false;
  /** What a stream sends after the last commit is Ozone's trailer. */
  #isFinished = false;

  constructor(environment: Environment, owner: BlockOwner, localId: number) {
    this.#environment = environment;
    this.#owner = owner;
    this.path = `${owner.directory}/${localId}.block`;
    this.usedAtMs = environment.runtime.clock.nowMs();
  }

  /** The end of the chunks that are known. */
  get heldEnd(): number {
    return this.#heldEnd;
  }

  get draftPath(): string | undefined {
    return this.#draftPath;
  }

  get hasStream(): boolean {
    return this.#stream !== undefined;
  }

  holds(chunk: Chunk): boolean {
    if (sameChunk(chunk, this.#held.get(chunk.offset))) return true;
    if (this.#stream === undefined) return false;
    if (chunk.checksumType !== ChecksumType.NONE) {
      return sameChunk(chunk, this.#stream.chunk(chunk.offset, chunk.length));
    }
    return chunk.offset + chunk.length <= this.#stream.length;
  }

  /** Announces a `write`. It ends a data stream. */
  claim(chunk: Chunk): void {
    this.#stream = undefined;
    this.#generation++;
    if (sameChunk(chunk, this.#held.get(chunk.offset))) return;
    if (chunk.offset < this.#heldEnd) this.forget();
    this.#hold(chunk);
  }

  /** Drops what is known of the file, and ends a data stream. */
  forget(): void {
    this.#held.clear();
    this.#heldEnd = 0;
    this.#stream = undefined;
    this.#generation++;
  }

  write(chunk: Chunk, data: Uint8Array): Promise<void> {
    this.claim(chunk);
    return this.#run(() => this.#writeChunk(chunk, data));
  }

  /** For a piece whose bytes end at `position`. Resolves to whether the trailer ends the file. */
  writeTrailer(trailer: Uint8Array, position: number): Promise<boolean> {
    return this.#run(() =>
      this.#environment.files.use(this.path, 'existing', async (file) => {
        await file.writev([trailer], position);
        return (await file.size()) === position + trailer.length;
      }),
    );
  }

  /** Creates the file for a data stream. The result is that stream's handle. */
  async openStream(): Promise<RunningChecksums> {
    const stream = new RunningChecksums();
    this.#stream = stream;
    try {
      await this.#run(() => this.#environment.files.use(this.path, 'new', async () => undefined));
      this.#isCreatedHere = true;
    } catch (error) {
      if (this.#stream === stream) this.#stream = undefined;
      throw error;
    }
    return stream;
  }

  appendToStream(stream: RunningChecksums, parts: readonly Uint8Array[]): Promise<void> {
    return this.#run(async () => {
      if (this.#isFinished) return;
      this.#checkStream(stream);
      const written = this.#write(parts, stream.length, 'existing');
      await this.#environment.checksums.add(stream, parts, written);
    });
  }

  /** For a writer in this process, which brings the checksums itself, with `vouch`. */
  writeUnchecked(stream: RunningChecksums, parts: readonly Uint8Array[]): Promise<void> {
    return this.#run(async () => {
      this.#checkStream(stream);
      await this.#write(parts, this.#uncheckedBytes, 'existing');
      for (const part of parts) this.#uncheckedBytes += part.length;
    });
  }

  /** Without effect unless the file has just these bytes. A commit then reads them itself. */
  vouch(stream: RunningChecksums, chunks: readonly Chunk[]): void {
    if (lengthOf(chunks) !== this.#uncheckedBytes) return;
    for (const chunk of chunks) stream.append(chunk);
  }

  /** Its name is of the kind that every release sweeps, and the zero sets it apart from an id. */
  createDraft(stream: RunningChecksums): Promise<string> {
    const { files, runtime } = this.#environment;
    const number = Buffer.from(runtime.random.bytes(8)).readBigUInt64BE();
    const path = `${this.#owner.directory}/0${number}.block.new`;
    this.#draftPath = path;
    return this.#run(async () => {
      this.#checkStream(stream);
      await files.use(path, 'new', async () => undefined);
      files.forget(path);
      return path;
    });
  }

  /** Replaces the empty file of a stream by its draft, whose writer has closed it (spec: O-110). */
  adoptDraft(stream: RunningChecksums, chunks: readonly Chunk[]): Promise<void> {
    return this.#run(async () => {
      this.#checkStream(stream);
      if (this.#draftPath === undefined) throw new StoreError('Internal', 'it has no draft');
      await this.#environment.files.replace(this.#draftPath, this.path);
      this.#draftPath = undefined;
      this.#hasDurableName = false;
      if (chunks.every((chunk) => stream.append(chunk))) return;
      throw new StoreError('Internal', `the checksums of ${this.path} have a gap`);
    });
  }

  /** If the draft is adopted first, nothing has that name any more. */
  removeDraft(path: string): Promise<void> {
    return this.#run(async () => {
      this.#draftPath = undefined;
      await this.#environment.files.remove(path);
    });
  }

  /** Ends a stream. True if the file is its alone: no log entry refers to it. */
  endStream(stream: RunningChecksums): boolean {
    if (this.#stream !== stream) return false;
    this.#stream = undefined;
    return this.#held.size === 0 && this.logged === undefined;
  }

  /** Looks for these chunks in the file, so that `holds` knows those that are there. */
  async discover(chunks: readonly Chunk[]): Promise<void> {
    const generation = this.#generation;
    for (const chunk of chunks) {
      if (!(await this.#run(() => this.#recover(chunk))) || generation !== this.#generation) return;
      this.#hold(chunk);
    }
  }

  /** Resolves when the file durably has all `added` chunks of a commit, fetched if need be. */
  commit(commit: LoggedCommit, added: readonly Chunk[], supply: ChunkSupply): Promise<void> {
    this.logged = commit;
    const unknown = added.filter((chunk) => !this.holds(chunk));
    for (const chunk of added) this.#hold(chunk);
    // The turn is taken now, so that no later entry can keep this one waiting (spec: O-172c).
    const turn = unknown.length > 0 ? Promise.resolve(supply.turns.acquire()) : undefined;
    const committed = this.#run(async () => {
      if (turn !== undefined && !(await turn.then(() => this.#complete(unknown, supply)))) return;
      if (added.length > 0) await this.sync();
      commit.isHeld = true;
    });
    if (turn === undefined) return committed;
    return committed.finally(() => void turn.then(() => supply.turns.release()));
  }

  /** Makes the file and its name durable: now, or else before the next flush of the index. */
  async sync(isNow = this.#environment.settings.syncWrites): Promise<void> {
    const { files, fs } = this.#environment;
    if (isNow) {
      await Promise.all([
        files.use(this.path, 'existing', (file) => file.datasync()),
        this.#hasDurableName || fs.syncDirectory(this.#owner.directory),
      ]);
    } else {
      this.#owner.syncLater(this.path);
      if (!this.#hasDurableName) this.#owner.syncLater();
    }
    this.#hasDurableName = true;
  }

  /** After the last commit: cuts off what a data stream has sent beyond the block's length. */
  finish(length: number): Promise<void> {
    const stream = this.#stream;
    this.#isFinished = true;
    return this.#run(async () => {
      if (stream === undefined || stream.length <= length || this.#heldEnd > length) return;
      await this.#environment.files.use(this.path, 'existing', (file) => file.truncate(length));
    });
  }

  /** Removes the file after the queued operations. */
  remove(): Promise<void> {
    this.forget();
    return this.#run(() => this.#environment.files.remove(this.path));
  }

  /** Resolves when the queued operations are done. */
  settled(): Promise<void> {
    return this.#order.run(async () => undefined);
  }

  /** Writes those of these chunks that the file lacks. False if the block was deleted meanwhile. */
  async #complete(chunks: readonly Chunk[], { fetch }: ChunkSupply): Promise<boolean> {
    for (const chunk of chunks) {
      if (await this.#recover(chunk)) continue;
      this.#stream = undefined;
      const data = await fetch(chunk);
      if (data === undefined) return false;
      await this.#writeChunk(chunk, data);
      // A write that has failed may still read the buffer, which is then left to the collector.
      loanOf(data)?.release();
    }
    return true;
  }

  /**
   * Whether the file has a chunk. One that an earlier process may have left is written again: if
   * its fsync has failed, it can be read, and the next fsync would succeed without it (spec: O-3c).
   */
  async #recover(chunk: Chunk): Promise<boolean> {
    const data = await readChunkAt(this.#environment, this.path, chunk.offset, chunk);
    if (!Buffer.isBuffer(data)) return false;
    if (!this.#isCreatedHere) await this.#write([data], chunk.offset, 'existing');
    loanOf(data)?.release();
    return true;
  }

  #checkStream(stream: RunningChecksums): void {
    if (stream === this.#stream) return;
    throw new StoreError('Unavailable', 'the block no longer takes this data stream');
  }

  #hold(chunk: Chunk): void {
    this.#held.set(chunk.offset, chunk);
    this.#heldEnd = Math.max(this.#heldEnd, chunk.offset + chunk.length);
  }

  #writeChunk({ offset }: Chunk, data: Uint8Array): Promise<void> {
    const { checksums, settings } = this.#environment;
    const write = (parts: readonly Uint8Array[]) => this.#write(parts, offset);
    return settings.uncachedWrites ? checksums.aligned(data, offset, write) : write([data]);
  }

  #write(
    parts: readonly Uint8Array[],
    position: number,
    mode: 'create' | 'existing' = 'create',
  ): Promise<void> {
    const { files, settings } = this.#environment;
    return files.use(this.path, mode, (file) =>
      file.writeUncached === undefined || !settings.uncachedWrites
        ? file.writev(parts, position)
        : file.writeUncached(parts, position),
    );
  }

  #run<Result>(operation: () => Promise<Result>): Promise<Result> {
    this.usedAtMs = this.#environment.runtime.clock.nowMs();
    return this.#order.run(() => this.#owner.ready.then(operation));
  }
}
