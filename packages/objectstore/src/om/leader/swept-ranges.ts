/** What a sweep knows of each large prefix. An outline of it outlasts the leadership. */
import { createHash } from 'node:crypto';
import { numberKey } from '../../db/keys.js';
import { levelOf } from '../../db/levels.js';
import { type Bucket, type KeyRange, SWEPT, SWEPT_LEVEL, type SweptRow } from '../state/tables.js';
import { outlineOf, prefixesOf } from './lifecycle-ranges.js';
import type { Maintenance } from './maintenance.js';

const rowKeyOf = ({ id }: Bucket, prefix: string): string => numberKey(id) + prefix;

const rulesOf = ({ lifecycle }: Bucket): string =>
  createHash('sha256').update(JSON.stringify(lifecycle)).digest('base64');

export class SweptRanges {
  readonly #work: Maintenance;
  #rows: Map<string, SweptRow> | undefined;

  constructor(work: Maintenance) {
    this.#work = work;
  }

  /** Comes first in each sweep. Forgets what belongs to none of the present rules of these. */
  async keepOnly(buckets: readonly Bucket[]): Promise<void> {
    this.#rows ??= await this.#work.read(async (reader) => {
      const rows = new Map<string, SweptRow>();
      const cursor = reader.scan(SWEPT, {});
      for (let entry = await cursor.next(); entry; entry = await cursor.next()) rows.set(...entry);
      return rows;
    });
    const outdated = new Map(this.#rows);
    for (const bucket of outdated.size > 0 ? buckets : []) {
      for (const prefix of prefixesOf(bucket.lifecycle ?? []).keys()) {
        const rowKey = rowKeyOf(bucket, prefix);
        const { rules } = outdated.get(rowKey) ?? {};
        if (rules !== undefined && rules === rulesOf(bucket)) outdated.delete(rowKey);
      }
    }
    for (const rowKey of outdated.keys()) await this.#store(rowKey, undefined);
  }

  get(bucket: Bucket, prefix: string): readonly KeyRange[] | undefined {
    return this.#rows?.get(rowKeyOf(bucket, prefix))?.ranges;
  }

  /** A prefix that has only one range is not kept, and so is read at each sweep. */
  async set(bucket: Bucket, prefix: string, ranges: readonly KeyRange[]): Promise<void> {
    const rowKey = rowKeyOf(bucket, prefix);
    if (ranges.length > 1) await this.#store(rowKey, { rules: rulesOf(bucket), ranges });
    else if (this.#rows?.has(rowKey)) await this.#store(rowKey, undefined);
  }

  async #store(rowKey: string, row: SweptRow | undefined): Promise<void> {
    if (this.#work.read(levelOf) >= SWEPT_LEVEL) {
      const outline = row && { ...row, ranges: outlineOf(row.ranges) };
      await this.#work.om.call('noteSweep', { rowKey, row: outline });
    }
    if (row === undefined) this.#rows?.delete(rowKey);
    else this.#rows?.set(rowKey, row);
  }
}
