import { type LogEntry, NoSpaceError } from 'kontiki';
import { loanOf, Semaphore } from 'kontiki/internal';
import { backoffMs, sleep } from '../../common/time.js';
import { isDriveError } from '../../drive/errors.js';
import type { NodeRef } from '../../model/blocks.js';
import { ChecksumType, type Chunk } from '../../model/checksums.js';
import { messageOf, StoreError } from '../../model/errors.js';
import { Command, createRequest, type DatanodeRequest } from '../../proto/datanode-types.js';
import type { ReadConnections } from '../../rpc/datanode/read-connections.js';
import { nameOf } from '../../rpc/datanode/reads.js';
import type { Environment } from '../environment.js';
import { readLogged } from '../storage/block-reader.js';
import type { Container } from '../storage/container.js';
import type { ContainerSet } from '../storage/container-set.js';
import type { OpenBlock } from '../storage/open-block.js';
import { LogOrder } from './log-order.js';

/**
 * The state machine data of a PutBlock. With it, the log waits for `EntryData.write`, so that no
 * member counts towards the majority without the block's bytes.
 */
export const COMMIT_MARKER = new Uint8Array(1);

/**
 * The blocks that a member of a pipeline completes at a time, in the order of the log. The log
 * advances only with its oldest block, and each block keeps a chunk in memory (spec: O-172c).
 */
const CATCH_UP_BLOCKS = 4;

const AFTER_A_LOST_FETCH =
  'That can follow a crash before the block was acknowledged. The SCM replaces the pipeline, and ' +
  '`status` shows whether any data is missing';

export interface EntryDataDependencies {
  readonly environment: Environment;
  readonly containers: ContainerSet;
  readonly connections: ReadConnections;
  /** Bounds the chunks that all pipelines fetch at a time. */
  readonly fetches: Semaphore;
  readonly pipelineId: string;
  /** The other members, the leader first. */
  peers(): readonly NodeRef[];
}

/** Stores and reads the bytes that belong to the log entries of one pipeline. */
export class EntryData {
  readonly #deps: EntryDataDependencies;
  /** The entries that are waiting for bytes from other members. */
  readonly #fetching = new Map<AbortController, number>();
  readonly #turns = new Semaphore(CATCH_UP_BLOCKS);
  #stopReason: Error | undefined;
  /** The member that has supplied the last chunk is asked first, since another may be cut off. */
  #supplierId: string | undefined;
  /** Tells entries that were written before the last truncation from those after it. */
  readonly #truncations: number[] = [];
  /** No entry or truncation overtakes an entry whose bytes are being verified (spec: O-112b). */
  readonly #order = new LogOrder();

  constructor(dependencies: EntryDataDependencies) {
    this.#deps = dependencies;
  }

  /** Resolves when this member may acknowledge the entry. */
  write(entry: LogEntry, request: DatanodeRequest, isVerified: boolean): Promise<void> {
    const { checksums } = this.#deps.environment;
    const { chunk } = request;
    const { data } = entry;
    const isUnknown = !isVerified && request.command !== Command.PutBlock;
    const isIntact = !isUnknown || (!!chunk && !!data && checksums.matches(chunk, data));
    return this.#order.run(isIntact, (is) => this.#write(entry, request, is ? data : undefined));
  }

  async #write(
    entry: LogEntry,
    request: DatanodeRequest,
    data: Uint8Array | undefined,
  ): Promise<void> {
    const { containers, pipelineId } = this.#deps;
    const container = containers.ofPipeline(request.containerId, pipelineId);
    const { state } = container.row;
    if (state === 'sealed' || (state === 'open' && container.isAbsent)) {
      throw new StoreError('Unavailable', `container ${container.id} has missed writes here`);
    }
    // In any other state it was closed without this member's log.
    if (state !== 'open') return;
    try {
      if (request.command === Command.PutBlock) await this.#commit(container, entry, request);
      else await this.#store(container, entry, request, data);
    } catch (error) {
      // After a failed fsync the bytes can still be read, and a later fsync succeeds without them.
      if (isDriveError(error) && container.row.state === 'open') container.markUnsynced();
      containers.onWriteError(container, error);
      throw error;
    }
  }

  /**
   * The data of an entry, for a follower. Zeros stand for bytes that are gone: the follower sees
   * that they fail their checksums, and looks for them elsewhere if a commit needs them.
   */
  async read({ index }: LogEntry, request: DatanodeRequest): Promise<Uint8Array> {
    const { containerId, localId, chunk } = request;
    if (chunk === undefined) return COMMIT_MARKER;
    const container = this.#deps.containers.get(containerId);
    const data =
      container && (await readLogged(this.#deps.environment, container, { localId, index, chunk }));
    // The server releases the buffer once the follower has answered.
    loanOf(data)?.handOver();
    if (data !== undefined) return data;
    if (
      chunk.checksumType === ChecksumType.NONE &&
      (await container?.load(localId)) !== 'deleted'
    ) {
      throw new StoreError('Corrupt', `a follower needs bytes of ${nameOf(request)} that are gone`);
    }
    return new Uint8Array(chunk.length);
  }

  truncate(index: number): Promise<void> {
    return this.#order.run(index, async (from) => this.#truncate(from));
  }

  #truncate(index: number): void {
    this.#truncations.push(index);
    for (const [controller, waiting] of this.#fetching) {
      if (waiting >= index) controller.abort(new StoreError('Closed', 'the entry was truncated'));
    }
    for (const container of this.#deps.containers.unclosed(this.#deps.pipelineId)) {
      for (const block of container.openBlocks.values()) {
        // Such a commit has promised bytes that it may now never fetch.
        if (block.logged === undefined || block.logged.index < index) continue;
        block.logged = undefined;
        block.forget();
      }
      for (const staged of container.packs.staged.keys()) {
        if (staged >= index) container.packs.staged.delete(staged);
      }
    }
  }

  /** Ends the fetches, which the close of the group would otherwise wait for. */
  stop(): void {
    this.#stopReason ??= new StoreError('Closed', 'the pipeline is stopping');
    for (const controller of this.#fetching.keys()) controller.abort(this.#stopReason);
  }

  #store(
    container: Container,
    entry: LogEntry,
    request: DatanodeRequest,
    intact: Uint8Array | undefined,
  ): Promise<unknown> | undefined {
    const { localId, dataCrc } = request;
    const chunk = request.chunk as Chunk;
    const found = container.find(localId);
    if (found === 'deleted' || chunk.offset < (found?.length ?? 0)) return undefined;
    const { disk } = container;
    if (disk?.isExhausted === true) throw new NoSpaceError(`the disk ${disk.path} is full`);
    disk?.consume(chunk.length);
    this.#deps.environment.metrics.written.increment(chunk.length);
    if (request.command !== Command.PutSmallFile) {
      return intact && this.#storeChunk(container.openBlock(localId), chunk, intact);
    }
    const append = (data: Uint8Array | undefined) =>
      data && container.packs.append({ localId, chunk, data, dataCrc, entry });
    if (intact !== undefined) return append(intact);
    const fetch = this.#fetcher(container, entry, localId);
    return fetch(chunk).then(async (fetched) => {
      await append(fetched);
      loanOf(fetched)?.release();
    });
  }

  async #storeChunk(block: OpenBlock, chunk: Chunk, data: Uint8Array): Promise<void> {
    await block.write(chunk, data);
    // Its PutBlock could not tell whether a power failure has lost it.
    if (chunk.checksumType === ChecksumType.NONE) await block.sync();
  }

  async #commit(container: Container, entry: LogEntry, request: DatanodeRequest): Promise<void> {
    const { localId, chunks } = request;
    const found = container.find(localId);
    if (found === 'deleted') return;
    const block = container.openBlock(localId);
    const logged = block.logged?.chunks ?? [];
    // A retry may repeat an earlier, shorter commit.
    const commit = {
      index: entry.index,
      chunks: logged.length > chunks.length ? logged : chunks,
      isHeld: false,
    };
    const added = chunks.slice(found?.chunks.length ?? 0);
    const fetch = this.#fetcher(container, entry, localId);
    await block.commit(commit, added, { turns: this.#turns, fetch });
  }

  #fetcher(container: Container, { index }: LogEntry, localId: number) {
    const truncations = this.#truncations.length;
    return async (chunk: Chunk): Promise<Uint8Array | undefined> => {
      if (this.#stopReason !== undefined) throw this.#stopReason;
      if (this.#truncations.slice(truncations).some((from) => from <= index)) return undefined;
      const controller = new AbortController();
      this.#fetching.set(controller, index);
      try {
        const request = createRequest(Command.ReadChunk, container.id, localId, index);
        request.chunk = chunk;
        request.isUncommitted = true;
        return await this.#fetch(container, request, controller.signal);
      } finally {
        this.#fetching.delete(controller);
      }
    };
  }

  /** Asks the other members in turn, until one has the chunk or it is no longer needed. */
  async #fetch(
    container: Container,
    request: DatanodeRequest,
    signal: AbortSignal,
  ): Promise<Uint8Array | undefined> {
    const { environment, connections, fetches } = this.#deps;
    const { runtime, settings, metrics, checksums } = environment;
    const deadlineMs = runtime.clock.nowMs() + settings.fetchTimeoutMs;
    for (let attempt = 0; ; attempt++) {
      const { state } = container.row;
      const isClosed = state !== 'open' && state !== 'sealed';
      if (isClosed || (await container.load(request.localId)) === 'deleted') return undefined;
      const failures: string[] = [];
      const rank = ({ id }: NodeRef): number => Number(id !== this.#supplierId);
      for (const peer of this.#deps.peers().toSorted((a, b) => rank(a) - rank(b))) {
        try {
          const { data } = await fetches.run(() => connections.to(peer).call(request, signal));
          if (data === undefined || !(await checksums.matches(request.chunk as Chunk, data))) {
            throw new StoreError('Corrupt', `${peer.address} sent other bytes`);
          }
          // The entry may have been truncated while another thread verified its bytes.
          signal.throwIfAborted();
          metrics.fetched.increment(data.length);
          this.#supplierId = peer.id;
          return data;
        } catch (error) {
          signal.throwIfAborted();
          failures.push(messageOf(error));
        }
      }
      if (runtime.clock.nowMs() >= deadlineMs) {
        const why = `no other member supplies ${nameOf(request)}: ${failures.join('; ')}`;
        throw new StoreError('Unavailable', `${why}. ${AFTER_A_LOST_FETCH}`);
      }
      await sleep(runtime, backoffMs(attempt), signal);
    }
  }
}
