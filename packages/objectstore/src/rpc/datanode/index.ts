import {
  GroupMismatchException,
  type Logger,
  NO_RETRY,
  RaftClient,
  RaftProperties,
  RETRY_FOREVER_NO_SLEEP,
  type RetryPolicy,
  type Timer,
  type TlsOptions,
} from 'kontiki';
import { MessagePool } from 'kontiki/internal';
import {
  type AllocatedBlock,
  type BlockId,
  type BlockRef,
  MAX_BLOCK_BYTES,
  type NodeRef,
  type Pipeline,
  SMALL_BLOCK_BYTES,
} from '../../model/blocks.js';
import { lengthOf } from '../../model/checksums.js';
import { isStoreError, StoreError } from '../../model/errors.js';
import type { ShardSet } from '../../model/pieces.js';
import { Command, createRequest } from '../../proto/datanode-types.js';
import type { StoreRuntime } from '../transport.js';
import { ArrivingBlock, ShortSource } from './arriving-block.js';
import type { BlockClient, StoredBlock, WritePath } from './block-client.js';
import { writeCoded } from './coded-writes.js';
import { groupOf } from './pipeline-group.js';
import { PipelineWriter } from './pipeline-writer.js';
import { ReadConnections, type ReadSource } from './read-connections.js';
import { listPage, readBlock } from './reads.js';
import { ShardWatch, type SlowShardPolicy } from './shard-watch.js';
import { SharedTransport } from './shared-transport.js';
import type { WriteTarget } from './write-target.js';

export interface BlockClientSettings {
  /** How long a pipeline may send no reply before its writes fail. It covers an election. */
  readonly writeTimeoutMs: number;
  /** For this long after that, further writes to the pipeline fail at once. */
  readonly stalledPipelineMs: number;
  /** How long a datanode may be silent during a read. */
  readonly readTimeoutMs: number;
  /** The client of a pipeline is closed when it was not used for this long. */
  readonly idlePipelineMs: number;
  /** Above this many pipelines, the clients of the idle ones are closed at once. */
  readonly maxPipelines: number;
}

export const DEFAULT_BLOCK_CLIENT_SETTINGS: BlockClientSettings = {
  writeTimeoutMs: 8000,
  stalledPipelineMs: 5000,
  readTimeoutMs: 5000,
  idlePipelineMs: 60_000,
  maxPipelines: 128,
};

export interface BlockClientOptions {
  readonly tls: TlsOptions | undefined;
  readonly runtime: StoreRuntime;
  readonly logger: Logger;
  /** Settings of the Raft clients. */
  readonly raft?: RaftProperties;
  readonly settings?: Partial<BlockClientSettings>;
  /** The read service of a datanode, if it runs in this process. */
  readonly localReads?: ((nodeId: string) => ReadSource | undefined) | undefined;
  /** Takes the pieces for that datanode, if it runs on another thread. */
  readonly localPieces?: ((nodeId: string) => Pick<ReadSource, 'call'> | undefined) | undefined;
  /** The datanode of this process, if there is one. */
  readonly localWrites?: (() => WriteTarget | undefined) | undefined;
}

const RAFT_DEFAULTS: Readonly<Record<string, string>> = {
  'raft.client.async.outstanding-requests.max': '512',
  'raft.client.async.experimental.send-dummy-request': 'false',
  'raft.client.data-stream.outstanding-requests.max': '16',
  'raft.client.data-stream.request.timeout': '3s',
};

/** A pipeline that two members have removed is gone. The third may be down, and never say so. */
const UNTIL_REMOVED: RetryPolicy = {
  handle(event) {
    const isRemoved = event.cause instanceof GroupMismatchException && event.causeCount >= 2;
    return (isRemoved ? NO_RETRY : RETRY_FOREVER_NO_SLEEP).handle(event);
  },
  toString: () => 'until the pipeline is removed',
};

/** Up to this size, the extra round trips of a data stream cost more than it saves. */
const RAFT_PATH_BYTES = 512 * 1024;

class DatanodeClient implements BlockClient {
  readonly #options: BlockClientOptions;
  readonly #settings: BlockClientSettings;
  readonly #properties: RaftProperties;
  readonly #transport: SharedTransport;
  readonly #reads: ReadConnections;
  readonly #frames: MessagePool;
  /**
   * The buffers of coded writes. They are page-aligned, so that a datanode in this process writes
   * them to its disks without a copy.
   */
  readonly #segments: MessagePool;
  readonly #writers = new Map<string, PipelineWriter>();
  readonly #stalled = new Map<string, { readonly untilMs: number; readonly error: StoreError }>();
  readonly #closing = new Set<Promise<void>>();
  #tls: TlsOptions | undefined;
  #sweep: Timer | undefined;
  #isClosed = false;

  constructor(options: BlockClientOptions) {
    const { tls, runtime } = options;
    this.#options = options;
    this.#settings = { ...DEFAULT_BLOCK_CLIENT_SETTINGS, ...options.settings };
    this.#properties = options.raft?.copy() ?? new RaftProperties();
    for (const [name, text] of Object.entries(RAFT_DEFAULTS)) {
      this.#properties.setIfUnset(name, text);
    }
    this.#frames = new MessagePool(runtime.timers);
    this.#segments = MessagePool.pageAligned(runtime.timers);
    this.#tls = tls;
    this.#transport = new SharedTransport(runtime);
    this.#reads = new ReadConnections({ tls, runtime, timeoutMs: this.#settings.readTimeoutMs });
  }

  async writeBlock(
    block: AllocatedBlock,
    data: readonly Uint8Array[],
    {
      path,
      packedBytes = SMALL_BLOCK_BYTES,
      slowShards,
      signal,
    }: NonNullable<Parameters<BlockClient['writeBlock']>[2]> = {},
  ): Promise<BlockRef> {
    signal?.throwIfAborted();
    const length = data.reduce((sum, part) => sum + part.length, 0);
    if (length > MAX_BLOCK_BYTES) {
      throw new StoreError('LimitExceeded', `a block holds at most ${MAX_BLOCK_BYTES} bytes`);
    }
    const { layout } = block.pipeline;
    if (layout !== undefined) {
      const arrived = new ArrivingBlock(data, length);
      return await this.#writeCoded(block, layout, arrived, signal, slowShards);
    }
    const write = { id: block, data, length, signal };
    const { level = 1 } = block.pipeline;
    const mostPacked = level >= 2 ? packedBytes : Math.min(packedBytes, SMALL_BLOCK_BYTES);
    return await this.#writerOf(block.pipeline).write(write, pathFor(length, path, mostPacked));
  }

  async streamBlock(
    block: AllocatedBlock,
    data: AsyncIterable<Uint8Array>,
    signal: AbortSignal,
    expectedBytes?: number,
    slowShards?: SlowShardPolicy,
  ): Promise<BlockRef | undefined> {
    signal.throwIfAborted();
    const { layout } = block.pipeline;
    if (layout === undefined) {
      return await this.#writerOf(block.pipeline).stream({
        id: block,
        data,
        length: expectedBytes,
        signal,
      });
    }
    if (expectedBytes === undefined) return undefined;
    try {
      const arriving = new ArrivingBlock(data, expectedBytes);
      return await this.#writeCoded(block, layout, arriving, signal, slowShards);
    } catch (error) {
      if (error instanceof ShortSource) return undefined;
      throw error;
    }
  }

  readBlock(
    node: NodeRef,
    block: BlockRef,
    range: { readonly start: number; readonly end: number },
    signal?: AbortSignal,
  ): AsyncIterable<Uint8Array> {
    return readBlock(() => this.connect(node), block, range, signal);
  }

  connect(node: NodeRef): ReadSource {
    return this.#options.localReads?.(node.id) ?? this.#reads.to(node);
  }

  async listShards(
    node: NodeRef,
    containerId: number,
  ): Promise<readonly (ShardSet & { id: number })[]> {
    try {
      const request = createRequest(Command.ListContainer, containerId);
      return (await this.#reads.to(node).call(request, undefined)).shards ?? [];
    } catch (error) {
      // Release 0.1.0 has no shards, and does not know the request.
      if (isStoreError(error, 'NotSupported')) return [];
      throw error;
    }
  }

  async listBlocks(
    node: NodeRef,
    from: BlockId,
    { limit, ...how }: Parameters<BlockClient['listBlocks']>[2],
  ): Promise<readonly StoredBlock[]> {
    const found: StoredBlock[] = [];
    while (found.length < limit) {
      const next = { ...from, localId: (found.at(-1)?.localId ?? from.localId - 1) + 1 };
      const page = await listPage(this.#reads, node, next, { limit: limit - found.length, ...how });
      if (page.blocks.length === 0) break;
      for (const { localId, chunks, corruption, whole } of page.blocks) {
        const more = { ...(corruption !== undefined && { corruption }), ...(whole && { whole }) };
        found.push({ localId, length: lengthOf(chunks), ...more });
      }
    }
    return found;
  }

  updateTls(tls: TlsOptions): void {
    this.#reads.updateTls(tls);
    for (const { client } of this.#writers.values()) client.updateTls({ default: tls });
    this.#tls = tls;
  }

  async close(): Promise<void> {
    this.#isClosed = true;
    this.#sweep?.cancel();
    for (const [id, writer] of this.#writers) this.#release(id, writer);
    await Promise.all([this.#reads.close(), ...this.#closing]);
  }

  #writeCoded(
    block: AllocatedBlock,
    layout: ShardSet,
    data: ArrivingBlock,
    signal: AbortSignal | undefined,
    slowShards: SlowShardPolicy | undefined,
  ): Promise<BlockRef> {
    const { localPieces, localReads, runtime } = this.#options;
    const { members } = block.pipeline;
    const remote = members.filter(({ id }) => !localPieces?.(id) && !localReads?.(id));
    // Shards on the drives of a single node have no other node to compare it with.
    const isWatched = slowShards !== undefined && members.some(({ id }) => id !== members[0]?.id);
    const watch = isWatched ? new ShardWatch(slowShards, remote, runtime) : undefined;
    const buffers = this.#segments;
    const connect = (node: NodeRef): Pick<ReadSource, 'call'> =>
      localPieces?.(node.id) ?? this.connect(node);
    return writeCoded({ block, layout, members, data, signal, buffers, connect, watch });
  }

  #writerOf(pipeline: Pipeline): PipelineWriter {
    const { id, leaderId, members } = pipeline;
    const known = this.#writers.get(id);
    if (known !== undefined) return known;
    if (this.#isClosed) throw new StoreError('Closed', 'the client is closed');
    const { runtime, logger, localWrites } = this.#options;
    const { writeTimeoutMs: timeoutMs, stalledPipelineMs, maxPipelines } = this.#settings;
    const stalled = this.#stalled.get(id);
    if (stalled !== undefined && runtime.clock.nowMs() < stalled.untilMs) throw stalled.error;
    if (this.#writers.size >= maxPipelines) this.#releaseIdle(0);
    const client = RaftClient.create({
      group: groupOf(pipeline),
      ...(leaderId !== undefined && members.some((one) => one.id === leaderId) && { leaderId }),
      ...(this.#tls !== undefined && { tls: { default: this.#tls } }),
      properties: this.#properties,
      retryPolicy: UNTIL_REMOVED,
      transport: this.#transport,
      runtime,
      logger,
    });
    const onBroken = (error: StoreError | undefined): void => {
      const untilMs = runtime.clock.nowMs() + stalledPipelineMs;
      if (error !== undefined) this.#stalled.set(id, { untilMs, error });
      this.#release(id, writer);
    };
    const writer = new PipelineWriter({
      pipeline,
      client,
      runtime,
      logger,
      timeoutMs,
      localWrites,
      frames: this.#frames,
      onBroken,
    });
    this.#writers.set(id, writer);
    this.#scheduleSweep();
    return writer;
  }

  #release(id: string, writer: PipelineWriter): void {
    if (this.#writers.get(id) !== writer) return;
    this.#writers.delete(id);
    const closing: Promise<void> = writer.close().finally(() => this.#closing.delete(closing));
    this.#closing.add(closing);
  }

  #releaseIdle(idleMs: number): void {
    for (const [id, writer] of this.#writers) {
      if (writer.stallWatch.isIdle && writer.stallWatch.idleMs >= idleMs) this.#release(id, writer);
    }
    const nowMs = this.#options.runtime.clock.nowMs();
    for (const [id, { untilMs }] of this.#stalled) if (untilMs <= nowMs) this.#stalled.delete(id);
  }

  #scheduleSweep(): void {
    const { idlePipelineMs } = this.#settings;
    const sweep = (): void => {
      this.#sweep = undefined;
      this.#releaseIdle(idlePipelineMs);
      if (this.#writers.size > 0) this.#scheduleSweep();
    };
    this.#sweep ??= this.#options.runtime.timers.schedule(idlePipelineMs / 2, sweep, true);
  }
}

function pathFor(
  length: number,
  wanted: WritePath | undefined,
  packedBytes: number,
): WritePath | 'small' {
  if (length === 0) return 'raft';
  if (wanted === 'stream') return wanted;
  if (length <= packedBytes) return 'small';
  return wanted ?? (length <= RAFT_PATH_BYTES ? 'raft' : 'stream');
}

export function createBlockClient(options: BlockClientOptions): BlockClient {
  return new DatanodeClient(options);
}
