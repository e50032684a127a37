/** Looks for the bytes of blocks in files, where no row says that they are. It changes nothing. */

import type { VirtualFileSystem } from 'kontiki';
import { namesIn, readBuffer } from '../../common/files.js';
import { SMALL_BLOCK_BYTES } from '../../model/blocks.js';
import { matchesChunk } from '../../model/checksums.js';
import { messageOf } from '../../model/errors.js';
import type { Environment } from '../environment.js';
import { RECORD_HEADER_BYTES, recordsIn } from '../storage/pack-records.js';
import { packsAmong } from '../storage/packs.js';
import type { Block, Found, PackPosition } from '../storage/rows.js';

/** The rows of one container. */
export interface Rows {
  find(localId: number): Found;
  blocks(): AsyncIterable<Block> | Iterable<Block>;
}

/** A record that has exactly the bytes which the row of a block describes. */
export interface Match {
  readonly block: Block;
  readonly record: PackPosition;
  /** With their header. */
  readonly bytes: Buffer;
}

/** Where the bytes of a block may begin. */
export type Place = readonly [path: string, offset: number];

/** A file that is set aside gets a further number if its name was taken. */
const FILE_NAME = /^(\d+)\.(block|pack)(?:\.\d+)?$/;

/** Stands for the local id of a record whose header is broken. */
const UNKNOWN_ID = -1;

async function readPack(fs: VirtualFileSystem, path: string, pack: number) {
  const bytes = await readBuffer(fs, path);
  const broken: PackPosition[] = [];
  const records = [...recordsIn(bytes, [pack, 0], (at) => broken.push(at))];
  return { bytes, records, broken };
}

/** The bytes behind a broken header are tried for each block that has no record. */
export async function* matchRecords(
  fs: VirtualFileSystem,
  [directory, pack]: readonly [string, number],
  rows: Rows,
): AsyncGenerator<Match, void> {
  const { bytes, records, broken } = await readPack(fs, `${directory}/${pack}.pack`, pack);
  const match = (localId: number, record: PackPosition): Match[] => {
    const block = rows.find(localId);
    const [chunk, more] = typeof block === 'object' ? block.chunks : [];
    if (typeof block !== 'object' || chunk === undefined || more !== undefined) return [];
    const whole = bytes.subarray(record[1], record[1] + RECORD_HEADER_BYTES + chunk.length);
    const isMatch = matchesChunk(chunk, whole.subarray(RECORD_HEADER_BYTES));
    return isMatch ? [{ block, record, bytes: whole }] : [];
  };
  for (const { localId, position } of records) yield* match(localId, position);
  if (broken.length === 0) return;
  for await (const { localId, record, length, chunks } of rows.blocks()) {
    if (record !== undefined || length > SMALL_BLOCK_BYTES || !chunks[0]?.checksums.length)
      continue;
    for (const position of broken) yield* match(localId, position);
  }
}

/** The last matching record of each block in the packs among `names`, by local id. */
export async function findRecords(
  fs: VirtualFileSystem,
  directory: string,
  names: Iterable<string>,
  blocks: ReadonlyMap<number, Block>,
): Promise<Map<number, PackPosition>> {
  const rows: Rows = { find: (id) => blocks.get(id), blocks: () => blocks.values() };
  const found = new Map<number, PackPosition>();
  for (const pack of packsAmong(names)) {
    for await (const { block, record } of matchRecords(fs, [directory, pack], rows)) {
      found.set(block.localId, record);
    }
  }
  return found;
}

/**
 * The block files and the pack records of some folders, which are listed at the first question.
 * They may be of another history, so a caller uses only bytes that match checksums which it trusts.
 */
export class FileSearch {
  /** Whether a folder or a file could not be read, so that the search may have missed blocks. */
  isIncomplete = false;
  readonly #environment: Pick<Environment, 'fs' | 'logger'>;
  readonly #folders: readonly string[];
  #places: Promise<Map<number, Place[]>> | undefined;

  constructor(environment: Pick<Environment, 'fs' | 'logger'>, folders: readonly string[]) {
    this.#environment = environment;
    this.#folders = folders;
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
    for (const folder of this.#folders) {
      const names = await namesIn(fs, folder).catch((error) => this.#skip(folder, error));
      for (const name of names ?? []) {
        const [, number, kind] = FILE_NAME.exec(name) ?? [];
        const path = `${folder}/${name}`;
        if (kind === 'block') add(Number(number), [path, 0]);
        if (kind !== 'pack') continue;
        const pack = await readPack(fs, path, 0).catch((error) => this.#skip(path, error));
        const placeOf = ([, at]: PackPosition): Place => [path, at + RECORD_HEADER_BYTES];
        for (const { localId, position } of pack?.records ?? []) add(localId, placeOf(position));
        for (const position of pack?.broken ?? []) add(UNKNOWN_ID, placeOf(position));
      }
    }
    return places;
  }

  /**
   * What cannot be read must not stop a rebuild. It may be on another disk, so the error must not
   * count against the disk of the container that is rebuilt either.
   */
  #skip(path: string, error: unknown): undefined {
    this.isIncomplete = true;
    this.#environment.logger.log('warn', `a repair cannot read ${path}: ${messageOf(error)}`);
  }
}
