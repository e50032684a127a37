import type { Logger, Runtime } from 'kontiki';
import { unlessAborted } from 'kontiki/internal';
import { backoffMs, sleep } from '../../common/time.js';
import type { AllocatedBlock, BlockRef, Exclusions } from '../../model/blocks.js';
import { isStoreError, messageOf, StoreError } from '../../model/errors.js';
import { MIN_CODED_WRITE_BYTES } from '../../model/pieces.js';
import type { WriteWish } from '../../rpc/api/coding-api.js';
import type { BlockClient } from '../../rpc/datanode/block-client.js';
import { isSlowShard, type SlowShardPolicy } from '../../rpc/datanode/shard-watch.js';
import { SlowNodes } from '../../rpc/datanode/slow-nodes.js';
import { Suspects } from '../../rpc/datanode/suspects.js';
import type { TransferSettings } from '../settings.js';
import type { GrowingBlock } from './growing-block.js';

export interface BlockWriterDependencies {
  readonly blocks: Pick<BlockClient, 'writeBlock' | 'streamBlock'>;
  readonly settings: TransferSettings;
  readonly runtime: Runtime;
  readonly logger: Logger;
}

/** A pipeline that only this writer cannot reach stays open, and each try costs a timeout. */
const AVOID_PIPELINE_MS = { first: 5000, longest: 120_000 };
const AVOID_CONTAINER_MS = 10_000;
/**
 * So many attempts of a write may give up a coded block because a node is slow. The second block
 * can come from an older lease. If the third has that node too, the cluster offers no other way.
 */
const IMPATIENT_ATTEMPTS = 2;

/** Writes the bytes of one block, and takes another block elsewhere after each failure. */
export class BlockWriter {
  readonly #deps: BlockWriterDependencies;
  readonly #pipelines: Suspects<string>;
  readonly #containers: Suspects<number>;
  readonly #slowNodes: SlowNodes;

  constructor(deps: BlockWriterDependencies) {
    this.#deps = deps;
    const { first, longest } = AVOID_PIPELINE_MS;
    this.#pipelines = new Suspects(deps.runtime.clock, first, longest);
    this.#containers = new Suspects(deps.runtime.clock, AVOID_CONTAINER_MS);
    this.#slowNodes = new SlowNodes(deps.runtime.clock);
  }

  /** Where writes of this client have failed lately, or are slow. */
  get exclusions(): Exclusions {
    const nodeIds = this.#slowNodes.list();
    return {
      pipelineIds: this.#pipelines.list(),
      containerIds: this.#containers.list(),
      ...(nodeIds.length > 0 && { nodeIds }),
    };
  }

  /** What to ask the OM for, for a block of this size. */
  wishFor(length: number, { redundancy }: Pick<WriteWish, 'redundancy'>): WriteWish {
    const isLarge = length >= Math.min(MIN_CODED_WRITE_BYTES, this.#deps.settings.blockBytes);
    return { size: isLarge ? 'large' : 'small', ...(redundancy && { redundancy }) };
  }

  /**
   * Tries one block after another until a write succeeds or the time for retries is over.
   * `allocate` gets the block that the previous attempt failed on.
   */
  async write<Block extends AllocatedBlock>(
    data: readonly Uint8Array[],
    allocate: (failed: Block | undefined) => Promise<Block>,
    signal: AbortSignal | undefined,
  ): Promise<{ readonly block: Block; readonly ref: BlockRef }> {
    const { blocks, settings, runtime, logger } = this.#deps;
    const path = settings.writePath === 'auto' ? undefined : settings.writePath;
    const { packedBytes } = settings;
    const deadlineMs = runtime.clock.nowMs() + settings.retryTimeoutMs;
    let block: Block | undefined;
    for (let attempt = 0; ; attempt++) {
      block = await unlessAborted(allocate(block), signal);
      try {
        const options = { path, packedBytes, signal, slowShards: this.#policyOf(attempt) };
        return { block, ref: await blocks.writeBlock(block, data, options) };
      } catch (error) {
        signal?.throwIfAborted();
        if (!isStoreError(error) || isStoreError(error, 'Closed', 'InvalidArgument')) throw error;
        this.#avoid(block, error);
        const isOverdue = runtime.clock.nowMs() >= deadlineMs;
        if (isOverdue && !isSlowShard(error)) throw gaveUp(error, attempt + 1);
        logger.log('debug', `writing to container ${block.containerId} failed: ${error.message}`);
      }
      if (attempt > 0) await sleep(runtime, backoffMs(attempt, 500), signal);
    }
  }

  /**
   * One attempt with bytes that still arrive. It never rejects: without a `ref` the caller goes on
   * with `write`, which reports a failure that lasts. A `block` without a `ref` has failed.
   */
  async tryEarly<Block extends AllocatedBlock>(
    data: GrowingBlock,
    expectedBytes: number,
    allocate: () => Promise<Block>,
  ): Promise<{ readonly block?: Block; readonly ref?: BlockRef | undefined }> {
    let block: Block | undefined;
    try {
      block = await unlessAborted(allocate(), data.signal);
      const { blocks } = this.#deps;
      const policy = this.#policyOf(0);
      const ref = await blocks.streamBlock(block, data, data.signal, expectedBytes, policy);
      return ref === undefined ? {} : { block, ref };
    } catch (error) {
      this.#deps.logger.log('debug', `a block is written once it is whole: ${messageOf(error)}`);
      if (block === undefined || data.signal.aborted || !isStoreError(error)) return {};
      this.#avoid(block, error);
      return { block };
    }
  }

  #policyOf(attempt: number): SlowShardPolicy {
    return { slowNodes: this.#slowNodes, mayLeave: attempt < IMPATIENT_ATTEMPTS };
  }

  #avoid({ pipeline, containerId }: AllocatedBlock, error: StoreError): void {
    // The SCM would replace an excluded pipeline even by replicas that survive fewer losses.
    if (isSlowShard(error)) return;
    if (error.reason === 'Unavailable') this.#pipelines.add(pipeline.id);
    else this.#containers.add(containerId);
  }
}

function gaveUp(cause: StoreError, attempts: number): StoreError {
  return new StoreError(
    cause.reason === 'ClusterFull' ? 'ClusterFull' : 'Unavailable',
    `no datanodes took a block in ${attempts} attempts; the last: ${cause.message}. ` +
      'Run `kontiki-objectstore status` to see which nodes are down or full',
    { cause },
  );
}
