/**
 * Pack files hold the small blocks of a container, as the records of `pack-records.ts`. A pack is
 * appended to by one run of the process, and its bytes never change.
 */

import type { TermIndex } from 'kontiki';
import { InFlightMap } from 'kontiki/internal';
import { readBuffer, unlessMissing } from '../../common/files.js';
import { loopSize } from '../../common/loop-size.js';
import { levelOf } from '../../db/levels.js';
import type { Chunk } from '../../model/checksums.js';
import { LARGER_PIECES_LEVEL } from '../../rpc/datanode/packed-pieces.js';
import type { Environment } from '../environment.js';
import { headerOf, recordsIn } from './pack-records.js';
import type { ContainerRow, PackPosition } from './rows.js';

/** Up to three buffers each, and the system call takes 1024. */
const MAX_BATCH_RECORDS = loopSize(340, 2);

/** The record of a log entry that is not applied yet. */
export interface StagedRecord extends TermIndex {
  readonly localId: number;
  readonly position: PackPosition;
  /** Set once it is written; unknown after a restart. */
  chunk: Chunk | undefined;
  /** It is from an earlier run, which may have ended before it logged the entry. */
  readonly isRecovered?: true;
}

export interface NewRecord {
  readonly localId: number;
  readonly chunk: Chunk;
  readonly data: Uint8Array;
  /** The CRC-32C of `data`, if it is known. */
  readonly dataCrc?: number | undefined;
  /** A whole record, which follows this one. An empty piece has only that. */
  readonly trailer?: Uint8Array | undefined;
  readonly entry?: TermIndex;
}

/** What packs use of their container. */
export interface PackOwner {
  readonly directory: string;
  readonly ready: Promise<void>;
  readonly row: Pick<ContainerRow, 'recoverFrom' | 'shard' | 'state'>;
  /** Has a file, or with no path the directory, fsynced before the next flush of the index. */
  syncLater(path?: string): void;
  markCorrupt(why: string): void;
  /** A copy is no replica yet, and a repair clears the mark, so both watch this count. */
  lostWrites: number;
}

/** The pack that takes the appends. */
interface ActivePack {
  readonly pack: number;
  /** Includes the write in flight, which `writtenBytes` does not. */
  sizeBytes: number;
  writtenBytes: number;
  isLost?: true;
}

interface Queued {
  readonly record: NewRecord;
  resolve(position: PackPosition): void;
  reject(error: unknown): void;
}

/** The numbers of the packs among the files of a folder, in order. */
export function packsAmong(names: Iterable<string>): number[] {
  const packs = [...names].filter((name) => /^\d+\.pack$/.test(name));
  return packs.map((name) => Number.parseInt(name, 10)).sort((a, b) => a - b);
}

/** The size of packs that decides which pieces suit them. See `suitsPack`. */
export const packBytesForPieces = ({ index, settings }: Environment): number =>
  levelOf(index) >= LARGER_PIECES_LEVEL ? settings.packBytes : 0;

/** The pack files of one container. */
export class Packs {
  /** By log index, in the order of their positions. */
  readonly staged = new InFlightMap<number, StagedRecord>();
  readonly #environment: Environment;
  readonly #owner: PackOwner;
  readonly #queue: Queued[] = [];
  #writing: Promise<void> | undefined;
  #active: ActivePack | undefined;
  #lastPack: number | undefined;

  constructor(environment: Environment, owner: PackOwner) {
    this.#environment = environment;
    this.#owner = owner;
  }

  get firstStaged(): PackPosition | undefined {
    return this.staged.values().next().value?.position;
  }

  pathOf(pack: number): string {
    return `${this.#owner.directory}/${pack}.pack`;
  }

  /** The numbers of the files, in order. */
  async list(): Promise<number[]> {
    const entries = await this.#environment.fs.list(this.#owner.directory);
    return packsAmong(entries.map(({ name }) => name));
  }

  /** Records that are appended together share one write and one fsync. */
  append(record: NewRecord): Promise<PackPosition> {
    return new Promise((resolve, reject) => {
      this.#queue.push({ record, resolve, reject });
      this.#writing ??= this.#drain();
    });
  }

  /** Resolves when no append is pending. */
  async settled(): Promise<void> {
    await this.#writing;
  }

  /**
   * If the pack that takes the appends was removed, or replaced by an earlier copy of itself, while
   * it was open, the appends to it end, and the container is marked as corrupt.
   */
  async checkActive(): Promise<void> {
    const active = this.#active;
    const writtenBytes = active?.writtenBytes ?? 0;
    if (active === undefined || writtenBytes === 0) return;
    const found = await unlessMissing(this.#environment.fs.stat(this.pathOf(active.pack)));
    if (this.#active !== active || (found?.sizeBytes ?? 0) >= writtenBytes) return;
    active.isLost = true;
    this.#active = undefined;
    this.#owner.lostWrites++;
    this.#owner.markCorrupt('a pack was removed or replaced while in use');
  }

  /** Ends the appends to a pack, unless a log entry that is not applied yet has a record in it. */
  retire(pack: number): boolean {
    for (const { position } of this.staged.values()) if (position[0] === pack) return false;
    if (this.#active?.pack === pack) this.#active = undefined;
    return true;
  }

  /** For a container that no log writes to any more: the next record starts a new pack. */
  reset(): void {
    this.staged.clear();
    this.#active = undefined;
  }

  /** Finds the records of the log entries after `appliedIndex`. */
  async recover(appliedIndex: number): Promise<void> {
    this.staged.clear();
    const certainTerms = new Map<number, number>();
    const tails = new Map<number, readonly [at: number, bytes: Buffer]>();
    const [first, offset] = this.#owner.row.recoverFrom ?? [0, 0];
    for (const pack of await this.list()) {
      if (pack < first) continue;
      const bytes = await unlessMissing(readBuffer(this.#environment.fs, this.pathOf(pack)));
      // It was compacted since it was listed.
      if (bytes === undefined) continue;
      const records = recordsIn(bytes, [pack, pack === first ? offset : 0]);
      for (const { isDoubtful, ...record } of records) {
        if (record.index <= Math.max(0, appliedIndex)) continue;
        if (!isDoubtful) certainTerms.set(record.index, record.term);
        // Only a later term can have used the index again.
        else if (record.term <= (certainTerms.get(record.index) ?? -1)) continue;
        this.#stage({ ...record, chunk: undefined, isRecovered: true });
        const [, at] = record.position;
        if (!tails.has(pack)) tails.set(pack, [at, Buffer.from(bytes.subarray(at))]);
      }
    }
    for (const [pack, [at, bytes]] of tails) {
      await this.#environment.files.writeAgain(this.pathOf(pack), at, bytes);
    }
  }

  #stage(record: StagedRecord): void {
    this.staged.delete(record.index);
    this.staged.set(record.index, record);
  }

  async #drain(): Promise<void> {
    const ready = this.#owner.ready;
    do {
      let batch: Queued[] | undefined;
      try {
        // This also lets the other entries of the same append request join.
        await ready;
        this.#lastPack ??= Math.max(this.#owner.row.recoverFrom?.[0] ?? 0, ...(await this.list()));
        batch = this.#queue.splice(0, MAX_BATCH_RECORDS);
        await this.#write(batch, this.#lastPack);
      } catch (error) {
        // The pack may end in a partial record, or its fsync has failed.
        this.#active = undefined;
        for (const { reject } of batch ?? this.#queue.splice(0)) reject(error);
      }
    } while (this.#queue.length > 0);
    this.#writing = undefined;
  }

  async #write(batch: readonly Queued[], lastPack: number): Promise<void> {
    const { files, fs, settings, runtime, metrics } = this.#environment;
    const startMs = runtime.clock.nowMs();
    if (this.#active === undefined || this.#active.sizeBytes >= settings.packBytes) {
      this.#lastPack = lastPack + 1;
      this.#active = { pack: this.#lastPack, sizeBytes: 0, writtenBytes: 0 };
    }
    const active = this.#active;
    const start = active.sizeBytes;
    const buffers: Uint8Array[] = [];
    const placed = batch.map(({ record }) => {
      const { localId, entry, data, dataCrc, trailer } = record;
      const position: PackPosition = [active.pack, active.sizeBytes];
      const isOmitted = trailer !== undefined && data.length === 0;
      const parts = isOmitted ? [] : [headerOf(localId, data, entry, dataCrc), data];
      if (trailer !== undefined) parts.push(trailer);
      for (const part of parts) active.sizeBytes += part.length;
      buffers.push(...parts);
      const [term, index] = [(entry?.term ?? 0) >>> 0, entry?.index ?? 0];
      const staged: StagedRecord = { term, index, localId, position, chunk: undefined };
      if (entry !== undefined) this.#stage(staged);
      return staged;
    });
    const path = this.pathOf(active.pack);
    // A deferred fsync could take the error that belongs to the fsync of a piece (spec: O-52).
    const { shard, state } = this.#owner.row;
    const takesPieces = shard !== undefined && state === 'open';
    const syncsNow = takesPieces || (settings.syncWrites && placed.some(({ index }) => index > 0));
    const written = files.use(path, start === 0 ? 'new' : 'existing', async (file) => {
      if (syncsNow && file.writeThrough !== undefined) return file.writeThrough(buffers, start);
      await file.writev(buffers, start);
      if (syncsNow) await file.datasync();
    });
    // A write to an open file succeeds even if the file was removed. The check runs beside it.
    const checked = this.checkActive();
    await Promise.allSettled([written, checked]);
    await checked;
    if (active.isLost === true) return await this.#write(batch, active.pack);
    await written;
    active.writtenBytes = active.sizeBytes;
    if (start === 0) await fs.syncDirectory(this.#owner.directory);
    if (!syncsNow) this.#owner.syncLater(path);
    metrics.packWrites.record(runtime.clock.nowMs() - startMs);
    for (const [n, { record, resolve }] of batch.entries()) {
      const staged = placed[n] as StagedRecord;
      staged.chunk = record.chunk;
      resolve(staged.position);
    }
  }
}
