import { perSecond, type Timing } from './loop.js';
import { extreme, figure, median, printTable, quotient, verdict } from './markdown.js';
import { printUsage, type UsageRow } from './meter.js';
import type { StoreOptions } from './options.js';
import { bytesOf, nameOf, type RunResult } from './transfer-runs.js';

type Phase = 'written' | 'read';

const sum = (values: readonly number[]): number => values.reduce((a, b) => a + b, 0);
const fsyncOf = ({ client }: RunResult): string => (client === 'Kontiki' ? 'yes' : 'no');

/** TestDFSIO's throughput, average I/O rate and its standard deviation, in MB/s of one task. */
export function dfsioFigures({ taskSeconds }: Timing, fileBytes: number): number[] {
  const rates = taskSeconds.map((seconds) => fileBytes / 1e6 / seconds);
  const mean = sum(rates) / rates.length;
  const deviation = Math.sqrt(sum(rates.map((rate) => (rate - mean) ** 2)) / rates.length);
  return [(rates.length * fileBytes) / 1e6 / sum(taskSeconds), mean, deviation];
}

/** The figures of one run in a line, for the progress report. */
export function summaryOf(result: RunResult, options: StoreOptions): string {
  const [scale, unit] =
    result.benchmark === 'keys' ? [1, 'keys/s'] : [bytesOf(result, options) / 1e6, 'MB/s'];
  const rateOf = (timing: Timing): string =>
    `${figure(perSecond(timing) * scale, unit)} in ${figure(timing.seconds, 's')}`;
  const { written, read } = result;
  return `wrote ${rateOf(written)}${read === undefined ? '' : `, read ${rateOf(read)}`}`;
}

function printUpload(results: readonly RunResult[], { uploadBytes }: StoreOptions): void {
  const rate = (timing?: Timing) => figure(quotient(uploadBytes / 1e6, timing?.seconds));
  printTable(
    `One file of ${figure(uploadBytes / 1e9, 'GB')}. Every byte of a download is verified.`,
    ['upload', 'fsync', 'upload, MB/s', 'download, MB/s'],
    results.map((one) => [nameOf(one), fsyncOf(one), rate(one.written), rate(one.read)]),
  );
}

function printDfsio(results: readonly RunResult[], { files, fileBytes }: StoreOptions): void {
  const rows = (['written', 'read'] as const).flatMap((phase) =>
    results.flatMap((result) => {
      const timing = result[phase];
      if (timing === undefined) return [];
      const total = (perSecond(timing) * fileBytes) / 1e6;
      const figures = [total, ...dfsioFigures(timing, fileBytes), timing.seconds];
      const what = [nameOf(result), fsyncOf(result), phase === 'read' ? 'read' : 'write'];
      return [[...what, ...figures.map((value) => figure(value))]];
    }),
  );
  const figures = ['all together', 'throughput', 'average I/O rate', 'deviation', 'seconds'];
  printTable(
    `${files} files of ${figure(fileBytes / 1e6, 'MB')} in parallel, in MB/s. Throughput, ` +
      'average I/O rate and its standard deviation are those of one task, as in TestDFSIO.',
    ['dfsio', 'fsync', 'phase', ...figures],
    rows,
  );
}

function printKeys(results: readonly RunResult[], { inFlight }: StoreOptions): void {
  printTable(
    `Keys of 4 KiB, ${inFlight} in flight.`,
    ['keys', 'fsync', 'creates/s', 'median, ms', 'reads/s'],
    results.map((one) => [
      nameOf(one),
      fsyncOf(one),
      figure(perSecond(one.written)),
      figure(quotient(median(one.written.taskSeconds), 1e-3)),
      figure(one.read && perSecond(one.read)),
    ]),
  );
}

function printTargets(results: readonly RunResult[], { benchmarks }: StoreOptions): void {
  const targets: [RunResult['benchmark'], string, number, Phase, Partial<RunResult>][] = [
    ['upload', 'each with its own client', 3, 'written', { client: 'Kontiki' }],
    ['upload', "Ozone's client, Raft path", 1.5, 'written', { client: 'Ozone', path: 'raft' }],
    ['upload', "Ozone's client, data streams", 1.5, 'written', { client: 'Ozone', path: 'stream' }],
    ['dfsio', 'write', 2, 'written', { client: 'Kontiki' }],
    ['dfsio', 'read', 2, 'read', { client: 'Kontiki' }],
    ['keys', 'creates', 10, 'written', { client: 'Kontiki' }],
  ];
  const rows = targets
    .filter(([benchmark]) => benchmarks.includes(benchmark))
    .map(([benchmark, what, target, phase, { client, path }]) => {
      const rate = (result?: RunResult) => result?.[phase] && perSecond(result[phase]);
      const runs = results.filter(
        (one) => one.benchmark === benchmark && one.path === (path ?? one.path),
      );
      const own = runs.find((one) => one.servers === 'Kontiki' && one.client === client);
      const ozone = extreme('max', runs.filter((one) => one.servers === 'Ozone').map(rate));
      const ratio = quotient(rate(own), ozone);
      return [`${benchmark}: ${what}`, figure(ratio), ...verdict(ratio, 'at least', target)];
    });
  printTable(
    "Where no path is named, Kontiki's default with fsync against Ozone's faster path without.",
    ['comparison', 'Kontiki / Ozone', 'target', 'met'],
    rows,
  );
}

export function printTransfers(results: readonly RunResult[], options: StoreOptions): void {
  const { replicas, datanodes, tls } = options;
  const of = (name: string) => results.filter(({ benchmark }) => benchmark === name);
  console.log(`\nReplicas: ${replicas}. Datanodes: ${datanodes}. TLS: ${tls ? 'Kontiki' : 'no'}.`);
  printUpload(of('upload'), options);
  printDfsio(of('dfsio'), options);
  printKeys(of('keys'), options);
  printTargets(results, options);
  const usage = results.flatMap((result) =>
    (['written', 'read'] as const).flatMap((phase): UsageRow[] => {
      const measured = result[phase];
      if (measured === undefined) return [];
      const name = `${result.benchmark}, ${phase === 'read' ? 'read' : 'write'}: ${nameOf(result)}`;
      const isSmall = result.benchmark === 'keys';
      const amount = measured.taskSeconds.length * (isSmall ? 1 : bytesOf(result, options));
      const of = isSmall ? 'requests' : 'bytes';
      return [{ name, usage: measured.usage, amount, of, isKontiki: result.servers === 'Kontiki' }];
    }),
  );
  printUsage(usage);
}
