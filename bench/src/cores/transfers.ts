/** Uploads to three datanodes of Kontiki and of Ozone, each on six cores of the model. */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import { prepare } from 'kontiki-interop/ozone';
import { OZONE_PROGRAMS } from 'kontiki-interop/ozone-servers';
import { requireDisk } from '../disk.js';
import { REPOSITORY } from '../machine.js';
import type { SettingsOptions } from '../settings/options.js';
import type { SettingsPart } from '../settings/part.js';
import { withKontiki } from '../store/kontiki-cluster.js';
import { LoadProgram } from '../store/load-program.js';
import { figure, printTable, quotient, step } from '../store/markdown.js';
import type { RoleProcess } from '../store/meter.js';
import { parseStoreOptions } from '../store/options.js';
import { DATANODE_COMPOSE, withOzone } from '../store/ozone-cluster.js';
import { installKerberos } from '../store/ozone-security.js';
import { flushPageCache, inDirectory, requireFreeSpace } from '../store/workspace.js';
import { BIG_MACHINE } from './library-model.js';
import { busiestText, percent } from './report.js';
import { idleMachines, SlowCores } from './slow-cores.js';

const CORES = 6;
const SHARE = 0.08;
const FSYNC_MS = 8;
const SPACE_BYTES = 25e9;

interface Row {
  readonly system: 'Kontiki' | 'Ozone';
  readonly path: 'stream' | 'raft';
  readonly compose: boolean;
}

interface Load {
  readonly files: number;
  readonly fileBytes: number;
  /** The whole load is repeated so often at full speed, for the compilers and the threads. */
  readonly warmRounds: number;
  /** The rate covers so many rounds, since that of a short one can be half that of the next. */
  readonly measuredRounds: number;
  readonly env: Readonly<Record<string, string>>;
}

async function measure(
  row: Row,
  load: Load,
  client: LoadProgram,
  processes: readonly RoleProcess[],
  directory: string,
) {
  const { files, fileBytes, warmRounds, measuredRounds } = load;
  const isOwn = row.system === 'Kontiki';
  // Kontiki's client chooses data streams for large blocks by itself.
  const verb = isOwn && row.path === 'stream' ? 'write' : row.path;
  const write = (prefix: string) =>
    client.run(verb, `${row.path}-${prefix}`, fileBytes, { inFlight: files, count: files });
  // Ozone's OM and SCM carry no bytes, and keep their full speed.
  const datanodes = processes.filter(({ role }) => isOwn || /datanode/i.test(role));
  const machines = await idleMachines(datanodes, CORES);
  step(`idle main threads: ${machines.map(({ idleShare = 0 }) => percent(idleShare)).join(', ')}`);
  if (isOwn) {
    // A thread that starts only when the node is slow must take part in the warm-up.
    using _slow = new SlowCores(SHARE, machines);
    await write('start');
  }
  for (let round = 0; round < warmRounds; round++) await write(`warm-${round}`);
  flushPageCache(directory);
  using model = new SlowCores(SHARE, machines);
  const finish = model.measure();
  let seconds = 0;
  for (let round = 0; round < measuredRounds; round++) {
    seconds += (await write(`slow-${round}`)).seconds;
  }
  const rate = (measuredRounds * files * fileBytes) / seconds / 1e6;
  step(`${row.system}, ${row.path}, compose ${row.compose}: ${figure(rate)} MB/s`);
  return { ...row, rate, ...finish() };
}

/** Measures rows that share their system and their setting of compose, on one fresh cluster. */
async function measureCluster(
  rows: readonly [Row, ...Row[]],
  load: Load,
  hasTls: boolean,
  { disk }: SettingsOptions,
) {
  const [{ system, compose }] = rows;
  const options = parseStoreOptions([
    ...['--directory', disk, '--compose', compose ? 'on' : 'off'],
    ...(hasTls ? ['--tls'] : []),
  ]);
  const results: Awaited<ReturnType<typeof measure>>[] = [];
  const measureAll = async (
    connecting: Promise<LoadProgram>,
    processes: readonly RoleProcess[],
  ) => {
    await using client = await connecting;
    for (const row of rows) results.push(await measure(row, load, client, processes, disk));
  };
  if (system === 'Ozone') {
    const env = { ...load.env, JAVA_TOOL_OPTIONS: `-XX:ActiveProcessorCount=${CORES}` };
    await withOzone(
      options,
      (ozone) => measureAll(LoadProgram.ozone(ozone, 3), ozone.processes),
      env,
    );
  } else {
    const env = {
      ...{ ...load.env, KONTIKI_TEST_CORES: `${CORES}`, KONTIKI_TEST_S3_THREADS: '0' },
      NODE_OPTIONS: `--require ${JSON.stringify(BIG_MACHINE)}`,
    };
    const settings = compose ? [`${DATANODE_COMPOSE}=true`] : [];
    await withKontiki(options, { env, settings }, (cluster) =>
      measureAll(LoadProgram.kontiki(cluster), cluster.processes),
    );
  }
  return results;
}

function partOf(
  help: string,
  hasTls: boolean,
  clustersOf: (system: Row['system']) => (readonly [Row, ...Row[]])[],
  withLoad: (options: SettingsOptions, use: (load: Load) => Promise<void>) => Promise<void>,
): SettingsPart {
  return {
    help,
    needsNamespace: ({ hasOthers }) => hasOthers,
    async prepare({ disk, hasOthers, scale }) {
      requireDisk(disk, '--disk');
      requireFreeSpace(disk, SPACE_BYTES * scale);
      if (!hasOthers) return;
      await prepare(OZONE_PROGRAMS);
      if (hasTls) installKerberos();
    },
    run: (options, failures) =>
      withLoad(options, async (load) => {
        const results: Awaited<ReturnType<typeof measureCluster>> = [];
        for (const system of options.hasOthers
          ? (['Kontiki', 'Ozone'] as const)
          : (['Kontiki'] as const)) {
          for (const rows of clustersOf(system)) {
            await failures.attempt(system, async () => {
              results.push(...(await measureCluster(rows, load, hasTls, options)));
            });
          }
        }
        printTable(
          `Three datanodes with ${CORES} cores each: ${help}. Only Kontiki fsyncs its blocks:`,
          [
            'system',
            'path',
            'compose',
            'MB/s',
            'ratio to the first row',
            "a datanode's busiest threads",
            'real cores idle',
          ],
          results.map(({ system, path, compose, rate, machines, idle }) => [
            ...[system, path, compose ? 'on' : 'off', figure(rate)],
            figure(quotient(rate, results[0]?.rate)),
            busiestText(machines.toSorted((a, b) => (b[0]?.busy ?? 0) - (a[0]?.busy ?? 0))[0]),
            percent(idle),
          ]),
        );
      }),
  };
}

export const dfsio = partOf(
  'eight files of 64 MiB at once, with mutual TLS between the datanodes',
  true,
  (system) => [
    [
      { system, path: 'stream', compose: false },
      { system, path: 'raft', compose: false },
    ],
  ],
  ({ scale }, use) =>
    use({
      files: 8,
      fileBytes: Math.ceil(scale * 2 ** 26),
      warmRounds: 4,
      measuredRounds: 3,
      env: {},
    }),
);

export const compose = partOf(
  `one upload of 256 MiB with compose off and on, where each fsync takes ${FSYNC_MS} ms more`,
  false,
  (system) => [false, true].map((isOn) => [{ system, path: 'raft', compose: isOn }]),
  ({ scale, disk }, use) =>
    inDirectory(disk, async (directory) => {
      const [source, library] = [
        join(REPOSITORY, 'bench/slow-fsync.c'),
        join(directory, 'slow-fsync.so'),
      ];
      execFileSync('gcc', [
        '-std=gnu23',
        '-shared',
        '-fPIC',
        `-DDELAY_MS=${FSYNC_MS}`,
        '-o',
        library,
        source,
        '-ldl',
      ]);
      const fileBytes = Math.ceil(scale * 2 ** 28);
      await use({
        files: 1,
        fileBytes,
        warmRounds: 2,
        measuredRounds: 1,
        env: { LD_PRELOAD: library },
      });
    }),
);
