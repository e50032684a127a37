/** An operator puts old copies back: of whole nodes, or of some of their parts. */
import { pick } from '../scenario.js';
import type { Machine } from '../world/machine.js';
import type { Volume } from '../world/volume.js';
import { anyEnd, type Fault, type FaultContext, mishandling, whileDown } from './fault.js';

type Part = 'everything' | 'the directory' | 'the disks';

const volumesOf = (machine: Machine, part: Part): readonly Volume[] =>
  part === 'everything' ? machine.volumes : part === 'the disks' ? machine.disks : [machine.home];

/** Copies a part now. The result puts the copy back, on a machine that is down. */
function backUp({ run }: FaultContext, machine: Machine, part: Part): () => void {
  const volumes = volumesOf(machine, part);
  const images = volumes.map((volume) => [volume, volume.image()] as const);
  return () => {
    run.tolerance.damage(machine);
    run.tolerance.harm(machine, volumes, () => {
      for (const [volume, image] of images) volume.restore(image);
    });
    machine.mayLeak = true;
    run.emit((observer) => observer.onRestore?.(machine));
  };
}

/** A member that has forgotten what it promised is harmless only while the others are healthy. */
async function restoreOne(context: FaultContext, part: Part): Promise<void> {
  const { run, random, machine, durationMs, tell } = context;
  if (!machine.isReady || machine.isMishandled) return;
  const restore = backUp(context, machine, part);
  await run.during(durationMs);
  if (!(await context.alone()) || !run.tolerance.canSpare(machine)) return;
  await mishandling([machine], async () => {
    tell(`on ${machine.host}, an old copy of ${part} is put back`);
    await whileDown([machine], anyEnd(random), () => run.sleep(500).then(restore));
    await run.sleep(3000);
  });
}

/** Any nodes at any time, from copies of one moment. That can undo what was acknowledged. */
async function restoreMany(context: FaultContext): Promise<void> {
  const { run, random, durationMs, tell } = context;
  const machines = random.shuffle(run.nodes).slice(0, 1 + random.below(run.nodes.length + 1));
  if (!run.scenario.isCareless || machines.some((one) => one.isMishandled)) return;
  const copiedAtMs = run.nowMs;
  const restores = machines.map((machine) => backUp(context, machine, 'everything'));
  await run.during(durationMs / 2);
  await mishandling(machines, async () => {
    const others = run.nodes.filter((one) => !machines.includes(one) && !one.isMishandled);
    const absent = others.filter(() => random.chance(50));
    for (const machine of absent) machine.hold();
    await whileDown([...machines, ...absent], anyEnd(random), () => {
      tell(`${machines.map(({ host }) => host)} are restored from old copies`);
      run.tolerance.rollBack(copiedAtMs);
      for (const restore of restores) restore();
    });
    await run.during(4000);
    for (const machine of absent) machine.release();
  });
}

/** The directories of all nodes go back, and their disks keep what was written since. */
async function restoreDirectories(context: FaultContext): Promise<void> {
  const { run, random, durationMs, tell } = context;
  const machines = run.nodes;
  if (run.scenario.disks === 0 || !machines.every(({ isReady }) => isReady)) return;
  await mishandling(machines, async () => {
    const copiedAtMs = run.nowMs;
    const restores = machines.map((machine) => backUp(context, machine, 'the directory'));
    await run.during(1000 + durationMs / 4);
    await whileDown(machines, anyEnd(random), () => {
      tell('the directories of all nodes are restored from old copies');
      run.tolerance.rollBack(copiedAtMs);
      for (const restore of restores) restore();
    });
    // One index is restored by mistake, which the operator notices.
    await run.during(2000);
    if (random.chance(50))
      await whileDown([pick(random, machines)], anyEnd(random), () => undefined);
  });
}

/**
 * Two histories draw the same ids, which is all but impossible outside the simulator (O-17). One
 * datanode keeps the first history, and returns when the second has used its ids again.
 */
async function repeatIds(context: FaultContext): Promise<void> {
  const { run, random, machine: witness, tell } = context;
  const machines = run.nodes;
  if (machines.length < 3 || !(await context.alone())) return;
  const stop = (machine: Machine) => machine.stop();
  const restores: (() => void)[] = [];
  await mishandling(machines, async () => {
    tell(`from here on, ids repeat after a restore, which spares the datanode of ${witness.host}`);
    run.repeatsIds = true;
    const copiedAtMs = run.nowMs;
    await whileDown(machines, stop, () => {
      for (const machine of machines) {
        restores.push(
          backUp(context, machine, machine === witness ? 'the directory' : 'everything'),
        );
      }
    });
    await run.sleep(6000);
    witness.hold();
    await whileDown(machines, stop, () => {
      const isOfDatanode = ([path]: readonly [string, unknown]) =>
        /^\/(datanode|blocks)(\/|$)/.test(path);
      const kept = witness.home.image().filter(isOfDatanode);
      run.tolerance.rollBack(copiedAtMs);
      for (const restore of restores) restore();
      const restored = witness.home.image().filter((entry) => !isOfDatanode(entry));
      witness.home.restore([...restored, ...kept]);
    });
    // Without writes until the pipelines are replaced, the same ids get another origin.
    const links = ['c1', 'c2'].flatMap((client) =>
      machines.map(({ host }) => run.world.network.link(client, host)),
    );
    const idle = random.chance(50) ? links : [];
    for (const link of idle) link.cut();
    await run.sleep(4000);
    for (const link of idle) link.restore();
    await run.sleep(idle.length > 0 ? 4000 : 0);
    witness.release();
    await run.sleep(3000);
  });
}

export const RESTORES: readonly Fault[] = [
  { name: 'restore of one node', weight: 4, run: (context) => restoreOne(context, 'everything') },
  { name: 'restore of a directory', weight: 5, run: (one) => restoreOne(one, 'the directory') },
  { name: 'restore of disks', weight: 4, run: (context) => restoreOne(context, 'the disks') },
  { name: 'restore of several nodes', weight: 12, run: restoreMany },
  { name: 'restore of all directories', weight: 3, run: restoreDirectories },
  { name: 'restore with repeated ids', weight: 4, run: repeatIds },
];
