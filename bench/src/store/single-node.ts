/** `node` and `million`: one process with all roles. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { ObjectStore } from 'kontiki-objectstore';
import { type NodeProcess, StoreCluster } from 'kontiki-objectstore/testing';
import { s3EndpointOf } from './kontiki-cluster.js';
import { perSecond, runLoop } from './loop.js';
import { figure, median, printTable, quotient, step, verdict } from './markdown.js';
import { metered, usageOf } from './meter.js';
import type { StoreOptions } from './options.js';
import type { S3Endpoint } from './s3-connection.js';
import { BUCKET, keyOf, PARTS_IN_FLIGHT, S3Load } from './s3-load.js';
import { diskUse, inDirectory, requireFreeSpace } from './workspace.js';

const STARTS = 5;
const CREATES_IN_FLIGHT = 512;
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

async function restartSeconds(node: NodeProcess, how: 'stop' | 'kill'): Promise<number> {
  await node[how]();
  const started = performance.now();
  await node.start();
  return (performance.now() - started) / 1000;
}

async function peakMegabytes(node: NodeProcess, action: () => Promise<object>): Promise<number> {
  const { usage } = await metered([{ role: 'node', pid: node.pid ?? -1 }], action);
  return (usage.get('node')?.peakBytes ?? 0) / 1e6;
}

/** Resident memory without mapped files, which are page cache that the system can take back. */
function anonymousMegabytes({ pid }: NodeProcess): number {
  const status = readFileSync(`/proc/${pid}/status`, 'latin1');
  return (Number(/^RssAnon:\s*(\d+)/m.exec(status)?.[1]) * 1024) / 1e6;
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
    add('a restart after that load until ready, s', await restartSeconds(node, 'stop'), 3);
  });
  const title = `One node with all roles. Times of first starts are medians of ${STARTS}.`;
  printTable(title, ['node', 'measured', 'target', 'met'], rows);
}

/** Adds the keys from `from` to `to`, and measures the node. */
async function growTo(
  { node, load }: SingleNode,
  [from, to]: readonly [number, number],
  { seconds }: StoreOptions,
): Promise<Record<string, number | undefined>> {
  step(`creating keys, up to ${to}`);
  const figures: Record<string, number | undefined> = {};
  const peak = await peakMegabytes(node, async () => {
    await using store = await ObjectStore.connect(node.address);
    const loop = { inFlight: CREATES_IN_FLIGHT, count: to - from };
    const timing = await runLoop(loop, (at) => store.put(BUCKET, keyOf('key', from + at), ''));
    figures['creates/s'] = perSecond(timing);
    return timing;
  });
  figures['peak memory while creating, MB'] = peak;
  figures['memory afterwards without mapped files, MB'] = anonymousMegabytes(node);
  figures['disk, MB'] = diskUse(node.directory) / 1e6;
  step('restarting and listing');
  figures['restart after kill -9 until ready, s'] = await restartSeconds(node, 'kill');
  figures['restart after a shutdown until ready, s'] = await restartSeconds(node, 'stop');
  figures['memory after the restart, MB'] = usageOf(node.pid ?? -1).memoryBytes / 1e6;
  await load.listPages('key', { inFlight: 1, seconds: seconds / 8 });
  const { taskSeconds } = await load.listPages('key', { inFlight: 1, seconds: seconds / 4 });
  figures['a page of 1,000 keys over S3, median ms'] = quotient(median(taskSeconds), 1e-3);
  const { om } = await ObjectStore.connect(node.address).then((store) =>
    store.admin.status().finally(() => store.close()),
  );
  if (om?.keys !== to) throw new Error(`the node has ${om?.keys} keys, not ${to}`);
  return figures;
}

export async function runMillion(options: StoreOptions): Promise<void> {
  const all = options.millionKeys;
  const tenth = Math.round(all / 10);
  requireFreeSpace(options.directory, all * 1000);
  await withNode(options, async (node) => {
    const few = await growTo(node, [0, tenth], options);
    const many = await growTo(node, [tenth, all], options);
    printTable(
      'Empty keys in random order, on one node. The target: memory and the cost of a page stay ' +
        'about level, and a restart takes seconds.',
      ['million', ...[tenth, all].map((keys) => `${keys.toLocaleString('en-US')} keys`), 'ratio'],
      Object.keys(few).map((name) => {
        const figures = [few[name], many[name], quotient(many[name], few[name])];
        return [name, ...figures.map((value) => figure(value))];
      }),
    );
  });
}
