/** Asks the datanodes how long a block is that its writer may have extended (spec: O-61a, O-63). */
import type { Runtime } from 'kontiki';
import { backoffMs, sleep } from '../../common/time.js';
import type { BlockRef, NodeRef } from '../../model/blocks.js';
import { lengthOf } from '../../model/checksums.js';
import { messageOf, StoreError } from '../../model/errors.js';
import { Command, createRequest } from '../../proto/datanode-types.js';
import type { BlockClient } from './block-client.js';
import type { Locations } from './locations.js';
import { nameOf } from './reads.js';

export interface BlockLengthDependencies {
  readonly locations: Pick<Locations, 'get' | 'refresh'>;
  readonly blocks: Pick<BlockClient, 'connect'>;
  readonly runtime: Runtime;
  readonly signal?: AbortSignal | undefined;
}

/** Covers the election of a pipeline's leader. */
const RETRY_MS = 2000;

/** With `isFinal`, the block takes no more writes afterwards. Fails with `Unavailable`. */
export async function measureBlock(
  { locations, blocks, runtime, signal }: BlockLengthDependencies,
  known: BlockRef,
  isFinal: boolean,
): Promise<BlockRef> {
  const { containerId, localId } = known;
  const command = isFinal ? Command.FinalizeBlock : Command.GetCommittedBlockLength;
  const ask = async (node: NodeRef): Promise<BlockRef> => {
    const request = createRequest(command, containerId, localId, known.commitSequenceId);
    const { block, committed } = await blocks.connect(node).call(request, signal);
    const { length = 0, commitSequenceId = 0 } = block
      ? { ...block, length: lengthOf(block.chunks) }
      : (committed ?? {});
    if (length >= known.length) return { containerId, localId, length, commitSequenceId };
    throw new StoreError('NoSuchBlock', `${node.address} has only ${length} bytes`);
  };
  const deadlineMs = runtime.clock.nowMs() + RETRY_MS;
  for (let round = 0; ; round++) {
    const { replicas } = await locations.get(containerId, signal);
    try {
      return await Promise.any(replicas.map(ask));
    } catch (error) {
      locations.refresh(containerId);
      if (runtime.clock.nowMs() >= deadlineMs) {
        const why =
          (error as AggregateError).errors.map(messageOf).join('; ') || 'it has no replica';
        const what = `the length of ${nameOf(known)} of an open file is unknown (${why})`;
        throw new StoreError('Unavailable', `${what}: run \`kontiki-objectstore status\``);
      }
    }
    await sleep(runtime, backoffMs(round, 500), signal);
  }
}
