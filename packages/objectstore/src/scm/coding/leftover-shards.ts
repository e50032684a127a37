/** Repairs the replicas of a container from shards that are left of it (spec: O-55). Pure. */
import type { NodeState } from '../state/state.js';
import { closedAmong, type Forms, inForm, layoutsAmong, mayHaveMore, suffices } from './forms.js';
import { type Build, buildersOf, mayBuild } from './shard-placement.js';

/**
 * After a restore, a shard may have a block that the replicas have deleted in a history that is
 * gone. One replica at a time fetches what it can, and is complete from then on.
 */
export function fetchesFromShards({ view, row, sources, intact }: Forms): Build[] {
  if (buildersOf(view, row.id).length > 0) return [];
  const shards = sources.filter(({ report }) => report.shard !== undefined);
  const lacking = inForm(closedAmong(sources), undefined).find(
    (one) =>
      !intact.includes(one) &&
      one.report.isCorrupt !== true &&
      shards.some(({ report }) => mayHaveMore(report, one.report)) &&
      mayBuild(view, one.node, row.id, 0),
  );
  return lacking === undefined ? [] : [{ node: lacking.node, id: row.id, layout: undefined }];
}

/**
 * Once a container was converted to replicas, its former shards may have the only intact bytes of
 * a block. A copy between replicas does not read them, and a build does not read the replica's
 * set-aside files, so the two take turns until one succeeds.
 */
export function repairFromShards(forms: Forms, node: NodeState): Build | undefined {
  const { id } = forms.row;
  const closed = closedAmong(forms.sources);
  const replicas = inForm(closed, undefined);
  const isNeeded =
    replicas.some((one) => one.node === node) &&
    replicas.every(({ report }) => report.isCorrupt === true) &&
    layoutsAmong(closed).some((layout) => suffices(closed, layout));
  const isItsTurn = (node.replicationFailures.get(id)?.count ?? 0) % 2 === 0;
  return isNeeded && isItsTurn ? { node, id, layout: undefined } : undefined;
}
