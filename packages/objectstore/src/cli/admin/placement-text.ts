/** The lines of `status` on where the data is, and on how well it is kept. */

import type { LossOutcome } from '../../client/status/losses.js';
import type { ClusterStatus, NodeSummary } from '../../client/status/status.js';
import { counted, sizeText } from '../../model/text.js';
import type { BalancerStatus, StorageStatus } from '../../rpc/api/scm-api.js';
import { usesCoding } from './redundancy-text.js';

export function placementLines({ storage, nodes = [], losses = [] }: ClusterStatus): string[] {
  const scrubs = nodes.flatMap(({ scrub }) => scrub ?? []);
  const sinceMs = Math.min(...scrubs.map(({ verifiedSinceMs = 0 }) => verifiedSinceMs));
  const running = scrubs.filter((scrub) => scrub.running).length;
  const busy = running > 0 ? `; ${counted(running, 'node')} scrubbing on demand` : '';
  const isKnown = scrubs.length > 0 && sinceMs > 0;
  const verified = isKnown ? `since ${new Date(sinceMs).toISOString()}` : 'except for some';
  const deadBytes = nodes.reduce((sum, node) => sum + (node.deadBytes ?? 0), 0);
  const hasSeveral = (storage?.nodes.length ?? 0) > 1;
  return [
    ...(storage?.repairs.length ? [copyLine(storage)] : []),
    ...(scrubs.length > 0 ? [`Scrub: all blocks written or verified ${verified}${busy}`] : []),
    ...(deadBytes > 0 ? [`Dead space: ${sizeText(deadBytes)} in packs`] : []),
    ...nodes.flatMap(taskLine),
    ...(storage?.balancer && hasSeveral
      ? [balancerLine(storage.balancer, usesCoding(storage) ? 'container' : 'replica')]
      : []),
    ...(hasSeveral ? losses.map(lossLine) : []),
  ];
}

function taskLine({ address, tasks = [] }: NodeSummary): string[] {
  const parts = tasks.map(({ name, done, total, completedMs }) => {
    if (total > 0) return `${name} at ${done} of ${total}`;
    if (completedMs === undefined) return `${name} not completed`;
    return `${name} done ${new Date(completedMs).toISOString()}`;
  });
  return parts.length === 0 ? [] : [`Background work of ${address}: ${parts.join('; ')}`];
}

function copyLine({ repairs, containers }: StorageStatus): string {
  const sum = (field: 'copiedBytes' | 'totalBytes'): string =>
    sizeText(repairs.reduce((total, repair) => total + repair[field], 0));
  const progress = `${sum('copiedBytes')} of ${sum('totalBytes')} done`;
  const left = `${counted(containers.underReplicated, 'container')} left to repair`;
  return `Copies in progress: ${repairs.length}, with ${progress}; ${left}`;
}

function balancerLine(
  { state, moves, movingBytes, spreadPercent }: BalancerStatus,
  noun: string,
): string {
  const moving = `moving ${counted(moves, noun)} with ${sizeText(movingBytes)}`;
  const spread = `the nodes' use of their space differs by ${spreadPercent} %`;
  return `Balancer: ${state === 'moving' ? moving : state}; ${spread}`;
}

function lossLine({ zone, keepsData, keepsService, reasons }: LossOutcome): string {
  const what = `Loss of ${zone === undefined ? 'any one node' : `the zone ${zone}`}`;
  if (keepsData && keepsService) return `${what}: survived`;
  const result = keepsData ? 'no block is lost, but service stops' : 'objects may be lost';
  return `${what}: ${result} (${reasons.join('; ')})`;
}
