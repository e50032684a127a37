import { type Loan, type ServerStream, StatusCode, type StreamListener } from 'kontiki';
import { isRetainedBy, loanOf, misroutedError } from 'kontiki/internal';
import { SMALL_BLOCK_BYTES } from '../../model/blocks.js';
import { messageOf } from '../../model/errors.js';
import { decodeRequest } from '../../proto/datanode-request.js';
import { encodeResponse } from '../../proto/datanode-response.js';
import {
  Command,
  type DatanodeRequest,
  type DatanodeResponse,
} from '../../proto/datanode-types.js';
import type { DatanodeMetrics } from '../metrics.js';
import type { limitLargeReads } from './large-reads.js';
import { failureOf, type ReadRequests } from './read-requests.js';

export interface ReadServiceDependencies {
  readonly nodeId: string;
  readonly requests: ReadRequests;
  readonly metrics: DatanodeMetrics;
  readonly largeReads: ReturnType<typeof limitLargeReads>;
}

/** The requests of a stream in flight. A large read counts as several. */
const STREAM_CAPACITY = 32;
const LARGE_READ_WEIGHT = 8;
/** A stream is not read while this many of its requests wait. */
const MAX_QUEUED = 256;
/** Nor while they have this many bytes of pieces. */
const MAX_QUEUED_BYTES = 4 * 1024 * 1024;
const PIECE_WRITE_WEIGHT = 2;

function weightOf({ command, chunk }: DatanodeRequest): number {
  // The responses to ReadBlock must not mix with others.
  if (command === Command.ReadBlock) return STREAM_CAPACITY;
  if (command === Command.WriteChunk) return PIECE_WRITE_WEIGHT;
  const isLarge = command === Command.ListBlock || (chunk?.length ?? 0) > SMALL_BLOCK_BYTES;
  return isLarge ? LARGE_READ_WEIGHT : 1;
}

/** One call of the read service: any number of requests, answered no faster than they are read. */
export class ReadStream implements StreamListener {
  readonly #deps: ReadServiceDependencies;
  readonly #stream: ServerStream;
  readonly #queue: DatanodeRequest[] = [];
  /** The lent buffers that were sent, oldest first, each with `#sentBytes` after it. */
  readonly #loans: { readonly loan: Loan; readonly end: number }[] = [];
  #sentBytes = 0;
  #inFlight = 0;
  /** Only a writer's stream takes lent messages. */
  #hasPieces = false;
  #isPaused = false;
  #isFull = false;
  #isHalfClosed = false;
  #hasEnded = false;
  #onCapacity: (() => void) | undefined;

  constructor(dependencies: ReadServiceDependencies, stream: ServerStream) {
    this.#deps = dependencies;
    this.#stream = stream;
  }

  onMessage(message: Uint8Array): void {
    try {
      const request = decodeRequest(message);
      const { nodeId } = this.#deps;
      if (request.nodeId !== '' && request.nodeId !== nodeId) {
        throw misroutedError(request.nodeId.slice(0, 64), nodeId);
      }
      if (request.data !== undefined && !this.#hasPieces) this.#stream.lendMessages?.(true);
      this.#hasPieces ||= request.data !== undefined;
      this.#queue.push(request);
    } catch (error) {
      this.#deps.metrics.failedReads.increment();
      this.#end(StatusCode.INVALID_ARGUMENT, messageOf(error));
    }
    this.#pump();
  }

  onDrain(): void {
    this.#isFull = false;
    this.#releaseWritten();
    this.#onCapacity?.();
    this.#pump();
  }

  onHalfClose(): void {
    this.#isHalfClosed = true;
    this.#pump();
  }

  onEnd(): void {
    this.#hasEnded = true;
    this.#onCapacity?.();
  }

  #pump(): void {
    if (this.#hasEnded) return;
    for (let next = this.#queue[0]; next !== undefined && !this.#isFull; next = this.#queue[0]) {
      const weight = weightOf(next);
      if (this.#inFlight + weight > STREAM_CAPACITY) break;
      this.#queue.shift();
      this.#inFlight += weight;
      void this.#serve(next, weight);
    }
    const queuedBytes = this.#queue.reduce((sum, { data }) => sum + (data?.length ?? 0), 0);
    const shouldPause = this.#queue.length >= MAX_QUEUED || queuedBytes >= MAX_QUEUED_BYTES;
    if (shouldPause !== this.#isPaused) {
      this.#isPaused = shouldPause;
      if (shouldPause) this.#stream.pause();
      else this.#stream.resume();
    }
    const isDone = this.#isHalfClosed && this.#inFlight === 0 && this.#queue.length === 0;
    if (isDone) this.#end(StatusCode.OK, '');
  }

  async #serve(request: DatanodeRequest, weight: number): Promise<void> {
    const { requests, largeReads, metrics } = this.#deps;
    try {
      if (request.command === Command.ReadBlock) await this.#sendSlices(request);
      else if (weight < LARGE_READ_WEIGHT) this.#send(request, await requests.answer(request));
      else this.#send(request, await largeReads.run(request, () => requests.answer(request)));
      // After a failure a write may still refer to the piece, so it is left to the collector.
      loanOf(request.data)?.release();
    } catch (error) {
      metrics.failedReads.increment();
      this.#send(request, failureOf(error));
    }
    this.#inFlight -= weight;
    this.#pump();
  }

  async #sendSlices(request: DatanodeRequest): Promise<void> {
    const slices = this.#deps.requests.slices(request);
    while (!this.#hasEnded) {
      // The next slice is read while the last one is sent.
      const { done, value } = await this.#deps.largeReads.run(request, () => slices.next());
      if (done === true) return;
      while (this.#isFull && !this.#hasEnded) {
        await new Promise<void>((resolve) => {
          this.#onCapacity = resolve;
        });
      }
      this.#send(request, value);
    }
  }

  #send(request: DatanodeRequest, response: DatanodeResponse): void {
    if (this.#hasEnded) return;
    const head = encodeResponse(request, response);
    const { data } = response;
    if (data !== undefined) this.#deps.metrics.read.increment(data.length);
    if (!this.#stream.send(data === undefined ? head : [head, data])) this.#isFull = true;
    this.#sentBytes += data?.length ?? 0;
    const loan = loanOf(data);
    if (data !== undefined && isRetainedBy(this.#stream, data)) loan?.release();
    else if (loan !== undefined) this.#loans.push({ loan, end: this.#sentBytes });
    this.#releaseWritten();
  }

  /** A message has left the stream once no more is buffered than what was sent after it. */
  #releaseWritten(): void {
    for (let first = this.#loans[0]; first !== undefined; first = this.#loans[0]) {
      if (this.#hasEnded || this.#stream.bufferedBytes > this.#sentBytes - first.end) return;
      this.#loans.shift();
      first.loan.release();
    }
  }

  #end(code: StatusCode, message: string): void {
    if (this.#hasEnded) return;
    this.onEnd();
    this.#stream.end({ code, message, metadata: {} });
  }
}
