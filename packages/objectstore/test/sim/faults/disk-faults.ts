/** Disks that are full, slow, failing, absent or corrupt. */

import type { DiskFaults } from 'kontiki/internal/simulator';
import { writeOff } from '../operator.js';
import type { Run } from '../run.js';
import { pick } from '../scenario.js';
import type { Machine } from '../world/machine.js';
import { VOLUME_BYTES, type Volume } from '../world/volume.js';
import { destroyDrive } from './drive-losses.js';
import { anyEnd, type Fault, type FaultContext, mishandling, whileDown } from './fault.js';

const METADATA = [/\/(db|index)\//, /\/log_/, /\.json$|raft-meta/];
const GROWING = new Set(['write', 'allocate', 'create', 'mkdir']);

const anyVolume = ({ random, machine }: FaultContext): Volume =>
  random.chance(30) ? machine.home : pick(random, machine.blockVolumes);

export async function failing(
  context: FaultContext,
  volume: Volume,
  fault: DiskFaults,
): Promise<void> {
  volume.faults.add(fault);
  await context.run.during(context.durationMs);
  volume.faults.delete(fault);
}

async function fill(context: FaultContext): Promise<void> {
  const volume = anyVolume(context);
  if (volume.availableBytes < VOLUME_BYTES) return;
  const isFull = context.random.chance(60);
  context.tell(`${volume.name} is ${isFull ? 'full' : 'nearly full'}`);
  volume.availableBytes = isFull ? 0 : 600_000;
  await failing(context, volume, ({ operation }) =>
    isFull && GROWING.has(operation) ? 'ENOSPC' : undefined,
  );
  volume.availableBytes = VOLUME_BYTES;
}

/**
 * After a failed fsync, Linux shows bytes that it will never write, and a restarted process cannot
 * tell. So this fault ends with a reboot, and until then nothing restarts the node.
 */
function failMetadataSync(context: FaultContext): Promise<void> {
  const { run, random, machine, tell } = context;
  const kind = pick(random, [/\/db\//, /\/index\//, /m\/raft\//, /datanode\/raft\//]);
  if (!run.scenario.syncWrites) return Promise.resolve();
  let left = 1 + random.below(10);
  const fault: DiskFaults = ({ operation, path }) =>
    operation === 'sync' && kind.test(path) && --left === 0 ? 'EIO' : undefined;
  return mishandling([machine], async () => {
    tell(`one fsync of ${kind} fails on ${machine.host}, which is then rebooted`);
    await whileDown(
      [machine],
      () => failing(context, machine.home, fault),
      () => machine.losePower(),
    );
  });
}

/** The errors spare the fsyncs of the metadata, which have the fault above. */
function failOperations(context: FaultContext): Promise<void> {
  const { random, tell } = context;
  const volume = anyVolume(context);
  const kind = pick(random, [/./, /^write$/, /^sync/, /^(read|open)$/, /^(unlink|remove|rename)$/]);
  const percent = pick(random, [5, 30, 100]);
  tell(`${percent}% of the operations ${kind} on ${volume.name} fail`);
  return failing(context, volume, ({ operation, path }) => {
    const isSpared = operation === 'sync' && !path.includes('/containers/');
    return !isSpared && kind.test(operation) && random.chance(percent) ? 'EIO' : undefined;
  });
}

/** Mounts all disks again. That hides whatever the node has written to their mount points. */
export function remount(run: Run, machine: Machine): void {
  if (machine.root.containerNames.length === 0) machine.mountAll();
  else run.tolerance.harm(machine, [machine.root], () => machine.mountAll());
}

/** After a crash, nodes start once without a disk. Its mount point is empty or missing. */
function startWithoutDisk(context: FaultContext): Promise<void> {
  const { run, random, machine, durationMs, tell } = context;
  const machines = random.chance(40) ? run.nodes : [machine];
  const path = random.pick(machine.flags.disks?.filter((one) => machine.mounts.has(one)) ?? []);
  if (path === undefined) return Promise.resolve();
  const hasMountPoint = random.chance(40);
  return mishandling(machines, async () => {
    tell(
      `${machines.map(({ host }) => host)} start without ${path}${hasMountPoint ? ', empty' : ''}`,
    );
    await whileDown(machines, anyEnd(random), () => {
      for (const one of machines) {
        one.mounts.delete(path);
        one.hasLackedDisk = true;
        if (!hasMountPoint) one.root.tree.remove(path);
      }
    });
    await run.during(durationMs);
    tell(`${path} is back`);
    await whileDown(machines, anyEnd(random), () => {
      for (const one of machines) remount(run, one);
    });
  });
}

/** A disk for blocks dies, and an empty one takes its place. */
function replaceDisk({ run, random, machine, tell }: FaultContext): Promise<void> {
  const volume = random.pick(machine.blockVolumes.filter((one) => machine.disks.includes(one)));
  if (volume === undefined) return Promise.resolve();
  const replace = () => destroyDrive(run, machine, volume);
  return mishandling([machine], async () => {
    tell(`${volume.name} is replaced`);
    await whileDown([machine], anyEnd(random), replace);
    const path = machine.blockPaths.find((one) => machine.locate(one)[0] === volume);
    if (path === undefined || random.chance(50)) return;
    await run.until(() => machine.isReady || run.isHealing, 2000);
    await writeOff(run, machine.address, path);
  });
}

/** A disk dies, and is replaced by an empty one while the node runs. */
function replaceDiskInUse({ run, random, machine, tell }: FaultContext): Promise<void> {
  const volume = random.pick(machine.blockVolumes.filter((one) => machine.disks.includes(one)));
  if (volume === undefined) return Promise.resolve();
  let isNoticed = false;
  const fault: DiskFaults = ({ path }) => {
    isNoticed ||= path === '/disk.json';
    return 'EIO';
  };
  return mishandling([machine], async () => {
    tell(`${volume.name} dies, and is replaced while ${machine.host} runs`);
    volume.faults.add(fault);
    volume.hasDied = true;
    await run.until(() => isNoticed, 2000);
    await run.during(500);
    if (isNoticed) destroyDrive(run, machine, volume);
    volume.faults.delete(fault);
  });
}

export function flipBits({ run, random, tell }: FaultContext, owner: Machine, count: number): void {
  for (let left = count; left > 0; left--) {
    const volume = pick(random, owner.blockVolumes);
    const [path, file] =
      random.pick(volume.blockFiles.filter(([, one]) => one.sizeBytes > 0)) ?? [];
    if (file === undefined) continue;
    const position = random.below(file.sizeBytes);
    tell(`a bit flips at ${position} of ${volume.name}${path}`);
    run.tolerance.harm(owner, [volume], () => file.rot(position, random.below(8)), true);
  }
}

async function rotBlocks(context: FaultContext): Promise<void> {
  const { run, random, machine } = context;
  for (let count = 1 + random.below(4); count > 0; count--) {
    flipBits(context, random.chance(70) ? machine : pick(random, run.nodes), 1);
  }
}

async function rotMetadata(context: FaultContext, kind: RegExp, restartPercent: number) {
  const { run, random, machine, tell } = context;
  const files = [...machine.home.tree.files()].filter(
    ([path, { sizeBytes }]) => kind.test(path) && sizeBytes > 0,
  );
  const [path, file] = random.pick(files) ?? [];
  if (file === undefined || machine.isMishandled || !run.tolerance.permits(machine)) return;
  const position = random.below(file.sizeBytes);
  tell(`a bit flips at ${position} of ${machine.home.name}${path}`);
  run.tolerance.damage(machine);
  file.rot(position, random.below(8));
  if (random.chance(restartPercent)) await whileDown([machine], anyEnd(random), () => undefined);
}

export const DISK_FAULTS: readonly Fault[] = [
  { name: 'full disk', weight: 6, run: fill },
  { name: 'failing disk', weight: 8, run: failOperations },
  {
    name: 'slow disk',
    weight: 4,
    async run(context) {
      const volume = anyVolume(context);
      const delay = { us: 50_000 + context.random.below(700_000) };
      context.tell(`an fsync on ${volume.name} takes ${Math.round(delay.us / 1000)} ms`);
      volume.slowUs.add(delay);
      await context.run.during(context.durationMs);
      volume.slowUs.delete(delay);
    },
  },
  { name: 'absent disk', weight: 8, run: startWithoutDisk },
  { name: 'replaced disk', weight: 5, run: replaceDisk },
  { name: 'flipped bit in a block', weight: 10, run: rotBlocks },
  {
    name: 'flipped bit in metadata',
    weight: 5,
    run: (one) => rotMetadata(one, pick(one.random, METADATA), 60),
  },
  {
    name: 'flipped bit in a database in use',
    weight: 5,
    run: (one) => rotMetadata(one, /\/db\/rows/, 0),
  },
  { name: 'disk replaced in use', weight: 4, run: replaceDiskInUse },
  { name: 'failed fsync of metadata', weight: 8, run: failMetadataSync },
];
