import {
  type Logger,
  type RaftClient,
  RaftException,
  RaftGroupId,
  RoutingTable,
  type Runtime,
  StateMachineException,
} from 'kontiki';
import { loanOf, type MessagePool, unlessAborted } from 'kontiki/internal';
import { StallWatch } from '../../common/stall-watch.js';
import { type BlockId, type BlockRef, CHUNK_BYTES, type Pipeline } from '../../model/blocks.js';
import { type Chunk, digestOf, lengthOf, RunningChecksums } from '../../model/checksums.js';
import { isStoreError, messageOf, StoreError } from '../../model/errors.js';
import { frameRequest } from '../../proto/datanode-request.js';
import { decodeResponse } from '../../proto/datanode-response.js';
import {
  CONTAINER_NOT_OPEN_CLASS,
  Command,
  createRequest,
  Result,
} from '../../proto/datanode-types.js';
import type { WritePath } from './block-client.js';
import type { LocalReply, LocalStream, WriteTarget } from './write-target.js';

export interface PipelineWriterOptions {
  readonly pipeline: Pipeline;
  readonly client: RaftClient;
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** How long the pipeline may send no reply. */
  readonly timeoutMs: number;
  readonly frames?: Pick<MessagePool, 'lend'>;
  readonly localWrites?: (() => WriteTarget | undefined) | undefined;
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

type Parts = Iterable<Uint8Array> | AsyncIterable<Uint8Array>;

/** One whose bytes may still arrive. Each iteration yields all of them. */
export interface BlockStream extends Pick<BlockWrite, 'id' | 'signal'> {
  readonly data: Parts;
}

/** Whether a request must reach the leader after those that the Raft client has sent before it. */
type Order = 'in order' | 'alone';

/** Larger packets save little more, and a server holds one for each connection. */
const PACKET_BYTES = 2 * 1024 * 1024;
/** A multiple of the buffers of an S3 upload. Each write costs two switches between threads. */
const LOCAL_WRITE_BYTES = 2 * 1024 * 1024;
const POOLED_BYTES = 32 * 1024;
const WRITE_CHUNK_BYTES = 1024 * 1024;
/** WriteChunk requests of one block in flight. */
const CHUNK_WINDOW = 8;
/** The least time for which a pipeline gets no data stream after one failed. */
const STREAM_PAUSE_MS = 5000;

/** The data in slices of `size` bytes, each a list of views. */
async function* slicesOf(data: Parts, size: number): AsyncGenerator<Uint8Array[]> {
  let slice: Uint8Array[] = [];
  let left = size;
  for await (const part of data) {
    for (let start = 0; start < part.length; ) {
      const view = part.subarray(start, start + left);
      slice.push(view);
      start += view.length;
      left -= view.length;
      if (left > 0) continue;
      yield slice;
      slice = [];
      left = size;
    }
  }
  if (slice.length > 0) yield slice;
}

/** The rest of the checksummed bytes, from `offset` on, as a chunk of at most `size` bytes. */
function chunkAt(running: RunningChecksums, offset: number, size: number): Chunk {
  return running.chunk(offset, Math.min(size, running.length - offset)) as Chunk;
}

const isNotOpen = (error: unknown): boolean =>
  isStoreError(error, 'ContainerClosed') ||
  (error instanceof StateMachineException && error.causeClass === CONTAINER_NOT_OPEN_CLASS);

const closed = (): Error => new Error('its client is closed');

/** Writes blocks to one pipeline. */
export class PipelineWriter {
  readonly client: RaftClient;
  readonly stallWatch: StallWatch;
  readonly #options: PipelineWriterOptions;
  readonly #groupId: RaftGroupId;
  /** Each ends a wait for this process's datanode. */
  readonly #localWaits = new Set<(error: Error) => void>();
  #isClosed = false;
  #stall: StoreError | undefined;
  /**
   * A data stream needs every member, and Raft only a majority. So after a stream has failed, all
   * writes take Raft until every member has committed an entry from after that failure.
   */
  #streamPause: { readonly untilMs: number; index: number | undefined } | undefined;

  constructor(options: PipelineWriterOptions) {
    this.#options = options;
    this.client = options.client;
    this.#groupId = RaftGroupId.parse(options.pipeline.id);
    this.stallWatch = new StallWatch(options.runtime, options.timeoutMs, () => {
      this.#stall = this.#unavailable(`no reply within ${options.timeoutMs} ms`);
      options.onBroken(this.#stall);
    });
  }

  write(write: BlockWrite, path: WritePath | 'small'): Promise<BlockRef> {
    return this.#watched(write, async () => {
      if (path === 'small') return await this.#putSmallFile(write);
      const streamed = path === 'stream' ? await this.#streamAndCommit(write) : undefined;
      return streamed ?? (await this.#writeChunks(write));
    });
  }

  /** Undefined if the pipeline takes no data stream now. */
  stream(write: BlockStream): Promise<BlockRef | undefined> {
    return this.#watched(write, () => this.#streamAndCommit(write));
  }

  close(): Promise<void> {
    this.stallWatch.cancel();
    this.#isClosed = true;
    for (const end of this.#localWaits) end(closed());
    return this.client.close();
  }

  async #watched<Result>({ signal }: BlockStream, work: () => Promise<Result>): Promise<Result> {
    this.stallWatch.begin();
    try {
      return await work();
    } catch (error) {
      signal?.throwIfAborted();
      throw this.#translate(error);
    } finally {
      this.stallWatch.end();
    }
  }

  async #streamAndCommit(write: BlockStream): Promise<BlockRef | undefined> {
    const chunks = this.#streamPause === undefined ? await this.#stream(write) : undefined;
    return chunks && (await this.#putBlock(write, chunks, 'alone'));
  }

  #putSmallFile(write: BlockWrite): Promise<BlockRef> {
    const running = new RunningChecksums();
    for (const part of write.data) running.add(part);
    const request = createRequest(Command.PutSmallFile, write.id.containerId, write.id.localId);
    request.chunk = chunkAt(running, 0, write.length);
    request.chunks = [request.chunk];
    const pool = write.length >= POOLED_BYTES ? this.#options.frames : undefined;
    const frame = frameRequest(request, write.data, pool);
    return this.#send(frame, write, digestOf(request.chunks), 'alone');
  }

  async #writeChunks(write: BlockWrite): Promise<BlockRef> {
    const running = new RunningChecksums();
    const chunks: Chunk[] = [];
    const sent: Promise<unknown>[] = [];
    for await (const slice of slicesOf(write.data, WRITE_CHUNK_BYTES)) {
      if (sent.length >= CHUNK_WINDOW) await sent.shift();
      for (const part of slice) running.add(part);
      const request = createRequest(Command.WriteChunk, write.id.containerId, write.id.localId);
      request.chunk = chunkAt(running, chunks.length * WRITE_CHUNK_BYTES, WRITE_CHUNK_BYTES);
      chunks.push(request.chunk);
      const reply = this.#send(frameRequest(request, slice), write, 0, 'in order');
      // The first failure ends the write; those after it are its consequences.
      reply.catch(() => undefined);
      sent.push(reply);
    }
    const committed = this.#putBlock(write, chunks, 'in order');
    await Promise.all([...sent, committed]);
    return committed;
  }

  /** Sends the bytes to all members. Undefined if that failed. */
  async #stream(write: BlockStream): Promise<Chunk[] | undefined> {
    const { pipeline } = this.#options;
    const { id, signal } = write;
    const header = frameRequest(createRequest(Command.StreamInit, id.containerId, id.localId));
    const local = this.#options.localWrites?.();
    const remote = pipeline.members
      .map((member) => member.id)
      .filter((one) => one !== local?.nodeId);
    // A stream to a single member has no routing table, and would be passed on to all others.
    const isLocal = remote.length !== 1 && remote.length < pipeline.members.length;
    const opening = isLocal ? local?.openStream(this.#groupId, header) : undefined;
    const chain = opening === undefined ? pipeline.members.map((member) => member.id) : remote;
    const running = new RunningChecksums();
    const isAlone = chain.length === 0;
    const written = opening && this.#streamLocally(opening, write, isAlone && running);
    const sends = [
      written && this.#untilClosed(written),
      !isAlone && this.#streamDown(chain, header, write, running),
    ];
    // The data is in use until both have ended.
    const failed = (await Promise.allSettled(sends)).find((one) => one.status === 'rejected');
    try {
      if (failed !== undefined) throw failed.reason;
      const chunks = Array.from({ length: Math.ceil(running.length / CHUNK_BYTES) }, (_, n) =>
        chunkAt(running, n * CHUNK_BYTES, CHUNK_BYTES),
      );
      if (written) await this.#untilClosed(written.then((stream) => stream.close(chunks)));
      return chunks;
    } catch (error) {
      // A local stream that has failed has abandoned itself.
      if (failed !== undefined) {
        written?.then((stream) => stream.abandon()).catch(() => undefined);
      }
      signal?.throwIfAborted();
      this.#noteFailedStream(error);
      return undefined;
    }
  }

  #noteFailedStream(error: unknown): void {
    const { pipeline, runtime, logger } = this.#options;
    logger.log('debug', `a data stream to pipeline ${pipeline.id} failed: ${messageOf(error)}`);
    // A member that refuses a stream for its container's sake works.
    const text = error instanceof RaftException ? error.wireMessage : '';
    if (!isNotOpen(error) && !text.includes(CONTAINER_NOT_OPEN_CLASS)) {
      this.#streamPause = { untilMs: runtime.clock.nowMs() + STREAM_PAUSE_MS, index: undefined };
    }
  }

  async #streamLocally(
    opening: Promise<LocalStream>,
    { data, signal }: BlockStream,
    running: RunningChecksums | false,
  ): Promise<LocalStream> {
    const stream = await opening;
    try {
      for await (const slice of slicesOf(data, LOCAL_WRITE_BYTES)) {
        signal?.throwIfAborted();
        if (this.#isClosed) throw closed();
        if (running) for (const part of slice) running.add(part);
        await stream.write(slice);
        this.stallWatch.progress();
      }
    } catch (error) {
      stream.abandon();
      throw error;
    }
    return stream;
  }

  /** Sends the bytes down a chain of members, which begins with the leader if it has that. */
  async #streamDown(
    members: readonly string[],
    header: Uint8Array,
    { data, signal }: BlockStream,
    running: RunningChecksums,
  ): Promise<void> {
    const { leaderId } = this.client;
    const chain = members.toSorted((a, b) => Number(b === leaderId) - Number(a === leaderId));
    const output = this.client.dataStream().stream(header, {
      ...(chain.length > 1 && { routingTable: RoutingTable.chain(chain) }),
      ...(signal !== undefined && { signal }),
      packetBytes: PACKET_BYTES,
      // PutBlock makes the bytes durable, and commits them.
      sync: false,
      commit: false,
    });
    // `close` reports the error.
    output.on('error', () => undefined);
    try {
      for await (const slice of slicesOf(data, PACKET_BYTES)) {
        if (output.destroyed) break;
        const written = new Promise((done) => {
          output.cork();
          for (const part of slice) output.write(part, part === slice.at(-1) ? done : undefined);
          output.uncork();
        });
        for (const part of slice) running.add(part);
        await written;
        if (!output.destroyed) this.stallWatch.progress();
      }
    } finally {
      await output.close();
    }
    this.stallWatch.progress();
  }

  #putBlock({ id, signal }: BlockStream, chunks: Chunk[], order: Order): Promise<BlockRef> {
    const request = createRequest(Command.PutBlock, id.containerId, id.localId);
    const write = { id, signal, length: lengthOf(chunks) };
    request.chunks = chunks;
    request.isLast = true;
    return this.#send(frameRequest(request), write, digestOf(chunks), order);
  }

  async #send(
    message: Uint8Array,
    write: Omit<BlockWrite, 'data'>,
    digest: number,
    order: Order,
  ): Promise<BlockRef> {
    const { id, length, signal } = write;
    const local = order === 'alone' ? this.#submitLocally(message, signal) : undefined;
    let reply: LocalReply | undefined = local && (await local);
    // A connection may still hold a message whose request has its reply, so it keeps the buffer.
    if (reply === undefined) reply = await this.client.async().send(message, signal && { signal });
    else loanOf(message)?.release();
    this.stallWatch.progress();
    if (this.#streamPause !== undefined) this.#resumeStreams(this.#streamPause, reply);
    const response = decodeResponse(reply.message ?? new Uint8Array(0));
    if (response.result !== Result.SUCCESS) {
      throw new StoreError('ContainerClosed', response.message ?? `result ${response.result}`);
    }
    const commitSequenceId = response.committed?.commitSequenceId ?? 0;
    return { containerId: id.containerId, localId: id.localId, length, commitSequenceId, digest };
  }

  /**
   * Undefined, at once or in the end, unless this process leads the pipeline and has decided on the
   * request. The Raft client then repeats it, which is idempotent, and waits out what went wrong.
   */
  #submitLocally(message: Uint8Array, signal: AbortSignal | undefined) {
    const submitted = this.#options.localWrites?.()?.submit(this.#groupId, message);
    const judge = (error: unknown): undefined => {
      if (error instanceof StateMachineException) throw error;
      const text = `a write to pipeline ${this.#options.pipeline.id} is repeated`;
      this.#options.logger.log('debug', `${text}: ${messageOf(error)}`);
    };
    const decided = submitted?.then(
      (reply) => (reply.exception ? judge(reply.exception) : reply),
      judge,
    );
    return decided && unlessAborted(this.#untilClosed(decided), signal);
  }

  /** A local disk may hang, and its caller must move on as it would from a silent connection. */
  #untilClosed<Result>(work: Promise<Result>): Promise<Result> {
    return new Promise((resolve, reject) => {
      if (this.#isClosed) reject(closed());
      this.#localWaits.add(reject);
      void work.then(resolve, reject).then(() => this.#localWaits.delete(reject));
    });
  }

  #resumeStreams(
    pause: { readonly untilMs: number; index: number | undefined },
    reply: LocalReply,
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
      this.stallWatch.progress();
      return isNotOpen(error)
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
