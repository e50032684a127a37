/**
 * The last source of a repair or a build: the files that this node has set aside for a container,
 * its folders on other disks, and the records in its own packs that no row refers to.
 */
import { type Chunk, matchesChunk } from '../../model/checksums.js';
import { messageOf } from '../../model/errors.js';
import { setAsideDirectoryOf } from '../disk/set-aside.js';
import type { Environment } from '../environment.js';
import { namesIn } from '../storage/disk-scan.js';
import { RECORD_HEADER_BYTES, recordsIn } from '../storage/pack-records.js';
import type { PackPosition } from '../storage/rows.js';
import type { Store } from '../storage/store.js';

/** A file gets a further number if its name was taken. */
const KEPT_FILE = /^(\d+)\.(block|pack)(?:\.\d+)?$/;

/** Stands for the local id of a record whose header is broken. */
const UNKNOWN_ID = -1;

type Place = readonly [path: string, offset: number];

export class SetAsideBlocks {
  readonly #fs: Environment['fs'];
  readonly #logger: Environment['logger'];
  readonly #folders: readonly string[];
  /** Where each block may begin, by its local id. */
  #places: Promise<Map<number, Place[]>> | undefined;

  constructor({ fs, logger }: Environment, { disks }: Store, containerId: number) {
    this.#fs = fs;
    this.#logger = logger;
    this.#folders = disks.working
      .flatMap((disk) => [setAsideDirectoryOf(disk), disk.containersDirectory])
      .map((root) => `${root}/${containerId}`);
  }

  /** The bytes of a piece of a block, if a file has them with the right checksums. */
  async read(localId: number, piece: Chunk): Promise<Uint8Array | undefined> {
    // The files may be of another history, and only a checksum tells.
    if (piece.checksums.length === 0) return undefined;
    for (const place of await this.placesOf(localId)) {
      const data = await this.readAt(place, piece.offset, piece.length);
      if (data !== undefined && matchesChunk(piece, data)) return data;
    }
    return undefined;
  }

  async placesOf(localId: number): Promise<readonly Place[]> {
    this.#places ??= findPlaces(this.#fs, this.#folders, (path, error) => this.#skip(path, error));
    const places = await this.#places;
    return [localId, UNKNOWN_ID].flatMap((id) => places.get(id) ?? []);
  }

  /** The bytes are not verified. Undefined if the file lacks some of them. */
  async readAt([path, start]: Place, offset: number, length: number): Promise<Buffer | undefined> {
    const data = Buffer.alloc(length);
    const count = await this.#fs
      .open(path, 'r')
      .then((file) => file.read(data, start + offset).finally(() => file.close()))
      .catch((error) => this.#skip(path, error));
    return count === length ? data : undefined;
  }

  /**
   * What cannot be read must not stop the repair. It may be on another disk, so the error must not
   * count against the disk of the container either.
   */
  #skip(path: string, error: unknown): undefined {
    this.#logger.log('warn', `a repair cannot read ${path}: ${messageOf(error)}`);
  }
}

/** Where each block may begin in the files of these folders, by its local id. */
export async function findPlaces(
  fs: Environment['fs'],
  folders: readonly string[],
  onError: (path: string, error: unknown) => undefined,
): Promise<Map<number, Place[]>> {
  const places = new Map<number, Place[]>();
  const add = (id: number, place: Place) => places.set(id, [...(places.get(id) ?? []), place]);
  for (const folder of folders) {
    const names = await namesIn(fs, folder).catch((error) => onError(folder, error));
    for (const name of names ?? []) {
      const [, number, kind] = KEPT_FILE.exec(name) ?? [];
      const path = `${folder}/${name}`;
      if (kind === 'block') add(Number(number), [path, 0]);
      if (kind !== 'pack') continue;
      const content = await fs.readFile(path).catch((error) => onError(path, error));
      if (content === undefined) continue;
      const bytes = Buffer.from(content.buffer, content.byteOffset, content.length);
      const addRecord = (id: number, [, at]: PackPosition) =>
        add(id, [path, at + RECORD_HEADER_BYTES]);
      const records = recordsIn(bytes, [0, 0], (position) => addRecord(UNKNOWN_ID, position));
      for (const { localId, position } of records) addRecord(localId, position);
    }
  }
  return places;
}
