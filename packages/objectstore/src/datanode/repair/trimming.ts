/**
 * Proves that an excess replica may be deleted. The SCM knows only what nodes report, and a replica
 * that has become corrupt unread reports nothing. So this node has every block of the replicas that
 * stay read and verified, and compares their lists with its own. The same proof lets a replica go
 * for shards, and a shard for replicas or other shards: each of them must have every block.
 */

import { loopSize } from '../../common/loop-size.js';
import { chunksAgree, lengthOf } from '../../model/checksums.js';
import { StoreError } from '../../model/errors.js';
import type { BlockData } from '../../proto/datanode-types.js';
import type { Holding } from '../../rpc/api/coding-api.js';
import { listPage } from '../../rpc/datanode/reads.js';
import type { RebuildDependencies } from '../rebuild/block-sources.js';
import type { Container } from '../storage/container.js';
import { wholeOf } from '../storage/rows.js';
import { detailed } from '../storage/trailer-reads.js';

/** The result of one comparison. */
export interface Proof {
  readonly holderIds: string;
  readonly atMs: number;
  /** The local blocks that a survivor lacks. A deletion in flight may explain them. */
  readonly uncovered: readonly number[];
  /** The last deletion that a survivor has applied. */
  readonly deletionSequence: number;
}

const PAGE_BLOCKS = loopSize(256, 2);
/** A proof that waited longer for its command is made again. */
const PROOF_VALID_MS = 60_000;

const idsOf = (survivors: readonly Holding[]): string =>
  `${survivors.map(({ node, shardId = '' }) => `${node.id} ${shardId}`).sort()}`;

/** Rejects if a survivor is corrupt, which its node then reports to the SCM. */
export async function compareWithSurvivors(
  deps: RebuildDependencies,
  container: Container,
  survivors: readonly Holding[],
): Promise<Proof> {
  const { connections, throttle, environment } = deps;
  const { signal, runtime } = environment;
  const uncovered = new Set<number>();
  let deletionSequence = 0;
  for (const { node: holder, shardId } of survivors) {
    const containerId = shardId ?? container.row.shard?.ownerId ?? container.id;
    for (let localId = 0; Number.isFinite(localId); ) {
      const options = { limit: PAGE_BLOCKS, verify: true, signal };
      const page = await listPage(connections, holder, { containerId, localId }, options);
      const corruption = page.blocks.find((block) => block.corruption)?.corruption;
      if (!page.isClosed || corruption !== undefined) {
        const why = corruption ?? 'it is not closed';
        throw new StoreError('Unavailable', `the replica at ${holder.address} is no copy: ${why}`);
      }
      const to = page.blocks.at(-1)?.localId ?? Number.POSITIVE_INFINITY;
      const listed = new Map(page.blocks.map((block) => [block.localId, block]));
      for await (const row of container.blocks(localId, to)) {
        const other = listed.get(row.localId);
        // Digests compare only blocks of the same length.
        const isLonger = other && row.whole && wholeOf(other).length > row.whole.length;
        const block = isLonger ? await detailed(environment, container, row) : row;
        if (other === undefined || !covers(other, block)) uncovered.add(block.localId);
      }
      for (const { chunks } of page.blocks) await throttle.take(lengthOf(chunks), signal);
      deletionSequence = Math.max(deletionSequence, page.deletionSequence);
      localId = to + 1;
    }
  }
  const atMs = runtime.clock.nowMs();
  return { holderIds: idsOf(survivors), atMs, uncovered: [...uncovered], deletionSequence };
}

/** What to do with an excess replica now. `merge`: it has blocks that the others need first. */
export function judge(
  proof: Proof | undefined,
  container: Container,
  { survivors, nowMs }: { readonly survivors: readonly Holding[]; readonly nowMs: number },
): 'compare' | 'wait' | 'merge' | 'delete' {
  if (proof?.holderIds !== idsOf(survivors) || nowMs - proof.atMs > PROOF_VALID_MS)
    return 'compare';
  if (proof.uncovered.every((id) => typeof container.find(id) !== 'object')) return 'delete';
  return container.row.deletionSequence < proof.deletionSequence ? 'wait' : 'merge';
}

/** Whether `other` is the same block as `own`, or a piece of it, or has `own` as its start. */
function covers(other: BlockData, own: BlockData): boolean {
  const [theirs, ours] = [wholeOf(other), wholeOf(own)];
  if (theirs.length < ours.length) return false;
  if (theirs.chunks && ours.chunks) return chunksAgree(ours.chunks, theirs.chunks);
  // If it is longer, the shards that have the writer's checksums decide.
  return theirs.length > ours.length ? ours.chunks !== undefined : theirs.digest === ours.digest;
}
