/** Faults that leave a container with two folders, or without one. */

import { repair } from '../operator.js';
import { nodeSettings } from '../settings.js';
import { command } from '../workload/client.js';
import type { Machine } from '../world/machine.js';
import { DISK_PATHS } from '../world/machine.js';
import { flipBits, remount } from './disk-faults.js';
import { anyEnd, type Fault, type FaultContext, mishandling, whileDown } from './fault.js';
import { atCommand, atStep } from './steps.js';

/** Gives the second disk a further copy of each of the first one's folders, under another name. */
function copyFolders({ run }: FaultContext, machine: Machine, prefix: string): void {
  const [[from], [to]] = [machine.locate(DISK_PATHS[0]), machine.locate(DISK_PATHS[1])];
  const copies = from
    .image()
    .filter(([path]) => path.startsWith('/containers/'))
    .map(
      ([path, content]) =>
        [path.replace('/containers/', `/containers/${prefix}`), content] as const,
    )
    .filter(([path]) => to.tree.find(path.split('/', 3).join('/')) === undefined);
  run.tolerance.harm(machine, [to], () => to.restore([...to.image(), ...copies]));
}

/** A node dies in a move between its disks, and the operator tries to finish that by hand. */
async function meddleInMove(context: FaultContext): Promise<void> {
  const { run, random, machine, tell } = context;
  if (machine.flags.disks?.join() !== DISK_PATHS.join() || !(await context.alone())) return;
  const moving = atStep(context, machine, /^rename \/incoming$/, 1);
  await command(run, ({ store }) => store.admin.emptyDisk(machine.address, DISK_PATHS[0]));
  if (!(await moving)) return;
  const way = random.below(3);
  await mishandling([machine], () =>
    whileDown(
      [machine],
      (one) => one.kill(),
      () => {
        const what = way === 0 ? 'the mark of a disk is deleted' : 'its folders are copied by hand';
        tell(`${machine.host} is killed in a move, and ${what}`);
        if (way > 0) return copyFolders(context, machine, way === 1 ? '' : '0');
        run.tolerance.harm(machine, machine.blockVolumes, () =>
          machine.delete(`${DISK_PATHS[0]}/mark`),
        );
      },
    ),
  );
}

/** A node returns without a disk. It gets copies while it slowly ends its pipelines (O-12). */
function returnWithoutDisk(context: FaultContext): Promise<void> {
  const { run, random, machine, tell } = context;
  const path = DISK_PATHS[0];
  if (run.nodes.length < 3 || !machine.flags.disks?.includes(path)) return Promise.resolve();
  return mishandling([machine], async () => {
    tell(`${machine.host} is down for long, and returns slowly and without ${path}`);
    await whileDown([machine], anyEnd(random), async () => {
      await run.during(6000);
      machine.mounts.delete(path);
      machine.hasLackedDisk = true;
    });
    await atCommand(context, ({ kind }) => kind === 'closePipeline', machine);
    const delay = { us: 10_000 + random.below(40_000) };
    const links = run.nodes.map(({ host }) => run.world.network.link(host, machine.host));
    const lag = { us: random.below(100_000) };
    machine.home.slowUs.add(delay);
    for (const link of links) link.slowUs.add(lag);
    await run.during(3000);
    machine.home.slowUs.delete(delay);
    for (const link of links) link.slowUs.delete(lag);
    await whileDown([machine], anyEnd(random), () => remount(run, machine));
  });
}

/** A repair deletes the folder with the only good copy of a block, and copies are slow (O-29). */
async function repairBesideCopies(context: FaultContext): Promise<void> {
  const { run, machine, tell } = context;
  const hasDisks = DISK_PATHS.every((path) => machine.flags.disks?.includes(path));
  if (!hasDisks || !(await context.alone())) return;
  const { datanode } = nodeSettings(run.scenario);
  await mishandling([machine], async () => {
    tell(`the folders of ${machine.host} are copied by hand, and a repair follows at once`);
    const settings = { ...datanode?.settings, maxSyncs: 1, syncBytesPerSecond: 100_000 };
    machine.mistakenFlags = { datanode: { ...datanode, settings } };
    await whileDown(
      [machine],
      (one) => one.stop(),
      () => {
        copyFolders(context, machine, '');
        flipBits(context, machine, 12);
      },
    );
    await run.until(() => machine.isReady, 3000);
    machine.mistakenFlags = {};
    await repair(run);
    await whileDown(
      [machine],
      (one) => one.losePower(),
      () => undefined,
    );
  });
}

/** The copies that have replaced the folders of a disk rot unread, and the disk returns (O-13). */
export async function rotReplacements(
  context: FaultContext,
  whileAway?: () => Promise<void>,
): Promise<void> {
  const { run, random, machine, tell } = context;
  const [path] = DISK_PATHS;
  const hasDisks = DISK_PATHS.every((one) => machine.flags.disks?.includes(one));
  if (!hasDisks || !machine.mounts.has(path)) return;
  await mishandling([machine], async () => {
    tell(`${machine.host} starts without ${path}, which returns after bits have flipped`);
    await whileDown([machine], anyEnd(random), () => {
      machine.mounts.delete(path);
      machine.hasLackedDisk = true;
      machine.root.tree.remove(path);
    });
    await run.during(5000);
    await whileAway?.();
    await whileDown([machine], anyEnd(random), () => {
      flipBits(context, machine, 4);
      remount(run, machine);
    });
  });
}

export const FOLDER_FAULTS: readonly Fault[] = [
  { name: 'meddling in a move', weight: 5, run: meddleInMove },
  { name: 'late return without a disk', weight: 4, run: returnWithoutDisk },
  { name: 'repair beside copied folders', weight: 3, run: repairBesideCopies },
  { name: 'flipped bits in a replacement', weight: 3, run: rotReplacements },
];
