/** The fields of shards, beside `replica-records.ts`. Pages of plain replicas do without them. */
import type { ReplicaReport } from '../../rpc/api/heartbeat-api.js';
import { PAGE_RECORDS } from './replica-records.js';

export type ReportDraft = { -readonly [Field in keyof ReplicaReport]: ReplicaReport[Field] };

const FIELDS = 6;

export const hasExtras = ({ shard, stamp, wholeBytes }: ReplicaReport): boolean =>
  (shard ?? stamp ?? wholeBytes) !== undefined;

export class ReplicaExtras {
  /** NaN stands for a field that is absent. */
  readonly #pages = new Map<number, Float64Array>();

  /** Returns whether a value is new. */
  set(record: number, { shard, stamp, wholeBytes }: ReplicaReport): boolean {
    const page = this.#pageOf(record);
    let at = (record % PAGE_RECORDS) * FIELDS;
    let isNew = false;
    for (const value of [stamp, wholeBytes, shard?.ownerId, shard?.firstId, shard?.k, shard?.m]) {
      isNew ||= !Object.is(page[at], value ?? Number.NaN);
      page[at++] = value ?? Number.NaN;
    }
    return isNew;
  }

  fill(record: number, report: ReportDraft): void {
    const page = this.#pageOf(record);
    const field = (n: number): number => page[(record % PAGE_RECORDS) * FIELDS + n] as number;
    if (!Number.isNaN(field(0))) report.stamp = field(0);
    if (!Number.isNaN(field(1))) report.wholeBytes = field(1);
    if (Number.isNaN(field(2))) return;
    report.shard = { ownerId: field(2), firstId: field(3), k: field(4), m: field(5) };
  }

  clear(): void {
    this.#pages.clear();
  }

  #pageOf(record: number): Float64Array {
    const number = Math.floor(record / PAGE_RECORDS);
    const known = this.#pages.get(number);
    if (known !== undefined) return known;
    const page = new Float64Array(PAGE_RECORDS * FIELDS);
    this.#pages.set(number, page);
    return page;
  }
}
