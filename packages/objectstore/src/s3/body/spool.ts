/**
 * A file in which slow uploads wait, so that they hold no memory. It is encrypted with a key that
 * only this process has, since its bytes may belong to encrypted objects. Nothing in it outlives a
 * request.
 */
import { type Cipheriv, createCipheriv } from 'node:crypto';
import type { VirtualFile, VirtualFileSystem } from 'kontiki';
import { crc32c } from '../../model/crc.js';
import { messageOf, StoreError } from '../../model/errors.js';
import { KEY_BYTES, type Random } from '../../model/sealing.js';
import { S3Error } from '../errors.js';
import { type SharedCount, Tally } from '../tally.js';

export const SLOT_BYTES = 16 * 1024;
/** Metadata and blocks share its file system. The larger it is, the more it leaves to them. */
const reserveBeside = (usedBytes: number): number =>
  Math.min(1024 ** 3, 96 * 1024 ** 2 + 4 * usedBytes);
const SLOTS_PER_CHECK = 1024;
const AES_BLOCK_BYTES = 16;

export interface SpoolOptions {
  readonly fileSystem: Pick<VirtualFileSystem, 'open' | 'freeBytes'>;
  readonly directory: string;
}

export interface Slot {
  readonly index: number;
  /** No two writes share one. */
  readonly serial: number;
  readonly crc: number;
}

export class Spool {
  readonly #options: SpoolOptions;
  readonly #maxSlots: number;
  /** The slots in use, here and in the spools of the node's other threads. */
  readonly #allSlots: SharedCount;
  readonly #key: Uint8Array;
  /** Its key stream goes on from slot to slot, in the order of their serial numbers. */
  readonly #cipher: Cipheriv;
  readonly #free: number[] = [];
  #file: Promise<VirtualFile> | undefined;
  #closing: Promise<unknown> = Promise.resolve();
  #slots = 0;
  #checkedSlots = 0;
  #serial = 0;

  constructor(options: SpoolOptions, maxBytes: number, random: Random, tally = new Tally()) {
    this.#allSlots = tally.count('spoolSlots');
    this.#options = options;
    this.#maxSlots = maxBytes / SLOT_BYTES;
    this.#key = random.bytes(KEY_BYTES);
    this.#cipher = this.#cipherAt(0);
  }

  /** With those of the node's other threads. */
  get usedBytes(): number {
    return this.#allSlots.used * SLOT_BYTES;
  }

  /** Stores slices of exactly `SLOT_BYTES` together. Fails with SlowDown if there is no space. */
  put(slices: readonly Uint8Array[]): Promise<Slot> {
    const masked = slices.map((slice) => this.#cipher.update(slice));
    const crc = slices.reduce((sum, slice) => crc32c(slice, sum), 0);
    const index = this.#free.pop() ?? this.#slots++;
    this.#allSlots.set(this.#slots - this.#free.length);
    return this.#write({ index, serial: this.#serial++, crc }, masked);
  }

  async #write(slot: Slot, masked: readonly Uint8Array[]): Promise<Slot> {
    const { fileSystem, directory } = this.#options;
    try {
      if (this.#allSlots.used > this.#maxSlots) throw new Error('s3.maxSpoolBytes is reached');
      if (slot.index >= this.#checkedSlots) {
        if ((await fileSystem.freeBytes(directory, true)) < reserveBeside(this.usedBytes))
          throw new Error('the disk is nearly full');
        this.#checkedSlots = slot.index + SLOTS_PER_CHECK;
      }
      this.#file ??= this.#closing.then(() => fileSystem.open(`${directory}/s3-spool`, 'w+'));
      await (await this.#file).writev(masked, slot.index * SLOT_BYTES);
      return slot;
    } catch (error) {
      this.release(slot);
      const cause = new Error(`a slow upload cannot wait in ${directory}: ${messageOf(error)}`);
      throw new S3Error('SlowDown', 'The gateway has too many slow uploads. Try again.', { cause });
    }
  }

  /** Reads a slot, and releases it. */
  async take(slot: Slot): Promise<Uint8Array> {
    try {
      const masked = Buffer.allocUnsafe(SLOT_BYTES);
      await (await this.#file)?.read(masked, slot.index * SLOT_BYTES);
      const bytes = this.#cipherAt(slot.serial).update(masked);
      if (crc32c(bytes) === slot.crc) return bytes;
      throw new StoreError(
        'Corrupt',
        `the spool in ${this.#options.directory} has changed: check the disk`,
      );
    } finally {
      this.release(slot);
    }
  }

  /** With its last slot, the file gives its space back. */
  release({ index }: Slot): void {
    this.#free.push(index);
    this.#allSlots.set(this.#slots - this.#free.length);
    if (this.#free.length < this.#slots) return;
    const file = this.#file;
    [this.#file, this.#slots, this.#checkedSlots, this.#free.length] = [undefined, 0, 0, 0];
    const empty = async (open: VirtualFile): Promise<void> => {
      try {
        await open.truncate(0);
      } finally {
        await open.close();
      }
    };
    // The next use opens and empties the file anew, and reports what is wrong with it.
    if (file !== undefined) this.#closing = Promise.allSettled([file.then(empty)]);
  }

  async close(): Promise<void> {
    await this.#closing;
  }

  #cipherAt(serial: number): Cipheriv {
    const counter = Buffer.alloc(AES_BLOCK_BYTES);
    counter.writeBigUInt64BE(BigInt(serial) * BigInt(SLOT_BYTES / AES_BLOCK_BYTES), 8);
    return createCipheriv('aes-256-ctr', this.#key, counter);
  }
}
