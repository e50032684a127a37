/** Whenever `safe-to-stop` says yes, wiping that node loses nothing. */
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import { copiesOf, describeBlock, holdersOf } from '../workload/copies.js';
import type { Block } from '../workload/ledger.js';
import { isRecoverable } from '../workload/pieces.js';

/** The gate knows only what heartbeats have reported: of new blocks, and of new faults. */
const REPORTED_WITHIN_MS = 4000;

export function stopGate(run: Run): Observer {
  return {
    onSafeToStop(machine, sinceMs) {
      const knownByMs = sinceMs - REPORTED_WITHIN_MS;
      const isOnlyCopy = (block: Block): boolean => {
        if (!block.isCommitted || block.mayBeLost || block.startedMs > knownByMs) return false;
        if (run.tolerance.isInDoubt(block.containerId)) return false;
        const recent = block.destroyed.filter(({ atMs }) => atMs > knownByMs);
        // A flipped bit cannot be known until it is read.
        const unknown = [...block.rottenOn, ...recent.map((lost) => lost.machine)];
        const copies = copiesOf(block, run.volumes);
        const holders = [...holdersOf(copies), ...unknown];
        if ((block.pieceLostAtMs ?? 0) > knownByMs) return false;
        if (block.shards.size > 0 && block.rottenOn.size > 0) return false;
        if (
          isRecoverable(
            block,
            copies.filter(({ volume }) => volume.owner !== machine),
          )
        )
          return false;
        return holders.every((holder) => holder === machine);
      };
      run.reach('safe to stop');
      const block = run.ledger.needed.find(isOnlyCopy);
      if (block === undefined) return;
      const what = `no other node has ${describeBlock(block)}`;
      run.fail('true status', `${machine.host} is called safe to stop, although ${what}`);
    },
  };
}
