/**
 * Proves that an excess replica may be deleted. The SCM knows only what nodes report, and a replica
 * whose bits have rotted unread reports nothing. So this node has every block of the replicas that
 * stay read and verified, and compares their lists with its own.
 */
import type { NodeRef } from '../../model/blocks.js';
import { chunksAgree, lengthOf } from '../../model/checksums.js';
import { StoreError } from '../../model/errors.js';
import type { BlockData } from '../../proto/datanode-types.js';
import { listPage } from '../../rpc/datanode/reads.js';
import type { Container } from '../storage/container.js';
import type { RepairDependencies } from './container-repair.js';

/** The result of one comparison. */
export interface Proof {
  readonly holderIds: string;
  readonly atMs: number;
  /** The local blocks that a kept replica lacks. A deletion in flight may explain them. */
  readonly uncovered: readonly number[];
  /** The last deletion that a kept replica has applied. */
  readonly deletionSequence: number;
}

const PAGE_BLOCKS = 256;
/** A proof that waited longer for its command is made again. */
const PROOF_VALID_MS = 60_000;

const idsOf = (keptOn: readonly NodeRef[]): string => `${keptOn.map(({ id }) => id).sort()}`;

/** Rejects if a kept replica is corrupt, which its node then reports to the SCM. */
export async function compareWithKept(
  deps: RepairDependencies,
  container: Container,
  keptOn: readonly NodeRef[],
): Promise<Proof> {
  const { connections, throttle, environment } = deps;
  const { signal, runtime } = environment;
  const uncovered = new Set<number>();
  let deletionSequence = 0;
  for (const holder of keptOn) {
    for (let localId = 0; Number.isFinite(localId); ) {
      const options = { limit: PAGE_BLOCKS, verify: true, signal };
      const from = { containerId: container.id, localId };
      const page = await listPage(connections, holder, from, options);
      const corruption = page.blocks.find((block) => block.corruption)?.corruption;
      if (!page.isClosed || corruption !== undefined) {
        const why = corruption ?? 'it is not closed';
        throw new StoreError('Unavailable', `the replica at ${holder.address} is no copy: ${why}`);
      }
      const to = page.blocks.at(-1)?.localId ?? Number.POSITIVE_INFINITY;
      for (const id of await lackedBy(page.blocks, container, localId, to)) uncovered.add(id);
      for (const { chunks } of page.blocks) await throttle.take(lengthOf(chunks), signal);
      deletionSequence = Math.max(deletionSequence, page.deletionSequence);
      localId = to + 1;
    }
  }
  const atMs = runtime.clock.nowMs();
  return { holderIds: idsOf(keptOn), atMs, uncovered: [...uncovered], deletionSequence };
}

/** What to do with an excess replica now. `merge`: it has blocks that the others need first. */
export function judge(
  proof: Proof | undefined,
  container: Container,
  { keptOn, nowMs }: { readonly keptOn: readonly NodeRef[]; readonly nowMs: number },
): 'compare' | 'wait' | 'merge' | 'delete' {
  if (proof?.holderIds !== idsOf(keptOn) || nowMs - proof.atMs > PROOF_VALID_MS) return 'compare';
  if (proof.uncovered.every((id) => typeof container.find(id) !== 'object')) return 'delete';
  return container.row.deletionSequence < proof.deletionSequence ? 'wait' : 'merge';
}

/** The local blocks from `from` to `to` whose bytes are not all among `listed`. */
async function lackedBy(
  listed: readonly BlockData[],
  container: Container,
  from: number,
  to: number,
): Promise<number[]> {
  const chunksById = new Map(listed.map(({ localId, chunks }) => [localId, chunks]));
  const lacked: number[] = [];
  for await (const page of container.blocks(from)) {
    for (const { localId, chunks, length } of page) {
      if (localId > to) return lacked;
      const other = chunksById.get(localId);
      const isCovered = other !== undefined && chunksAgree(chunks, other);
      if (!isCovered || lengthOf(other) < length) lacked.push(localId);
    }
  }
  return lacked;
}
