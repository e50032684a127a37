import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { connect, RaftProperties } from 'kontiki';
import { ProcessCluster, readProcessUsage } from 'kontiki/testing';
import { closedLoop } from '../load.js';
import database, { DRIVER, FILLER_BYTES } from '../machines/sqlite.js';
import type { BenchOptions } from '../options.js';
import { runWorkload, waitUntilApplied } from '../run.js';
import { typedWorkload } from './typed.js';

const ROWS = 2e9 / FILLER_BYTES;
const ROWS_PER_FILL = 1000;
/** A prime, so that consecutive writes hit distant pages. */
const STRIDE = 1_000_003;

const print = (title: string, text: string): void => console.log(`${title.padEnd(52)}${text}`);
const megabytes = (bytes = Number.NaN): string => `${Math.round(bytes / 1e6)} MB`;
const secondsSince = (fromMs: number): string =>
  `${((performance.now() - fromMs) / 1000).toFixed(1)} s`;

async function compareRates(options: BenchOptions, value: string): Promise<void> {
  const memory = await runWorkload(typedWorkload(value), options);
  const sqlite = await runWorkload(typedWorkload(value, 'sqlite'), options);
  const ratio = (sqlite.perSecond / memory.perSecond).toFixed(2);
  print('small writes, in memory', `${Math.round(memory.perSecond)} /s`);
  print('small writes, in SQLite', `${Math.round(sqlite.perSecond)} /s, ratio ${ratio}`);
}

/** One server with 2 GB is killed under load, and then sends a copy to a second one. */
async function measureLargeState(
  cluster: ProcessCluster,
  options: BenchOptions,
  value: string,
): Promise<void> {
  const properties = RaftProperties.from({
    'raft.client.async.outstanding-requests.max': Math.max(2, options.inFlight),
  });
  await using client = await connect(database, cluster.client({ properties }));
  const id = await cluster.waitForLeader();
  const peakOf = (server: string): string =>
    megabytes(readProcessUsage(cluster.server(server).pid)?.peakMemoryBytes);
  const send = async (n: number): Promise<void> =>
    void (await client.touch({ key: 1 + ((n * STRIDE) % ROWS), value }));
  for (let rows = 0; rows < ROWS; rows += ROWS_PER_FILL) await client.fill(ROWS_PER_FILL);
  const { inFlight, seconds } = options;
  const quiet = { onPhase: () => undefined, onProgress: () => undefined };
  const { total } = await closedLoop({ inFlight, seconds, warmupSeconds: 0, send, ...quiet });
  print(
    'one server, writes spread over 2 GB',
    `${Math.round(total / seconds)} /s, peak memory ${peakOf(id)}`,
  );
  await cluster.killServer(id);
  let fromMs = performance.now();
  await cluster.startServer(id);
  await client.writes();
  const read = /rchar: (\d+)/.exec(readFileSync(`/proc/${cluster.server(id).pid}/io`, 'latin1'));
  print(
    'after kill -9, until the first reply',
    `${secondsSince(fromMs)}, read ${megabytes(Number(read?.[1]))}`,
  );
  const members = [...cluster.peers];
  const added = await cluster.startNewServer();
  fromMs = performance.now();
  let isCopying = true;
  const write = async (): Promise<void> => {
    for (let n = total; isCopying; n += 50)
      await Promise.all([sleep(50), ...Array.from({ length: 50 }, (_, i) => send(n + i))]);
  };
  const copied = cluster.setMembers([...members, added]).finally(() => {
    isCopying = false;
  });
  await Promise.all([copied, write()]);
  print('a new member, beside up to 1,000 writes a second', secondsSince(fromMs));
  await using admin = cluster.client();
  fromMs = performance.now();
  await waitUntilApplied(cluster, admin);
  print('until it has also applied those writes', secondsSince(fromMs));
  print('peak memory of the sender and the receiver', `${peakOf(id)}, ${peakOf(added.id)}`);
}

/** A typed state machine in SQLite. It needs Linux, and 7 GB of disk. */
export async function runDatabase(options: BenchOptions): Promise<void> {
  const value = 'x'.repeat(options.sizeBytes);
  print('driver', `${DRIVER.split('/').at(-1)} on Node ${process.version}`);
  await compareRates(options, value);
  const cluster = await ProcessCluster.start({
    size: 1,
    stateMachine: typedWorkload(value, 'sqlite').stateMachine,
    tls: options.tls,
    properties: options.properties,
    ...(options.directory === undefined ? {} : { parentDirectory: options.directory }),
  });
  try {
    await measureLargeState(cluster, options, value);
  } finally {
    await cluster.kill();
  }
}
