/** A single node answers a write only when M + 1 drives have it, less the failed ones (O-87e). */
import { codeOf, type Redundancy } from '#src/model/redundancy.js';
import type { Observer } from '../observer.js';
import type { Run } from '../run.js';
import type { Machine } from '../world/machine.js';
import type { Volume } from '../world/volume.js';
import { durablePlacesOf, WRITES } from './log-order.js';

const parityOf = (holder: unknown): number =>
  codeOf((holder as { policy?: Redundancy } | undefined)?.policy)?.m ?? 0;

/** A full drive excuses the other writes, and not these. */
const UPLOADS = new Set(['commitKey', 'commitPart', 'copyKey']);

const isFaulty = (machine: Machine, volume: Volume): boolean =>
  volume.hasMalfunctioned ||
  volume.isBroken ||
  volume.hungUntilMs > 0 ||
  machine.covers.has(volume) ||
  ![...machine.mounts.values()].includes(volume);

export function protectedWrites(run: Run): Observer {
  /** Of the least policy that can be in force. */
  let parity = 0;
  /** The parities of the changes without an answer, which may take effect at any time. */
  const unanswered = new Map<string, number>();
  const failed = new Set<Volume>();
  const failedOrFull = new Set<Volume>();
  const noteFaults = (): void => {
    for (const machine of run.machines) {
      for (const volume of [machine.home, ...machine.disks]) {
        if (isFaulty(machine, volume)) failed.add(volume);
        if (failed.has(volume) || volume.isHarmed || volume.isUnreliable) failedOrFull.add(volume);
      }
    }
  };
  const forget = (): void => {
    parity = 0;
  };
  return {
    onTick: noteFaults,
    // A drive may be missing for one short run of the node, between two ticks.
    onStart: noteFaults,
    onOpen: noteFaults,
    onRestore: forget,
    onRestoreCommand: forget,
    onCall(_from, { service, method, args, requestId }, reply) {
      const [machine, another] = run.machines;
      if (machine === undefined || another !== undefined) return;
      const [startedMs, parityAtStart] = [run.nowMs, parity];
      const confirm = (result: unknown): void => {
        unanswered.delete(requestId);
        parity = Math.min(parityOf(result), ...unanswered.values());
      };
      const check = (): void => {
        if (machine.isDoomed || run.tolerance.mayBeUndone({ startedMs, endedMs: run.nowMs }))
          return;
        noteFaults();
        const drives = machine.disks.filter((disk) => machine.blockVolumes.includes(disk));
        const wanted = Math.min(parity + 1, parityAtStart + 1, drives.length);
        const isStrict = UPLOADS.has(method) && !machine.flags.scm?.settings?.allowsLessProtection;
        const failures = (isStrict ? failed : failedOrFull).size;
        const { length } = durablePlacesOf(machine, service, requestId);
        if (length + failures >= wanted) return;
        const what = `${length} copies, where the policy needs ${wanted}`;
        run.fail('protected writes', `${method} is answered with ${what} and ${failures} failed`);
      };
      // The caller gets each failure.
      if (WRITES.has(method)) reply.then(check, () => undefined);
      if (method !== 'setRedundancy') return;
      unanswered.set(requestId, parityOf(args));
      parity = Math.min(parity, parityOf(args));
      reply.then(confirm, () => undefined);
    },
  };
}
