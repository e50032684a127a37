/** Changes which encoding of a container is the present one, and which is planned (spec: O-55). */
import { type ShardSet, sameShardSet, shardIdsOf } from '../../model/pieces.js';
import { policyOf, sameCode } from '../../model/redundancy.js';
import { assertRule } from '../../model/rules.js';
import type { Cluster } from '../cluster.js';
import {
  closedAmong,
  inEncoding,
  isWhole,
  plannedSetOf,
  shardSetsAmong,
  suffices,
} from '../review/encodings.js';
import { type Holders, holdersOf, mayHaveMore, narrow } from '../review/holders.js';
import { type ContainerState, isInService } from '../state/state.js';
import { domainOf, wantedCodeOf } from './domains.js';

/** Makes the changes that are due, and forgets the shards that are gone. */
export function changeEncoding(cluster: Cluster, container: ContainerState): void {
  const holders = holdersOf(cluster, container);
  const { row } = holders;
  const better = betterShardSet(holders);
  if (better !== undefined) {
    const text = `container ${row.id} is taken from its ${policyOf(better)} shards`;
    cluster.log('info', text, { code: 'shard-set-adopted' });
    cluster.updateContainer(container, { state: 'closed', layout: better, plan: undefined });
    cluster.requestAudit(row.id);
  } else if (row.plan !== undefined && isObsolete(holders)) {
    cluster.updateContainer(container, { plan: undefined });
  } else if (row.plan !== undefined && isFulfilled(holders)) {
    const layout = plannedSetOf(row);
    const violation = `container ${row.id} would get an encoding that is not whole`;
    assertRule(isWhole(cluster, holders.intact, layout), 'O-55a', violation);
    cluster.updateContainer(container, { layout, plan: undefined });
    cluster.options.count('conversions', 1);
  }
  forgetShards(cluster, row.id);
}

/** Drops the ids of the shards that no row names, and that no node has or builds. */
export function forgetShards(cluster: Cluster, ownerId: number): void {
  const { shards, index, copies, moves } = cluster;
  const row = cluster.containers.get(ownerId)?.row;
  const sets = [row?.layout, row && plannedSetOf(row)];
  const named = sets.flatMap((one) => (one ? shardIdsOf(one) : []));
  for (const id of [...shards.idsOf(ownerId)]) {
    if (named.includes(id) || index.of(id).length + copies.targetsOf(id).length > 0) continue;
    shards.delete(id);
    moves.delete(id);
  }
}

/**
 * Shards that the row does not name may be all that is left: the SCM may be a copy from before a
 * conversion, or the present encoding may have been lost before they were deleted. They become the
 * present encoding if that one cannot be read, or if it is replicas that lack their blocks
 * (spec: O-55c).
 */
function betterShardSet({ view, row, all, sources }: Holders): ShardSet | undefined {
  if (view.census.unreported.length > 0) return undefined;
  const others = shardSetsAmong(all).filter((one) => !sameShardSet(one, row.layout));
  const present = inEncoding(all, row.layout).filter(({ node }) => node.liveness !== 'dead');
  const closed = closedAmong(sources);
  const isAhead = (set: ShardSet): boolean => {
    if (row.layout !== undefined || sameShardSet(set, plannedSetOf(row))) return false;
    const fuller = closed.filter((one) =>
      closedAmong(present).every(({ report }) => mayHaveMore(one.report, report)),
    );
    return suffices(fuller, set);
  };
  const readable = others.filter((set) => suffices(closed, set));
  if (suffices(present, row.layout)) return readable.find(isAhead);
  // Even too few shards are the container's if it has nothing else, since they have small blocks.
  const hasNothing = row.layout === undefined && inEncoding(all, undefined).length === 0;
  return readable[0] ?? (hasNothing ? others[0] : undefined);
}

/** The policy has changed, the plan would not survive a node, or no block is left to convert. */
function isObsolete({ view, row, all }: Holders): boolean {
  const planned = plannedSetOf(row);
  if (!sameCode(wantedCodeOf(view, row), planned)) return true;
  if (planned !== undefined && domainOf(view, planned) === 'disk' && view.replicas > 1) return true;
  return all.length > 0 && all.every(({ report }) => report.blockCount === 0);
}

function isFulfilled(holders: Holders): boolean {
  const planned = plannedSetOf(holders.row);
  const { view, intact, copying } = narrow(holders, planned);
  const serving = intact.filter(({ node }) => isInService(node));
  return copying.length + view.census.unreported.length === 0 && isWhole(view, serving, planned);
}
