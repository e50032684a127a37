/** Reads that fail for a while, although every byte is still on the drives (O-29g). */
import { type DiskFaults, SimInode } from 'kontiki/internal/simulator';
import { repair } from '../operator.js';
import { pick } from '../scenario.js';
import type { Volume } from '../world/volume.js';
import type { Fault, FaultContext } from './fault.js';

/** Makes the present block files of a volume unreadable, and returns the end of that. */
function forbidReads(volume: Volume, code: string, fails: () => boolean) {
  const { unreadable, readErrorsUntilMs, containerNames } = volume;
  for (const [, file] of volume.blockFiles) unreadable.add(file);
  for (const name of containerNames) readErrorsUntilMs.set(name, Infinity);
  const fault: DiskFaults = ({ operation, path }) => {
    const file = operation === 'read' && volume.tree.find(path);
    return file instanceof SimInode && unreadable.has(file) && fails() ? code : undefined;
  };
  volume.faults.add(fault);
  return (nowMs: number): void => {
    for (const name of containerNames) readErrorsUntilMs.set(name, nowMs);
    volume.faults.delete(fault);
    unreadable.clear();
  };
}

/** As after a copy by another user, or with a bad controller. The operator repairs meanwhile. */
async function repairUnreadable(context: FaultContext): Promise<void> {
  const { run, random, tell } = context;
  if (!(await context.alone())) return;
  const code = pick(random, ['EACCES', 'EIO', 'ETIMEDOUT']);
  const percent = pick(random, [90, 100, 100]);
  tell(`${percent}% of the reads of block files fail with ${code}, and the store is repaired`);
  const volumes = new Set(run.nodes.flatMap(({ blockVolumes }) => blockVolumes));
  const ends = [...volumes].map((one) => forbidReads(one, code, () => random.chance(percent)));
  await repair(run);
  for (const end of ends) end(run.nowMs);
}

export const READ_FAULTS: readonly Fault[] = [
  { name: 'read errors that pass', weight: 1, run: repairUnreadable },
];
