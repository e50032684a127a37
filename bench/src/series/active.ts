import { setTimeout as sleep } from 'node:timers/promises';
import { ComparedCluster } from '../compare/cluster.js';
import { onlyStages } from '../compare/stages.js';
import type { Series } from './series.js';
import { asFigures } from './small.js';

const ACTIVE = 3;
const SETTLE_MS = 10_000;
/** Ratis has not even started a thousand after 400 s. */
const RATIS_GROUPS_MAX = 100;

/** Many groups, of which few are written to: what the others cost these. */
export const ACTIVE_GROUPS: Series = {
  name: 'active',
  help: `100 and 1,000 groups, of which ${ACTIVE} are written to`,
  systems: ['kontiki', 'ratis'],
  run: async ({ system, disk, properties, scale, add, step }) => {
    for (const groups of [ACTIVE, 100, 1_000]) {
      if (system.name === 'ratis' && groups > RATIS_GROUPS_MAX) {
        step(`${groups} groups are left out: Ratis takes more than 400 s to start so many`);
        continue;
      }
      step(`${groups} groups`);
      await using cluster = await ComparedCluster.start(system, {
        ...{ tls: true, groups, parentDirectory: disk, properties, stages: true },
      });
      const client = await cluster.connect(0, ACTIVE);
      // The elections of the others are work, too.
      await sleep(groups === ACTIVE ? 0 : SETTLE_MS * Math.max(1, groups / 250));
      const load = { kind: 'write', inFlight: 16, sizeBytes: 128 } as const;
      const figures = await client.withoutStages().load({
        ...load,
        leastWarmup: Math.round(system.warmupWrites * scale),
        warmupSeconds: 2 * scale,
        seconds: Math.max(1, 10 * scale),
      });
      // The metrics of so many groups hold up a server, so the stages get a time of their own.
      const staged = await client.load({ ...load, leastWarmup: 0, warmupSeconds: 1, seconds: 4 });
      const label = `${ACTIVE} of ${groups} groups, 16 writes in flight each`;
      add(label, asFigures({ ...onlyStages(staged), ...figures }));
      await client.check();
    }
  },
};
