/** Hosts that die around a batch, stand still, or outlive their node with a write (O-132). */
import type { SimHost } from '../world/hosts.js';
import { type Fault, type FaultContext, mishandling, whileDown } from './fault.js';
import { atStep } from './steps.js';

const BATCH = /^(write|sync) .*\/(db|index)\//;

/** Some hosts of the machine, at a step of a batch. */
async function chooseVictims(context: FaultContext): Promise<SimHost[]> {
  const { random, machine } = context;
  await atStep(context, machine, BATCH, 12);
  const hosts = [...machine.hosts].filter((one) => one.folder && !one.isAbandoned);
  return random.shuffle(hosts).slice(0, random.pick([1, 2, Math.max(1, hosts.length - 1), 8]));
}

/** No drive fails, so every write must have all its copies. Only a stop of the node is excused. */
function killHosts(context: FaultContext): Promise<void> {
  const { run, random, machine, tell } = context;
  return mishandling([machine], async () => {
    for (let left = random.pick([1, 1, 3]) ?? 1; left > 0; left--) {
      const victims = await chooseVictims(context);
      if (victims.length === 0) break;
      tell(`the hosts of ${victims.map(({ folder }) => folder)} on ${machine.host} die`);
      for (const host of victims) {
        machine.locate(host.folder as string)[0].hasFailed = true;
        host.end();
      }
    }
    await run.sleep(1500);
    await run.until(() => machine.isReady, 5000);
  });
}

/** A host that stands still looks like a drive that hangs, and so may cost its copy. */
function withVictims(
  what: string,
  harm: (context: FaultContext, victims: SimHost[]) => Promise<unknown>,
): Fault['run'] {
  return async (context) => {
    const { machine, tell } = context;
    const victims = await chooseVictims(context);
    if (victims.length === 0) return;
    await mishandling([machine], async () => {
      const volumes = victims.map(({ folder }) => machine.locate(folder as string)[0]);
      tell(`the hosts of ${volumes.map(({ name }) => name)} ${what}`);
      for (const volume of volumes) Object.assign(volume, { hasFailed: true, isBroken: true });
      await harm(context, victims);
      // A start that has waited for them may yet be ended by its supervisor.
      await context.run.until(() => machine.isReady, 5000);
      for (const volume of volumes) volume.isBroken = false;
    });
  };
}

/** What they have begun goes on afterwards, also if they were killed meanwhile. */
async function hold({ run, durationMs }: FaultContext, victims: SimHost[]): Promise<void> {
  for (const host of victims) {
    host.isHeld = true;
    host.process.freeze();
  }
  await run.during(durationMs);
  for (const { process } of victims) if (process.isFrozen) process.thaw();
  await run.sleep(100);
  for (const host of victims) {
    host.isHeld = false;
    if (host.isAbandoned) host.end();
  }
}

export const HOST_FAULTS: readonly Fault[] = [
  { name: 'host dies', weight: 3, run: killHosts },
  { name: 'host hangs', weight: 1, run: withVictims('hang', hold) },
  {
    name: 'host outlives its node',
    weight: 2,
    run: withVictims('outlive their node', (context, victims) =>
      Promise.all([
        hold(context, victims),
        whileDown(
          [context.machine],
          (machine) => machine.kill(),
          () => undefined,
        ),
      ]),
    ),
  },
];
