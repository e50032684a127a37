/**
 * Decides which holders are deleted while their container lives on: excess replicas, second holders
 * of a shard, and former encodings (spec: O-10, O-56). The SCM first chooses the *survivors*, which
 * are the whole present encoding, intact. The node that deletes then has all of them read, and
 * looks for each of its own blocks there. Pure.
 */
import { shareOf } from '../../model/balance.js';
import { assertRule } from '../../model/rules.js';
import { chooseShards, Spread } from '../placement/shard-placement.js';
import { spread } from '../placement/zones.js';
import { historyOf } from '../state/rows.js';
import {
  type Holder,
  isInService,
  nodeOf,
  type Order,
  refOf,
  type Survivors,
} from '../state/state.js';
import { inEncoding, isWhole, wantedParts, withoutPlanned } from './encodings.js';
import { type Holders, lacksBlocksOfShards } from './holders.js';

const isAmong = ({ holders }: Survivors, { node, report }: Holder): boolean =>
  holders.some((one) => one.node === node && one.report.containerId === report.containerId);

/**
 * Undefined if no holder is in excess, or if none may go yet. A choice stands for as long as all of
 * it stays intact, since two different choices could delete each other's survivors
 * (spec: O-10a, O-10b).
 */
export function chooseSurvivors(holders: Holders): Survivors | undefined {
  const { view, row, container, live, intact, copying } = holders;
  const wanted = wantedParts(view, row.layout);
  if (withoutPlanned(live, row).length <= wanted) return undefined;
  if (copying.length + view.census.unreported.length > 0) return undefined;
  const candidates = inEncoding(intact, row.layout).filter(
    (one) => isInService(one.node) && !lacksBlocksOfShards(holders, one),
  );
  if (!isWhole(view, candidates, row.layout)) return undefined;
  const earlier = container.survivors;
  const unbroken = candidates.filter(
    (one) => earlier && isAmong(earlier, one) && one.node.returnedAtMs <= earlier.sinceMs,
  );
  const chosen = row.layout
    ? chooseShards(view, new Spread(view, row.layout), candidates)
    : chooseReplicas(holders, candidates);
  const stands = unbroken.length === wanted && earlier?.holders.length === wanted;
  return stands ? earlier : { holders: chosen, sinceMs: view.nowMs };
}

/** Those on the emptiest nodes stay, in as many zones as possible (spec: O-43). */
function chooseReplicas({ view, row }: Holders, candidates: readonly Holder[]): Holder[] {
  const leaving = view.moves.get(row.id)?.from;
  const nodes = candidates.map(nodeOf);
  nodes.sort(
    (a, b) =>
      Number(a === leaving) - Number(b === leaving) ||
      shareOf(a.usage) - shareOf(b.usage) ||
      b.freeBytes - a.freeBytes,
  );
  const chosen = spread(nodes, view.replicas);
  return candidates.filter(({ node }) => chosen.includes(node));
}

/**
 * The holders that should be deleted now. The node of each survivor must have confirmed it just
 * now, and so long after the choice that any earlier command to delete it has taken effect
 * (spec: O-10a). A node of 0.1.0 would not read the survivors first, and so deletes nothing.
 */
function chooseExcess({ view, row, live }: Holders, survivors: Survivors): Holder[] {
  const { trimDelayMs, heartbeatMs } = view.settings;
  const notBeforeMs = Math.max(survivors.sinceMs + trimDelayMs, view.nowMs - 2 * heartbeatMs);
  if (survivors.holders.some(({ node }) => node.heardAtMs < notBeforeMs)) return [];
  return withoutPlanned(live, row).filter(
    (one) => one.report.state !== 'open' && !isAmong(survivors, one) && one.node.level >= 2,
  );
}

/** A replica that goes for other replicas gets the command that nodes without shards know too. */
export function excessOrders(holders: Holders, survivors: Survivors): Order[] {
  const { view, row, intact } = holders;
  const excess = chooseExcess(holders, survivors);
  const staying = intact.filter((one) => isAmong(survivors, one) && !excess.includes(one));
  assertRule(
    row.state === 'closed' && isWhole(view, staying, row.layout),
    row.layout ? 'O-56' : 'O-10',
    `too little of container ${row.id} would remain`,
  );
  const kept = staying.map(({ node, report }) => ({
    node: refOf(node),
    ...(report.shard && { shardId: report.containerId }),
  }));
  const keptOn = kept.map(({ node }) => node);
  return excess.map(({ node, report: { containerId, shard } }) => ({
    node,
    command:
      (shard ?? row.layout) === undefined
        ? { kind: 'deleteContainer', containerId, keptOn, ...historyOf(row) }
        : { kind: 'retireContainer', containerId, origin: row.pipelineId, kept },
  }));
}
