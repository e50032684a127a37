/** The store keeps a copy at another site while its clients work, and the target fails (O-200). */
import { ACCESS } from '../site/judge.js';
import { TARGET_FAULTS, targetOf } from '../site/target.js';
import { FLAT, VERSIONED } from '../workload/buckets.js';
import { command } from '../workload/client.js';
import type { Fault, FaultContext } from './fault.js';

const EXCEPTED = [[], [], [FLAT], [VERSIONED], [FLAT, VERSIONED]];
const STATES = 8;

/** The recovery removes the copy, because a restored backup can bring it back at any time. */
async function keepCopy({ run, random, tell }: FaultContext): Promise<void> {
  const target = targetOf(run);
  const set = async (): Promise<void> => {
    const except = random.pick(EXCEPTED)!;
    tell(`the operator keeps a copy at another site, without [${except}]`);
    const options = { ...ACCESS, everyMs: 1000, keepMs: 10_000, except, takesOver: true };
    await command(run, ({ store }) => store.admin.site.set(options));
  };
  await set();
  for (let n = 0; n < STATES && !run.isHealing; n++) {
    await run.sleep(random.between(500, 2500));
    target.state = random.pick(TARGET_FAULTS)!;
    tell(`the target of the copy is ${target.state}`);
    await run.sleep(random.between(200, 1500));
    target.state = 'well';
    if (random.chance(15)) await set();
  }
}

export const SITE_FAULTS: readonly Fault[] = [
  { name: 'a copy whose target fails', weight: 1, run: keepCopy },
];
