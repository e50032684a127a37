import type { FileLock } from 'kontiki';
import { isStoreError, problemOf, StoreError, textDetailOf } from '../../model/errors.js';
import type { DiskReport } from '../../rpc/api/scm-api.js';
import type { Environment } from '../environment.js';

/** Why a disk is not in use. */
export type DiskFailure = NonNullable<DiskReport['failureParts']> & {
  readonly state: 'failed' | 'missing' | 'replaced';
};

export function diskFailureOf(error: unknown): DiskFailure {
  const next = textDetailOf(error, 'next');
  const ownerId = textDetailOf(error, 'ownerId');
  return {
    state: isStoreError(error) && error.details['isMissing'] === true ? 'missing' : 'failed',
    problem: problemOf(error),
    ...(next && { next }),
    ...(ownerId && { ownerId }),
  };
}

/** A data directory. Once it has failed it stays so; a repaired one is a new object. */
export class Disk {
  readonly id: string;
  readonly path: string;
  /** The size of its blocks. */
  usedBytes = 0;
  failure: DiskFailure | undefined;
  /** False for one that holds containers and that the node's options leave out. */
  isNamed = true;
  /** An operator wants its containers moved to other disks. */
  isEmptying = false;
  /** It may have orphans. `Orphans.list` finds out. */
  keepsData = true;
  /** Keeps another process from using it. */
  lock: FileLock | undefined;
  readonly #settings: Environment['settings'];
  #totalBytes = 0;
  #availableBytes = 0;

  constructor(id: string, path: string, settings: Environment['settings']) {
    this.id = id;
    this.path = path;
    this.#settings = settings;
  }

  get containersDirectory(): string {
    return `${this.path}/containers`;
  }

  /** What new blocks may use. */
  get freeBytes(): number {
    if (this.failure !== undefined) return 0;
    const belowCapacity = this.#settings.diskCapacityBytes - this.usedBytes;
    return Math.max(0, Math.min(belowCapacity, this.#availableBytes - this.#reserveBytes));
  }

  /** Until its containers are closed, a follower may use half of the reserve. */
  get isExhausted(): boolean {
    return this.#availableBytes < this.#reserveBytes / 2;
  }

  get report(): DiskReport {
    const { id, path, freeBytes, usedBytes, failure } = this;
    const capacityBytes = Math.min(this.#totalBytes, this.#settings.diskCapacityBytes);
    const report = { id, path, capacityBytes, freeBytes, usedBytes };
    if (failure === undefined) return report;
    const { state: _state, ...failureParts } = failure;
    const { problem, next } = failure;
    return { ...report, failure: next ? `${problem}. ${next}` : problem, failureParts };
  }

  get #reserveBytes(): number {
    return Math.min(this.#settings.diskReserveBytes, Math.floor(this.#totalBytes / 4));
  }

  /** Accounts for a write until the next `measure`. */
  consume(bytes: number): void {
    this.#availableBytes -= bytes;
  }

  /** Like `consume`, for a copy, which must leave the reserve to the writes that are logged. */
  take(bytes: number): void {
    this.consume(bytes);
    if (this.isExhausted) throw new StoreError('ClusterFull', `${this.path} is full`);
  }

  async measure(fs: Pick<Environment['fs'], 'space'>): Promise<void> {
    const { totalBytes, availableBytes } = await fs.space(this.path);
    this.#totalBytes = totalBytes;
    this.#availableBytes = availableBytes;
  }
}
