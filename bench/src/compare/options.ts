import { parseArgs } from 'node:util';
import { wholeNumber } from '../options.js';
import { LIMITS, type Limit, ROWS, type Row } from './rows.js';

export interface CompareOptions {
  readonly rows: readonly Row[];
  readonly limits: readonly Limit[];
  /** How often each system is measured. */
  readonly turns: number;
  /** 1, or less for a short run. */
  readonly scale: number;
  /** No turn begins that would last beyond this. */
  readonly minutes: number;
  /** Goes on with the newest run, and adds these rows to it. */
  readonly resume: boolean;
  readonly disk: string | undefined;
  readonly memory: string | undefined;
}

const QUICK_SCALE = 0.2;

const ROW_NAMES = new Set([...ROWS, ...LIMITS].map(({ name }) => name));

export const COMPARE_HELP = `
  compare          Kontiki beside Ratis (Java), hashicorp/raft and etcd (Go), row by row
  --only ROW       only this row, repeatable: ${[...ROW_NAMES].join(', ')}
  --quick          a fifth of the time and of the warm-up
  --turns N        how often each system is measured (2)
  --minutes N      begin nothing that would last longer (38)
  --resume         go on with the newest run of the same code: measure what it lacks
  --disk DIR       where data is synced to a disk
  --memory DIR     a file system in memory
`;

/** Throws on an option that is unknown or out of range. */
export function parseCompareOptions(args: readonly string[]): CompareOptions {
  const { values } = parseArgs({
    args: [...args],
    options: {
      only: { type: 'string', multiple: true, default: [] },
      quick: { type: 'boolean', default: false },
      turns: { type: 'string' },
      minutes: { type: 'string' },
      resume: { type: 'boolean', default: false },
      disk: { type: 'string' },
      memory: { type: 'string' },
    },
  });
  for (const name of values.only) {
    if (!ROW_NAMES.has(name)) throw new Error(`--only ${name}: no such row`);
  }
  const isWanted = ({ name }: { readonly name: string }) =>
    values.only.length === 0 || values.only.includes(name);
  return {
    rows: ROWS.filter(isWanted),
    limits: LIMITS.filter(isWanted),
    turns: wholeNumber('--turns', values.turns, 2, 1),
    scale: values.quick ? QUICK_SCALE : 1,
    minutes: wholeNumber('--minutes', values.minutes, 38, 1),
    resume: values.resume,
    disk: values.disk,
    memory: values.memory,
  };
}
