/**
 * Two databases that check each other. One has the rows. The other, its witness, has the same keys
 * in files of its own, each with the checksum of its record. Every read asks both. A corrupt byte
 * lies in one of them, so a row that it hides, revives or alters contradicts the other one. That
 * stays so after a compaction has rewritten the corrupt block with a valid checksum.
 */
import { crc32c } from '../../../model/crc.js';
import { corruption } from '../../records.js';
import type { Batch, StoredPage, StoredRows, StoredSnapshot } from '../types.js';

type Rows = Pick<StoredRows, 'snapshot' | 'write' | 'close'>;

export function witnessOf(record: string | undefined): string | undefined {
  return record === undefined ? undefined : crc32c(record).toString(36);
}

export function witnessBatchOf(batch: Iterable<readonly [string, string | undefined]>): Batch {
  const witnesses = new Map<string, string | undefined>();
  for (const [key, record] of batch) witnesses.set(key, witnessOf(record));
  return witnesses;
}

const disagreement = (directory: string): Error =>
  corruption(directory, 'a row and its witness differ');

export class WitnessedRows implements Rows {
  readonly #directory: string;
  readonly #rows: Rows;
  readonly #witness: Rows;

  constructor(directory: string, rows: Rows, witness: Rows) {
    this.#directory = directory;
    this.#rows = rows;
    this.#witness = witness;
  }

  snapshot(): StoredSnapshot {
    const [rows, witness] = [this.#rows.snapshot(), this.#witness.snapshot()];
    return {
      getMany: async (keys) => {
        const [records, seen] = await Promise.all([rows.getMany(keys), witness.getMany(keys)]);
        if (records.every((record, n) => seen[n] === witnessOf(record))) return records;
        throw disagreement(this.#directory);
      },
      scan: async (...page) =>
        this.#agreed(...(await Promise.all([rows.scan(...page), witness.scan(...page)]))),
      close: async () => void (await Promise.all([rows.close(), witness.close()])),
    };
  }

  /** The rows are durable first, so the witness is never ahead unless they have lost a batch. */
  async write(batch: Batch): Promise<void> {
    await this.#rows.write(batch);
    await this.#witness.write(witnessBatchOf(batch));
  }

  async close(): Promise<void> {
    try {
      await this.#rows.close();
    } finally {
      await this.#witness.close();
    }
  }

  /** The limit in bytes may end one page before the other. */
  #agreed(page: StoredPage, seen: StoredPage): StoredPage {
    const endsEarly = (a: StoredPage, b: StoredPage): boolean =>
      a.isLast && a.rows.length < b.rows.length;
    const rows = page.rows.slice(0, seen.rows.length);
    const isSame = rows.every(
      ([key, record], n) => seen.rows[n]?.[0] === key && seen.rows[n][1] === witnessOf(record),
    );
    if (!isSame || endsEarly(page, seen) || endsEarly(seen, page))
      throw disagreement(this.#directory);
    return { rows, isLast: page.isLast && seen.isLast };
  }
}
