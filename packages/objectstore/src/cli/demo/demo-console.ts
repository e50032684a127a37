/** The end of `demo --console`: the cluster keeps running, with a little traffic. */
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import { NULL_LOGGER, nodeRuntime } from 'kontiki';
import { lineOf } from 'kontiki/cli';
import { ClusterClient, discoverCluster } from '../../client/cluster-client.js';
import type { ObjectStore } from '../../client/object-store.js';
import { transferSettingsOf } from '../../client/settings.js';
import { startConsole } from '../../node/front-ends/console.js';
import { Connections } from '../../rpc/control/connections.js';
import type { NodeProcess } from '../../testing/node-process.js';
import type { StoreCluster } from '../../testing/process-cluster.js';
import { printLine, printTable } from '../output.js';

const RESTART_AFTER_MS = 45_000;
const TRAFFIC_PAUSE_MS = 1000;
const TRAFFIC_BYTES = 200 * 1024;
const TRAFFIC_KEYS = 20;

/** Serves the console from this process, so that it outlives any node, until `signal` aborts. */
export async function serveConsole(
  cluster: StoreCluster,
  store: ObjectStore,
  bucket: string,
  signal: AbortSignal,
): Promise<void> {
  printLine();
  printLine('Starting the killed node again, and a fourth one, which can take over replicas.');
  await Promise.all(
    cluster.nodes.filter(({ pid }) => pid === undefined).map((node) => node.start()),
  );
  await cluster.addNode();
  const common = { tls: undefined, runtime: nodeRuntime(), logger: NULL_LOGGER };
  const connections = new Connections(common);
  await using _connections = { [Symbol.asyncDispose]: () => connections.close() };
  const found = await discoverCluster(connections, cluster.addresses, {
    timeoutMs: 30_000,
    signal,
  });
  const settings = transferSettingsOf(undefined);
  const client = new ClusterClient({ ...common, connections, settings, cluster: found });
  await using _client = { [Symbol.asyncDispose]: () => client.close() };
  const s3EndpointFor = () =>
    `http://127.0.0.1:${(cluster.nodes.find(({ pid }) => pid) ?? cluster.nodes[0])?.s3Port}`;
  const environment = { client, logger: NULL_LOGGER, s3EndpointFor };
  await using running = await startConsole({ allowChanges: true }, environment);
  printLine();
  printTable([
    ['  Console', running.url],
    ['  Access key', cluster.credentials.id],
    ['  Secret key', cluster.credentials.secret],
  ]);
  printLine();
  printLine(
    `Kill a node and watch the repair. It starts again after ${RESTART_AFTER_MS / 1000} s.`,
  );
  for (const node of cluster.nodes) printKill(node);
  printLine('Ctrl-C stops the nodes and deletes their data.');
  const work = [
    traffic(store, bucket, signal),
    ...cluster.nodes.map((node) => revive(node, signal)),
  ];
  await Promise.all(work).catch((error: unknown) => {
    if (!signal.aborted) throw error;
  });
}

function printKill({ pid, address }: NodeProcess): void {
  printLine(`  kill -9 ${pid}    # ${address}`);
}

async function revive(node: NodeProcess, signal: AbortSignal): Promise<never> {
  for (;;) {
    await node.exit;
    await sleep(RESTART_AFTER_MS, undefined, { signal });
    try {
      await node.start();
      printLine('A node is running again:');
      printKill(node);
    } catch (error) {
      signal.throwIfAborted();
      printLine(`A node did not start: ${lineOf(error)}`);
    }
  }
}

async function traffic(store: ObjectStore, bucket: string, signal: AbortSignal): Promise<never> {
  for (let round = 0; ; round++) {
    const key = `traffic/${round % TRAFFIC_KEYS}.bin`;
    try {
      await store.put(bucket, key, randomBytes(TRAFFIC_BYTES), { signal });
      await store.getBytes(bucket, key, { signal });
    } catch (error) {
      signal.throwIfAborted();
      printLine(`A request failed: ${lineOf(error)}`);
    }
    await sleep(TRAFFIC_PAUSE_MS, undefined, { signal });
  }
}
