/**
 * The default settings beside the best ones that were found by hand. The two rates differ less than
 * the speed of a virtual machine does from minute to minute, so both clusters run at the same time.
 */
import type { SettingsPart } from '../settings/part.js';
import { figure, printTable, quotient } from '../store/markdown.js';
import { byHand, DEFAULTS, prepareLibrary } from './library.js';
import { type ModelFigures, withVariant } from './library-model.js';
import { busiestText, percent } from './report.js';
import { measureTogether, WARM_SECONDS, type WarmCluster, warmTogether } from './warm-variant.js';

const ROUNDS = 5;

function cellsOf([own, fixed]: readonly ModelFigures[], round: number): string[] {
  const rates = [own?.megabytesPerSecond, fixed?.megabytesPerSecond] as const;
  return [
    ...[`${round + 1}`, ...rates.map((rate) => figure(rate)), figure(quotient(...rates))],
    ...[busiestText(own?.machines[0]), busiestText(fixed?.machines[0]), percent(own?.idle ?? 0)],
  ];
}

export const againstHand: SettingsPart = {
  help: 'the defaults beside the best settings by hand, both at the same time',
  prepare: prepareLibrary,
  async run(options, failures) {
    const hand = byHand(4, 4);
    const rounds: ModelFigures[][] = [];
    // Servers are slower after a pause, so both clusters also warm up at the same time.
    const measure = async (both: readonly WarmCluster[]): Promise<void> => {
      await warmTogether(both, both.length * WARM_SECONDS.kontiki, options);
      while (rounds.length < ROUNDS) rounds.push(await measureTogether(both, options));
    };
    await failures.attempt(hand.title, () =>
      withVariant(DEFAULTS, options, (cluster, client) =>
        withVariant(hand, options, (fixedCluster, fixedClient) =>
          measure([
            { cluster, client },
            { cluster: fixedCluster, client: fixedClient },
          ]),
        ),
      ),
    );
    printTable(
      `${DEFAULTS.title}, at the same time as ${hand.title}:`,
      [
        ...['round', 'defaults, MB/s', 'by hand, MB/s', 'ratio'],
        ...["the defaults' leader", 'the leader by hand', 'real cores idle'],
      ],
      rounds.map(cellsOf),
    );
  },
};
