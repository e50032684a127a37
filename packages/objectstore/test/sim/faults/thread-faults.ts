/** Gateway and checksum threads that die or stand still (O-110 to O-112), where there are any. */
import { BLOCK_DRAFT } from '../invariants/drafts.js';
import type { SimThread } from '../world/threads.js';
import type { Fault, FaultContext } from './fault.js';
import { atStep } from './steps.js';

/** Most often they are found while one of them has a block half written. */
async function victimsOf(context: FaultContext): Promise<SimThread[]> {
  const { random, machine } = context;
  if (random.chance(75)) await atStep(context, machine, BLOCK_DRAFT, 4);
  return [...machine.threads].filter(({ process }) => !process.isFrozen && random.chance(75));
}

export const THREAD_FAULTS: readonly Fault[] = [
  {
    name: 'gateway thread dies',
    weight: 1,
    async run(context) {
      const victims = await victimsOf(context);
      if (victims.length === 0) return;
      context.tell(`${victims.length} gateway threads of ${context.machine.host} die`);
      for (const thread of victims) thread.end();
    },
  },
  {
    name: 'gateway thread hangs',
    weight: 1,
    async run(context) {
      const victims = await victimsOf(context);
      if (victims.length === 0) return;
      context.tell(`${victims.length} gateway threads of ${context.machine.host} hang`);
      for (const { process } of victims) process.freeze();
      await context.run.during(context.durationMs);
      for (const { process } of victims) if (process.isFrozen) process.thaw();
    },
  },
];
