import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { createConsoleLogger, NULL_LOGGER, withPrefix } from 'kontiki';
import { join } from 'kontiki/internal';
import { eventually } from 'kontiki/testing';
import { ObjectStore } from '../../client/object-store.js';
import type { NodeOptions } from '../config/options.js';
import { machinePlatform } from '../platform.js';
import { type PortRange, reservePorts } from '../ports.js';
import { type StoreNode, startNodeOn } from '../store-node.js';

export const WAIT_MS = 90_000;

/** Short enough that a test sees repairs and deletions. */
export const QUICK = {
  om: { settings: { deletionGraceMs: 0, maintenanceIntervalMs: 50, leaseMs: 10_000 } },
  scm: { settings: { heartbeatMs: 100, closeTimeoutMs: 3000, syncRetryMs: 200, trimDelayMs: 500 } },
} satisfies Partial<NodeOptions>;

const level = process.env['KONTIKI_TEST_LOG'] as 'debug' | undefined;

/** Nodes in this process. Set KONTIKI_TEST_LOG to a level to see their logs. */
export async function inProcessCluster(slots: number, common: Partial<NodeOptions> = {}) {
  const folder = await mkdtemp(join(tmpdir(), 'kontiki-nodes-'));
  const ranges: PortRange[] = [];
  while (ranges.length < slots) ranges.push(await reservePorts());
  const addresses = ranges.map(({ port }) => `127.0.0.1:${port}`);
  const nodes: (StoreNode | undefined)[] = [];
  const clients: ObjectStore[] = [];
  const directoryOf = (index: number) => join(folder, `n${index}`);
  const controller = new AbortController();
  const starts: Promise<unknown>[] = [];
  /** How far the wall clock of each node is ahead. It may change while the node runs. */
  const clockOffsetsMs = addresses.map(() => 0);
  const platformOf = (index: number) => {
    const platform = machinePlatform();
    const { clock } = platform.runtime;
    const wallTimeMs = () => clock.wallTimeMs() + clockOffsetsMs[index]!;
    const own = Object.assign(Object.create(clock), { wallTimeMs });
    return { ...platform, runtime: { ...platform.runtime, clock: own } };
  };

  const start = (index: number, options: Partial<NodeOptions> = {}) => {
    const logger = level ? withPrefix(createConsoleLogger({ level }), `n${index}`) : NULL_LOGGER;
    const own = { directory: directoryOf(index), address: addresses[index], s3: { port: 0 } };
    const all = { ...QUICK, ...own, logger, signal: controller.signal, ...common, ...options };
    const started = startNodeOn(platformOf(index), all).then((node) => {
      nodes[index] = node;
      return node;
    });
    starts.push(started);
    return started;
  };
  const stop = async (index: number) => {
    await nodes[index]?.close();
    nodes[index] = undefined;
  };
  return {
    addresses,
    nodes,
    clockOffsetsMs,
    directoryOf,
    start,
    stop,
    /** Starts the first three as peers. */
    form: (options: Partial<NodeOptions> = {}) =>
      Promise.all([0, 1, 2].map((one) => start(one, { peers: addresses.slice(0, 3), ...options }))),
    async connect(seeds = addresses) {
      clients.push(await ObjectStore.connect(seeds, { tls: common.tls }));
      return clients.at(-1)!;
    },
    async [Symbol.asyncDispose]() {
      controller.abort();
      await Promise.allSettled(starts);
      await Promise.all(clients.map((client) => client.close()));
      await Promise.all(nodes.map((node) => node?.close()));
      await Promise.all(ranges.map((range) => range.release()));
      await rm(folder, { recursive: true });
    },
  };
}

/** Waits until `fsck` finds every block on `replicas` nodes, and nothing else. */
export async function untilHealthy(store: ObjectStore, replicas: number) {
  let last: unknown;
  return await eventually(
    () => `fsck finds ${replicas} replicas: ${JSON.stringify(last)}`,
    async () => {
      const report = await store.admin.fsck();
      last = report;
      return report.isHealthy && report.replicas === replicas && report;
    },
    WAIT_MS,
  );
}
