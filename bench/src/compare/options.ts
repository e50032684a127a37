import { tmpdir } from 'node:os';
import { parseArgs } from 'node:util';
import { parseSetting } from '../options.js';
import { ROWS, type Row } from './rows.js';
import { COMPARED } from './system.js';
import type { Environment } from './workloads.js';

export interface CompareOptions extends Environment {
  readonly rows: readonly Row[];
  readonly save: boolean;
}

const SCALE_MAX = 100;
const ROW_NAMES = [...new Set(ROWS.map(({ name }) => name))];

export const COMPARE_HELP = `
Options of compare:
  --only ROW         only these rows, repeatable: ${ROW_NAMES.join(', ')}
  --against SYSTEM   only the rows against this system, repeatable: ${COMPARED.join(', ')}
  --save             store the run in bench/results/ and update docs/performance.md
  --scale N          multiply all durations by N, up to ${SCALE_MAX} (default 1)
  --node-option=FLAG a Node flag for Kontiki's embedded servers, repeatable
  -D KEY=VALUE       a setting for Kontiki's embedded servers, repeatable
  --disk DIR         a directory on a disk (default: the temporary directory)
  --tmpfs DIR        a directory in memory (default /dev/shm)
`;

/** Returns a filter for the names given to an option. No names means everything. */
function selection(option: string, given: readonly string[], known: readonly string[]) {
  const unknown = given.find((name) => !known.includes(name));
  if (unknown !== undefined) throw new Error(`${option} ${unknown}: expected ${known.join(', ')}`);
  return (name = '') => given.length === 0 || given.includes(name);
}

/** Throws on an option that is unknown or out of range. */
export function parseCompareOptions(args: readonly string[]): CompareOptions {
  const { values } = parseArgs({
    args: [...args],
    options: {
      only: { type: 'string', multiple: true, default: [] },
      against: { type: 'string', multiple: true, default: [] },
      save: { type: 'boolean', default: false },
      // A released flag. What it asked for is now always so.
      'full-jit': { type: 'boolean', default: false },
      scale: { type: 'string', default: '1' },
      'node-option': { type: 'string', multiple: true, default: [] },
      define: { type: 'string', short: 'D', multiple: true, default: [] },
      disk: { type: 'string', default: tmpdir() },
      tmpfs: { type: 'string', default: '/dev/shm' },
    },
  });
  const hasName = selection('--only', values.only, ROW_NAMES);
  const hasSystem = selection('--against', values.against, COMPARED);
  const rows = ROWS.filter(({ name, against }) => hasName(name) && hasSystem(against));
  if (rows.length === 0) throw new Error('no row matches both --only and --against');
  if (values.save && rows.length < ROWS.length) {
    throw new Error('--save stores a whole run: leave out --only and --against');
  }
  const scale = Number(values.scale);
  if (!(scale > 0 && scale <= SCALE_MAX)) {
    throw new Error(`--scale ${values.scale}: expected a number above 0, up to ${SCALE_MAX}`);
  }
  const tuning = {
    nodeOptions: values['node-option'],
    properties: Object.fromEntries(values.define.map(parseSetting)),
  };
  return { rows, save: values.save, scale, disk: values.disk, tmpfs: values.tmpfs, tuning };
}
