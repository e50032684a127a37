/**
 * A disk, and its state (spec: O-88). `Disks` makes the transitions.
 *
 * - `healthy` and `slow` follow from how long its operations take. A slow disk is used last.
 * - `read-only`: it has refused a write. It serves reads, and can be emptied.
 * - `hung`, `failing` and `absent`: it is not used, and its containers are absent. Such an object
 *   stays failed, so that whatever still refers to it stops. A disk that returns is a new object.
 */
import type { FileLock } from 'kontiki';
import { Semaphore } from 'kontiki/internal';
import { isOutOfSpace, isTimeout, permissionAdviceFor } from '../../drive/errors.js';
import type { HeldFolder } from '../../drive/held-folder.js';
import { isStoreError, problemOf, StoreError, textDetailOf } from '../../model/errors.js';
import type { DiskReport, DiskState } from '../../rpc/api/heartbeat-api.js';
import type { Device } from '../../rpc/devices.js';
import type { StoreFileSystem } from '../../rpc/file-system.js';
import type { Environment } from '../environment.js';
import type { DiskQueue } from './disk-queues.js';

/** For the files of the metadata. */
const RESERVED_INODES = 20_000;

/** Why a disk is not in use. */
export type DiskFailure = NonNullable<DiskReport['failureParts']> & {
  readonly state: 'failed' | 'missing' | 'replaced';
  readonly isHung?: true;
  /** The disk failed for lack of space, for example when its lock file was created. */
  readonly isFull?: true;
};

export function diskFailureOf(error: unknown): DiskFailure {
  const next = textDetailOf(error, 'next') ?? permissionAdviceFor(error);
  const ownerId = textDetailOf(error, 'ownerId');
  return {
    state: isStoreError(error) && error.details['isMissing'] === true ? 'missing' : 'failed',
    problem: problemOf(error),
    ...(next && { next }),
    ...(ownerId && { ownerId }),
    ...(isTimeout(error) && { isHung: true }),
    ...(isOutOfSpace(error) && { isFull: true }),
  };
}

const partsOf = ({ state: _state, isHung: _isHung, isFull: _isFull, ...parts }: DiskFailure) =>
  parts;

export class Disk {
  readonly id: string;
  readonly path: string;
  readonly queue: DiskQueue;
  /** Undefined for a disk that could not be opened. */
  readonly folder: HeldFolder | undefined;
  readonly fs: StoreFileSystem;
  /** The size of its blocks. */
  usedBytes = 0;
  /** What deleted blocks still take in its packs. */
  deadBytes = 0;
  /** The bytes that rebuilds have read from it, with each seek counted as some more. */
  rebuildWork = 0;
  /** Rebuilds take turns to read a batch, because reads that alternate cost a seek each. */
  readonly rebuildTurns = new Semaphore(1);
  isReadOnly = false;
  /** The error that has made the disk read-only, if permissions have caused that error. */
  denial: unknown;
  /** False for one that holds containers and that the node's options leave out. */
  isNamed = true;
  /** An operator wants its containers moved to other disks. */
  isEmptying = false;
  /** It may have orphans. `Orphans.list` finds out. */
  keepsData = true;
  /** Keeps another process from using it. */
  lock: FileLock | undefined;
  /** Unknown for a disk that could not be opened. */
  device: Device | undefined;
  /** How many disks of the node divide the space of its file system. */
  shares = 1;
  readonly #settings: Environment['settings'];
  #failure: DiskFailure | undefined;
  #totalBytes = 0;
  #availableBytes = 0;
  #freeInodes = Number.POSITIVE_INFINITY;
  #reserveInodes = RESERVED_INODES;

  constructor(
    id: string,
    path: string,
    { settings, queues }: Pick<Environment, 'settings' | 'queues'>,
    folder?: HeldFolder,
  ) {
    this.id = id;
    this.path = path;
    this.queue = queues.at(path);
    this.folder = folder;
    this.fs = folder?.fs ?? this.queue.location.reader;
    this.#settings = settings;
  }

  get failure(): DiskFailure | undefined {
    return this.#failure;
  }

  get state(): DiskState {
    const { failure } = this;
    if (failure === undefined) {
      return this.isReadOnly ? 'read-only' : this.isPrompt ? 'healthy' : 'slow';
    }
    return failure.isHung ? 'hung' : failure.state === 'failed' ? 'failing' : 'absent';
  }

  get isPrompt(): boolean {
    return this.queue.drive.pace === 'prompt';
  }

  get isWritable(): boolean {
    return this.failure === undefined && !this.isReadOnly;
  }

  /** A disk that is too full to be opened has not failed, and excuses no copy (spec: O-87e). */
  get mayHoldMetadata(): boolean {
    return !this.isEmptying && (this.isWritable || this.failure?.isFull === true);
  }

  get containersDirectory(): string {
    return `${this.path}/containers`;
  }

  /** What new blocks may use. */
  get freeBytes(): number {
    if (!this.isWritable || this.#freeInodes < this.#reserveInodes) return 0;
    const belowCapacity = this.#settings.diskCapacityBytes - this.usedBytes;
    const share = Math.floor((this.#availableBytes - this.#reserveBytes) / this.shares);
    return Math.max(0, Math.min(belowCapacity, share));
  }

  /** Less than a tenth of the space that blocks may use is free. */
  get isShortOfSpace(): boolean {
    return this.isWritable && 9 * this.freeBytes < this.usedBytes + this.deadBytes;
  }

  /** Until its containers are closed, a follower may use a part of each reserve. */
  get isExhausted(): boolean {
    return (
      this.#availableBytes < this.#reserveBytes / 2 || this.#freeInodes < 0.9 * this.#reserveInodes
    );
  }

  get report(): DiskReport {
    const { id, path, state, freeBytes, usedBytes, failure, device } = this;
    const share = Math.floor(this.#totalBytes / this.shares);
    const capacityBytes = Math.min(share, this.#settings.diskCapacityBytes);
    const report = { id, path, state, capacityBytes, freeBytes, usedBytes };
    if (failure === undefined)
      return {
        ...report,
        ...(device && { device: device.drive }),
        ...(device?.isUnknown && { isDeviceUnknown: true }),
        ...(this.denial !== undefined && { failureParts: partsOf(diskFailureOf(this.denial)) }),
      };
    const failureParts = partsOf(failure);
    const { problem, next } = failure;
    return { ...report, failure: next ? `${problem}. ${next}` : problem, failureParts };
  }

  get #reserveBytes(): number {
    return Math.min(this.#settings.diskReserveBytes, Math.floor(this.#totalBytes / 4));
  }

  markReadOnly(cause: unknown): void {
    this.isReadOnly = true;
    this.denial = permissionAdviceFor(cause) === undefined ? undefined : cause;
  }

  markWritable(): void {
    this.isReadOnly = false;
    this.denial = undefined;
  }

  /** From now on no write and no removal begins on it (spec: O-80e). */
  giveUp(cause: unknown): void {
    this.#failure = diskFailureOf(cause);
    this.folder?.giveUp();
  }

  /** Accounts for a write, which may begin a file, until the next `measure`. */
  consume(bytes: number): void {
    this.#availableBytes -= bytes;
    this.#freeInodes--;
  }

  /** Like `consume`, for a copy, which must leave the reserve to the writes that are logged. */
  take(bytes: number): void {
    this.consume(bytes);
    if (this.isExhausted) throw new StoreError('ClusterFull', `${this.path} is full`);
  }

  async measure(): Promise<void> {
    const { totalBytes, availableBytes, inodes } = await this.fs.space(this.path);
    this.#totalBytes = totalBytes;
    this.#availableBytes = availableBytes;
    this.#freeInodes = inodes?.free ?? Number.POSITIVE_INFINITY;
    if (inodes !== undefined) this.#reserveInodes = Math.min(RESERVED_INODES, inodes.total / 6);
  }
}
