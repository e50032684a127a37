/** `ports`: the main thread's share of a datanode's work, without and with `portThreads`. */
import { type KontikiCluster, withKontiki } from './kontiki-cluster.js';
import { LoadProgram } from './load-program.js';
import { type Failures, figure, printTable, quotient, verdict } from './markdown.js';
import { metered, type RoleProcess } from './meter.js';
import type { StoreOptions } from './options.js';
import { S3Load } from './s3-load.js';
import { flushPageCache, requireFreeSpace } from './workspace.js';

/** The second is what `start` chooses on a large machine. */
const PORT_THREADS = [0, 2];
const TARGET_PERCENT = 25;

interface Workload {
  readonly title: string;
  readonly bytes: number;
  readonly watched: readonly RoleProcess[];
  run(turn: number): Promise<unknown>;
}

type Measure = (workload: Workload) => Promise<void>;

const datanodesOf = ({ processes }: KontikiCluster): RoleProcess[] =>
  processes.filter(({ role }) => role === 'node' || role === 'datanode');

async function multipart(cluster: KontikiCluster, options: StoreOptions, measure: Measure) {
  const load = new S3Load(cluster.s3);
  await load.createBucket();
  await measure({
    title: 'followers, multipart PUT',
    bytes: options.multipartBytes,
    // The first process gets the requests.
    watched: datanodesOf(cluster).filter((one) => one !== cluster.processes[0]),
    run: (turn) => load.putMultipart(`key-${turn}`, options.multipartBytes),
  });
}

async function dfsio(cluster: KontikiCluster, options: StoreOptions, measure: Measure) {
  const { files, fileBytes, replicas } = options;
  await using client = await LoadProgram.ozone(cluster, replicas);
  for (const verb of ['raft', 'read'] as const) {
    await measure({
      title: `datanodes, dfsio from Ozone's client, ${verb === 'raft' ? 'writes' : 'reads'}`,
      bytes: files * fileBytes,
      watched: datanodesOf(cluster),
      run: (turn) => client.run(verb, `turn-${turn}`, fileBytes, { inFlight: files, count: files }),
    });
  }
}

/** The cells after the number of threads. CPU time is the mean of the watched processes. */
async function cellsOf({ bytes, watched, run }: Workload, options: StoreOptions) {
  for (let turn = 1; turn <= options.warmTurns; turn++) await run(turn);
  flushPageCache(options.directory);
  const { times } = await metered(watched, async () => ({ result: await run(0) }));
  const all = times.reduce((sum, { cpuSeconds }) => sum + cpuSeconds, 0);
  const main = times.reduce((sum, { mainThreadSeconds }) => sum + mainThreadSeconds, 0);
  const gigabytes = (times.length * bytes) / 1e9;
  const percent = quotient(100 * main, all);
  return [
    figure(quotient(all, gigabytes), 's/GB'),
    figure(quotient(main, gigabytes), 's/GB'),
    figure(percent, '%'),
    ...verdict(percent, 'at most', TARGET_PERCENT),
  ];
}

export const needsOzoneClient = ({ systems, tls }: StoreOptions): boolean =>
  systems.includes('ozone') && !tls;

export async function runPorts(options: StoreOptions, failures: Failures): Promise<void> {
  const { multipartBytes, files, fileBytes, warmTurns, replicas } = options;
  const rows: string[][] = [];
  for (const load of needsOzoneClient(options) ? [multipart, dfsio] : [multipart]) {
    const servesOzone = load === dfsio;
    const bytes = servesOzone ? files * fileBytes : multipartBytes;
    for (const threads of PORT_THREADS) {
      const measure: Measure = async (workload) => {
        rows.push([workload.title, `${threads}`, ...(await cellsOf(workload, options))]);
      };
      // As in `dfsio`, blocks from Ozone's client are not fsynced.
      const settings = [`datanode.portThreads=${threads}`, `datanode.syncWrites=${!servesOzone}`];
      await failures.attempt(`ports: ${load.name} with ${threads} threads for each port`, () => {
        requireFreeSpace(options.directory, (warmTurns + 1) * bytes * replicas);
        return withKontiki(options, { settings, servesOzone }, (cluster) =>
          load(cluster, options, measure),
        );
      });
    }
  }
  printTable(
    'CPU time of one process for each GB that the client has moved:',
    ['workload', 'portThreads', 'CPU', 'main thread', "main thread's share", 'target', 'met'],
    rows,
  );
}
