/** An operator's mistakes with the disks, the directory and the flags of a node. */
import type { NodeOptions } from '#src/index.js';
import { wipe } from '../operator.js';
import { pick } from '../scenario.js';
import { DISK_PATHS, HOME, type Machine } from '../world/machine.js';
import type { Volume } from '../world/volume.js';
import { remount } from './disk-faults.js';
import { anyEnd, type Fault, type FaultContext, mishandling, whileDown } from './fault.js';

function wipeNode({ run, random, machine, durationMs, tell }: FaultContext): Promise<void> {
  return mishandling([machine], () =>
    whileDown([machine], anyEnd(random), async () => {
      if (!run.tolerance.permits(machine)) return;
      tell(`${machine.host} is wiped`);
      wipe(run, machine);
      await run.during(durationMs / 2);
    }),
  );
}

/** Copies the volumes now. The result puts the copy back, on a machine that is down. */
function backUp({ run }: FaultContext, machine: Machine, volumes: readonly Volume[]): () => void {
  const images = volumes.map((volume) => [volume, volume.image()] as const);
  return () => {
    run.tolerance.damage(machine);
    run.tolerance.harm(machine, volumes, () => {
      for (const [volume, image] of images) volume.restore(image);
    });
    machine.mayLeak = true;
  };
}

/** A member that has forgotten what it promised is harmless only while the others are healthy. */
async function restoreOne(context: FaultContext): Promise<void> {
  const { run, random, machine, durationMs, tell } = context;
  if (!machine.isReady || machine.isMishandled) return;
  const isWhole = random.chance(70);
  const restore = backUp(context, machine, isWhole ? machine.volumes : [machine.home]);
  await run.during(durationMs);
  if (!(await context.alone()) || !run.tolerance.canSpare(machine)) return;
  await mishandling([machine], async () => {
    tell(`${isWhole ? '' : 'the directory of '}${machine.host} is restored from an old copy`);
    await whileDown([machine], anyEnd(random), () => run.sleep(500).then(restore));
    await run.sleep(3000);
  });
}

/** Any nodes at any time, from copies of one moment. That can undo what was acknowledged. */
async function restoreMany(context: FaultContext): Promise<void> {
  const { run, random, durationMs, tell } = context;
  const machines = random.shuffle(run.nodes).slice(0, 1 + random.below(run.nodes.length + 1));
  if (!run.scenario.isCareless || machines.some((one) => one.isMishandled)) return;
  const restores = machines.map((machine) => backUp(context, machine, machine.volumes));
  await run.during(durationMs / 2);
  await mishandling(machines, async () => {
    const others = run.nodes.filter((one) => !machines.includes(one) && !one.isMishandled);
    const absent = others.filter(() => random.chance(50));
    for (const machine of absent) machine.hold();
    await whileDown([...machines, ...absent], anyEnd(random), () => {
      tell(`${machines.map(({ host }) => host)} are restored from old copies`);
      run.tolerance.rollBack();
      for (const restore of restores) restore();
    });
    await run.during(4000);
    for (const machine of absent) machine.release();
  });
}

/** The copy of a running node starts at another address, with `--join`. */
async function cloneNode(context: FaultContext): Promise<void> {
  const { run, machine, tell } = context;
  if (!(await context.alone()) || !machine.isReady) return;
  const clone = run.addMachine();
  clone.isClone = true;
  clone.flags = { ...machine.flags, peers: undefined, join: [machine.address] };
  for (const [n, volume] of machine.volumes.entries()) clone.volumes[n]?.restore(volume.image());
  tell(`${clone.host} is a clone of ${machine.host}`);
  clone.release();
  await run.until(() => clone.failures > 0, 3000);
  clone.retire();
}

/** The node starts once on an empty mount point, and then with its real directory again. */
function mountLate({ run, random, machine, durationMs, tell }: FaultContext): Promise<void> {
  return mishandling([machine], async () => {
    if (!run.tolerance.permits(machine)) return;
    run.tolerance.damage(machine);
    tell(`${machine.host} starts before its directory is mounted`);
    await whileDown([machine], anyEnd(random), () => machine.mounts.delete(HOME));
    await run.during(durationMs);
    tell(`the directory of ${machine.host} is mounted`);
    await whileDown([machine], anyEnd(random), () => remount(run, machine));
    machine.mayLeak = true;
  });
}

/** Two disks of one node change places, or one disk each of two nodes. */
function swapDisks({ run, random, machine, durationMs, tell }: FaultContext): Promise<void> {
  const other = pick(random, run.nodes);
  const machines = [...new Set([machine, other])];
  const [here, there] = [DISK_PATHS[0], DISK_PATHS[other === machine ? 1 : 0]];
  if (!machine.blockPaths.includes(here) || !other.blockPaths.includes(there)) {
    return Promise.resolve();
  }
  return mishandling(machines, async () => {
    const [own, foreign] = [machine.locate(here)[0], other.locate(there)[0]];
    // A disk that its node has not formatted yet would simply become the other's.
    if ([own, foreign].some((volume) => !volume.isDurable('/disk.json'))) return;
    tell(`${own.name} and ${foreign.name} are swapped`);
    await whileDown(machines, anyEnd(random), () => {
      machine.mounts.set(here, foreign);
      other.mounts.set(there, own);
    });
    await run.during(durationMs);
    await whileDown(machines, anyEnd(random), () => {
      for (const one of machines) remount(run, one);
    });
  });
}

const OTHER_FLAGS: readonly Partial<NodeOptions>[] = [
  { replicas: 1 },
  { replicas: 1 },
  { disks: [DISK_PATHS[1]] },
  { disks: [`${HOME}/blocks`] },
  { roles: ['om', 'scm', 's3'] },
  { roles: ['datanode'] },
];

function startWithOtherFlags(context: FaultContext): Promise<void> {
  const { run, random, machine, durationMs, tell } = context;
  const flags = pick(random, OTHER_FLAGS);
  return mishandling([machine], async () => {
    // At the first start, the flags are the operator's choice and no mistake.
    if (!machine.isReady) return;
    tell(`${machine.host} starts with ${JSON.stringify(flags)}`);
    machine.mistakenFlags = flags;
    await whileDown([machine], anyEnd(random), () => undefined);
    await run.during(durationMs);
    await whileDown([machine], anyEnd(random), () => {
      machine.mistakenFlags = {};
      const disks = [...new Set([...machine.blockPaths, ...(flags.disks ?? [])])];
      if (flags.disks !== undefined) machine.flags = { ...machine.flags, disks };
    });
  });
}

export const DATA_MISTAKES: readonly Fault[] = [
  { name: 'wipe', weight: 8, run: wipeNode },
  { name: 'restore of one node', weight: 5, run: restoreOne },
  { name: 'restore of several nodes', weight: 12, run: restoreMany },
  { name: 'clone', weight: 3, run: cloneNode },
  { name: 'directory mounted late', weight: 4, run: mountLate },
  { name: 'swapped disks', weight: 4, run: swapDisks },
  { name: 'other flags', weight: 7, run: startWithOtherFlags },
];
