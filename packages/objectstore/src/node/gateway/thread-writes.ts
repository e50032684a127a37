/** The writes of a gateway thread to the datanode on the main thread. */
import type { RaftGroupId, Runtime, Timer } from 'kontiki';
import { unlessAborted } from 'kontiki/internal';
import { within } from '../../common/time.js';
import { StoreError } from '../../model/errors.js';
import { type DatanodeRequest, type DatanodeResponse, Result } from '../../proto/datanode-types.js';
import { isPackedPiece } from '../../rpc/datanode/packed-pieces.js';
import type { LocalReply, LocalStream, WriteTarget } from '../../rpc/datanode/write-target.js';
import { type DatanodeChannel, DraftWriter } from './draft-writer.js';
import type { LentFrames } from './lent-frames.js';
import { notStoredInTime, PieceBatches, type PieceBatchesOptions } from './piece-batches.js';
import { PipelineBatches } from './pipeline-batches.js';
import type { OpenDraft } from './protocol.js';
import type { ThreadDrives } from './thread-drives.js';

/** Nothing tells a piece that the write of its block has failed, so it ends when it is idle. */
const IDLE_PIECE_MS = 60_000;
/** As long as a writer on the main thread waits for a segment. */
const SEGMENT_TIMEOUT_MS = 15_000;

export interface ThreadWritesOptions {
  readonly nodeId: string;
  readonly channel: DatanodeChannel & PieceBatchesOptions['channel'];
  readonly drives: Pick<ThreadDrives, 'at'>;
  readonly frames: Pick<LentFrames, 'frameOf'>;
  readonly runtime: Pick<Runtime, 'timers'>;
  /** The datanode's setting. */
  readonly packBytes: number;
}

const STORED: DatanodeResponse = { result: Result.SUCCESS };

export class ThreadWrites implements WriteTarget {
  readonly nodeId: string;
  readonly #options: ThreadWritesOptions;
  readonly #batches: PieceBatches;
  readonly #pipelines: PipelineBatches;
  /** The pieces that wait for their next segments. */
  readonly #pieces = new Map<string, { readonly writer: DraftWriter; readonly timer: Timer }>();

  constructor(options: ThreadWritesOptions) {
    this.nodeId = options.nodeId;
    this.#options = options;
    this.#batches = new PieceBatches({ ...options, timeoutMs: SEGMENT_TIMEOUT_MS });
    this.#pipelines = new PipelineBatches(options);
  }

  submit({ uuid: group }: RaftGroupId, message: Uint8Array): Promise<LocalReply> | undefined {
    return this.#pipelines.submit(group, message);
  }

  async leaderOf({ uuid: group }: RaftGroupId): Promise<string | undefined> {
    return (await this.#options.channel.call('leaderOf', { group })).id;
  }

  async openStream({ uuid: group }: RaftGroupId, header: Uint8Array): Promise<LocalStream> {
    const draft = await this.#options.channel.call('openStream', { group, attached: header });
    const writer = this.#writerOf(draft);
    return {
      write: (parts) => writer.append(parts),
      close: (chunks) => writer.finish({ chunks, whole: undefined }),
      abandon: () => writer.abandon(),
    };
  }

  /** For WriteChunk. It fails as a connection would, so that a writer moves on from a slow disk. */
  async call(request: DatanodeRequest, signal: AbortSignal | undefined): Promise<DatanodeResponse> {
    const { runtime, packBytes } = this.#options;
    if (request.data === undefined || isPackedPiece(request, packBytes)) {
      await unlessAborted(this.#batches.write(request), signal);
      return STORED;
    }
    const response = this.#writeSegment(request).then(() => STORED);
    const done = await unlessAborted(within(runtime, SEGMENT_TIMEOUT_MS, response), signal);
    if (done === undefined) throw notStoredInTime(SEGMENT_TIMEOUT_MS);
    return done;
  }

  /** See `ShardWrites.write`. */
  async #writeSegment(request: DatanodeRequest): Promise<void> {
    const { channel, runtime } = this.#options;
    const { containerId, localId, chunk, data, whole } = request;
    const name = `${containerId}/${localId}`;
    const waiting = this.#pieces.get(name);
    this.#pieces.delete(name);
    waiting?.timer.cancel();
    const writer =
      waiting?.writer ?? this.#writerOf(await channel.call('openPiece', { containerId, localId }));
    if (data === undefined || chunk?.offset !== writer.length) {
      writer.abandon();
      throw new StoreError('ContainerClosed', `the shard ${containerId} lacks earlier segments`);
    }
    await writer.append([data]);
    if (whole !== undefined) return await writer.finish(request);
    await writer.rest();
    const expire = (): void => {
      if (this.#pieces.get(name)?.writer === writer) this.#pieces.delete(name);
      writer.abandon();
    };
    this.#pieces.set(name, { writer, timer: runtime.timers.schedule(IDLE_PIECE_MS, expire, true) });
  }

  #writerOf(draft: OpenDraft): DraftWriter {
    const { channel, drives } = this.#options;
    return new DraftWriter(draft, channel, drives.at(draft.diskPath));
  }
}
