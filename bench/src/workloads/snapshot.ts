import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import type { RaftClient } from 'kontiki';
import { ProcessCluster } from 'kontiki/testing';
import { Display } from '../display.js';
import { closedLoop, type LoadResult } from '../load.js';
import { encodeBallast, encodeValue } from '../machines/ballast.js';
import { checksumOf, decodeEchoState } from '../machines/echo.js';
import { MemoryMeter } from '../memory.js';
import type { BenchOptions, WorkloadDefaults } from '../options.js';
import { waitUntilApplied } from '../run.js';
import { makeSnapshotReport, type SnapshotReport } from './snapshot-report.js';

export const SNAPSHOT_DEFAULTS: WorkloadDefaults = {
  inFlight: 16,
  sizeBytes: 2_000_000_000,
  seconds: 10,
  warmupSeconds: 3,
};

const MACHINE = fileURLToPath(new URL('../machines/ballast.js', import.meta.url));
const VALUE_BYTES = 512;
const POLL_MS = 20;
/** For taking the snapshot, and again for installing it. */
const TIMEOUT_SECONDS = 600;
/** Enough to fill segments that the snapshot purges, so that an empty server needs it. */
const WRITES_BEFORE = 5_000;
const PROPERTIES = {
  'raft.server.log.segment.size.max': '1MB',
  'raft.server.log.purge.gap': '1',
  'raft.server.log.purge.upto.snapshot.index': 'true',
};

/** Writes small values, numbered across all phases. */
class Writer {
  readonly #client: RaftClient;
  readonly #options: BenchOptions;
  readonly #display: Display;
  #next = 0;
  #checksum = 0;

  constructor(client: RaftClient, options: BenchOptions, display: Display) {
    this.#client = client;
    this.#options = options;
    this.#display = display;
  }

  /** Writes until `until`, or for some seconds. */
  async load(warmupSeconds: number, seconds: number, until?: AbortSignal): Promise<LoadResult> {
    const result = await closedLoop({
      inFlight: this.#options.inFlight,
      warmupSeconds,
      seconds,
      send: () => this.#send(),
      onPhase: () => undefined,
      onProgress: (progress) => this.#display.progress(progress),
      ...(until === undefined ? {} : { until }),
    });
    this.#display.done();
    return result;
  }

  /** Writes until the log has `count` values, however slow the machine is. */
  async reach(count: number): Promise<void> {
    while (this.#next < count) {
      const missing = Math.min(this.#options.inFlight, count - this.#next);
      await Promise.all(Array.from({ length: missing }, () => this.#send()));
    }
  }

  /** Writes for as long as an action takes. */
  async loadDuring<T>(action: () => Promise<T>): Promise<[LoadResult, T]> {
    const over = new AbortController();
    const acting = action().finally(() => over.abort());
    const load = await this.load(0, TIMEOUT_SECONDS, over.signal);
    return [load, await acting];
  }

  async check(cluster: ProcessCluster): Promise<void> {
    for (const { id } of cluster.peers) {
      const { message } = await this.#client.io().sendStaleRead('', 0, id);
      const state = decodeEchoState(message);
      if (state.writes !== this.#next || state.checksum !== this.#checksum) {
        throw new Error(`${id} differs from what was written (${state.writes} of ${this.#next})`);
      }
    }
  }

  async #send(): Promise<void> {
    const value = encodeValue(this.#next++, VALUE_BYTES);
    this.#checksum = (this.#checksum + checksumOf(value)) >>> 0;
    await this.#client.async().send(value);
  }
}

/**
 * Loads two of three servers, takes a snapshot, then starts the third one empty. Measures
 * the group before, while the leader takes the snapshot, and while the third one gets it.
 */
export async function runSnapshot(options: BenchOptions): Promise<SnapshotReport> {
  const display = new Display('snapshot', (perSecond) => `${Math.round(perSecond)} writes/s`);
  display.step('starting three servers');
  const cluster = await ProcessCluster.start({
    stateMachine: MACHINE,
    tls: options.tls,
    properties: { ...PROPERTIES, ...options.properties },
    ...(options.directory === undefined ? {} : { parentDirectory: options.directory }),
  });
  try {
    await using client = cluster.client();
    const report = await measure(cluster, client, options, display);
    await client.close();
    await cluster.stop();
    return report;
  } finally {
    await cluster.kill();
  }
}

async function measure(
  cluster: ProcessCluster,
  client: RaftClient,
  options: BenchOptions,
  display: Display,
): Promise<SnapshotReport> {
  const leader = await waitUntilApplied(cluster, client);
  const empty = cluster.peers.find(({ id }) => id !== leader)?.id ?? '';
  await cluster.killServer(empty);
  await rm(join(cluster.directory, empty, 'storage'), { recursive: true });
  await client.io().send(encodeBallast(options.sizeBytes));
  const writer = new Writer(client, options, display);
  const before = await writer.load(options.warmupSeconds, options.seconds);
  await writer.reach(WRITES_BEFORE);
  display.step(`${leader} takes a snapshot`);
  const [taking, index] = await writer.loadDuring(async () => {
    const management = client.snapshotManagement(leader);
    return (await management.create(TIMEOUT_SECONDS * 1_000, { force: true })).logIndex;
  });
  display.step(`${empty} starts empty`);
  const atLeader = new MemoryMeter(cluster, leader);
  await cluster.startServer(empty);
  const atFollower = new MemoryMeter(cluster, empty);
  const [installing, seconds] = await writer.loadDuring(() => installed(client, empty, index));
  const processes = [
    { role: 'leader', ...atLeader.stop() },
    { role: 'follower', ...atFollower.stop() },
  ];
  await waitUntilApplied(cluster, client);
  await writer.check(cluster);
  display.step('all three servers hold what was acknowledged');
  return makeSnapshotReport(options, { before, taking, installing }, seconds, processes);
}

/** Seconds until a server has the snapshot. Rejects when it got entries instead. */
async function installed(client: RaftClient, id: string, index: number): Promise<number> {
  const start = performance.now();
  const signal = AbortSignal.timeout(TIMEOUT_SECONDS * 1_000);
  for (;;) {
    const info = await client
      .groupManagement(id)
      .info(undefined, { signal })
      .catch((error: unknown) => {
        if (signal.aborted) throw error;
        return undefined;
      });
    const applied = info?.logInfo.applied?.index ?? -1;
    const has = info?.logInfo.lastSnapshot?.index ?? -1;
    if (has >= index) return (performance.now() - start) / 1_000;
    if (applied >= 0) throw new Error(`${id} caught up to ${applied} without the snapshot`);
    await sleep(POLL_MS);
  }
}
