import { AWAKE_TEXT } from '../compare/awake.js';
import { figure } from '../compare/figure.js';
import type { Summary } from '../compare/judge.js';
import { type CompareResult, limitOf, verdictOf } from '../compare/result.js';
import { LIMITS, type Row } from '../compare/rows.js';
import type { SystemName } from '../compare/system.js';

function cell(summary: Summary | undefined, { unit }: Row): string {
  return summary === undefined ? '' : `${figure(summary.median)} ${unit}`;
}

/** The rows against one rival as a table of Markdown; nothing when it was not measured. */
export function tableAgainst(result: CompareResult, rival: SystemName): string[] {
  const rows = result.rows.filter((row) => row.rival === rival);
  const { machine, systems, conditions } = result;
  if (!result.turns.some(({ system, figures }) => system === rival && figures !== undefined)) {
    return [];
  }
  return [
    '',
    `Against ${systems[rival]}, on ${machine.date.slice(0, 10)} with Node ${machine.node} on ` +
      `${machine.processors}${result.isAwake === true ? `, ${AWAKE_TEXT}` : ''}:`,
    '',
    '| | Kontiki | rival | ratio | at least or at most, aim | measured with |',
    '|---|---|---|---|---|---|',
    ...rows.map((row) => {
      const verdict = verdictOf(result, row);
      const ratio = verdict.ratio === undefined ? (verdict.reason ?? '') : verdict.ratio.toFixed(2);
      const missed = verdict.reached === 'missed' ? ' (missed)' : '';
      const wanted = row.target === undefined ? '' : `${row.target}, ${row.aim}`;
      return (
        `| ${row.title} | ${cell(verdict.kontiki, row)} | ${cell(verdict.rival, row)} ` +
        `| ${ratio}${missed} | ${wanted} | ${conditions[row.scenario] ?? ''} |`
      );
    }),
  ];
}

/** What Kontiki has to keep by itself, each by the newest comparison that measured it. */
export function tableOfLimits(compared: readonly CompareResult[]): string[] {
  const rows = LIMITS.flatMap((limit) => {
    const measured = compared.filter((result) => limitOf(result, limit) !== undefined).at(-1);
    const value = measured && limitOf(measured, limit);
    if (measured === undefined || value === undefined) return [];
    const { machine, conditions } = measured;
    const { beside } = limit;
    const other = beside && limitOf(measured, { ...limit, ...beside });
    const more = other === undefined ? '' : `; ${figure(other)} ${beside?.title}`;
    const missed = value <= limit.atMost ? '' : ' (missed)';
    return [
      `| ${limit.title} | ${figure(value)} ${limit.unit}${missed}${more} | ${limit.atMost} ` +
        `| ${conditions[limit.scenario] ?? ''}, Node ${machine.node} |`,
    ];
  });
  if (rows.length === 0) return [];
  return [
    '',
    'Kontiki by itself:',
    '',
    '| | | at most | measured with |',
    '|---|---|---|---|',
    ...rows,
  ];
}
