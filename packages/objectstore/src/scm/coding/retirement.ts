/** Decides when leftovers and second holders of a shard are deleted (spec: O-56). */
import { widthOf } from '../../model/redundancy.js';
import { assertRule } from '../../model/rules.js';
import type { DatanodeCommand } from '../../rpc/api/scm-api.js';
import type { Replica } from '../review/replicas.js';
import { type CodingState, isLive, type NodeState, refOf } from '../state/state.js';
import { plannedLayoutOf } from './form-changes.js';
import { countShards, type Forms, inForm } from './forms.js';

/**
 * What is neither kept nor planned. Excess replicas of a replicated container have their own rule.
 */
export function excessOf({ row, all }: Forms, kept: readonly Replica[]): Replica[] {
  const planned = row.plan === undefined ? [] : inForm(all, plannedLayoutOf(row));
  return all.filter(
    (one) =>
      isLive(one.node) &&
      one.report.state !== 'open' &&
      (row.layout !== undefined || one.report.shard !== undefined) &&
      !kept.includes(one) &&
      !planned.includes(one),
  );
}

/**
 * `kept` is the whole present form, intact. As for an excess replica, each of its nodes must have
 * confirmed it just now, and long enough after it was chosen for any earlier command to delete it
 * to have taken effect. The node that deletes first has all of it read, and finds its own blocks
 * there.
 */
export function retirements(
  forms: Forms,
  state: CodingState,
  kept: readonly Replica[],
): (readonly [NodeState, DatanodeCommand])[] {
  const { view, row } = forms;
  const name = `${kept.map(({ node, report }) => `${node.ordinal} ${report.containerId}`).sort()}`;
  const sinceMs = state.kept?.name === name ? state.kept.sinceMs : view.nowMs;
  const isUnbroken = kept.every(({ node }) => node.returnedAtMs <= sinceMs);
  state.kept = { name, sinceMs: isUnbroken ? sinceMs : view.nowMs };
  const { trimDelayMs, heartbeatMs } = view.settings;
  const notBeforeMs = Math.max(state.kept.sinceMs + trimDelayMs, view.nowMs - 2 * heartbeatMs);
  if (kept.some(({ node }) => node.heardAtMs < notBeforeMs)) return [];
  const present = inForm(kept, row.layout).filter((one) => forms.intact.includes(one));
  const isWhole = row.layout
    ? countShards(present) === widthOf(row.layout)
    : present.length >= view.replicas;
  assertRule(isWhole, 'O-56', `too little of container ${row.id} would remain`);
  const holdings = kept.map(({ node, report }) => ({
    node: refOf(node),
    ...(report.shard && { shardId: report.containerId }),
  }));
  return excessOf(forms, kept).map(({ node, report: { containerId } }) => [
    node,
    { kind: 'retireContainer', containerId, origin: row.pipelineId, kept: holdings },
  ]);
}
