import {
  type Logger,
  type RaftClient,
  RaftGroupId,
  type Runtime,
  StateMachineException,
  type Timer,
} from 'kontiki';
import { InFlightList, loanOf, type MessagePool, unlessAborted } from 'kontiki/internal';
import { StallWatch } from '../../common/stall-watch.js';
import type { BlockId, BlockRef, Pipeline } from '../../model/blocks.js';
import { type Chunk, digestOf, lengthOf, RunningChecksums } from '../../model/checksums.js';
import { isStoreError, messageOf, StoreError } from '../../model/errors.js';
import { frameRequest } from '../../proto/datanode-request.js';
import { decodeResponse } from '../../proto/datanode-response.js';
import { Command, createRequest, Result } from '../../proto/datanode-types.js';
import type { WritePath } from './block-client.js';
import { type BlockStream, isNotOpen, MajorityStream } from './majority-stream.js';
import { chunkAt, slicesOf } from './slices.js';
import { StreamRoutes } from './stream-routes.js';
import type { LocalReply, WriteTarget } from './write-target.js';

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

/** Whether a request must reach the leader after those that the Raft client has sent before it. */
type Order = 'in order' | 'alone';

const POOLED_BYTES = 32 * 1024;
const WRITE_CHUNK_BYTES = 1024 * 1024;
/** WriteChunk requests of one block in flight. */
const CHUNK_WINDOW = 8;
/** With so many streams in flight, the writer's link counts for more than a round trip. */
const BUSY_STREAMS = 4;
/** While a write waits, the writer asks the local datanode this often for the leader. */
const FOLLOW_MS = 250;

const closed = (): Error => new Error('its client is closed');

/** Writes blocks to one pipeline. */
export class PipelineWriter {
  readonly client: RaftClient;
  readonly stallWatch: StallWatch;
  readonly #options: PipelineWriterOptions;
  readonly #groupId: RaftGroupId;
  /** Each ends a wait for this process's datanode. */
  readonly #localWaits = new InFlightList<(error: Error) => void>();
  #isClosed = false;
  #stall: StoreError | undefined;
  readonly #routes = new StreamRoutes();
  #streams = 0;
  /** The requests that wait for a reply of the leader. */
  #requests = 0;
  /** This process's datanode has decided the latest request, which the client does not know. */
  #localLeaderId: string | undefined;
  /** The leader that this process's datanode has named last. */
  #namedLeaderId: string | undefined;
  #following: Timer | undefined;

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
    this.#following?.cancel();
    this.#isClosed = true;
    for (const end of this.#localWaits) end(closed());
    return this.client.close();
  }

  async #watched<Result>({ signal }: BlockStream, work: () => Promise<Result>): Promise<Result> {
    this.stallWatch.begin();
    this.#followLeader();
    try {
      return await work();
    } catch (error) {
      signal?.throwIfAborted();
      throw this.#translate(error);
    } finally {
      this.stallWatch.end();
    }
  }

  /**
   * A former leader that cannot be reached sends no hint, and each attempt there takes a timeout.
   * The local member of the pipeline learns of its successor at once.
   */
  #followLeader(): void {
    const { pipeline, runtime, localWrites, logger } = this.#options;
    if (pipeline.members.length === 1 || this.#following !== undefined) return;
    const ask = async (): Promise<void> => {
      this.#following = undefined;
      if (this.stallWatch.isIdle) return;
      this.#followLeader();
      const leaderId = await localWrites?.()?.leaderOf(this.#groupId);
      if (leaderId === undefined || leaderId === this.#namedLeaderId || this.#isClosed) return;
      this.#namedLeaderId = leaderId;
      this.client.followLeader(leaderId);
    };
    const report = (error: unknown): void =>
      logger.log('debug', `the leader of pipeline ${pipeline.id} is unknown: ${messageOf(error)}`);
    this.#following = runtime.timers.schedule(FOLLOW_MS, () => void ask().catch(report), true);
  }

  /** Undefined if the block must go through Raft instead. */
  async #streamAndCommit(write: BlockStream): Promise<BlockRef | undefined> {
    const { pipeline, runtime, logger, localWrites } = this.#options;
    const stream = new MajorityStream(write, {
      ...{ pipeline, runtime, logger, client: this.client, routes: this.#routes },
      groupId: this.#groupId,
      local: localWrites?.(),
      isBusy: this.#streams >= BUSY_STREAMS,
      leaderId: () => this.#localLeaderId ?? this.client.leaderId,
      untilClosed: (work) => this.#untilClosed(work),
      isClosed: () => this.#isClosed,
      // Streams to the other members must not hide a silent leader (spec: O-172a).
      onProgress: (isByLeader) => {
        if (isByLeader || this.#requests === 0) this.stallWatch.progress();
      },
      commit: (chunks) => this.#putBlock(write, chunks, 'alone'),
    });
    this.#streams++;
    return await stream.run().finally(() => this.#streams--);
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
    let reply: LocalReply | undefined;
    this.#requests++;
    try {
      const local = order === 'alone' ? this.#submitLocally(message, signal) : undefined;
      reply = local && (await local);
      this.#localLeaderId = reply && this.#options.localWrites?.()?.nodeId;
      // A connection may still hold a message whose request has its reply, so it keeps the buffer.
      if (reply !== undefined) loanOf(message)?.release();
      else reply = await this.client.async().send(message, signal && { signal });
    } finally {
      this.#requests--;
    }
    this.stallWatch.progress();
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
      void work.then(resolve, reject).then(this.#localWaits.add(reject));
    });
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
