import { tmpdir } from 'node:os';
import { parseArgs } from 'node:util';
import { keepAwake } from '../compare/awake.js';
import { machineLine } from '../machine.js';
import { wholeNumber } from '../options.js';
import {
  baselineOf,
  type Comparison,
  compareWithBaseline,
  kindOf,
  readBaselines,
  writeBaseline,
} from './baseline.js';
import { measureChecksum } from './checksum.js';
import { measureCodec } from './codec.js';
import { measureFraming } from './framing.js';
import { measureLog } from './log.js';
import { type MicroMeasurement, middleOnes } from './measurement.js';

const ROUNDS = 5;

export const MICRO_HELP = `
  micro            codec, framing, log and checksum, each beside its floor and its baseline
  --milliseconds N time for each figure in each of five rounds (500)
  --directory DIR  a disk for the log
  --write          keeps what was measured as the baseline of this kind of machine and this Node
`;

/** Measures the parts one by one. False when one has become slower, or there is no baseline. */
export async function micro(args: readonly string[]): Promise<boolean> {
  const { values } = parseArgs({
    args: [...args],
    options: {
      milliseconds: { type: 'string' },
      directory: { type: 'string', default: tmpdir() },
      write: { type: 'boolean', default: false },
    },
  });
  const durationMs = wholeNumber('--milliseconds', values.milliseconds, 500, 10);
  using _awake = keepAwake();
  const all: MicroMeasurement[] = [];
  for (let round = 0; round < ROUNDS; round++) {
    all.push(...measureCodec(durationMs), ...measureChecksum(durationMs));
    all.push(...(await measureFraming(durationMs)));
    all.push(...(await measureLog(values.directory, durationMs)));
  }
  const measurements = middleOnes(all);
  const kind = kindOf(machineLine());
  if (values.write) writeBaseline(kind, baselineOf(measurements));
  const baseline = readBaselines()[kind];
  if (baseline === undefined) console.log(`there is no baseline of ${kind}: --write keeps one`);
  const comparisons = compareWithBaseline(measurements, baseline ?? {});
  for (const comparison of comparisons) console.log(lineOf(comparison));
  return baseline !== undefined && comparisons.every(({ isRegression }) => !isRegression);
}

function lineOf({ measurement, share, ofBaseline, isRegression }: Comparison): string {
  const { name, unit, value, beside, floor } = measurement;
  const figure = (number: number) => Math.round(number).toLocaleString('en-US').padStart(12);
  const percent = `${(share * 100).toPrecision(3)} %`.padStart(8);
  const change = ofBaseline === undefined ? 'new' : `${ofBaseline.toFixed(2)} of the baseline`;
  return (
    `${name.padEnd(16)}${figure(value)} ${unit.padEnd(11)}${percent} ` +
    `of ${figure(floor)}, ${beside}: ${change}${isRegression ? ', SLOWER' : ''}`
  );
}
