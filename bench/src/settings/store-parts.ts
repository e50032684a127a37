/** The object store on the Raft write path, the only one that these two settings affect. */
import { prepare } from 'kontiki-interop/ozone';
import { OZONE_PROGRAMS } from 'kontiki-interop/ozone-servers';
import { requireDisk } from '../disk.js';
import { perSecond } from '../store/loop.js';
import { figure, printTable, quotient } from '../store/markdown.js';
import { parseStoreOptions, type StoreOptions } from '../store/options.js';
import { bytesOf, type Run, type RunResult } from '../store/transfer-runs.js';
import { measureRuns } from '../store/transfers.js';
import type { SettingsOptions } from './options.js';
import type { SettingsPart } from './part.js';

const COLUMNS = ['MB/s', 'ratio to the first row', 'CPU s/GB of the servers'];
const OWN = { servers: 'Kontiki', client: 'Kontiki', path: 'raft', reads: false } as const;

function storeOptions({ disk }: SettingsOptions, args: readonly string[]): StoreOptions {
  return parseStoreOptions(['--directory', disk, ...args]);
}

const megabytes = (amount: number, { scale }: SettingsOptions): string =>
  `${Math.ceil(amount * scale)}MB`;

function rowsOf(
  results: readonly RunResult[],
  options: StoreOptions,
  labelsOf: (run: Run) => string[],
): string[][] {
  const rateOf = (one: RunResult): number => (perSecond(one.written) * bytesOf(one, options)) / 1e6;
  const firstRate = results[0] && rateOf(results[0]);
  return results.map((result) => {
    const { usage, seconds } = result.written;
    const servers = [...usage].filter(([role]) => role !== 'client');
    const cpuSeconds = servers.reduce((sum, [, used]) => sum + used.cpuSeconds, 0);
    const rate = rateOf(result);
    const figures = [rate, quotient(rate, firstRate), quotient(cpuSeconds, (rate * seconds) / 1e3)];
    return [...labelsOf(result), ...figures.map((value) => figure(value))];
  });
}

export const compose: SettingsPart = {
  help: 'a large upload to three nodes with compose off and on, beside Ozone',
  needsNamespace: ({ hasOthers }) => hasOthers,
  async prepare({ disk, hasOthers }) {
    requireDisk(disk, '--disk');
    if (hasOthers) await prepare(OZONE_PROGRAMS);
  },
  async run(settings, failures) {
    const options = storeOptions(settings, ['--size', megabytes(500, settings)]);
    const results: RunResult[] = [];
    for (const name of settings.hasOthers ? (['Kontiki', 'Ozone'] as const) : [OWN.servers]) {
      for (const isOn of [false, true]) {
        const run: Run = {
          ...{ ...OWN, servers: name, client: name },
          ...{ benchmark: 'upload', compose: isOn, connections: 1 },
        };
        results.push(...(await measureRuns([run], { ...options, compose: [isOn] }, failures)));
      }
    }
    printTable(
      `One upload of ${megabytes(500, settings)} to three nodes through Raft. Only Kontiki fsyncs:`,
      ['system', 'compose', ...COLUMNS],
      rowsOf(results, options, (run) => [run.servers, run.compose ? 'on' : 'off']),
    );
  },
};

export const dfsio: SettingsPart = {
  help: 'dfsio on twelve datanodes with TLS, at 1 and 4 connections',
  prepare: ({ disk }) => requireDisk(disk, '--disk'),
  async run(settings, failures) {
    const size = megabytes(64, settings);
    const options = storeOptions(settings, ['--datanodes=12', '--tls', `--file-size=${size}`]);
    const runs = [1, 4].map(
      (connections): Run => ({ ...OWN, benchmark: 'dfsio', compose: false, connections }),
    );
    printTable(
      `${options.files} files of ${size} at once through Raft, twelve datanodes, mutual TLS:`,
      ['connections', ...COLUMNS],
      rowsOf(await measureRuns(runs, options, failures), options, (run) => [`${run.connections}`]),
    );
  },
};
