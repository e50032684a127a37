import { ComparedCluster } from '../compare/cluster.js';
import type { LoadClient, Phase, PhaseFigures } from '../compare/load-client.js';
import { JAVA_HEAP_MEGABYTES } from '../compare/systems.js';
import type { Series } from './series.js';
import { asFigures } from './small.js';

const GROUPS = 12;
/** Until Java has compiled what a large value takes, with the compiler that small ones need. */
const JAVA_WARMUP_SECONDS = 150;

/**
 * Servers keep the last 96 large values of a group in memory, and a follower that is further behind
 * never gets the others. One that is still being compiled is much slower, so it is waited for.
 */
async function warmUpJava(client: LoadClient, large: Phase, seconds: number): Promise<void> {
  const endMs = performance.now() + seconds * 1_000;
  while (performance.now() < endMs) {
    await client.load({ ...large, leastWarmup: 0, warmupSeconds: 0, seconds: 4 });
    await client.check();
  }
}

/** Without what the servers used: that was for both loads. */
function withoutServers(figures: PhaseFigures): Record<string, number> {
  const { count, seconds, perSecond, megabytesPerSecond = 0, p50, p99, p999, max } = figures;
  return { count, seconds, perSecond, megabytesPerSecond, p50, p99, p999, max };
}

/** What the servers used while both loads ran. */
function ofServers(figures: PhaseFigures): Record<string, number> {
  const isOfServers = /^(leader|follower|cpuSecondsPerGigabyte|memory|peakMemory)/;
  return Object.fromEntries(Object.entries(figures).filter(([name]) => isOfServers.test(name)));
}

/** Small writes of one group, alone and beside large writes of eleven others. */
export const MIXED: Series = {
  name: 'mixed',
  help: 'small writes of one group, alone and beside 1 MB writes of eleven others',
  systems: ['kontiki', 'ratis'],
  run: async ({ system, memory, properties, scale, add, step }) => {
    await using cluster = await ComparedCluster.start(system, {
      ...{ tls: true, groups: GROUPS, parentDirectory: memory, stages: true, properties },
      javaFirstHeapMegabytes: JAVA_HEAP_MEGABYTES,
    });
    const ofOne = await cluster.connect(0, 1);
    const ofOthers = await cluster.connect(1, GROUPS);
    const small: Phase = {
      ...{ kind: 'write', inFlight: 16, sizeBytes: 128 },
      leastWarmup: Math.round(system.warmupWrites * scale),
      warmupSeconds: 2 * scale,
      seconds: Math.max(1, 10 * scale),
    };
    step('small writes alone');
    add('small writes alone', asFigures(await ofOne.load(small)));
    step('large writes, until they are warm');
    const large: Phase = {
      ...{ kind: 'write', inFlight: 4, sizeBytes: 1_000_000 },
      leastWarmup: Math.round(2_400 * scale),
      warmupSeconds: 1,
      seconds: 1,
    };
    if (system.name === 'ratis') await warmUpJava(ofOthers, large, JAVA_WARMUP_SECONDS * scale);
    else await ofOthers.load(large);
    step('both');
    const times = { warmupSeconds: 2 * scale, seconds: Math.max(3, 20 * scale) };
    const measured = ofOthers.load({ ...large, ...times, leastWarmup: 0 });
    measured.catch(() => undefined); // it is told where the figures are taken
    // The small ones are measured in the middle of the large ones.
    const beside = ofOne.load({ ...small, leastWarmup: 0, warmupSeconds: 7 * scale });
    add('small writes beside large ones', withoutServers(await beside));
    const ofLarge = await measured;
    add('the large ones', withoutServers(ofLarge));
    add('the servers under both', ofServers(ofLarge));
    await ofOne.check();
    await ofOthers.check();
  },
};
