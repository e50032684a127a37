import { tmpdir } from 'node:os';
import { parseArgs } from 'node:util';
import { requireDisk } from '../disk.js';
import { wholeNumber } from '../options.js';
import { measureChecksum } from './checksum.js';
import { measureCodec } from './codec.js';
import { measureLog } from './log.js';
import type { MicroMeasurement } from './measurement.js';
import { measureFraming } from './transport.js';

export const MICRO_HELP = `
Options of micro:
  --milliseconds N   time for each figure (default 2000)
  --directory DIR    a directory on a disk, for the log
`;

function print(measurements: readonly MicroMeasurement[]): void {
  for (const { name, value, unit } of measurements) {
    const figure = Math.round(value).toLocaleString('en-US');
    console.log(`${name.padEnd(16)}${figure.padStart(12)} ${unit}`);
  }
}

/** Measures the parts of the write path one by one. */
export async function micro(args: readonly string[]): Promise<void> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      milliseconds: { type: 'string' },
      directory: { type: 'string', default: tmpdir() },
    },
  });
  const durationMs = wholeNumber('--milliseconds', values.milliseconds, 2_000, 10);
  requireDisk(values.directory, '--directory');
  print(measureCodec(durationMs));
  print(measureChecksum(durationMs));
  print(await measureFraming(durationMs));
  print(await measureLog(values.directory, durationMs));
}
