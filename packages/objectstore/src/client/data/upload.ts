import { setMaxListeners } from 'node:events';
import type { Logger, Runtime, Timer } from 'kontiki';
import { addAbortListener, removeAbortListener } from '../../common/signals.js';
import type { AllocatedBlock, BlockRef } from '../../model/blocks.js';
import { messageOf, StoreError } from '../../model/errors.js';
import type { OmClient, WrittenData } from '../../rpc/api/om-api.js';
import type { BlockBuffer } from './block-buffer.js';
import type { BlockWriter } from './block-writer.js';
import type { WriteDataOptions } from './data-access.js';

export interface UploadDependencies {
  readonly om: OmClient;
  readonly writer: Pick<BlockWriter, 'write' | 'exclusions' | 'wishFor'>;
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** Called when a block is written or has failed, and its memory is free. */
  release(bytes: number): void;
  /** Aborts an open key in the background. */
  abort(openId: number): void;
}

/** The blocks of one open key, written in parallel. */
export class Upload {
  readonly #deps: UploadDependencies;
  readonly #options: WriteDataOptions;
  readonly #controller = new AbortController();
  readonly #onAbort = (): void => this.#controller.abort(this.#options.signal?.reason);
  readonly #refs: BlockRef[] = [];
  readonly #inFlight = new Set<Promise<void>>();
  #blockCount = 0;
  #durableBytes = 0;
  #opening: Promise<number> | undefined;
  #renewal: Timer | undefined;
  #hasEnded = false;

  constructor(deps: UploadDependencies, options: WriteDataOptions) {
    this.#deps = deps;
    this.#options = options;
    // The Raft client adds listeners of its own, for each block in flight.
    setMaxListeners(0, this.#controller.signal);
    if (options.signal?.aborted) this.#onAbort();
    addAbortListener(options.signal, this.#onAbort);
  }

  /** Starts to write the next block. */
  add(buffer: BlockBuffer): void {
    const position = this.#blockCount++;
    const { writer, release } = this.#deps;
    const written = writer
      .write(buffer.chunks, () => this.#allocate(buffer.length), this.#controller.signal)
      .then(({ ref }) => {
        this.#refs[position] = ref;
        this.#durableBytes += ref.length;
        this.#options.onProgress?.(this.#durableBytes);
      })
      .catch((error) => this.#controller.abort(error))
      .finally(() => {
        this.#inFlight.delete(written);
        buffer.release();
        release(buffer.length);
      });
    this.#inFlight.add(written);
  }

  /** Waits until at most `limit` blocks are in flight. Throws if one has failed. */
  async drain(limit: number): Promise<void> {
    while (this.#inFlight.size > limit) await Promise.race(this.#inFlight);
    this.#controller.signal.throwIfAborted();
  }

  async finish(): Promise<WrittenData> {
    await this.drain(0);
    const openId = await this.#opening;
    if (openId === undefined) throw new StoreError('Internal', 'an upload has no block');
    this.#end();
    return { size: this.#durableBytes, blocks: this.#refs, openId };
  }

  /** Stops the writes, and then frees the blocks. */
  async fail(reason: unknown): Promise<void> {
    this.#end();
    this.#controller.abort(reason);
    await Promise.all(this.#inFlight);
    // If opening failed, that is why the upload fails, and there is nothing to free.
    this.#opening?.then(this.#deps.abort, () => undefined);
  }

  #end(): void {
    this.#hasEnded = true;
    this.#renewal?.cancel();
    removeAbortListener(this.#options.signal, this.#onAbort);
  }

  async #allocate(length: number): Promise<AllocatedBlock> {
    const { om, writer } = this.#deps;
    const { signal } = this.#controller;
    const wish = writer.wishFor(length, this.#options);
    let allocation: Promise<{ blocks: readonly AllocatedBlock[] }>;
    if (this.#opening === undefined) {
      // Not aborted: without the reply, the open key could not be freed.
      const opened = om.call('openKey', { blockCount: 1, exclude: writer.exclusions, wish });
      this.#opening = opened.then(({ openId, validMs }) => {
        this.#renewLater(openId, validMs);
        return openId;
      });
      allocation = this.#opening.then(() => opened);
    } else {
      const args = { openId: await this.#opening, blockCount: 1, exclude: writer.exclusions, wish };
      allocation = om.call('allocateBlocks', args, { signal });
    }
    const [block] = (await allocation).blocks;
    if (block === undefined) throw new StoreError('Internal', 'the OM allocated no block');
    return block;
  }

  /** If the key expires nevertheless, the next allocation or the commit says so. */
  #renewLater(openId: number, validMs: number): void {
    const { om, runtime, logger } = this.#deps;
    if (this.#hasEnded) return;
    const renew = (): void => {
      om.call('allocateBlocks', { openId, blockCount: 0 }, { signal: this.#controller.signal })
        .catch((error) => {
          if (!this.#hasEnded) logger.log('warn', `an upload was not renewed: ${messageOf(error)}`);
        })
        .finally(() => this.#renewLater(openId, validMs));
    };
    this.#renewal = runtime.timers.schedule(validMs / 4, renew, true);
  }
}
