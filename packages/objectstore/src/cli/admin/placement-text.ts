/** The lines of `status` on where the data is, and on how well it is kept. */

import type { LossOutcome } from '../../client/status/losses.js';
import type { ClusterStatus } from '../../client/status/status.js';
import { counted, sizeText } from '../../model/text.js';
import type { BalancerStatus } from '../../rpc/api/scm-api.js';
import { usesCoding } from './redundancy-text.js';

export function placementLines({ storage, nodes = [], losses = [] }: ClusterStatus): string[] {
  const scrubs = nodes.flatMap(({ scrub }) => scrub ?? []);
  const sinceMs = Math.min(...scrubs.map(({ verifiedSinceMs = 0 }) => verifiedSinceMs));
  const running = scrubs.filter((scrub) => scrub.running).length;
  const busy = running > 0 ? `; ${counted(running, 'node')} scrubbing on demand` : '';
  const isKnown = scrubs.length > 0 && sinceMs > 0;
  const verified = isKnown ? `since ${new Date(sinceMs).toISOString()}` : 'except for some';
  const hasSeveral = (storage?.nodes.length ?? 0) > 1;
  return [
    ...(scrubs.length > 0 ? [`Scrub: all blocks written or verified ${verified}${busy}`] : []),
    ...(storage?.balancer && hasSeveral
      ? [balancerLine(storage.balancer, usesCoding(storage) ? 'container' : 'replica')]
      : []),
    ...(hasSeveral ? losses.map(lossLine) : []),
  ];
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
