import type { DiskUse } from 'kontiki/internal/simulator';
import type { Machine } from '../world/machine.js';
import type { FaultContext } from './fault.js';

const WAIT_MS = 4000;

/**
 * Resolves right after a disk operation of this kind, which is one of the next `among`. Undefined
 * if the machine does not come to it.
 */
export function atStep(
  { run, random }: FaultContext,
  machine: Machine,
  kind: RegExp,
  among: number,
): Promise<DiskUse | undefined> {
  let left = 1 + random.below(among);
  return new Promise((resolve) => {
    const settle = (use?: DiskUse): void => {
      for (const volume of machine.volumes) volume.watchers.delete(watch);
      resolve(use);
    };
    const watch = (use: DiskUse): void => {
      if (kind.test(`${use.operation} ${use.path}`) && --left === 0)
        void run.sleep(0).then(() => settle(use));
    };
    for (const volume of machine.volumes) volume.watchers.add(watch);
    void run.during(WAIT_MS).then(() => settle());
  });
}
