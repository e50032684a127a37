/** Looks for the bytes of blocks in files, where no row says that they are. It changes nothing. */

import { basename } from 'kontiki/internal';
import { codeOf, namesIn, readBuffer, unlessMissing } from '../../common/files.js';
import { SMALL_BLOCK_BYTES } from '../../model/blocks.js';
import { matchesChunk } from '../../model/checksums.js';
import { messageOf } from '../../model/errors.js';
import type { Environment } from '../environment.js';
import { RECORD_HEADER_BYTES, recordsIn, TRAILER_ID } from '../storage/pack-records.js';
import { packsAmong } from '../storage/packs.js';
import { type Block, type Found, type PackPosition, storedBytesOf } from '../storage/rows.js';

/** The rows of one container. */
export interface Rows {
  load(localId: number): Promise<Found> | Found;
  blocks(): AsyncIterable<Block> | Iterable<Block>;
}

/** A record that has exactly the bytes which the row of a block describes. */
export interface Match {
  readonly block: Block;
  readonly record: PackPosition;
  /** With their header, and what is in the place of their trailer. */
  readonly bytes: Buffer;
}

/** Where the bytes of a block may begin. */
export type Place = readonly [path: string, offset: number];

/** Copies count too: `7.block.2` in `set-aside`, or an operator's `7 copy.block`. */
const FILE_NAME = /^(\d+)\b.*?\.(block|pack)\b/;
/** Deeper folders count as unreadable. */
const MAX_DEPTH = 8;

/** Stands for the local id of a record whose header is broken. */
const UNKNOWN_ID = -1;

/** Reads a whole file. The caller decides whether a read error ends the search. */
export type ReadFile = (path: string) => Promise<Buffer>;

function parsePack(bytes: Buffer, pack: number) {
  const broken: PackPosition[] = [];
  const records = [...recordsIn(bytes, [pack, 0], (at) => broken.push(at))];
  return { bytes, records: records.filter(({ localId }) => localId !== TRAILER_ID), broken };
}

/** The bytes behind a broken header are tried for each block that has no record. */
export async function* matchRecords(
  read: ReadFile,
  [directory, pack]: readonly [string, number],
  rows: Rows,
): AsyncGenerator<Match, void> {
  const { bytes, records, broken } = parsePack(await read(`${directory}/${pack}.pack`), pack);
  const match = async (localId: number, record: PackPosition): Promise<Match[]> => {
    const block = await rows.load(localId);
    const [chunk, more] = typeof block === 'object' ? block.chunks : [];
    if (typeof block !== 'object' || chunk === undefined || more !== undefined) return [];
    const start = record[1] + RECORD_HEADER_BYTES;
    const whole = bytes.subarray(record[1], start + storedBytesOf(block));
    const isMatch = matchesChunk(chunk, bytes.subarray(start, start + chunk.length));
    return isMatch ? [{ block, record, bytes: whole }] : [];
  };
  for (const { localId, position } of records) yield* await match(localId, position);
  if (broken.length === 0) return;
  for await (const { localId, record, length, chunks } of rows.blocks()) {
    if (record !== undefined || length > SMALL_BLOCK_BYTES || !chunks[0]?.checksums.length)
      continue;
    for (const position of broken) yield* await match(localId, position);
  }
}

export interface PackAccess {
  readonly read: ReadFile;
  /** Writes records back to where they were read. They need an fsync before a row names them. */
  writeAgain(path: string, records: readonly Match[]): Promise<void>;
}

/**
 * The last matching record of each block in the packs among `names`, by local id.
 *
 * The second record of a block may be from a compaction whose fsync has failed. Such a record can
 * be read, and a later fsync would succeed without it, so it is written again (spec: O-3c).
 */
export async function findRecords(
  { read, writeAgain }: PackAccess,
  directory: string,
  names: Iterable<string>,
  blocks: ReadonlyMap<number, Block>,
): Promise<Map<number, PackPosition>> {
  const rows: Rows = { load: (id) => blocks.get(id), blocks: () => blocks.values() };
  const found = new Map<number, PackPosition>();
  for (const pack of packsAmong(names)) {
    const repeats: Match[] = [];
    for await (const match of matchRecords(read, [directory, pack], rows)) {
      if (found.has(match.block.localId)) repeats.push(match);
      found.set(match.block.localId, match.record);
    }
    if (repeats.length > 0) await writeAgain(`${directory}/${pack}.pack`, repeats);
  }
  return found;
}

/**
 * The block files and the pack records at or below some paths, listed at the first question.
 * They may be of another history, so a caller uses only bytes that match checksums which it trusts.
 */
export class FileSearch {
  /** Whether a folder or a file could not be read, so that the search may have missed blocks. */
  isIncomplete = false;
  readonly #environment: Pick<Environment, 'fs' | 'logger'>;
  readonly #paths: readonly string[];
  #places: Promise<Map<number, Place[]>> | undefined;

  constructor(environment: Pick<Environment, 'fs' | 'logger'>, paths: readonly string[]) {
    this.#environment = environment;
    this.#paths = paths;
  }

  /** Whether a file's name or a record's header has one of these ids. */
  async namesAny(localIds: readonly number[]): Promise<boolean> {
    const places = await this.#list();
    return localIds.some((localId) => places.has(localId));
  }

  async placesOf(localId: number): Promise<readonly Place[]> {
    const places = await this.#list();
    return [localId, UNKNOWN_ID].flatMap((id) => places.get(id) ?? []);
  }

  /** Undefined if the file lacks some of the bytes. */
  async readAt([path, start]: Place, offset: number, length: number): Promise<Buffer | undefined> {
    const data = Buffer.alloc(length);
    const count = await this.#environment.fs
      .open(path, 'r')
      .then((file) => file.read(data, start + offset).finally(() => file.close()))
      .catch((error) => this.#skip(path, error));
    return count === length ? data : undefined;
  }

  #list(): Promise<Map<number, Place[]>> {
    this.#places ??= this.#findPlaces();
    return this.#places;
  }

  async #findPlaces(): Promise<Map<number, Place[]>> {
    const { fs } = this.#environment;
    const places = new Map<number, Place[]>();
    const add = (id: number, place: Place) => places.set(id, [...(places.get(id) ?? []), place]);
    const visit = async (path: string, depth: number): Promise<void> => {
      if ((await unlessMissing(fs.stat(path)))?.isDirectory === true) {
        if (depth === MAX_DEPTH) throw new Error(`it is more than ${MAX_DEPTH} folders deep`);
        for (const name of await namesIn(fs, path)) await tryVisit(`${path}/${name}`, depth + 1);
        return;
      }
      const [, number, kind] = FILE_NAME.exec(basename(path)) ?? [];
      if (kind === 'block') add(Number(number), [path, 0]);
      if (kind !== 'pack') return;
      const { records, broken } = parsePack(await readBuffer(fs, path), 0);
      const placeOf = ([, at]: PackPosition): Place => [path, at + RECORD_HEADER_BYTES];
      for (const { localId, position } of records) add(localId, placeOf(position));
      for (const position of broken) add(UNKNOWN_ID, placeOf(position));
    };
    const tryVisit = (path: string, depth: number): Promise<void> =>
      visit(path, depth).catch((error) => this.#skip(path, error));
    for (const path of this.#paths) await tryVisit(path, 0);
    return places;
  }

  /**
   * What cannot be read must not stop a rebuild. It may be on another disk, so the error must not
   * count against the disk of the container that is rebuilt either.
   */
  #skip(path: string, error: unknown): undefined {
    this.isIncomplete = true;
    // A file may have gone since it was listed, as the temporary file of a repair does.
    const level = codeOf(error) === 'ENOENT' ? 'debug' : 'warn';
    this.#environment.logger.log(level, `a repair cannot read ${path}: ${messageOf(error)}`);
  }
}
