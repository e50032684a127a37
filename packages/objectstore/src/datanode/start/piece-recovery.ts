/**
 * Gives rows to the pieces that a shard has acknowledged since the last flush of the index before a
 * crash (spec: O-52d). The shard's row has `unindexedFrom` for as long as there may be any.
 *
 * 1. The trailers of the files without a row, and of the packs from that one on, are read. A piece
 *    counts if its trailer is this shard's, its bytes match, and it has neither row nor tombstone.
 *    One flipped bit in a short trailer is corrected first. Any other piece was never acknowledged,
 *    was deleted, or has become corrupt and is rebuilt. A bad sector costs only the pieces in it.
 * 2. Those pieces are written again and fsynced, since the first fsync may have failed (O-3c).
 * 3. One transaction adds the rows, closes the shard, and drops `unindexedFrom`. After a crash
 *    before that, all is repeated.
 *
 * The shard is placed only then. So nothing reports it, deletes from it or cleans it up before, and
 * its tombstones are still there however long its disk stays away.
 */

import { readBuffer } from '../../common/files.js';
import { logEvent } from '../../common/log-events.js';
import { DamagedFiles, isUnreadable } from '../../db/salvage/damaged-files.js';
import { isDriveError, isTimeout } from '../../drive/errors.js';
import { matchesChunk } from '../../model/checksums.js';
import { messageOf } from '../../model/errors.js';
import { counted } from '../../model/text.js';
import type { Disk } from '../disk/disk.js';
import type { Environment } from '../environment.js';
import { placeOf, slicesOf } from '../storage/block-reader.js';
import type { Container } from '../storage/container.js';
import {
  correctRecord,
  RECORD_HEADER_BYTES,
  recordBytesOf,
  recordsIn,
  TRAILER_ID,
} from '../storage/pack-records.js';
import { packsAmong } from '../storage/packs.js';
import type { Block } from '../storage/rows.js';
import { indexed, LENGTH_BYTES, MAX_TRAILER_BYTES, verifyTrailer } from '../storage/trailers.js';

export interface ShardFolder {
  readonly disk: Disk;
  readonly directory: string;
  readonly names: readonly string[];
  /** The first pack to search. */
  readonly fromPack: number;
}

export class PieceRecovery {
  readonly #environment: Environment;
  readonly #shard: Container;
  readonly #folder: ShardFolder;
  /** The new rows, by local id. */
  readonly #found = new Map<number, Block>();
  #writeError: unknown;
  /** A file that has a bad sector. */
  #damagedPath: string | undefined;

  constructor(environment: Environment, shard: Container, folder: ShardFolder) {
    this.#environment = environment;
    this.#shard = shard;
    this.#folder = folder;
  }

  /** Steps 1 and 2. False if a file cannot be read, which may have acknowledged pieces. */
  async search(): Promise<boolean> {
    const { directory, names, fromPack } = this.#folder;
    const withFiles = names.filter((name) => /^[1-9]\d*\.block$/.test(name));
    try {
      const localIds = withFiles.map((name) => Number.parseInt(name, 10));
      for (const localId of await this.#withoutRows(localIds)) await this.#searchFile(localId);
      for (const pack of packsAmong(names)) if (pack >= fromPack) await this.#searchPack(pack);
      return true;
    } catch (error) {
      // Such an error takes the disk out of use for a while, but one bad sector must not.
      if (!isDriveError(error) || isTimeout(error)) throw error;
      const what = `${directory} is not used, since its last pieces cannot be read`;
      const next = 'It is rebuilt from the other shards, or else the next start tries again';
      this.#environment.logger.log('error', `${what}: ${messageOf(error)}. ${next}`);
      return false;
    }
  }

  /** Step 3. `place` makes the shard use the folder. */
  async finish(place: () => void): Promise<void> {
    const { index, logger } = this.#environment;
    const shard = this.#shard;
    const pieces = [...this.#found.values()];
    const records = pieces.map(({ record }) => record);
    await shard.withChangeable([...this.#found.keys()], records, () => {
      index.write((tx) => {
        for (const piece of pieces) {
          shard.replace(tx, piece.localId, [undefined, piece]);
          shard.recordCommit(tx, Math.max(shard.row.commitSequenceId, piece.localId));
        }
        shard.close(tx);
      });
      place();
      if (this.#damagedPath !== undefined) {
        shard.markIncompleteRows(Math.max(0, ...packsAmong(this.#folder.names)));
        shard.markCorrupt(`${this.#damagedPath} has a sector that cannot be read`);
      }
      if (pieces.length === 0) return;
      const text = `the shard ${shard.id} has recovered ${counted(pieces.length, 'piece')}`;
      logger.log('info', text, logEvent({ code: 'pieces-recovered' }));
      this.#syncBeforeRows(pieces);
    });
  }

  #syncBeforeRows(pieces: readonly Block[]): void {
    const shard = this.#shard;
    if (this.#writeError !== undefined) {
      shard.markCorrupt(`cannot write its last pieces again: ${messageOf(this.#writeError)}`);
      shard.markUnsynced();
    }
    // Each piece that was acknowledged is durable, so a disk that takes no writes can serve on.
    if (this.#folder.disk.isReadOnly) return;
    const paths = pieces.filter(({ length }) => length > 0).map((one) => placeOf(shard, one)[0]);
    for (const path of [...paths, shard.directory]) shard.syncLater(path);
  }

  #withoutRows(localIds: readonly number[]): Promise<Set<number>> {
    const shard = this.#shard;
    const ids = localIds.filter((id) => Number.isSafeInteger(id) && id > 0);
    return shard.withBlocks(ids, () => new Set(ids.filter((id) => shard.find(id) === undefined)));
  }

  async #searchFile(localId: number): Promise<void> {
    const { fs, files } = this.#environment;
    const [path] = placeOf(this.#folder, { localId, record: undefined });
    const read = async (position: number, length: number): Promise<Buffer> => {
      const bytes = Buffer.alloc(length);
      return await files.read(path, bytes, position).then(
        () => bytes,
        async (error) =>
          (await this.#readAround(path, error)).subarray(position, position + length),
      );
    };
    const { sizeBytes, isDirectory } = await fs.stat(path);
    if (isDirectory || sizeBytes < RECORD_HEADER_BYTES) return;
    const length = (await read(sizeBytes - LENGTH_BYTES, LENGTH_BYTES)).readUInt32BE();
    if (length > Math.min(sizeBytes, MAX_TRAILER_BYTES)) return;
    const trailer = await read(sizeBytes - length, length);
    correctRecord(trailer, 0);
    const piece = verifyTrailer(this.#shard, localId, trailer);
    if (piece?.length !== sizeBytes - length) return;
    for (const slice of slicesOf(piece)) {
      const data = await read(slice.offset, slice.length);
      if (!matchesChunk(slice, data)) return;
      await this.#writeAgain(path, slice.offset, data);
    }
    await this.#writeAgain(path, piece.length, trailer);
    this.#found.set(localId, indexed(piece, trailer));
  }

  async #searchPack(pack: number): Promise<void> {
    const path = `${this.#folder.directory}/${pack}.pack`;
    const bytes = await readBuffer(this.#environment.fs, path).catch((error) =>
      this.#readAround(path, error),
    );
    for (let at: number | undefined = 0; at !== undefined; ) at = correctRecord(bytes, at);
    const trailers = [...recordsIn(bytes, [pack, 0])].filter((one) => one.localId === TRAILER_ID);
    const wanted = await this.#withoutRows(trailers.map(({ index }) => index));
    for (const { index: localId, position } of trailers) {
      // A second record of a piece is a write that was refused, or the copy of a compaction.
      if (!wanted.has(localId) || this.#found.has(localId)) continue;
      const [, at] = position;
      const end = at + (recordBytesOf(bytes.subarray(at)) ?? 0);
      const trailer = bytes.subarray(at, end);
      const piece = verifyTrailer(this.#shard, localId, trailer);
      if (piece === undefined) continue;
      const [chunk] = piece.chunks;
      const start = at - piece.length - RECORD_HEADER_BYTES;
      if (chunk === undefined) this.#found.set(localId, piece);
      else if (start >= 0 && matchesChunk(chunk, bytes.subarray(at - piece.length, at))) {
        await this.#writeAgain(path, start, bytes.subarray(start, end));
        this.#found.set(localId, indexed({ ...piece, record: [pack, start] }, trailer));
      }
    }
  }

  /**
   * The file with zeros for its bad sectors. Throws `error` unless two passes deliver the same
   * bytes, and some at all: the error may then pass, and the pieces must not be given up for it.
   */
  async #readAround(path: string, error: unknown): Promise<Buffer> {
    if (!isUnreadable(error)) throw error;
    const files = new DamagedFiles(this.#environment.fs);
    const bytes = await files.readAll(path);
    if (!bytes.some(Boolean) || !bytes.equals(await files.readAll(path))) throw error;
    if (files.problems.size > 0) this.#damagedPath = path;
    return bytes;
  }

  async #writeAgain(path: string, position: number, bytes: Buffer): Promise<void> {
    if (this.#folder.disk.isReadOnly || this.#writeError !== undefined) return;
    await this.#environment.files.writeAgain(path, position, bytes).catch((error) => {
      this.#writeError = error;
    });
  }
}
