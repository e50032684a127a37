/**
 * The default settings beside the best ones that were found by hand. The two rates differ less than
 * the speed of a virtual machine does from minute to minute, so both clusters run at the same time.
 */
import type { SettingsOptions } from '../settings/options.js';
import type { SettingsPart } from '../settings/part.js';
import { figure, printTable, quotient } from '../store/markdown.js';
import { byHand, DEFAULTS, prepareLibrary } from './library.js';
import { type ModelFigures, machinesOf, withVariant } from './library-model.js';
import { busiestText, percent } from './report.js';
import { idleMachines } from './slow-cores.js';
import { measureTogether, WARM_SECONDS, type WarmCluster, warmTogether } from './warm-variant.js';

/** Each round is measured without the allowance for timers, and with it. */
const ROUNDS = 3;

/** The model does not slow timers, so each main thread gets what it uses while idle in addition. */
async function withAllowance({ machines, client }: WarmCluster): Promise<WarmCluster> {
  const idle = await Promise.all(machines.map((one) => idleMachines([one], one.cores)));
  return { machines: idle.flat(), client };
}

function cellsOf(both: readonly WarmCluster[], [own, fixed]: readonly ModelFigures[]): string[] {
  const rates = [own?.megabytesPerSecond, fixed?.megabytesPerSecond] as const;
  return [
    both.map(({ machines }) => figure(100 * (machines[0]?.idleShare ?? 0))).join('; '),
    ...[...rates.map((rate) => figure(rate)), figure(quotient(...rates))],
    ...[busiestText(own?.machines[0]), busiestText(fixed?.machines[0]), percent(own?.idle ?? 0)],
  ];
}

async function measure(both: readonly WarmCluster[], options: SettingsOptions, rows: string[][]) {
  // Servers are slower after a long pause, so both clusters also warm up at the same time.
  await warmTogether(both, both.length * WARM_SECONDS.kontiki, options);
  const allowed = await Promise.all(both.map(withAllowance));
  for (let round = 0; round < ROUNDS; round++) {
    for (const clusters of [both, allowed]) {
      rows.push(cellsOf(clusters, await measureTogether(clusters, options)));
    }
  }
}

export const againstHand: SettingsPart = {
  help: 'the defaults beside the best settings by hand, both at the same time',
  prepare: prepareLibrary,
  async run(options, failures) {
    const hand = byHand(4, 4);
    const rows: string[][] = [];
    await failures.attempt(hand.title, () =>
      withVariant(DEFAULTS, options, (cluster, client) =>
        withVariant(hand, options, (fixedCluster, fixedClient) => {
          const own = { machines: machinesOf(cluster), client };
          const fixed = { machines: machinesOf(fixedCluster), client: fixedClient };
          return measure([own, fixed], options, rows);
        }),
      ),
    );
    printTable(
      `${DEFAULTS.title}, at the same time as ${hand.title}:`,
      [
        "the leaders' allowance for timers, % of a real core",
        ...['defaults, MB/s', 'by hand, MB/s', 'ratio'],
        ...["the defaults' leader", 'the leader by hand', 'real cores idle'],
      ],
      rows,
    );
  },
};
