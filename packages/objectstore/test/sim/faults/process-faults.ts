/** Nodes that die, stop or stand still, and clocks that jump. */
import type { Machine } from '../world/machine.js';
import { outlasts } from '../world/places.js';
import { anyEnd, type Fault, type FaultContext, whileDown } from './fault.js';
import { atGroup, atStep } from './steps.js';

const DAY_MS = 86_400_000;

/** The kinds of disk operation at which a crash may come. */
const STEPS: readonly RegExp[] = [
  /./,
  /^(unlink|remove) .*containers/,
  /^(unlink|remove) /,
  /^rename /,
  /^(mkdir|create) /,
  /^syncDirectory /,
  /^write .*\.(pack|block)/,
  /^sync .*index/,
];

function crash(context: FaultContext, machines: readonly Machine[], what: string): Promise<void> {
  const { run, random, durationMs, tell } = context;
  const isPower = random.chance(70);
  tell(`${isPower ? 'a power failure' : 'a kill'} ends ${machines.map(({ host }) => host)}${what}`);
  const end = (machine: Machine) => (isPower ? machine.losePower() : machine.kill());
  return whileDown(machines, end, () => run.during(durationMs));
}

async function crashAtStep(context: FaultContext): Promise<void> {
  const { run, random, machine } = context;
  const kind = random.pick(STEPS) as RegExp;
  if (!(await atStep(context, machine, kind, 6))) return;
  await crash(context, random.chance(25) ? run.nodes : [machine], ` at a step ${kind}`);
}

/**
 * The second crash takes what the first one has left in the page cache, and the start relied on.
 */
async function crashTwice(context: FaultContext): Promise<void> {
  const { random, machine, tell } = context;
  await atStep(context, machine, random.pick(STEPS) as RegExp, 6);
  tell(`${machine.host} is killed, and starts at once`);
  await whileDown(
    [machine],
    (one) => one.kill(),
    () => undefined,
  );
  if (await atStep(context, machine, /./, 400)) await crash(context, [machine], ' as it starts');
}

async function pause({ run, machine, durationMs, tell }: FaultContext): Promise<void> {
  const { process } = machine;
  if (process === undefined || process.isFrozen) return;
  tell(`${machine.host} is paused`);
  process.freeze();
  await run.during(durationMs);
  process.thaw();
}

/** The gateway repeats the group at the next leader, and sends later ones beside it meanwhile. */
async function loseLeaderInGroup(context: FaultContext): Promise<void> {
  const machine = await atGroup(context);
  if (machine === undefined) return;
  if (context.random.chance(30)) await pause({ ...context, machine });
  else await crash(context, [machine], ' within a group of keys');
}

/** A restart cannot tell a wrong clock unless two other members know the time. */
async function stepClock({ run, random, machine, durationMs, tell }: FaultContext): Promise<void> {
  if (run.machines.some(({ wallShiftMs }) => wallShiftMs !== 0)) return;
  const shiftMs = (random.chance(70) ? 1 : -1) * (random.pick([1, 30, 4000]) as number) * DAY_MS;
  const { process } = machine;
  const others = run.nodes.filter((other) => other !== machine && other.isMember);
  if (others.length < 2 && !machine.isReady) return;
  tell(`the clock of ${machine.host} jumps by ${shiftMs / DAY_MS} days`);
  machine.wallShiftMs = shiftMs;
  machine.keepsWrongClock = others.length >= 2;
  if (process !== undefined) process.wallShiftMs = shiftMs;
  await run.during(2 * durationMs);
  machine.wallShiftMs = 0;
  if (machine.process !== undefined) machine.process.wallShiftMs = 0;
}

export const PROCESS_FAULTS: readonly Fault[] = [
  { name: 'crash', weight: 8, run: (context) => crash(context, [context.machine], '') },
  { name: 'crash everywhere', weight: 4, run: (context) => crash(context, context.run.nodes, '') },
  { name: 'crash at a step', weight: 14, run: crashAtStep },
  { name: 'crash twice', weight: 8, run: crashTwice },
  {
    name: 'restart',
    weight: 4,
    run({ run, random, machine, durationMs, tell }) {
      tell(`${machine.host} is restarted`);
      return whileDown([machine], anyEnd(random), () => run.during(durationMs / 4));
    },
  },
  { name: 'leader lost within a group', weight: 4, run: loseLeaderInGroup },
  { name: 'pause', weight: 6, run: pause },
  { name: 'clock step', weight: 6, run: stepClock },
];

/** The node must then start by itself, whichever drive it has lost (O-87a). */
async function loseDriveInFirstStart(context: FaultContext): Promise<void> {
  const { run, random, machine, tell } = context;
  if (!(await atStep(context, machine, /./, random.pick([150, 400, 1500]) as number))) return;
  const volume = random.pick(random.chance(50) ? machine.blockVolumes : machine.disks.slice(0, 1));
  if (volume === undefined) return;
  tell(`${machine.host} dies in its first start`);
  await whileDown([machine], anyEnd(random), () => {
    // The step may come after the startup, when another fault has left only this copy.
    const isSecondFault = machine.volumes.some((one) => one !== volume && one.isHarmed);
    if (isSecondFault && machine.isMember !== undefined && !outlasts(machine, [volume])) return;
    tell(`${volume.name} is replaced`);
    run.tolerance.harm(machine, [volume], () => volume.wipe());
    volume.hasLostMetadata = true;
  });
}

/** The faults of the time in which the cluster is formed. */
export const START_FAULTS: readonly Fault[] = [
  {
    name: 'crash in the first start',
    weight: 1,
    async run(context) {
      if (!(await atStep(context, context.machine, /./, 250))) return;
      await crash({ ...context, durationMs: 100 }, [context.machine], ' in the first start');
    },
  },
  // Only `withOnlyDisks` plans it.
  { name: 'drive lost in the first start', weight: 0, run: loseDriveInFirstStart },
  {
    name: 'kill as the identity is stored',
    weight: 1,
    async run(context) {
      const { machine, tell } = context;
      if (!(await atStep(context, machine, /^rename \/node\.json/, 3))) return;
      tell(`${machine.host} is killed before the fsync of its node.json`);
      await whileDown(
        [machine],
        (one) => one.kill(),
        () => undefined,
      );
    },
  },
];
