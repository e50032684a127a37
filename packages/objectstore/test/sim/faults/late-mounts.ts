/** Drives of another store are mounted over the folders of a running node, in any order. */
import { decodeStamp, encodeStamp, STAMP_FILE } from '#src/mirror/roster.js';
import type { Run } from '../run.js';
import { pick } from '../scenario.js';
import { Volume } from '../world/volume.js';
import { type FaultContext, mishandling } from './fault.js';

function withOtherIds(path: string, content: Uint8Array): Uint8Array {
  const stamp = path.endsWith(`/${STAMP_FILE}`) ? decodeStamp(path, content) : undefined;
  if (stamp !== undefined) return encodeStamp({ ...stamp, nodeId: 'other', placeId: 'other' });
  if (!/\/(disk\.json|node\.json|mark)$/.test(path)) return content;
  const text = Buffer.from(content).toString();
  return Buffer.from(text.replace(/[\da-f]{8}(?=-[\da-f]{4}-)/g, '00000000'));
}

/** It has all the names of the node's own drive, so that any operation by path finds its file. */
function foreignTwinOf(run: Run, own: Volume, point: string): Volume {
  const twin = new Volume(run, own.owner, `${point} of another store`);
  twin.restore(own.image().map(([path, bytes]) => [path, bytes && withOtherIds(path, bytes)]));
  twin.watchers.add((use) => run.emit((observer) => observer.onForeignUse?.(twin, use)));
  return twin;
}

export async function mountForeignDrives(context: FaultContext): Promise<void> {
  const { run, random, machine, durationMs, tell } = context;
  // Other faults would take the foreign drives for the node's.
  if (!(await context.alone())) return;
  const hasStore = ([point]: [string, Volume]): boolean =>
    ['disk.json', 'node.json'].some((name) => machine.has(`${point}/${name}`));
  const mounts = random.shuffle([...machine.mounts].filter(hasStore));
  const hidden = mounts.slice(0, 1 + random.below(mounts.length));
  await mishandling([machine], async () => {
    // A start on those drives would be a start of the other store.
    machine.hold();
    machine.hasLackedDisk = true;
    for (const [point, own] of hidden) {
      await run.sleep(pick(random, [0, 3, 30, 300, 1000]));
      tell(`a drive of another store is mounted over ${own.name}`);
      machine.covers.set(own, foreignTwinOf(run, own, point));
      own.isHarmed = true;
      own.hasFailed = true;
    }
    await run.sleep(1500 + durationMs);
    machine.covers.clear();
    machine.release();
  });
}
