/**
 * The state machine of chaos, in a server whose I/O threads start and end every few seconds. The
 * threads count as saturated, so a leader of several groups adds connections while they run.
 */
import { appendFileSync } from 'node:fs';
import { replaceSharedPool } from '#src/rpc/threads/elastic/elastic-pool.js';
import { RaftServer, type RaftServerOptions } from '#src/server/index.js';
import KeyValueMachine from './key-value-machine.js';

export default KeyValueMachine;

/** A thread must start and take a connection before the leader can find it saturated. */
const BUSY_MS = 10_000;
const CALM_MS = 5_000;
const SAMPLE_MS = 100;
const isBusy = (): boolean => performance.now() % (BUSY_MS + CALM_MS) < BUSY_MS;

replaceSharedPool({
  ...{ threadsMax: 2, checkMs: 15, spareCores: () => 8, mainCores: () => 0 },
  mainBusy: () => Number(isBusy()),
  threadBusy: () => Number(isBusy()),
});

// The run counts these lines, since a count in memory would end with the next kill.
const log = process.env['KONTIKI_CHAOS_THREADS'] as string;
process.on('worker', (worker) => {
  appendFileSync(log, 'I/O thread started\n');
  worker.once('exit', () => appendFileSync(log, 'I/O thread ended\n'));
});

/** A server that has lost its leaderships has no connection left, which counts as no removal. */
function logConnections({ processMetrics }: RaftServer): void {
  const followers = Number(process.env['KONTIKI_CHAOS_FOLLOWERS']);
  let hadMore = false;
  setInterval(() => {
    const gauge = processMetrics.snapshot().find(({ name }) => name === 'appendConnections');
    if (gauge === undefined || !('value' in gauge)) return;
    if (!hadMore && gauge.value > followers) appendFileSync(log, 'connection added\n');
    if (hadMore && gauge.value === followers) appendFileSync(log, 'connection removed\n');
    hadMore = gauge.value > followers;
  }, SAMPLE_MS).unref();
}

// The command serves only the groups of its arguments, and gives a state machine no metrics.
const create = RaftServer.create.bind(RaftServer);
RaftServer.create = (options: RaftServerOptions): RaftServer => {
  const server = create({ ...options, stateMachineRegistry: () => new KeyValueMachine() });
  logConnections(server);
  return server;
};
