/** A node ends its stop in good time, whatever the other nodes and the network do. */
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import { type Machine, STOP_TIMEOUT_MS } from '../world/machine.js';

/** The judge looks before the service manager kills the node. */
const LIMIT_MS = STOP_TIMEOUT_MS - 1000;

export function stops(run: Run): Observer {
  const stopping = new Map<Machine, { process: Machine['process']; sinceMs: number }>();
  const begin = (machine: Machine): void => {
    if (!machine.isReady || stopping.get(machine)?.process === machine.process) return;
    stopping.set(machine, { process: machine.process, sinceMs: run.nowMs });
  };
  return {
    onStop: begin,
    onLog(machine, _level, _message, _error, event) {
      if (event?.code === 'node-stopping') begin(machine);
    },
    onTick() {
      for (const [machine, stop] of stopping) {
        const isHung = machine.volumes.some(({ hungUntilMs }) => hungUntilMs > run.nowMs);
        const isFrozen = [machine, ...machine.threads].some(({ process }) => process?.isFrozen);
        if (machine.process !== stop.process) stopping.delete(machine);
        else if (isHung || isFrozen) stop.sinceMs = run.nowMs;
        else if (run.nowMs - stop.sinceMs > LIMIT_MS) {
          run.fail('stops', `${machine.host} has not ended its stop after ${LIMIT_MS} ms`);
        }
      }
    },
  };
}
