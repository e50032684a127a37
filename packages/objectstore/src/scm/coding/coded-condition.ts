/** How healthy a coded container is, and which losses it would survive. Pure. */
import type { Layout } from '../../model/pieces.js';
import { widthOf } from '../../model/redundancy.js';
import type { Condition } from '../review/repair.js';
import type { Replica } from '../review/replicas.js';
import {
  type CodedCondition,
  isHealthy,
  isInService,
  isLive,
  type NodeState,
} from '../state/state.js';
import {
  anySuffices,
  closedAmong,
  countShards,
  type Forms,
  inForm,
  wholeBytesOf,
} from './forms.js';

/** Each shard has a row for every acknowledged block, so one closed and empty shard shows this. */
export function hasNoBlocks({ row, all, sources }: Forms): boolean {
  if (all.some(({ report }) => report.blockCount > 0)) return false;
  return row.state !== 'closed' || closedAmong(sources).length > 0;
}

export function codedConditionOf(
  forms: Forms,
  layout: Layout,
  builders: readonly NodeState[],
): Condition & { readonly coded: CodedCondition } {
  const { view, all, intact } = forms;
  const own = inForm(all, layout);
  const reachable = all.filter(({ node }) => isHealthy(node));
  const isSound = (one: Replica): boolean =>
    intact.includes(one) ||
    (isHealthy(one.node) && one.report.isCorrupt !== true && !forms.sources.includes(one));
  const sound = own.filter(isSound);
  const isEmpty = hasNoBlocks(forms);
  let health: Condition['health'] = 'healthy';
  if (!isEmpty && !view.census.unreported.some(isHealthy)) {
    const isLeftover = ({ report }: Replica): boolean =>
      report.shard?.firstId !==
      (forms.row.plan === 'replicas' ? undefined : (forms.row.plan ?? layout).firstId);
    const others = reachable.filter((one) => !own.includes(one) && isLeftover(one));
    const hasExcess = others.length > 0 || inForm(reachable, layout).length > widthOf(layout);
    if (hasExcess) health = 'overReplicated';
    const inService = sound.filter(({ node }) => isInService(node));
    if (countShards(inService) < widthOf(layout)) health = 'underReplicated';
    if (!anySuffices(reachable)) health = 'missing';
  }
  const uncorrupted = reachable.filter(({ report }) => report.isCorrupt !== true);
  const isCorrupt = health === 'underReplicated' && !anySuffices(uncorrupted);
  const running = sound.filter(({ node }) => isLive(node));
  const coded = {
    ...(isEmpty ? NOTHING_TO_LOSE : lossesOf(running, layout)),
    builders,
    wholeBytes: wholeBytesOf(forms),
    storedBytes: own.reduce(
      (sum, { node, report }) => sum + (isLive(node) ? report.usedBytes : 0),
      0,
    ),
  };
  return { health, holders: [], isCorrupt, coded };
}

type Losses = Pick<CodedCondition, 'survives' | 'neededNodes' | 'neededZones'>;

const NOTHING_TO_LOSE: Losses = {
  survives: { nodes: Number.POSITIVE_INFINITY, disks: Number.POSITIVE_INFINITY },
  neededNodes: [],
  neededZones: [],
};

function lossesOf(holders: readonly Replica[], { k }: Layout): Losses {
  // A second holder of a shard is about to be deleted, and so does not count.
  const shards = [...new Map(holders.map((one) => [one.report.containerId, one])).values()];
  const spare = shards.length - k;
  const groupBy = <Key>(keyOf: (one: Replica) => Key): Map<Key, number> => {
    const counts = new Map<Key, number>();
    for (const one of shards) counts.set(keyOf(one), (counts.get(keyOf(one)) ?? 0) + 1);
    return counts;
  };
  const survived = (counts: Map<unknown, number>): number => {
    let [left, losses] = [spare, 0];
    for (const count of [...counts.values()].sort((a, b) => b - a)) {
      left -= count;
      if (left >= 0) losses++;
    }
    return spare < 0 ? -1 : losses;
  };
  const needed = <Key>(counts: Map<Key | undefined, number>): Key[] =>
    [...counts].flatMap(([key, count]) => (key !== undefined && count > spare ? [key] : []));
  const byNode = groupBy(({ node }) => node);
  const byDisk = groupBy(({ node, report }) => `${node.row.id} ${report.diskId}`);
  return {
    survives: { nodes: survived(byNode), disks: survived(byDisk) },
    neededNodes: needed(byNode),
    neededZones: needed(groupBy(({ node }) => node.row.zone)),
  };
}
