/**
 * The benchmarks. All servers and clients run on this machine.
 *
 *   npm run bench -- NAME [options]
 */

import { compare } from './compare/compare.js';
import { COMPARE_HELP } from './compare/options.js';
import { CORES_HELP, runCores } from './cores/cores.js';
import { measureGroups } from './groups/groups.js';
import { parseGroupsOptions } from './groups/options.js';
import { publishGroups } from './groups/report.js';
import { MICRO_HELP, micro } from './micro/micro.js';
import { type BenchOptions, OPTIONS_HELP, parseOptions, type WorkloadDefaults } from './options.js';
import { runRecipes } from './recipes/recipes.js';
import { publish } from './report.js';
import { runWorkload, type Workload } from './run.js';
import { runSettings, SETTINGS_HELP } from './settings/settings.js';
import { STORE_BENCHMARKS, STORE_HELP } from './store/options.js';
import { runStoreProgram } from './store-program.js';
import { runStream, STREAM_HELP } from './stream/stream.js';
import { runDatabase } from './workloads/database.js';
import { FILES_DEFAULTS, filesWorkload } from './workloads/files.js';
import { HISTORY_DEFAULTS, runHistories } from './workloads/history.js';
import { runMetrics } from './workloads/metrics.js';
import { runSnapshot, SNAPSHOT_DEFAULTS } from './workloads/snapshot.js';
import { publishSnapshot } from './workloads/snapshot-report.js';
import { runSyncs, SYNCS_DEFAULTS } from './workloads/syncs.js';
import { runTyped } from './workloads/typed.js';
import { WRITES_DEFAULTS, writesWorkload } from './workloads/writes.js';

interface Entry {
  readonly help: string;
  readonly run: (args: readonly string[]) => Promise<void>;
}

/** A benchmark that takes the common options. */
function withDefaults(
  defaults: WorkloadDefaults,
  run: (options: BenchOptions) => Promise<void>,
): Entry['run'] {
  return (args) => run(parseOptions(args, defaults));
}

/** A closed-loop load on one group. */
function loadOf(make: (options: BenchOptions) => Workload) {
  return async (options: BenchOptions): Promise<void> =>
    publish(await runWorkload(make(options), options), options.json);
}

async function groups(args: readonly string[]): Promise<void> {
  const options = parseGroupsOptions(args);
  publishGroups(await measureGroups(options), options.json);
}

/** Those of the object store. Further names may follow the first. */
const STORE_ENTRIES = Object.entries(STORE_BENCHMARKS).map(([name, help]): [string, Entry] => {
  const run: Entry['run'] = async (args) => {
    const { runStoreBenchmarks } = await import('./store/store.js');
    if (!(await runStoreBenchmarks([name, ...args]))) process.exitCode = 1;
  };
  return [name, { help, run }];
});

const BENCHMARKS: Readonly<Record<string, Entry>> = {
  compare: {
    help: 'one table of ratios against Ratis, hashicorp/raft and etcd',
    run: async (args) => {
      if (!(await compare(args))) process.exitCode = 1;
    },
  },
  settings: {
    help: 'what the main settings do, one table each: settings [PART...]',
    run: async (args) => {
      if (!(await runSettings(args))) process.exitCode = 1;
    },
  },
  cores: {
    help: 'rates on a model of many cores, beside Ratis and MinIO: cores [PART...]',
    run: async (args) => {
      if (!(await runCores(args))) process.exitCode = 1;
    },
  },
  writes: {
    help: 'values of 128 bytes, 256 in flight, durable',
    run: withDefaults(WRITES_DEFAULTS, loadOf(writesWorkload)),
  },
  typed: {
    help: "the typed API's share of the raw API's write rate",
    run: withDefaults(WRITES_DEFAULTS, runTyped),
  },
  database: {
    help: 'a typed state in SQLite: its write rate, and a start and a copy at 2 GB',
    run: withDefaults(WRITES_DEFAULTS, runDatabase),
  },
  files: {
    help: 'file store writes of 1 MiB, 8 in flight, durable',
    run: withDefaults(FILES_DEFAULTS, loadOf(filesWorkload)),
  },
  stream: {
    help: "files through data streams, beside Ratis' and the gRPC path",
    run: async (args) => {
      if (!(await runStream(args))) process.exitCode = 1;
    },
  },
  snapshot: {
    help: 'a snapshot of 2 GB to an empty follower, under write load',
    run: withDefaults(SNAPSHOT_DEFAULTS, async (options) =>
      publishSnapshot(await runSnapshot(options), options.json),
    ),
  },
  groups: {
    help: 'many idle groups: groups [N] [--seconds N] [--plain] [--node-option O] ...',
    run: groups,
  },
  recipes: {
    help: 'the store at scale: recipes [--only watches|claims|memory|disk]',
    run: runRecipes,
  },
  metrics: {
    help: 'the CPU cost of metrics per write',
    run: withDefaults(WRITES_DEFAULTS, async (options) => {
      if (!(await runMetrics(options))) process.exitCode = 1;
    }),
  },
  syncs: {
    help: 'fsyncs of many files at once, by thread pool size',
    run: withDefaults(SYNCS_DEFAULTS, runSyncs),
  },
  micro: { help: 'codec, checksum, gRPC framing and log, each by itself', run: micro },
  history: {
    help: 'the linearizability checker on histories of 10,000 operations',
    run: withDefaults(HISTORY_DEFAULTS, async ({ inFlight }) => runHistories(inFlight)),
  },
  ...Object.fromEntries(STORE_ENTRIES),
  console: {
    help: 'memory of a node and a browser: console [--objects N] [--files N] [--megabytes N]',
    run: async (args) => (await import('./store/console.js')).runConsole(args),
  },
  codec: {
    help: 'object store: the CPU time of the Reed-Solomon codec',
    run: () => runStoreProgram('coding/codec.js', []),
  },
  snapshots: {
    help: 'object store: the cost of bucket snapshots: snapshots [--keys N]',
    run: (args) => runStoreProgram('scale/snapshots.js', args),
  },
  site: {
    help: 'object store: the cost of a copy at another site: site [--objects N]',
    run: (args) => runStoreProgram('scale/site.js', args),
  },
  audit: {
    help: 'object store: what the audit log adds to a small request',
    run: (args) => runStoreProgram('scale/audit.js', args),
  },
  scale: {
    help: 'the SCM with simulated datanodes: scale [--nodes N] [--replicas N]',
    run: (args) => runStoreProgram('scale/main.js', args),
  },
  network: {
    help: 'object store: faults and delay between hosts; `network --help` lists its options',
    run: (args) => runStoreProgram('hosts/main.js', args),
  },
  aged: {
    help: 'object store: the costs of a large store; `aged --help` lists its options',
    run: async (args) => {
      const minio = (await import('./store/s3-servers.js')).installedMinio();
      await runStoreProgram('aged/main.js', [...(minio ? ['--minio', minio] : []), ...args]);
    },
  },
};

function usage(): string {
  const names = Object.entries(BENCHMARKS).map(([name, { help }]) => `  ${name.padEnd(10)}${help}`);
  const help = [
    COMPARE_HELP,
    SETTINGS_HELP,
    CORES_HELP,
    STREAM_HELP,
    STORE_HELP,
    OPTIONS_HELP,
    MICRO_HELP,
  ];
  return `npm run bench -- NAME [options]\n\n${names.join('\n')}\n${help.join('')}`;
}

async function main(args: readonly string[]): Promise<void> {
  const [name = '', ...rest] = args;
  if (name !== 'aged' && (args.includes('--help') || args.includes('-h'))) {
    console.log(usage());
    return;
  }
  const entry = Object.hasOwn(BENCHMARKS, name) ? BENCHMARKS[name] : undefined;
  if (entry === undefined) {
    console.error(name === '' ? usage() : `bench: unknown benchmark ${name}\n\n${usage()}`);
    process.exitCode = 2;
    return;
  }
  await entry.run(rest);
}

// The `exit` handlers kill the servers.
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const)
  process.once(signal, () => process.exit(130));
main(process.argv.slice(2)).catch((error: unknown) => {
  console.error(`bench: ${error instanceof Error ? error.message : String(error)}`);
  process.exit(1);
});
