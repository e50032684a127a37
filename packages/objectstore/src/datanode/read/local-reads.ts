import { unlessAborted } from 'kontiki/internal';
import { StallWatch } from '../../common/stall-watch.js';
import { type BlockRef, SMALL_BLOCK_BYTES } from '../../model/blocks.js';
import { ChecksumType } from '../../model/checksums.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import {
  Command,
  type DatanodeRequest,
  type DatanodeResponse,
} from '../../proto/datanode-types.js';
import type {
  BlockPlace,
  BlockRange,
  LocalBlocks,
  PlacedBlock,
  StoredRef,
} from '../../rpc/datanode/local-blocks.js';
import type { ReadSource } from '../../rpc/datanode/read-connections.js';
import { refusalOf } from '../../rpc/datanode/read-errors.js';
import { readRequestOf } from '../../rpc/datanode/reads.js';
import type { Environment } from '../environment.js';
import { failureOf } from './read-requests.js';
import type { ReadServiceDependencies } from './read-service.js';

/** The write of a piece may wait for two fsyncs, behind those of other writes. */
const WRITE_PATIENCE = 3;
/** ReadChunk takes only the range from its chunk, and verifies by the stored checksums. */
const UNCHECKED = {
  checksumType: ChecksumType.NONE,
  bytesPerChecksum: 0,
  checksums: Buffer.alloc(0),
};

interface LocalReadsOptions extends Pick<Environment, 'runtime' | 'signal'> {
  readonly address: string;
  readonly timeoutMs: number;
  onRead?(bytes: number): void;
}

/**
 * The read service for a client in the datanode's own process. It fails as a connection would, so
 * that a reader moves on to another replica, also from a disk that hangs.
 */
export class LocalReads implements ReadSource, LocalBlocks {
  readonly isVerified = true;
  readonly #deps: ReadServiceDependencies;
  readonly #options: LocalReadsOptions;

  constructor(dependencies: ReadServiceDependencies, options: LocalReadsOptions) {
    this.#deps = dependencies;
    this.#options = options;
  }

  /** The same service, which also tells `onRead` of its bytes. */
  observed(onRead: (bytes: number) => void): LocalReads {
    return new LocalReads(this.#deps, { ...this.#options, onRead });
  }

  async call(request: DatanodeRequest, signal: AbortSignal | undefined): Promise<DatanodeResponse> {
    const timeoutMs =
      this.#options.timeoutMs * (request.command === Command.WriteChunk ? WRITE_PATIENCE : 1);
    const read = this.#watch(() => this.#deps.requests.answer(request, true), timeoutMs);
    return this.#counted(await unlessAborted(read, signal));
  }

  /**
   * Writes whole pieces side by side, and resolves to the failure of each, if it has one. The
   * caller keeps the deadline.
   */
  async writePieces(pieces: readonly DatanodeRequest[]): Promise<(StoreError | undefined)[]> {
    if (this.#options.signal.aborted) throw this.#unavailable('it is closed');
    const writes = pieces.map((piece) => this.#deps.requests.answer(piece, true));
    const outcomes = await Promise.allSettled(writes);
    return outcomes.map((one) =>
      one.status === 'rejected' ? this.#refusal(one.reason) : undefined,
    );
  }

  /** For ReadBlock. The next slice is read while the last one is consumed. */
  async *stream(
    request: DatanodeRequest,
    signal: AbortSignal | undefined,
  ): AsyncGenerator<DatanodeResponse, void> {
    const slices = this.#deps.requests.slices(request);
    const readNext = () =>
      this.#watch(() => this.#deps.largeReads.run(request, () => slices.next()));
    for (let next = readNext(); ; ) {
      const { done, value } = await unlessAborted(next, signal);
      if (done === true) return;
      next = readNext();
      // A failure is thrown when its turn comes, or is of no interest by then.
      next.catch(() => undefined);
      yield this.#counted(value);
    }
  }

  place(range: BlockRange): Promise<BlockPlace | undefined> {
    return this.#watch(() => this.#place(range));
  }

  async placesOf(whole: BlockRef): Promise<PlacedBlock[]> {
    if (this.#options.signal.aborted) return [];
    const parts = this.#deps.requests.partsOf(whole);
    const places = parts.map((block) => this.#place({ block, start: 0, end: block.length }));
    const placed: PlacedBlock[] = [];
    for (const [n, found] of (await Promise.allSettled(places)).entries()) {
      if (found.status === 'rejected') {
        // The reader asks for the places that it lacks, and then gets this failure.
        if (!isStoreError(found.reason)) throw found.reason;
      } else if (found.value !== undefined) placed.push([parts[n] as StoredRef, found.value]);
    }
    return placed;
  }

  async read({ block, start, end }: BlockRange): Promise<Uint8Array> {
    const { requests, largeReads } = this.#deps;
    const request = readRequestOf(Command.ReadChunk, block);
    request.chunk = { ...UNCHECKED, offset: start, length: end - start };
    const answer = () => requests.answer(request, true);
    const read = end - start > SMALL_BLOCK_BYTES ? () => largeReads.run(request, answer) : answer;
    return this.#counted(await this.#watch(read)).data as Uint8Array;
  }

  noteRead(bytes: number): void {
    this.#deps.metrics.read.increment(bytes);
    this.#options.onRead?.(bytes);
  }

  #place({ block, start, end }: BlockRange): Promise<BlockPlace | undefined> {
    const request = readRequestOf(Command.ReadBlock, block);
    request.offset = start;
    request.length = end - start;
    return this.#deps.requests.place(request);
  }

  #counted(response: DatanodeResponse): DatanodeResponse {
    this.noteRead(response.data?.length ?? 0);
    return response;
  }

  #watch<Result>(
    read: () => Promise<Result>,
    timeoutMs = this.#options.timeoutMs,
  ): Promise<Result> {
    return new Promise((resolve, reject) => {
      if (this.#options.signal.aborted) throw this.#unavailable('it is closed');
      const stallWatch = new StallWatch(this.#options.runtime, timeoutMs, () =>
        reject(this.#unavailable(`no bytes within ${timeoutMs} ms`)),
      );
      stallWatch.begin();
      read().then(
        (result) => {
          stallWatch.cancel();
          resolve(result);
        },
        (error) => {
          stallWatch.cancel();
          reject(this.#refusal(error));
        },
      );
    });
  }

  #refusal(error: unknown): StoreError {
    this.#deps.metrics.failedReads.increment();
    return refusalOf(this.#options.address, failureOf(error));
  }

  #unavailable(why: string): StoreError {
    const text = `cannot read from the datanode at ${this.#options.address}: ${why}`;
    return new StoreError('Unavailable', text);
  }
}
