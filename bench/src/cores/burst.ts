/** How soon the threads start under a burst of large entries, and what is given back after it. */
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from 'kontiki/testing';
import { threadSecondsOf } from '../compare/server-usage.js';
import { type Footprint, footprintOf } from '../footprint.js';
import type { SettingsPart } from '../settings/part.js';
import { figure, printTable } from '../store/markdown.js';
import { prepareLibrary } from './library.js';
import { loadOn, machinesOf, slowDown, WRITES, withVariant } from './library-model.js';

const WARM_SECONDS = 30;
const LOAD_SECONDS = 45;
const CALM_SECONDS = 300;
const SAMPLE_MS = 250;

/** Runs `action`, and returns for each server the seconds after which it had its most threads. */
async function secondsToMostThreads(pids: readonly number[], action: () => Promise<unknown>) {
  const startMs = performance.now();
  const peaks = pids.map((pid) => ({ pid, threads: 0, seconds: 0 }));
  const timer = setInterval(() => {
    for (const peak of peaks) {
      const threads = threadSecondsOf(peak.pid).size;
      if (threads <= peak.threads) continue;
      Object.assign(peak, { threads, seconds: (performance.now() - startMs) / 1_000 });
    }
  }, SAMPLE_MS);
  await action().finally(() => clearInterval(timer));
  return peaks.map(({ seconds }) => seconds);
}

export const burst: SettingsPart = {
  help: 'threads and memory before, in and five minutes after a burst of large entries',
  prepare: prepareLibrary,
  async run(options, failures) {
    const variant = { title: 'a burst', system: 'kontiki' } as const;
    const { scale } = options;
    await failures.attempt(variant.title, () =>
      withVariant(variant, options, async (cluster, client) => {
        const pids = cluster.serverPids;
        // A light load of small writes, so that the first figures are those of a working server.
        await client.load({
          ...WRITES,
          inFlight: 1,
          sizeBytes: 1_000,
          warmupSeconds: 0,
          seconds: 5,
        });
        const before = pids.map(footprintOf);
        // On the model, compiling and first touching the pages would take longer than the burst.
        await client.load({ ...WRITES, warmupSeconds: WARM_SECONDS * scale, seconds: 1 });
        await eventually(
          'the end of the first threads',
          () => pids.every((pid, at) => footprintOf(pid).threads <= (before[at]?.threads ?? 0)),
          1_000 * CALM_SECONDS,
        );
        const seconds = await secondsToMostThreads(pids, async () => {
          using model = slowDown(machinesOf(cluster));
          await loadOn(model, client, {
            ...WRITES,
            warmupSeconds: 0,
            seconds: LOAD_SECONDS * scale,
          });
        });
        const during = pids.map(footprintOf);
        await sleep(1_000 * CALM_SECONDS * scale);
        const after = pids.map(footprintOf);
        const rows = ['leader', 'follower', 'follower'].map((role, at) => {
          const all = [before, during, after].map((footprints) => footprints[at] as Footprint);
          const threads = all.map((one) => one.threads).join(' → ');
          const megabytes = all.map((one) => figure(one.megabytes)).join(' → ');
          return [role, figure(seconds[at]), threads, megabytes];
        });
        printTable(
          `Before → after ${LOAD_SECONDS * scale} s of load → ${CALM_SECONDS * scale} s later:`,
          ['server', 'seconds until its most threads', 'threads', 'resident MB'],
          rows,
        );
      }),
    );
  },
};
