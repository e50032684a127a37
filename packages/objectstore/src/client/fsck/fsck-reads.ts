/**
 * A corrupt part is seldom corrupt everywhere: it may have lost only its trailer, or a range that
 * others have. So a block counts as lost only if it cannot be read as a client would (spec: O-29a).
 */
import type { BlockRef, NodeRef } from '../../model/blocks.js';
import { isStoreError } from '../../model/errors.js';
import type { BlockClient } from '../../rpc/datanode/block-client.js';
import { readCoded } from '../../rpc/datanode/coded-reads.js';
import { type Listing, piecesIn } from './fsck-shards.js';

type Reader = (start: number) => AsyncIterable<Uint8Array>;

/** Also true if a node that was asked has not replied, since that proves no loss. */
export async function mayBeReadable(
  blocks: Pick<BlockClient, 'connect' | 'readBlock'>,
  block: BlockRef,
  listings: readonly Listing[],
  signal: AbortSignal | undefined,
): Promise<boolean> {
  const { localId, length: end } = block;
  const access = { connect: (node: NodeRef) => blocks.connect(node), signal };
  const ofReplicas = listings
    .filter((one) => one.layout === undefined && (one.blocks.get(localId)?.length ?? 0) >= end)
    .map(
      ({ node }): Reader =>
        (start) =>
          blocks.readBlock(node, block, { start, end }, signal),
    );
  const ofShards = piecesIn(listings, localId, end, 'also corrupt ones').flatMap(
    ({ layout, whole }): Reader[] => {
      if (whole === undefined) return [];
      const coded = { ...block, length: whole.length, digest: whole.digest };
      return [(start) => readCoded(access, layout, coded, { start, end })];
    },
  );
  for (let [position, before] = [0, -1]; position > before; ) {
    before = position;
    for (const read of [...ofReplicas, ...ofShards]) {
      try {
        for await (const bytes of read(position)) position += bytes.length;
        return true;
      } catch (error) {
        if (!isStoreError(error) || signal?.aborted) throw error;
        // A coded read is also `Unavailable` if no node has one of the pieces.
        if (error.reason === 'Unavailable' && error.details['isUnreachable'] !== false) return true;
      }
    }
  }
  return false;
}
