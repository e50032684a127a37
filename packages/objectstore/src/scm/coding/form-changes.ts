/** Changes which form of a container is the present one, and which is planned (spec: O-55). */
import { type Layout, sameLayout, shardIdsOf } from '../../model/pieces.js';
import { policyOf, sameCode, widthOf } from '../../model/redundancy.js';
import { assertRule } from '../../model/rules.js';
import type { Cluster } from '../cluster.js';
import type { ContainerRow } from '../state/rows.js';
import type { ContainerState } from '../state/state.js';
import { domainOf, wantedCodeOf } from './domains.js';
import {
  closedAmong,
  countShards,
  type Forms,
  formsOf,
  inForm,
  layoutsAmong,
  mayHaveMore,
  suffices,
} from './forms.js';
import { placeReplicas, placeShards } from './shard-placement.js';

/** Undefined for replicas, and without a plan. */
export const plannedLayoutOf = ({ plan }: ContainerRow): Layout | undefined =>
  plan === 'replicas' ? undefined : plan;

/** Makes the changes that are due, and forgets the shards that are gone. */
export function reconsider(cluster: Cluster, container: ContainerState): void {
  const forms = formsOf(cluster, container.row);
  const { row } = forms;
  const better = betterLayout(forms);
  if (better !== undefined) {
    cluster.log('info', `container ${row.id} is taken from its ${policyOf(better)} shards`);
    cluster.updateContainer(container, { state: 'closed', layout: better, plan: undefined });
    cluster.requestAudit(row.id);
  } else if (row.plan !== undefined && isObsolete(forms)) {
    cluster.updateContainer(container, { plan: undefined });
  } else if (row.plan !== undefined && isFulfilled(forms)) {
    const layout = plannedLayoutOf(row);
    const built = inForm(forms.intact, layout);
    const isWhole = layout
      ? countShards(built) === widthOf(layout)
      : built.length >= cluster.replicas;
    assertRule(isWhole, 'O-55', `container ${row.id} would get a form that is not whole`);
    cluster.updateContainer(container, { layout, plan: undefined });
    cluster.options.count('conversions', 1);
  }
  forgetShards(cluster, row.id);
}

export function forgetShards(cluster: Cluster, ownerId: number): void {
  const { shards, index, copies, moves } = cluster;
  const row = cluster.containers.get(ownerId)?.row;
  const named = [row?.layout, row && plannedLayoutOf(row)].flatMap((one) =>
    one ? shardIdsOf(one) : [],
  );
  for (const id of [...shards.idsOf(ownerId)]) {
    if (named.includes(id) || index.of(id).length + copies.targetsOf(id).length > 0) continue;
    shards.delete(id);
    moves.delete(id);
  }
}

/**
 * Shards that the row does not name may be all that is left: the SCM may be a copy from before a
 * conversion, or the present form may have been lost before they were retired. They become the
 * present form if that one cannot be read, or if it is replicas that lack their blocks.
 */
function betterLayout({ view, row, all, sources }: Forms): Layout | undefined {
  if (view.census.unreported.length > 0) return undefined;
  const others = layoutsAmong(all).filter((one) => !sameLayout(one, row.layout));
  const present = inForm(all, row.layout).filter(({ node }) => node.liveness !== 'dead');
  const closed = closedAmong(sources);
  const isAhead = (layout: Layout): boolean => {
    if (row.layout !== undefined || sameLayout(layout, plannedLayoutOf(row))) return false;
    const fuller = closed.filter((one) =>
      present.every(({ report }) => report.state !== 'closed' || mayHaveMore(one.report, report)),
    );
    return suffices(fuller, layout);
  };
  const readable = others.filter((layout) => suffices(closed, layout));
  if (suffices(present, row.layout)) return readable.find(isAhead);
  // Even too few shards are the container's, if it has nothing else: they take its deletions.
  const hasNothing = inForm(all, undefined).length + inForm(all, row.layout).length === 0;
  return readable[0] ?? (hasNothing && row.layout === undefined ? others[0] : undefined);
}

function isObsolete({ view, row, all }: Forms): boolean {
  const [wanted, planned] = [wantedCodeOf(view, row), plannedLayoutOf(row)];
  if (!sameCode(wanted, planned)) return true;
  if (planned !== undefined && domainOf(view, planned) === 'disk' && view.replicas > 1) return true;
  return all.length > 0 && all.every(({ report }) => report.blockCount === 0);
}

function isFulfilled(forms: Forms): boolean {
  const layout = plannedLayoutOf(forms.row);
  const { keepers, isBusy } = layout ? placeShards(forms, layout) : placeReplicas(forms);
  return !isBusy && keepers.length >= (layout ? widthOf(layout) : forms.view.replicas);
}
