import type { Runtime } from 'kontiki';
import { allFinished } from '../../common/tasks.js';
import { pacer } from '../../common/time.js';
import type { Container } from './container.js';

type Placed = Pick<Container, 'disk'>;

/** Disks that share a drive share its time. Containers without a disk have the empty name. */
export const driveOf = ({ disk }: Placed): string => disk?.device?.drive ?? disk?.id ?? '';

/** Gives `work` the containers of each drive, in their order. The drives work side by side. */
export async function onEachDrive<One extends Placed>(
  runtime: Runtime,
  containers: Iterable<One>,
  work: (own: readonly One[]) => Promise<unknown>,
): Promise<void> {
  const pause = pacer(runtime);
  const byDrive = new Map<string, One[]>();
  for (const container of containers) {
    const drive = driveOf(container);
    const own = byDrive.get(drive);
    if (own === undefined) byDrive.set(drive, [container]);
    else own.push(container);
    await pause();
  }
  await allFinished([...byDrive.values()].map(work));
}
