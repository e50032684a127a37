/** An operator's mistakes with the disks, the directory and the flags of a node. */
import { posix } from 'node:path';
import type { NodeOptions } from '#src/index.js';
import { wipe } from '../operator.js';
import { pick } from '../scenario.js';
import { DISK_PATHS, HOME } from '../world/machine.js';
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

/** The copy of a running node starts at another address, with `--join`. */
async function cloneNode(context: FaultContext): Promise<void> {
  const { run, machine, tell } = context;
  if (!machine.isReady || machine.isMishandled) return;
  // Nobody wipes the original meanwhile, which would make the clone a node that has moved.
  machine.isMishandled = true;
  const clone = run.addMachine();
  clone.isClone = true;
  clone.flags = { ...machine.flags, peers: undefined, join: [machine.address] };
  for (const [n, volume] of machine.volumes.entries()) clone.volumes[n]?.restore(volume.image());
  tell(`${clone.host} is a clone of ${machine.host}`);
  clone.release();
  await run.until(() => clone.failures > 0, 3000);
  clone.retire();
  machine.isMishandled = false;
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
      for (const one of machines) one.hasLackedDisk = true;
    });
    await run.during(durationMs);
    await whileDown(machines, anyEnd(random), () => {
      for (const one of machines) remount(run, one);
    });
  });
}

const OTHER_FLAGS: readonly Partial<NodeOptions>[] = [
  { disks: [DISK_PATHS[1]] },
  { disks: [`${HOME}/blocks`] },
  { roles: ['om', 'scm', 's3'] },
  { roles: ['datanode'] },
];

function startWithFlags(context: FaultContext, flags: Partial<NodeOptions>): Promise<void> {
  const { run, random, machine, durationMs, tell } = context;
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

function deleteFolder({ run, random, machine, tell }: FaultContext): Promise<void> {
  const path = `${HOME}/${pick(random, ['om/db', 'scm/db', 'datanode/index', 'datanode/index'])}`;
  return mishandling([machine], async () => {
    if (!machine.isReady || !run.tolerance.permits(machine)) return;
    tell(`${path} of ${machine.host} is deleted`);
    run.tolerance.damage(machine);
    await whileDown([machine], anyEnd(random), () => machine.delete(path));
  });
}

/** A member that went on without its log, or the end of it, would forget what it has promised. */
function deleteLog({ run, random, machine, tell }: FaultContext): Promise<void> {
  const folder = `/${pick(random, ['om', 'scm'])}/raft`;
  const lastSegment = (): string | undefined => {
    const paths = [...machine.home.tree.files()].map(([path]) => path);
    const mark = paths.find((path) => path.startsWith(folder) && path.includes('/last-segment.'));
    const [, directory, start] = /^(.*)\/last-segment\.(\d+)$/.exec(mark ?? '') ?? [];
    const segments = paths.filter((path) => path.startsWith(`${directory}/log_`));
    const startOf = (path: string) => Number(/log_(?:inprogress_)?(\d+)/.exec(path)?.[1]);
    const [last, later] = segments.filter((path) => startOf(path) >= Number(start));
    return later === undefined ? last : undefined;
  };
  return mishandling([machine], async () => {
    if (!machine.node?.roles.includes('om') || !run.tolerance.canSpare(machine)) return;
    run.tolerance.damage(machine);
    let isMirrored = false;
    await whileDown([machine], anyEnd(random), () => {
      isMirrored = machine.copies.length > 1;
      const path = HOME + ((random.chance(60) && lastSegment()) || folder);
      tell(`${path} of ${machine.host} is deleted`);
      machine.delete(path);
    });
    await run.until(() => machine.failures > 0 || machine.isReady || run.isHealing, 3000);
    const hasRejoined = machine.has(`${HOME}/om.former-1`) || machine.has(`${HOME}/scm.former-1`);
    if (machine.isReady && !hasRejoined && !isMirrored) {
      run.fail('one history', `${machine.host} runs although it has lost a part of its log`);
    }
  });
}

/** A file of blocks is deleted under a running node. */
async function deleteBlockFile({ run, random, machine, tell }: FaultContext): Promise<void> {
  const volume = pick(random, machine.blockVolumes);
  const [path, file] = random.pick(volume.blockFiles.filter(([, one]) => one.sizeBytes > 0)) ?? [];
  if (path === undefined || file === undefined) return;
  tell(`${volume.name}${path} is deleted`);
  const remove = (): void => {
    volume.deletedPaths.add(path);
    volume.tree.remove(path);
    volume.tree.sync(volume.tree.folder(posix.dirname(path)));
  };
  run.tolerance.harm(machine, [volume], remove, true);
}

/** The operator makes a folder, whose own name no fsync covers, and names it as a further disk. */
function addDisk({ random, machine, tell }: FaultContext): Promise<void> {
  const path = `${HOME}/more/blocks`;
  return mishandling([machine], async () => {
    if (!machine.isReady || machine.blockPaths.includes(path)) return;
    tell(`${machine.host} gets the disk ${path}`);
    await whileDown([machine], anyEnd(random), () => {
      const [{ tree }, inner] = machine.locate(path);
      tree.makeFolder(inner, true);
      tree.sync(tree.folder(''));
      machine.flags = { ...machine.flags, disks: [...machine.blockPaths, path] };
    });
  });
}

export const DATA_MISTAKES: readonly Fault[] = [
  { name: 'wipe', weight: 8, run: wipeNode },
  { name: 'clone', weight: 6, run: cloneNode },
  { name: 'directory mounted late', weight: 4, run: mountLate },
  { name: 'swapped disks', weight: 4, run: swapDisks },
  { name: 'deleted folder', weight: 5, run: deleteFolder },
  { name: 'deleted log', weight: 4, run: deleteLog },
  { name: 'deleted file of blocks', weight: 6, run: deleteBlockFile },
  { name: 'added disk', weight: 3, run: addDisk },
  {
    name: 'other flags',
    weight: 5,
    run: (one) => startWithFlags(one, pick(one.random, OTHER_FLAGS)),
  },
  { name: 'lower count at a start', weight: 4, run: (one) => startWithFlags(one, { replicas: 1 }) },
];
