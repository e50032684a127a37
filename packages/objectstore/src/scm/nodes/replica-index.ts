/** The reported replicas, by container and by node. */
import type { ReplicaReport } from '../../rpc/api/heartbeat-api.js';
import { Names } from '../state/names.js';
import { hasExtras, ReplicaExtras, type ReportDraft } from './replica-extras.js';
import {
  BLOCK_COUNT,
  COMMIT_SEQUENCE_ID,
  CONTAINER_ID,
  DELETION_SEQUENCE,
  ID_SUM,
  ORIGIN,
  PAGE_RECORDS,
  ReplicaRecords,
  TAGS,
  USED_BYTES,
} from './replica-records.js';

/** The bits of `TAGS`. The number of the disk is above them. */
const IS_CONFIRMED = 1;
const HAS_ID_SUM = 2;
/** The report does not fit into a record, and is kept as an object. */
const IS_OBJECT = 4;
/** It has the fields of a shard, or a stamp. */
const HAS_EXTRAS = 8;
const IS_SHARD = 16;
const DISK_SHIFT = 5;

const MAX_WORD = 2 ** 32 - 1;

/** Nearly all replicas are closed and intact. */
export function isOrdinary(report: ReplicaReport): boolean {
  const { state, isCorrupt, logEnd, blockCount, deletionSequence, idSum = 0 } = report;
  const isPlain = state === 'closed' && isCorrupt !== true && logEnd === undefined;
  return isPlain && Math.max(blockCount, deletionSequence, idSum) <= MAX_WORD;
}

export class ReplicaIndex<Node> {
  readonly #records = new ReplicaRecords<NodeReplicas<Node>>();
  readonly #origins = new Names();

  /** `nodeOf` is first called when the node has a replica. */
  createList(nodeOf: () => Node): NodeReplicas<Node> {
    return new NodeReplicas(this.#records, this.#origins, nodeOf);
  }

  expect(containerCount: number): void {
    this.#records.expect(containerCount);
  }

  /** The one string that all users of this pipeline id share. */
  share(origin: string): string {
    return this.#origins.nameOf(this.#origins.numberOf(origin)) ?? origin;
  }

  of(containerId: number): { node: Node; report: ReplicaReport }[] {
    const records = this.#records;
    const replicas = [];
    for (let at = records.find(containerId); at !== 0; at = records.find(containerId, at)) {
      const list = records.ownerOf(at);
      replicas.push({ node: list.nodeOf(), report: list.reportAt(at) });
    }
    return replicas;
  }

  /**
   * The nodes that have a container, if all its replicas are closed, intact, equal and not empty,
   * and have applied exactly `deletionSequence`. It creates no reports, and so is cheap.
   */
  holdersIfEqual(containerId: number, deletionSequence: number): Node[] | undefined {
    const records = this.#records;
    const first = records.find(containerId);
    const blockCount = records.word(first, BLOCK_COUNT);
    if (first === 0 || blockCount === 0) return undefined;
    const nodes: Node[] = [];
    let idSum: number | undefined;
    for (let at = first; at !== 0; at = records.find(containerId, at)) {
      const tags = records.word(at, TAGS);
      if ((tags & HAS_ID_SUM) !== 0) idSum ??= records.word(at, ID_SUM);
      const isEqual =
        (tags & (IS_OBJECT | HAS_EXTRAS)) === 0 &&
        ((tags & HAS_ID_SUM) === 0 || records.word(at, ID_SUM) === idSum) &&
        records.word(at, DELETION_SEQUENCE) === deletionSequence &&
        records.word(at, BLOCK_COUNT) === blockCount &&
        records.float(at, USED_BYTES) === records.float(first, USED_BYTES) &&
        records.float(at, COMMIT_SEQUENCE_ID) === records.float(first, COMMIT_SEQUENCE_ID);
      if (!isEqual) return undefined;
      nodes.push(records.ownerOf(at).nodeOf());
    }
    return nodes;
  }
}

/** The replicas of one node, by container id. */
export class NodeReplicas<Node> {
  readonly nodeOf: () => Node;
  readonly #records: ReplicaRecords<NodeReplicas<Node>>;
  readonly #origins: Names;
  readonly #disks = new Names();
  /** The first record of each. */
  #pages: number[] = [];
  #free: number[] = [];
  /** The reports that are not ordinary, by record. */
  readonly #objects = new Map<number, ReplicaReport>();
  readonly #extras = new ReplicaExtras();
  #usedCount = 0;

  constructor(records: ReplicaRecords<NodeReplicas<Node>>, origins: Names, nodeOf: () => Node) {
    this.#records = records;
    this.#origins = origins;
    this.nodeOf = nodeOf;
  }

  get size(): number {
    return this.#pages.length * PAGE_RECORDS - this.#free.length;
  }

  /** The number of those that have blocks. */
  get usedCount(): number {
    return this.#usedCount;
  }

  has(containerId: number): boolean {
    return this.#find(containerId) !== 0;
  }

  get(containerId: number): ReplicaReport | undefined {
    const record = this.#find(containerId);
    return record === 0 ? undefined : this.reportAt(record);
  }

  /** Returns whether the report may differ from the previous one. */
  set(report: ReplicaReport): boolean {
    const records = this.#records;
    const known = this.#find(report.containerId);
    const at = known === 0 ? this.#add(report.containerId) : known;
    const wasUsed = known !== 0 && records.word(at, BLOCK_COUNT) > 0;
    this.#usedCount += Number(report.blockCount > 0) - Number(wasUsed);
    const isObject = !isOrdinary(report);
    const before = known === 0 ? 0 : records.word(at, TAGS);
    if (isObject) this.#objects.set(at, report);
    else if ((before & IS_OBJECT) !== 0) this.#objects.delete(at);
    const tags =
      (this.#disks.numberOf(report.diskId) << DISK_SHIFT) |
      (isObject ? IS_OBJECT : 0) |
      (hasExtras(report) ? HAS_EXTRAS : 0) |
      (report.shard === undefined ? 0 : IS_SHARD) |
      (report.idSum === undefined ? 0 : HAS_ID_SUM) |
      IS_CONFIRMED;
    records.setWord(at, TAGS, tags);
    const changes =
      Number(hasExtras(report) && this.#extras.set(at, report)) +
      Number(records.setFloat(at, USED_BYTES, report.usedBytes)) +
      Number(records.setFloat(at, COMMIT_SEQUENCE_ID, report.commitSequenceId)) +
      Number(records.setWord(at, BLOCK_COUNT, Math.min(MAX_WORD, report.blockCount))) +
      Number(records.setWord(at, DELETION_SEQUENCE, report.deletionSequence)) +
      Number(records.setWord(at, ID_SUM, report.idSum ?? 0)) +
      Number(records.setWord(at, ORIGIN, this.#origins.numberOf(report.origin)));
    return known === 0 || isObject || changes > 0 || tags !== (before | IS_CONFIRMED);
  }

  delete(containerId: number): void {
    const record = this.#find(containerId);
    if (record === 0) return;
    if (this.#records.word(record, BLOCK_COUNT) > 0) this.#usedCount--;
    this.#records.unlink(record);
    this.#objects.delete(record);
    this.#free.push(record);
  }

  clear(): void {
    this.#each((record) => this.#records.unlink(record));
    for (const page of this.#pages) this.#records.releasePage(page);
    this.#objects.clear();
    this.#extras.clear();
    this.#pages = [];
    this.#free = [];
    this.#usedCount = 0;
  }

  keys(): number[] {
    return this.#idsWhere(() => true);
  }

  *values(): Generator<ReplicaReport, void> {
    for (const id of this.keys()) {
      const report = this.get(id);
      if (report !== undefined) yield report;
    }
  }

  /** Those that are open or sealed. */
  unclosed(): ReplicaReport[] {
    return [...this.#objects.values()].filter(({ state }) => state !== 'closed');
  }

  /** Those that are no shards. */
  idsOfReplicas(): number[] {
    return this.#idsWhere((record) => (this.#records.word(record, TAGS) & IS_SHARD) === 0);
  }

  idsFrom(origin: string): number[] {
    const number = this.#origins.numberOf(origin);
    return this.#idsWhere((record) => this.#records.word(record, ORIGIN) === number);
  }

  idsOn(diskId: string): number[] {
    const number = this.#disks.numberOf(diskId);
    return this.#idsWhere((record) => this.#records.word(record, TAGS) >>> DISK_SHIFT === number);
  }

  /** Begins a full report: each replica is unconfirmed until it is set again. */
  doubtAll(): void {
    const records = this.#records;
    this.#each((at) => records.setWord(at, TAGS, records.word(at, TAGS) & ~IS_CONFIRMED));
  }

  unconfirmedIds(): number[] {
    return this.#idsWhere((record) => (this.#records.word(record, TAGS) & IS_CONFIRMED) === 0);
  }

  /** For the index. */
  reportAt(record: number): ReplicaReport {
    const records = this.#records;
    const tags = records.word(record, TAGS);
    if ((tags & IS_OBJECT) !== 0) return this.#objects.get(record) as ReplicaReport;
    const report: ReportDraft = {
      containerId: records.float(record, CONTAINER_ID),
      state: 'closed',
      usedBytes: records.float(record, USED_BYTES),
      blockCount: records.word(record, BLOCK_COUNT),
      commitSequenceId: records.float(record, COMMIT_SEQUENCE_ID),
      deletionSequence: records.word(record, DELETION_SEQUENCE),
    };
    const origin = this.#origins.nameOf(records.word(record, ORIGIN));
    const diskId = this.#disks.nameOf(tags >>> DISK_SHIFT);
    if (origin !== undefined) report.origin = origin;
    if ((tags & HAS_ID_SUM) !== 0) report.idSum = records.word(record, ID_SUM);
    if (diskId !== undefined) report.diskId = diskId;
    if ((tags & HAS_EXTRAS) !== 0) this.#extras.fill(record, report);
    return report;
  }

  #find(containerId: number): number {
    const records = this.#records;
    let record = records.find(containerId);
    while (record !== 0 && records.ownerOf(record) !== this) {
      record = records.find(containerId, record);
    }
    return record;
  }

  #add(containerId: number): number {
    if (this.#free.length === 0) {
      const page = this.#records.takePage(this);
      this.#pages.push(page);
      for (let offset = PAGE_RECORDS - 1; offset >= 0; offset--) this.#free.push(page + offset);
    }
    const record = this.#free.pop() as number;
    this.#records.link(record, containerId);
    return record;
  }

  #each(visit: (record: number) => void): void {
    for (const page of this.#pages) {
      for (let record = page; record < page + PAGE_RECORDS; record++) {
        if (this.#records.float(record, CONTAINER_ID) !== 0) visit(record);
      }
    }
  }

  #idsWhere(test: (record: number) => boolean): number[] {
    const ids: number[] = [];
    this.#each((record) => {
      if (test(record)) ids.push(this.#records.float(record, CONTAINER_ID));
    });
    return ids;
  }
}
