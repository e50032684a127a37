import {
  type Logger,
  type RaftClient,
  type RaftClientReply,
  RaftException,
  RoutingTable,
  type Runtime,
  StateMachineException,
} from 'kontiki';
import { type BlockId, type BlockRef, CHUNK_BYTES, type Pipeline } from '../../model/blocks.js';
import { type Chunk, digestOf, RunningChecksums } from '../../model/checksums.js';
import { isStoreError, messageOf, StoreError } from '../../model/errors.js';
import { frameRequest } from '../../proto/datanode-request.js';
import { decodeResponse } from '../../proto/datanode-response.js';
import {
  CONTAINER_NOT_OPEN_CLASS,
  Command,
  createRequest,
  Result,
} from '../../proto/datanode-types.js';
import type { WritePath } from '../block-client.js';
import { Watchdog } from './watchdog.js';

export interface PipelineWriterOptions {
  readonly pipeline: Pipeline;
  readonly client: RaftClient;
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** How long the pipeline may answer nothing. */
  readonly timeoutMs: number;
  /** The writer is of no further use, and its owner must close it. */
  onBroken(stall: StoreError | undefined): void;
}

/** A block to write. */
export interface BlockWrite {
  readonly id: BlockId;
  readonly data: readonly Uint8Array[];
  readonly length: number;
  readonly signal: AbortSignal | undefined;
}

/** Larger packets save little more, and a server holds one for each connection. */
const PACKET_BYTES = 2 * 1024 * 1024;
const WRITE_CHUNK_BYTES = 1024 * 1024;
/** WriteChunk requests of one block in flight. */
const CHUNK_WINDOW = 8;
/** The least time for which a pipeline gets no data stream after one failed. */
const STREAM_PAUSE_MS = 5000;

/** The data in pieces of `size` bytes, each a list of views. */
function* piecesOf(data: readonly Uint8Array[], size: number): Generator<Uint8Array[]> {
  let piece: Uint8Array[] = [];
  let left = size;
  for (const part of data) {
    for (let start = 0; start < part.length; ) {
      const view = part.subarray(start, start + left);
      piece.push(view);
      start += view.length;
      left -= view.length;
      if (left > 0) continue;
      yield piece;
      piece = [];
      left = size;
    }
  }
  if (piece.length > 0) yield piece;
}

/** The rest of the checksummed bytes, from `offset` on, as a chunk of at most `size` bytes. */
function chunkAt(running: RunningChecksums, offset: number, size: number): Chunk {
  return running.chunk(offset, Math.min(size, running.length - offset)) as Chunk;
}

/** Writes blocks to one pipeline. */
export class PipelineWriter {
  readonly client: RaftClient;
  readonly watchdog: Watchdog;
  readonly #options: PipelineWriterOptions;
  #stall: StoreError | undefined;
  /**
   * A data stream needs every member, and Raft only a majority. So after a stream has failed, all
   * writes take Raft until every member has committed an entry from after that failure.
   */
  #streamPause: { readonly untilMs: number; index: number | undefined } | undefined;

  constructor(options: PipelineWriterOptions) {
    this.#options = options;
    this.client = options.client;
    this.watchdog = new Watchdog(options.runtime, options.timeoutMs, () => {
      this.#stall = this.#unavailable(`no reply within ${options.timeoutMs} ms`);
      options.onBroken(this.#stall);
    });
  }

  async write(write: BlockWrite, path: WritePath | 'small'): Promise<BlockRef> {
    this.watchdog.begin();
    try {
      if (path === 'small') return await this.#putSmallFile(write);
      const mayStream = path === 'stream' && this.#streamPause === undefined;
      const streamed = mayStream ? await this.#stream(write) : undefined;
      return await (streamed === undefined
        ? this.#writeChunks(write)
        : this.#putBlock(write, streamed));
    } catch (error) {
      write.signal?.throwIfAborted();
      throw this.#translate(error);
    } finally {
      this.watchdog.end();
    }
  }

  close(): Promise<void> {
    this.watchdog.cancel();
    return this.client.close();
  }

  #putSmallFile(write: BlockWrite): Promise<BlockRef> {
    const running = new RunningChecksums();
    for (const part of write.data) running.add(part);
    const request = createRequest(Command.PutSmallFile, write.id.containerId, write.id.localId);
    request.chunk = chunkAt(running, 0, write.length);
    request.chunks = [request.chunk];
    return this.#send(frameRequest(request, write.data), write, digestOf(request.chunks));
  }

  async #writeChunks(write: BlockWrite): Promise<BlockRef> {
    const running = new RunningChecksums();
    const chunks: Chunk[] = [];
    const sent: Promise<unknown>[] = [];
    for (const piece of piecesOf(write.data, WRITE_CHUNK_BYTES)) {
      if (sent.length >= CHUNK_WINDOW) await sent.shift();
      for (const part of piece) running.add(part);
      const request = createRequest(Command.WriteChunk, write.id.containerId, write.id.localId);
      request.chunk = chunkAt(running, chunks.length * WRITE_CHUNK_BYTES, WRITE_CHUNK_BYTES);
      chunks.push(request.chunk);
      const reply = this.#send(frameRequest(request, piece), write, 0);
      // The first failure ends the write; those after it are its consequences.
      reply.catch(() => undefined);
      sent.push(reply);
    }
    const committed = this.#putBlock(write, chunks);
    await Promise.all([...sent, committed]);
    return committed;
  }

  /** Sends the bytes down a chain of all members. Undefined if that failed. */
  async #stream({ id, data, length, signal }: BlockWrite): Promise<Chunk[] | undefined> {
    const { pipeline, runtime, logger } = this.#options;
    const { leaderId } = this.client;
    const others = pipeline.members.map((member) => member.id).filter((one) => one !== leaderId);
    const header = frameRequest(createRequest(Command.StreamInit, id.containerId, id.localId));
    const output = this.client.dataStream().stream(header, {
      ...(others.length > 0 && { routingTable: RoutingTable.chain([leaderId, ...others]) }),
      ...(signal !== undefined && { signal }),
      packetBytes: PACKET_BYTES,
      // PutBlock makes the bytes durable, and commits them.
      sync: false,
      commit: false,
    });
    const running = new RunningChecksums();
    // `close` reports the error.
    output.on('error', () => undefined);
    try {
      for (const piece of piecesOf(data, PACKET_BYTES)) {
        if (output.destroyed) break;
        const written = new Promise((done) => {
          output.cork();
          for (const part of piece) output.write(part, part === piece.at(-1) ? done : undefined);
          output.uncork();
        });
        for (const part of piece) running.add(part);
        await written;
        if (!output.destroyed) this.watchdog.progress();
      }
      await output.close();
      this.watchdog.progress();
    } catch (error) {
      signal?.throwIfAborted();
      logger.log('debug', `a data stream to pipeline ${pipeline.id} failed: ${messageOf(error)}`);
      // A member that refuses a stream for its container's sake works.
      const text = error instanceof RaftException ? error.wireMessage : '';
      if (!text.includes(CONTAINER_NOT_OPEN_CLASS)) {
        this.#streamPause = { untilMs: runtime.clock.nowMs() + STREAM_PAUSE_MS, index: undefined };
      }
      return undefined;
    }
    return Array.from({ length: Math.ceil(length / CHUNK_BYTES) }, (_, n) =>
      chunkAt(running, n * CHUNK_BYTES, CHUNK_BYTES),
    );
  }

  #putBlock(write: BlockWrite, chunks: Chunk[]): Promise<BlockRef> {
    const request = createRequest(Command.PutBlock, write.id.containerId, write.id.localId);
    request.chunks = chunks;
    request.isLast = true;
    return this.#send(frameRequest(request), write, digestOf(chunks));
  }

  async #send(message: Uint8Array, write: BlockWrite, digest: number): Promise<BlockRef> {
    const { id, length, signal } = write;
    const reply = await this.client.async().send(message, signal && { signal });
    this.watchdog.progress();
    if (this.#streamPause !== undefined) this.#resumeStreams(this.#streamPause, reply);
    const response = decodeResponse(reply.message ?? new Uint8Array(0));
    if (response.result !== Result.SUCCESS) {
      throw new StoreError('ContainerClosed', response.message ?? `result ${response.result}`);
    }
    const commitSequenceId = response.committed?.commitSequenceId ?? 0;
    return { containerId: id.containerId, localId: id.localId, length, commitSequenceId, digest };
  }

  #resumeStreams(
    pause: { readonly untilMs: number; index: number | undefined },
    reply: RaftClientReply,
  ): void {
    pause.index ??= reply.logIndex;
    const { index } = pause;
    if (this.#options.runtime.clock.nowMs() < pause.untilMs) return;
    const current = reply.commitInfos.filter(({ commitIndex }) => commitIndex >= index);
    if (current.length === this.#options.pipeline.members.length) this.#streamPause = undefined;
  }

  #translate(error: unknown): StoreError {
    if (isStoreError(error, 'ContainerClosed')) return error;
    if (error instanceof StateMachineException) {
      this.watchdog.progress();
      return error.causeClass === CONTAINER_NOT_OPEN_CLASS
        ? new StoreError('ContainerClosed', error.causeMessage)
        : this.#unavailable(error.causeMessage, error);
    }
    if (this.#stall !== undefined) return this.#stall;
    // Any other failure has ended the client's ordered stream permanently.
    this.#options.onBroken(undefined);
    return this.#unavailable(messageOf(error), error);
  }

  #unavailable(why: string, cause?: unknown): StoreError {
    const text = `cannot write to pipeline ${this.#options.pipeline.id}: ${why}`;
    return new StoreError('Unavailable', text, { cause });
  }
}
