/**
 * All nodes run one release, so the simulator plays an unfinished upgrade by lowering the level in
 * the replies from which datanodes learn it. Each learns the true one at a start or at its next
 * question, so some write the former formats beside others that do not.
 */
import { TRAILER_LEVEL } from '#src/datanode/storage/trailers.js';
import type { ControlRequest } from '#src/rpc/control/control-protocol.js';
import type { Run } from '../run.js';

export function delayUpgrade(run: Run, request: ControlRequest, reply: Promise<unknown>): void {
  if (run.nowMs >= (run.scenario.upgradeAtMs ?? 0) || request.method !== 'lookup') return;
  if (`${Object.keys(request.args as object)}` !== 'volume') return;
  const lower = (result: unknown): void => {
    const found = result as { level: number };
    found.level = Math.min(found.level, TRAILER_LEVEL - 1);
  };
  // The caller gets the failure.
  reply.then(lower, () => undefined);
}
