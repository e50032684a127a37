/** The library beside Ratis, and what its settings for threads and connections do. */
import { buildSystem } from '../compare/build.js';
import { SYSTEMS } from '../compare/systems.js';
import { requireTmpfs } from '../disk.js';
import type { SettingsOptions } from '../settings/options.js';
import type { SettingsPart } from '../settings/part.js';
import { figure, printTable, quotient } from '../store/markdown.js';
import type { ModelFigures, Variant } from './library-model.js';
import { alternate, type TakeTurn, withWarmVariant } from './library-turns.js';
import { busiestText, percent } from './report.js';

function byHand(threads: number, connections: number): Variant {
  return {
    title: `Kontiki, worker groups: ${threads}, connections: ${connections}`,
    system: 'kontiki',
    properties: {
      'raft.grpc.server.worker-group.size': `${threads}`,
      'raft.grpc.client.worker-group.size': `${threads}`,
      'raft.grpc.server.log.appender.connections': `${connections}`,
      'raft.grpc.flow.control.window': '5MB',
    },
  };
}

function withMachine(title: string, valueFiles: Variant['valueFiles']): Variant {
  return { title: `Kontiki, default settings, ${title}`, system: 'kontiki', valueFiles };
}

/** Ratis' client drives every row, so Ratis is built also with `--alone`. */
export function prepareLibrary({ tmpfs }: SettingsOptions): void {
  requireTmpfs(tmpfs, '--tmpfs');
  const problem = buildSystem('ratis');
  if (problem !== undefined) throw new Error(problem);
}

interface Row {
  readonly title: string;
  readonly turns: readonly ModelFigures[];
  /** The turns of Ratis between those of this row. */
  readonly beside: readonly ModelFigures[];
}

const rateOf = (turns: readonly ModelFigures[]): number =>
  turns.reduce((sum, turn) => sum + turn.megabytesPerSecond, 0) / turns.length;

function cellsOf({ title, turns, beside }: Row, first: Row): string[] {
  const [rate, base] = [rateOf(turns), rateOf(beside.length > 0 ? beside : first.turns)];
  const machines = turns.at(-1)?.machines ?? [];
  return [
    ...[title, figure(rate), figure(base), figure(quotient(rate, base))],
    ...[busiestText(machines[0]), busiestText(machines[1])],
    percent(Math.min(...turns.map(({ idle }) => idle))),
  ];
}

/** With `hasRatis`, one cluster of Ratis runs throughout, and takes turns with each variant. */
function partOf(help: string, hasRatis: boolean, variants: readonly Variant[]): SettingsPart {
  return {
    help,
    prepare: prepareLibrary,
    async run(options, failures) {
      const ratis: Variant = { title: SYSTEMS.ratis.title(), system: 'ratis' };
      const rows: Row[] = [];
      const measureAll = async (other?: TakeTurn): Promise<void> => {
        for (const variant of variants) {
          await failures.attempt(variant.title, async () => {
            const turns = await withWarmVariant(variant, options, (own) => alternate(own, other));
            rows.push({ title: variant.title, turns: turns.own, beside: turns.other });
          });
        }
      };
      if (hasRatis && options.hasOthers) {
        await failures.attempt(ratis.title, () => withWarmVariant(ratis, options, measureAll));
      } else await measureAll();
      const turns = rows.flatMap(({ beside }) => beside);
      if (turns.length > 0) rows.unshift({ title: ratis.title, turns, beside: [] });
      printTable(
        'Twelve groups with one leader, 1 MB entries, mutual TLS; ten cores and twice five:',
        [
          ...['servers', 'MB/s', turns.length > 0 ? 'Ratis in the same turns' : 'the first row'],
          ...['ratio', "leader's busiest threads", "a follower's", 'real cores idle'],
        ],
        rows.map((row) => cellsOf(row, rows[0] as Row)),
      );
    },
  };
}

export const library = partOf('the library at its defaults, beside Ratis', true, [
  { title: 'Kontiki, default settings', system: 'kontiki' },
  withMachine('checksums on threads', { verifiesOnThreads: true }),
  withMachine('data not borrowed', { borrowsData: false }),
  byHand(4, 4),
]);

export const connections = partOf('worker groups and connections that are set by hand', false, [
  byHand(0, 1),
  ...[1, 2, 4].map((count) => byHand(4, count)),
]);
