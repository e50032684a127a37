/**
 * A corrupt part is seldom corrupt everywhere: it may have lost only its trailer, or a range that
 * others have. So a block counts as lost only if it cannot be read as a client would (spec: O-29a).
 */
import type { BlockRef, NodeRef } from '../../model/blocks.js';
import { isStoreError } from '../../model/errors.js';
import type { BlockClient } from '../../rpc/datanode/block-client.js';
import { readCoded } from '../../rpc/datanode/coded-reads.js';
import { provesDamage } from '../../rpc/datanode/reads.js';
import { type Listing, piecesIn } from './fsck-shards.js';

type Reader = (start: number) => AsyncIterable<Uint8Array>;

/**
 * `lost`: every part has shown that it lacks some range. `unreadable`: no part gave that range,
 * but one that may have it has met a read error. `unanswered`: a node has not replied.
 */
export type ReadResult =
  | { readonly kind: 'readable' | 'lost' }
  | { readonly kind: 'unreadable' | 'unanswered'; readonly why: string };

export async function tryToRead(
  blocks: Pick<BlockClient, 'connect' | 'readBlock'>,
  block: BlockRef,
  listings: readonly Listing[],
  signal: AbortSignal | undefined,
): Promise<ReadResult> {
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
  let result: ReadResult = { kind: 'lost' };
  for (let [position, before] = [0, -1]; position > before; ) {
    before = position;
    // Only the last round counts, in which all parts fail at the same position.
    result = { kind: 'lost' };
    for (const read of [...ofReplicas, ...ofShards]) {
      try {
        for await (const bytes of read(position)) position += bytes.length;
        return { kind: 'readable' };
      } catch (error) {
        if (!isStoreError(error) || signal?.aborted) throw error;
        const { reason, details, message: why } = error;
        // A coded read is also `Unavailable` if no node has one of the pieces.
        if (reason === 'Unavailable' && details['isUnreachable'] !== false) {
          return { kind: 'unanswered', why };
        }
        const isProof = provesDamage(error) || isStoreError(error, 'NoSuchBlock', 'InvalidRange');
        if (!isProof) result = { kind: 'unreadable', why };
      }
    }
  }
  return result;
}
