/** What makes the store move its replicas: uneven space, emptied disks, zones and maintenance. */
import type { DiskUse } from 'kontiki/internal/simulator';
import { prepareJoiner } from '../operator.js';
import type { Run } from '../run.js';
import { pick } from '../scenario.js';
import { command } from '../workload/client.js';
import { DISK_PATHS, type Machine } from '../world/machine.js';
import { VOLUME_BYTES } from '../world/volume.js';
import { anyEnd, type Fault, type FaultContext, mishandling, whileDown } from './fault.js';

/** A little more than the reserve of a disk and the least free space of a node. */
const SCARCE_BYTES = 5_020_000;
const ZONES = ['east', 'west', 'north'];

/** Other files take nearly all space of some disks, so their containers move to other ones. */
async function crowd({ run, random, machine, durationMs, tell }: FaultContext): Promise<void> {
  const own = machine.blockVolumes.filter(
    (volume) => machine.disks.includes(volume) && volume.availableBytes === VOLUME_BYTES,
  );
  const volumes = random.chance(70) ? own : own.slice(0, 1);
  if (volumes.length === 0) return;
  tell(`other files crowd ${volumes.map(({ name }) => name)}`);
  for (const volume of volumes) volume.availableBytes = SCARCE_BYTES;
  if (run.nodes.length === 3) prepareJoiner(run).release();
  await run.during(3000 + durationMs);
  for (const volume of volumes) volume.availableBytes = VOLUME_BYTES;
}

/** Resolves some disk operations after a move between disks has begun, or after a while. */
async function withinMove({ run, random, machine }: FaultContext): Promise<boolean> {
  let left = 1 + random.below(40);
  let hasBegun = false;
  return await new Promise<boolean>((resolve) => {
    const watch = ({ operation, path }: DiskUse): void => {
      hasBegun ||= operation === 'mkdir' && path.endsWith('/incoming');
      if (hasBegun && --left === 0) void run.sleep(0).then(() => settle(true));
    };
    const settle = (result: boolean): void => {
      for (const volume of machine.volumes) volume.watchers.delete(watch);
      resolve(result);
    };
    for (const volume of machine.volumes) volume.watchers.add(watch);
    void run.during(4000).then(() => settle(false));
  });
}

/**
 * A node with one disk gets a second one first. The operator later follows `status`, and cancels.
 */
async function emptyDisk(context: FaultContext): Promise<void> {
  const { run, random, machine, tell } = context;
  if (machine.flags.disks === undefined) return;
  if (machine.flags.disks.length === 1) {
    await mishandling([machine], () =>
      whileDown([machine], anyEnd(random), () => {
        tell(`${machine.host} gets a second disk`);
        machine.flags = { ...machine.flags, disks: DISK_PATHS };
      }),
    );
    await run.until(() => machine.isReady, 5000);
  }
  const path = random.chance(75) ? DISK_PATHS[0] : DISK_PATHS[1];
  const { error } = await command(run, ({ store }) => store.admin.emptyDisk(machine.address, path));
  if (error !== undefined) return;
  tell(`${path} of ${machine.host} is emptied`);
  if (random.chance(30) || !(await withinMove(context))) return;
  tell(`${machine.host} crashes while it moves a container`);
  const end = (one: Machine) => (random.chance(70) ? one.losePower() : one.kill());
  await whileDown([machine], end, () => undefined);
}

/** Restarts a node in a zone. */
export function giveZone(run: Run, machine: Machine, zoneCount = ZONES.length): Promise<void> {
  const zone = ZONES[run.machines.indexOf(machine) % zoneCount];
  return whileDown(
    [machine],
    (one) => one.stop(),
    () => {
      machine.flags = { ...machine.flags, zone };
    },
  );
}

async function introduceZones({ run, random, tell }: FaultContext): Promise<void> {
  const zoneCount = pick(random, [2, 3]);
  tell(`the nodes are restarted in ${zoneCount} zones`);
  for (const machine of run.nodes) {
    if (run.isHealing) return;
    await mishandling([machine], () => giveZone(run, machine, zoneCount));
    await run.until(() => machine.isReady, 2000);
  }
}

/** The work may take longer than was announced. */
async function maintain({ run, random, machine, durationMs, tell }: FaultContext): Promise<void> {
  const options = { durationMs: 1000 + random.below(12_000) };
  const { error } = await command(run, ({ store }) =>
    store.admin.pauseNode(machine.address, options),
  );
  if (error !== undefined) return;
  tell(`${machine.host} is in maintenance for ${options.durationMs} ms`);
  await run.during(random.below(1500));
  await whileDown([machine], anyEnd(random), () => run.during(durationMs));
  if (random.chance(50)) await command(run, ({ store }) => store.admin.resumeNode(machine.address));
}

/** The operator may cancel it at once. */
async function scrub({ run, random, tell }: FaultContext): Promise<void> {
  const isCancelled = random.chance(50);
  const { error } = await command(run, async ({ store }) => {
    await store.admin.scrub();
    if (isCancelled) await store.admin.cancelScrub();
  });
  if (error === undefined) tell(`all nodes are scrubbed${isCancelled ? ', for a moment' : ''}`);
}

export const PLANNED_WORK: readonly Fault[] = [
  { name: 'crowded disk', weight: 8, run: crowd },
  { name: 'emptied disk', weight: 8, run: emptyDisk },
  { name: 'zones', weight: 4, run: introduceZones },
  { name: 'maintenance', weight: 4, run: maintain },
  { name: 'scrub', weight: 2, run: scrub },
];
