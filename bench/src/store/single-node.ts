/** `node`: one process with all roles. */
import { execFileSync } from 'node:child_process';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { type NodeProcess, StoreCluster } from 'kontiki-objectstore/testing';
import { s3EndpointOf } from './kontiki-cluster.js';
import { figure, median, printTable, step, verdict } from './markdown.js';
import { metered, usageOf } from './meter.js';
import type { StoreOptions } from './options.js';
import type { S3Endpoint } from './s3-connection.js';
import { BUCKET, PARTS_IN_FLIGHT, S3Load } from './s3-load.js';
import { inDirectory, requireFreeSpace } from './workspace.js';

const STARTS = 5;
const EMBEDDED_START = fileURLToPath(new URL('./embedded-start.js', import.meta.url));

interface SingleNode {
  readonly node: NodeProcess;
  readonly endpoint: S3Endpoint;
  readonly load: S3Load;
  readonly startSeconds: number;
}

export function withNode<T>(
  options: StoreOptions,
  action: (one: SingleNode) => Promise<T>,
): Promise<T> {
  return inDirectory(options.directory, async (parentDirectory) => {
    const args = [`--bucket=${BUCKET}`, ...options.settings.map((one) => `--set=${one}`)];
    const started = performance.now();
    await using cluster = await StoreCluster.start({ size: 1, parentDirectory, args });
    const startSeconds = (performance.now() - started) / 1000;
    const [node] = cluster.nodes;
    if (node === undefined) throw new Error('the cluster has no node');
    const endpoint = s3EndpointOf(cluster);
    return await action({ node, endpoint, load: new S3Load(endpoint), startSeconds });
  });
}

async function restartSeconds(node: NodeProcess): Promise<number> {
  await node.stop();
  const started = performance.now();
  await node.start();
  return (performance.now() - started) / 1000;
}

async function peakMegabytes(node: NodeProcess, action: () => Promise<object>): Promise<number> {
  const { usage } = await metered([{ role: 'node', pid: node.pid ?? -1 }], action);
  return (usage.get('node')?.peakBytes ?? 0) / 1e6;
}

export async function runNode(options: StoreOptions): Promise<void> {
  const { seconds, inFlight, multipartBytes } = options;
  const rows: string[][] = [];
  const add = (what: string, value: number | undefined, target?: number): void => {
    const judged = target === undefined ? ['', ''] : verdict(value, 'at most', target);
    rows.push([what, figure(value), ...judged]);
  };
  requireFreeSpace(options.directory, multipartBytes);
  step('start-up');
  const starts: number[] = [];
  while (starts.length < STARTS) starts.push(await withNode(options, async (n) => n.startSeconds));
  add('the command on a new directory until ready, s', median(starts), 3);
  const embedded = starts.map((): { firstMs: number; secondMs: number } =>
    JSON.parse(execFileSync(process.execPath, [EMBEDDED_START], { encoding: 'utf8' })),
  );
  add('`startObjectStore` with its import, s', median(embedded.map((e) => e.firstMs / 1000)), 1);
  add('`startObjectStore` a second time, s', median(embedded.map((e) => e.secondMs / 1000)), 1);
  await withNode(options, async ({ node, load }) => {
    step('idle');
    await sleep(seconds * 1000);
    const before = usageOf(node.pid ?? -1).cpuSeconds;
    await sleep(seconds * 2000);
    const idle = usageOf(node.pid ?? -1);
    add('idle memory, MB', idle.memoryBytes / 1e6, 150);
    add('idle CPU, % of a core', (100 * (idle.cpuSeconds - before)) / (2 * seconds));
    step('under load');
    const small = await peakMegabytes(node, async () => {
      const { taskSeconds } = await load.put('small', { inFlight, seconds });
      return await load.get('small', taskSeconds.length, { inFlight, seconds });
    });
    add(`peak memory under 4 KiB PUTs and GETs, ${inFlight} in flight, MB`, small, 400);
    const large = await peakMegabytes(node, async () => {
      await load.putMultipart('large', multipartBytes);
      return await load.getRanges('large', multipartBytes, { inFlight: PARTS_IN_FLIGHT, seconds });
    });
    add('peak memory under multipart PUTs and ranged GETs, MB', large, 400);
    add('a restart after that load until ready, s', await restartSeconds(node), 3);
  });
  const title = `One node with all roles. Times of first starts are medians of ${STARTS}.`;
  printTable(title, ['node', 'measured', 'target', 'met'], rows);
}
