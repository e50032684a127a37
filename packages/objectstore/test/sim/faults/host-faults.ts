/** Hosts that die around a batch, stand still, or outlive their node with a write (O-132). */
import type { SimHost } from '../world/hosts.js';
import { type Fault, type FaultContext, mishandling, whileDown } from './fault.js';
import { atStep } from './steps.js';

const BATCH = /^(write|sync) .*\/(db|index)\//;

/** Nothing is destroyed, so nothing is excused but a stop of the node. */
function withVictims(
  what: string,
  harm: (context: FaultContext, victims: SimHost[]) => Promise<unknown>,
): Fault['run'] {
  return async (context) => {
    const { random, machine, tell } = context;
    await atStep(context, machine, BATCH, 12);
    const hosts = [...machine.hosts].filter((one) => one.folder && !one.isAbandoned);
    const victims = random.shuffle(hosts).slice(0, random.pick([1, 1, 2, 8]));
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
  {
    name: 'host dies',
    weight: 2,
    run: withVictims('die', ({ run }, victims) => {
      for (const host of victims) host.end();
      return run.sleep(1500);
    }),
  },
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
