/**
 * Two databases that check each other. One has the rows. The other, its witness, has the same keys
 * in files of its own, each with the checksum of its record. Every read asks both. A corrupt byte
 * lies in one of them, so a row that it hides, revives or alters contradicts the other one. That
 * stays so after a compaction has rewritten the corrupt block with a valid checksum.
 */
import { crc32c } from '@node-rs/crc32';
import { corruption } from '../../records.js';
import type {
  Batch,
  StoredCursor,
  StoredRange,
  StoredRow,
  StoredRows,
  StoredSnapshot,
} from '../types.js';

function witnessOf(record: string | undefined): string | undefined {
  return record === undefined ? undefined : crc32c(record).toString(36);
}

export function witnessBatchOf(batch: Iterable<readonly [string, string | undefined]>): Batch {
  const witnesses = new Map<string, string | undefined>();
  for (const [key, record] of batch) witnesses.set(key, witnessOf(record));
  return witnesses;
}

const disagreement = (directory: string): Error =>
  corruption(directory, 'a row and its witness differ');

export class WitnessedRows implements StoredRows {
  readonly #directory: string;
  readonly #rows: StoredRows;
  readonly #witness: StoredRows;
  /** While a batch is in only one of the two databases, reads use the state before it. */
  #writing: { readonly batch: Batch; readonly before: SnapshotPair } | undefined;

  constructor(directory: string, rows: StoredRows, witness: StoredRows) {
    this.#directory = directory;
    this.#rows = rows;
    this.#witness = witness;
  }

  get(key: string): string | undefined {
    if (this.#writing?.batch.has(key)) return this.#writing.before.get(key);
    const record = this.#rows.get(key);
    if (this.#witness.get(key) !== witnessOf(record)) throw disagreement(this.#directory);
    return record;
  }

  snapshot(): StoredSnapshot {
    return this.#writing?.before.share() ?? this.#pair();
  }

  /** The rows are durable first, so the witness is never ahead unless they have lost a batch. */
  async write(batch: Batch): Promise<void> {
    const before = this.#pair();
    this.#writing = { batch, before };
    await this.#rows.write(batch);
    await this.#witness.write(witnessBatchOf(batch));
    this.#writing = undefined;
    await before.close();
  }

  async close(): Promise<void> {
    try {
      await this.#rows.close();
    } finally {
      await this.#witness.close();
    }
  }

  #pair(): SnapshotPair {
    return new SnapshotPair(this.#directory, this.#rows.snapshot(), this.#witness.snapshot());
  }
}

/** Snapshots of both databases after the same batch. It closes when its last user closes it. */
class SnapshotPair implements StoredSnapshot {
  readonly #directory: string;
  readonly #rows: StoredSnapshot;
  readonly #witness: StoredSnapshot;
  #users = 1;

  constructor(directory: string, rows: StoredSnapshot, witness: StoredSnapshot) {
    this.#directory = directory;
    this.#rows = rows;
    this.#witness = witness;
  }

  share(): this {
    this.#users++;
    return this;
  }

  get(key: string): string | undefined {
    const record = this.#rows.get(key);
    if (this.#witness.get(key) !== witnessOf(record)) throw disagreement(this.#directory);
    return record;
  }

  scan(range: StoredRange): StoredCursor {
    return new WitnessedCursor(this.#directory, this.#rows.scan(range), this.#witness.scan(range));
  }

  async close(): Promise<void> {
    if (--this.#users === 0) await Promise.all([this.#rows.close(), this.#witness.close()]);
  }
}

class WitnessedCursor implements StoredCursor {
  readonly #directory: string;
  readonly #rows: StoredCursor;
  readonly #witness: StoredCursor;
  /** Witnesses that were read ahead. Being smaller than rows, more of them fit into a page. */
  #ahead: StoredRow[] = [];

  constructor(directory: string, rows: StoredCursor, witness: StoredCursor) {
    this.#directory = directory;
    this.#rows = rows;
    this.#witness = witness;
  }

  async next(count: number): Promise<StoredRow[]> {
    let [rows, witnesses] = await Promise.all([
      this.#rows.next(count),
      this.#ahead.length > 0 ? this.#ahead : this.#witness.next(count),
    ]);
    if (rows.length === 0 && witnesses.length > 0) throw disagreement(this.#directory);
    let position = 0;
    for (const [key, record] of rows) {
      if (position === witnesses.length) {
        witnesses = await this.#witness.next(count);
        position = 0;
      }
      const witness = witnesses[position++];
      if (witness?.[0] !== key || witness[1] !== witnessOf(record)) {
        throw disagreement(this.#directory);
      }
    }
    this.#ahead = witnesses.slice(position);
    return rows;
  }

  seek(key: string): void {
    this.#ahead = [];
    this.#rows.seek(key);
    this.#witness.seek(key);
  }
}
