import { tmpdir } from 'node:os';
import { parseArgs } from 'node:util';

const SCALE_MAX = 100;

export interface SettingsOptions {
  /** The tables to measure, in the order of the command line. */
  readonly parts: readonly string[];
  /** Multiplies all durations and sizes. */
  readonly scale: number;
  /** False with `--alone`: the rows of Ratis and Ozone are left out. */
  readonly hasOthers: boolean;
  readonly disk: string;
  readonly tmpfs: string;
}

export const SETTINGS_OPTIONS_HELP = `\
  --scale N     multiply all durations and sizes by N, up to ${SCALE_MAX} (default 1)
  --alone       leave out the rows of Ratis and Ozone
  --disk DIR    a directory on a disk (default: the temporary directory)
  --tmpfs DIR   a directory in memory (default /dev/shm)
`;

/** No part means the `usual` ones. Throws on an unknown part, and on a bad option. */
export function parseSettingsOptions(
  args: readonly string[],
  known: readonly string[],
  { benchmark = 'settings', usual = known } = {},
): SettingsOptions {
  const { values, positionals } = parseArgs({
    args: [...args],
    allowPositionals: true,
    options: {
      scale: { type: 'string', default: '1' },
      alone: { type: 'boolean', default: false },
      disk: { type: 'string', default: tmpdir() },
      tmpfs: { type: 'string', default: '/dev/shm' },
    },
  });
  const unknown = positionals.find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw new Error(`${benchmark} ${unknown}: expected ${known.join(', ')}`);
  const scale = Number(values.scale);
  if (!(scale > 0 && scale <= SCALE_MAX)) {
    throw new Error(`--scale ${values.scale}: expected a number above 0, up to ${SCALE_MAX}`);
  }
  const parts = positionals.length === 0 ? usual : [...new Set(positionals)];
  return { parts, scale, hasOthers: !values.alone, disk: values.disk, tmpfs: values.tmpfs };
}
