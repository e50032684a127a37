import {
  close,
  closeSync,
  fdatasync,
  fstat,
  fstatSync,
  fsync,
  ftruncate,
  open,
  read,
  type Stats,
  write,
  writev,
} from 'node:fs';
import { toError } from '../../common/errors.js';
import { BULK_BYTES, bulkLane, JOINED_BYTES_MAX } from './bulk-lane.js';
import { called, type Done } from './called.js';
import { systemCodeOf } from './errors.js';
import { retryOnExhaustion } from './retries.js';

/** Node rejects larger reads. */
const READ_MAX_BYTES = 1 << 30;

/** Adjacent writes that wait in the bulk lane as one task. */
interface JoinedWrite {
  readonly position: number;
  readonly buffers: Uint8Array[];
  byteCount: number;
  readonly outcome: PromiseWithResolvers<void>;
}

/** The buffers without their first `count` bytes. */
function withoutPrefix(buffers: readonly Uint8Array[], count: number): Uint8Array[] {
  const rest: Uint8Array[] = [];
  let skip = count;
  for (const buffer of buffers) {
    if (skip >= buffer.length) skip -= buffer.length;
    else {
      rest.push(skip === 0 ? buffer : buffer.subarray(skip));
      skip = 0;
    }
  }
  return rest;
}

/**
 * An open file. Uses callbacks, because a `FileHandle` costs twice as much and logs write
 * constantly. Operations that need not wait for the disk run synchronously, since a thread pool
 * task would cost more than the operation, unless the caller says that the disk may hang.
 */
export class Descriptor {
  /**
   * A file whose disk may hang stays out of the bulk lane, where it would wait behind another
   * hung disk while its own deadline runs. Its caller limits the operations of each disk.
   */
  readonly mayHang: boolean;
  /**
   * The number of pending operations. Until they finish, the descriptor must not be closed and
   * reused for another file.
   */
  #running = 0;
  #onIdle: (() => void)[] = [];
  /** True if something was written since the last fsync, so that closing may block. */
  #isWritten = false;
  #unsyncedBytes = 0;
  /** The latest bulk write, until it starts. */
  #waitingWrite: JoinedWrite | undefined;
  #fd: number;

  private constructor(fd: number, mayHang: boolean) {
    this.mayHang = mayHang;
    this.#fd = fd;
  }

  /** Opens a file, retrying while descriptors are exhausted (`retryOnExhaustion`). */
  static open(path: string, flags: string | number, mayHang = false): Promise<Descriptor> {
    return retryOnExhaustion(() => Descriptor.openNow(path, flags, mayHang));
  }

  static async openNow(
    path: string,
    flags: string | number,
    mayHang: boolean,
  ): Promise<Descriptor> {
    return new Descriptor(await called<number>((done) => open(path, flags, done)), mayHang);
  }

  /** The descriptor number; -1 once closed. */
  get fd(): number {
    return this.#fd;
  }

  /** Rejects when the file is closed. */
  async size(): Promise<number> {
    if (!this.mayHang) return fstatSync(this.#fd).size;
    return (await this.#run<Stats>(0, (done) => fstat(this.#fd, done))).size;
  }

  /** Writes all buffers, continuing after short writes. */
  write(buffers: readonly Uint8Array[], position: number): Promise<void> {
    let left = 0;
    for (const buffer of buffers) left += buffer.length;
    if (left === 0) return Promise.resolve();
    this.#isWritten = true;
    this.#unsyncedBytes += left;
    if (this.#isBulk(left)) return this.#writeBulk(buffers, position, left);
    return this.#run(left, (done) => this.#write(buffers, position, left, done));
  }

  /**
   * Fills the buffer and returns the number of bytes read, which is smaller at the end of the file.
   */
  async read(buffer: Uint8Array, position: number): Promise<number> {
    let count = 0;
    while (count < buffer.length) {
      const length = Math.min(buffer.length - count, READ_MAX_BYTES);
      try {
        const got = await this.#run<number>(length, (done) =>
          read(this.#fd, buffer, count, length, position + count, done),
        );
        if (got === 0) break;
        count += got;
      } catch (error) {
        // Calls to network file systems may be interrupted; Node retries all of them except this
        // one.
        if (systemCodeOf(error) !== 'EINTR') throw error;
      }
    }
    return count;
  }

  datasync(): Promise<void> {
    return this.#sync(fdatasync);
  }

  sync(): Promise<void> {
    return this.#sync(fsync);
  }

  truncate(sizeBytes: number): Promise<void> {
    this.#isWritten = true;
    return this.#run(0, (done) => ftruncate(this.#fd, sizeBytes, done));
  }

  /** Closes the file once no operation is pending. Idempotent. */
  async close(): Promise<void> {
    if (this.#running > 0) await new Promise<void>((resolve) => this.#onIdle.push(resolve));
    const fd = this.#fd;
    this.#fd = -1;
    if (fd < 0) return;
    if (this.#isWritten || this.mayHang) await called<void>((done) => close(fd, done));
    else closeSync(fd);
  }

  /**
   * A write that continues a waiting one joins it, and both succeed or fail together. The lane
   * starts a task only when this thread has seen another one end. Without joins, a busy thread
   * would therefore finish only one write per slot in each tick, which is three in Node's default
   * pool, and could batch little of the work that follows the writes.
   */
  #writeBulk(buffers: readonly Uint8Array[], position: number, byteCount: number): Promise<void> {
    const waiting = this.#waitingWrite;
    if (
      waiting !== undefined &&
      waiting.position + waiting.byteCount === position &&
      waiting.byteCount + byteCount <= JOINED_BYTES_MAX
    ) {
      for (const buffer of buffers) waiting.buffers.push(buffer);
      waiting.byteCount += byteCount;
      return waiting.outcome.promise;
    }
    const outcome = Promise.withResolvers<void>();
    const joined = { position, buffers: [...buffers], byteCount, outcome };
    this.#waitingWrite = joined;
    this.#run(byteCount, (done) => {
      if (this.#waitingWrite === joined) this.#waitingWrite = undefined;
      this.#write(joined.buffers, position, joined.byteCount, done);
    }).then(outcome.resolve, outcome.reject);
    return outcome.promise;
  }

  #write(buffers: readonly Uint8Array[], at: number, left: number, done: Done<void>): void {
    const written = (error: NodeJS.ErrnoException | null, count: number): void => {
      if (error !== null || count === left) done(error);
      else this.#write(withoutPrefix(buffers, count), at + count, left - count, done);
    };
    const only = buffers.length === 1 ? buffers[0] : undefined;
    if (only === undefined) writev(this.#fd, buffers as Uint8Array[], at, written);
    else write(this.#fd, only, 0, only.length, at, written);
  }

  #sync(call: (fd: number, done: Done<void>) => void): Promise<void> {
    const byteCount = this.#unsyncedBytes;
    this.#unsyncedBytes = 0;
    this.#isWritten = false;
    return this.#run(byteCount, (done) => call(this.#fd, done));
  }

  #isBulk(byteCount: number): boolean {
    return !this.mayHang && byteCount >= BULK_BYTES && this.#fd >= 0;
  }

  /** Runs an operation that moves `byteCount` bytes. */
  #run<T = void>(byteCount: number, start: (done: Done<T>) => void): Promise<T> {
    this.#running++;
    const lane = this.#isBulk(byteCount) ? bulkLane() : undefined;
    return new Promise<T>((resolve, reject) => {
      const done = (error: NodeJS.ErrnoException | null, value?: T): void => {
        lane?.leave();
        this.#running--;
        if (this.#running === 0 && this.#onIdle.length > 0) {
          for (const callback of this.#onIdle.splice(0)) callback();
        }
        if (error === null) resolve(value as T);
        else reject(error);
      };
      const begin = (): void => {
        try {
          start(done);
        } catch (error) {
          // An already closed descriptor is rejected synchronously.
          done(toError(error));
        }
      };
      if (lane === undefined) begin();
      else lane.enter(begin);
    });
  }
}
