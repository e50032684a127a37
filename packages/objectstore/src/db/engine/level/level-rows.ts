/** An open database of the production engine: its rows, their witness, and the care of both. */

import { Semaphore } from 'kontiki/internal';
import { codeOf, writeFile } from '../../../common/files.js';
import type { StoreFileSystem } from '../../../rpc/file-system.js';
import { isCorrupt } from '../../records.js';
import { isUnreadable } from '../../salvage/damaged-files.js';
import type { Batch, InstanceRows, StoredSnapshot, StoredTable } from '../types.js';
import { CHECKPOINT_FOLDER, type CheckpointFile } from '../types.js';
import { CheckpointLinks } from './checkpoint-links.js';
import { checkTable } from './files.js';
import type { NativeRows } from './native-rows.js';
import { Tombstones } from './tombstones.js';
import { WitnessedRows } from './witnessed-rows.js';

/** An empty file that makes the next start verify all tables and rows. */
export const SUSPECT = 'SUSPECT';
/** The file of the witness that has the difference of the two sequence numbers. */
export const OFFSET = 'OFFSET';

export const inWitness = <File extends { readonly name: string }>(files: readonly File[]): File[] =>
  files.map((file) => ({ ...file, name: `witness/${file.name}` }));

export class LevelRows implements InstanceRows {
  readonly #rows: NativeRows;
  readonly #witness: NativeRows;
  readonly #pair: WitnessedRows;
  readonly #tombstones: Tombstones;
  readonly #links: readonly [rows: CheckpointLinks, witness: CheckpointLinks];
  /** Held while the witness lacks a batch. */
  readonly #order = new Semaphore(1);

  constructor(rows: NativeRows, witness: NativeRows) {
    this.#rows = rows;
    this.#witness = witness;
    this.#pair = new WitnessedRows(rows.directory, rows, witness);
    this.#tombstones = new Tombstones([rows, witness], this.#order);
    const [fs, folder] = [
      rows.fileSystem as StoreFileSystem,
      `${rows.directory}/${CHECKPOINT_FOLDER}`,
    ];
    this.#links = [
      new CheckpointLinks(fs, rows.directory, folder),
      new CheckpointLinks(fs, witness.directory, `${folder}/witness`),
    ];
  }

  snapshot(): StoredSnapshot {
    const { getMany, scan, close } = this.#pair.snapshot();
    return {
      getMany: (keys) => getMany(keys).catch(this.#fail),
      scan: (range, count) => this.#tombstones.watch(range, scan(range, count)).catch(this.#fail),
      close,
    };
  }

  write(batch: Batch): Promise<void> {
    const write = (): Promise<void> => {
      if (this.#tombstones.failure !== undefined) throw this.#tombstones.failure;
      return this.#pair.write(batch);
    };
    return this.#order.run(write).catch(this.#fail);
  }

  async tables(): Promise<StoredTable[]> {
    return [...(await this.#rows.tables()), ...inWitness(await this.#witness.tables())];
  }

  async verify(name: string): Promise<void> {
    const { fileSystem: fs, directory } = this.#rows;
    await checkTable(fs, directory, name).catch(async (error) => {
      const isMissing = isCorrupt(error) && codeOf(error.cause) === 'ENOENT';
      if (isMissing && (await this.tables()).every((table) => table.name !== name)) return;
      await this.#fail(error);
    });
  }

  checkpoint(): Promise<CheckpointFile[]> {
    const [rows, witness] = this.#links;
    const link = async (): Promise<CheckpointFile[]> => {
      // Windows may refuse to remove a link to a file that LevelDB has open.
      if (process.platform === 'win32') return [];
      const [own, seen] = [await rows.renew([]), await witness.renew([OFFSET])];
      return own.length > 0 && seen.length > 0 ? [...own, ...inWitness(seen)] : [];
    };
    return this.#order.run(link).catch(this.#fail);
  }

  async verifyCheckpoint(): Promise<boolean> {
    for (const links of this.#links) if (await links.verifyNext().catch(this.#fail)) return true;
    return false;
  }

  async close(): Promise<void> {
    await this.#tombstones.close();
    await this.#pair.close();
  }

  readonly #fail = async (error: unknown): Promise<never> => {
    const { fileSystem: fs, directory } = this.#rows;
    // Without that file, the next start finds the corruption a little later.
    if (isCorrupt(error) || isUnreadable(error))
      await Promise.allSettled([writeFile(fs, `${directory}/${SUSPECT}`, async () => {})]);
    throw error;
  };
}
