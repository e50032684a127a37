import { addAbortListener, removeAbortListener } from '../../common/signals.js';
import { type BlockRef, MAX_BLOCK_BYTES, SMALL_BLOCK_BYTES } from '../../model/blocks.js';
import { isStoreError, messageOf, StoreError } from '../../model/errors.js';
import { storedSizeOf } from '../../model/segments.js';
import type { OmClient, WrittenData } from '../../rpc/api/om-api.js';
import { BlockBuffer } from './block-buffer.js';
import { BlockWriter, type BlockWriterDependencies } from './block-writer.js';
import type { ByteSource, WriteDataOptions } from './data-access.js';
import { GrowingBlock } from './growing-block.js';
import { type LeasedBlock, Leases, SMALL_LEASES } from './leases.js';
import { Upload, type UploadDependencies } from './upload.js';

export interface DataWriterDependencies extends BlockWriterDependencies {
  readonly om: OmClient;
}

/** The size of blocks while memory is short. No upload ever waits for another's memory. */
const SHORT_BLOCK_BYTES = 2 * 1024 * 1024;
/** With more uploads than this, short blocks have half that size. */
const MANY_UPLOADS = 32;
/** A key of one block up to this size needs no open key. */
const LEASED_BYTES = 8 * 1024 * 1024;
/**
 * All ids of a lease are in one container. Leases for large blocks are short, so that those blocks
 * spread over the pipelines.
 */
const LARGE_LEASES = { first: 2, most: 32 };
/** A block is written while it arrives if its first bytes promise the rest within this time. */
const SOON_MS = 1000;
const SAMPLE_BYTES = 1024 * 1024;
/** `close` waits for the aborts of failed uploads, and so at most this long. */
export const ABORT_TIMEOUT_MS = 5000;

/** Splits a stream of bytes into blocks, and writes them. */
export class DataWriter {
  readonly #deps: DataWriterDependencies;
  readonly #writer: BlockWriter;
  /**
   * One source of leases for each size class and redundancy policy, as those need different
   * containers.
   */
  readonly #leases = new Map<string, Leases>();
  readonly #uploadDeps: UploadDependencies;
  readonly #aborts = new Set<Promise<unknown>>();
  #heldBytes = 0;
  /** The uploads that have sent a block and are not finished. */
  #uploads = 0;

  constructor(deps: DataWriterDependencies) {
    this.#deps = deps;
    this.#writer = new BlockWriter(deps);
    this.#uploadDeps = {
      ...deps,
      writer: this.#writer,
      release: (bytes) => {
        this.#heldBytes -= bytes;
      },
      abort: (openId) => this.#abort(openId),
    };
  }

  write(source: ByteSource, options: WriteDataOptions = {}): Promise<WrittenData> {
    const {
      blockBytes,
      packedBytes = SMALL_BLOCK_BYTES,
      uploadMemoryBytes,
      writePath,
    } = this.#deps.settings;
    const { expectedBytes = 0 } = options;
    // A part of one block stays one block when it is encrypted.
    const mostBytes = Math.min(storedSizeOf(blockBytes), MAX_BLOCK_BYTES);
    const isOneStream =
      expectedBytes > packedBytes && expectedBytes <= mostBytes && writePath !== 'raft';
    return isOneStream && this.#heldBytes + expectedBytes <= uploadMemoryBytes
      ? this.#writeGrowing(source, expectedBytes, options)
      : this.#writeBlocks(source, options);
  }

  async #writeBlocks(source: ByteSource, options: WriteDataOptions): Promise<WrittenData> {
    const { settings } = this.#deps;
    const { parallelBlocks, uploadMemoryBytes } = settings;
    const { blockBytes = settings.blockBytes } = options;
    const isPaced = options.blockBytes !== undefined;
    let buffer = new BlockBuffer();
    let upload: Upload | undefined;
    const send = (): Upload => {
      if (upload === undefined) {
        upload = new Upload(this.#uploadDeps, options);
        this.#uploads++;
      }
      upload.add(buffer);
      buffer = new BlockBuffer();
      return upload;
    };
    try {
      options.signal?.throwIfAborted();
      for await (const chunk of source instanceof Uint8Array ? [source] : source) {
        options.signal?.throwIfAborted();
        if (!(chunk instanceof Uint8Array)) throw notBytes(chunk);
        for (let offset = 0; offset < chunk.length; ) {
          const end = Math.min(chunk.length, offset + blockBytes - buffer.length);
          buffer.add(end - offset === chunk.length ? chunk : chunk.subarray(offset, end));
          this.#heldBytes += end - offset;
          offset = end;
          const shortBytes = SHORT_BLOCK_BYTES / (this.#uploads > MANY_UPLOADS ? 2 : 1);
          const isShort =
            !isPaced && this.#heldBytes > uploadMemoryBytes && buffer.length >= shortBytes;
          if (isShort || buffer.length === blockBytes) {
            await send().drain(isShort || isPaced ? 0 : parallelBlocks - 1);
          }
        }
      }
      if (upload === undefined && buffer.length <= LEASED_BYTES) {
        return await this.#writeLeased(buffer, options);
      }
      return await (upload === undefined || buffer.length > 0 ? send() : upload).finish();
    } catch (error) {
      await upload?.fail(error);
      throw error;
    } finally {
      buffer.release();
      this.#heldBytes -= buffer.length;
      if (upload !== undefined) this.#uploads--;
    }
  }

  /**
   * Gives up written data that no key will name. A leased block needs no call: it is freed when its
   * lease expires.
   */
  discard({ openId }: WrittenData): void {
    if (openId !== undefined) this.#abort(openId);
  }

  /** Waits for the aborts that are running. */
  async close(): Promise<void> {
    await Promise.all(this.#aborts);
  }

  /**
   * Streams one block to the datanodes while its bytes arrive. They also stay in memory, so that
   * they can go into another block if the stream fails or the source pauses.
   */
  async #writeGrowing(
    source: ByteSource,
    expectedBytes: number,
    options: WriteDataOptions,
  ): Promise<WrittenData> {
    const { clock, timers } = this.#deps.runtime;
    const buffer = new BlockBuffer();
    const growing = new GrowingBlock();
    const startMs = clock.nowMs();
    const abandon = (): void => growing.abandon();
    const leases = this.#leasesFor(expectedBytes, options);
    const allocate = () => leases.take(() => this.#writer.exclusions, undefined);
    let early: Promise<{ block?: LeasedBlock; ref?: BlockRef | undefined }> | undefined;
    this.#heldBytes += expectedBytes;
    addAbortListener(options.signal, abandon);
    try {
      for await (const chunk of source instanceof Uint8Array ? [source] : source) {
        options.signal?.throwIfAborted();
        if (buffer.length + chunk.length > expectedBytes) throw tooLong(expectedBytes);
        buffer.add(chunk);
        growing.add(chunk);
        if (early !== undefined || buffer.length < Math.min(SAMPLE_BYTES, expectedBytes)) continue;
        const leftMs = (clock.nowMs() - startMs) * (expectedBytes / buffer.length - 1);
        if (leftMs > SOON_MS) continue;
        growing.abandonAfter(3 * SOON_MS, timers);
        early = this.#writer.tryEarly(growing, expectedBytes, allocate);
      }
      growing.end();
      const { block, ref } = (await early) ?? {};
      if (block === undefined || ref === undefined) {
        return await this.#writeLeased(buffer, options, block);
      }
      options.onProgress?.(ref.length);
      return { size: ref.length, blocks: [ref], leaseId: block.leaseId };
    } finally {
      removeAbortListener(options.signal, abandon);
      abandon();
      await early;
      buffer.release();
      this.#heldBytes -= expectedBytes;
    }
  }

  /**
   * Writes one whole block under a leased id. `failedBefore` is the block of an earlier attempt,
   * whose lease is then dropped.
   */
  async #writeLeased(
    buffer: BlockBuffer,
    options: WriteDataOptions,
    failedBefore?: LeasedBlock,
  ): Promise<WrittenData> {
    if (buffer.length === 0) return { size: 0, blocks: [] };
    const leases = this.#leasesFor(buffer.length, options);
    const { block, ref } = await this.#writer.write<LeasedBlock>(
      buffer.chunks,
      (failed) => leases.take(() => this.#writer.exclusions, failed ?? failedBefore),
      options.signal,
    );
    options.onProgress?.(ref.length);
    return { size: ref.length, blocks: [ref], leaseId: block.leaseId };
  }

  #leasesFor(blockBytes: number, options: WriteDataOptions): Leases {
    const { om, runtime } = this.#deps;
    const wish = this.#writer.wishFor(blockBytes, options);
    const sizes = blockBytes <= SMALL_BLOCK_BYTES ? SMALL_LEASES : LARGE_LEASES;
    const name = `${sizes.most} ${wish.size} ${wish.redundancy}`;
    const leases = this.#leases.get(name) ?? new Leases(om, runtime.clock, sizes, wish);
    this.#leases.set(name, leases);
    return leases;
  }

  #abort(openId: number): void {
    const { om, logger } = this.#deps;
    const aborted = om
      .call('abortKey', { openId }, { timeoutMs: ABORT_TIMEOUT_MS })
      .catch((error) => {
        const level = isStoreError(error, 'Closed') ? 'debug' : 'warn';
        logger.log(level, `a failed upload keeps its blocks until it expires: ${messageOf(error)}`);
      })
      .finally(() => this.#aborts.delete(aborted));
    this.#aborts.add(aborted);
  }
}

function tooLong(expectedBytes: number): StoreError {
  return new StoreError('Internal', `a source has more than its ${expectedBytes} bytes`);
}

function notBytes(chunk: unknown): StoreError {
  return new StoreError(
    'InvalidArgument',
    `the body yielded a ${typeof chunk}: expected bytes. Read the source without an encoding`,
  );
}
