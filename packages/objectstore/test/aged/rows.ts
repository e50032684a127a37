/** The rows of the table of costs. They run in this order, since later ones change the store. */
import assert from 'node:assert/strict';
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import {
  DeleteBucketLifecycleCommand,
  DeleteObjectsCommand,
  ListObjectsV2Command,
  PutBucketLifecycleConfigurationCommand,
} from '@aws-sdk/client-s3';
import { DAY_MS } from '#src/model/lifecycle.js';
import { BUCKET, CREDENTIALS, settingFlags } from '../drives/machine.js';
import { type AgedNode, NO_TIMED_BACKUP, until } from './aged-node.js';
import { inParallel, namesIn, objectsIn, type Shape, sum } from './shape.js';
import { copiesOf, setVerifiedAt } from './stored-rows.js';
import type { Figures } from './table.js';

const MIB = 2 ** 20;
const CALLS = 40;
const MAX_MARKERS = 100_000;
const DELETES_PER_REQUEST = 1000;
const FREQUENT_SWEEPS = 'om.lifecycleIntervalMs=3000';

interface Subject {
  readonly node: AgedNode;
  readonly shape: Shape;
  /** How long a state that lasts is watched. */
  readonly seconds: number;
}

/** The first calls only warm the node up. */
async function meanCpuMs(node: AgedNode, call: () => Promise<unknown>): Promise<number> {
  await inParallel(CALLS, 1, call);
  return (await node.costOf(() => inParallel(CALLS, 1, call))).cpuMs / CALLS;
}

async function metadata({ node }: Subject): Promise<Figures> {
  const megabytesOf = (database: 'om' | 'datanode'): number => {
    const folder = copiesOf(node.machine.disks, database)[0]!;
    const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
    return sum(names.map((name) => statSync(join(folder, name)).size)) / 1e6;
  };
  return {
    'one copy of the block index, MB': megabytesOf('datanode'),
    'one copy of the OM, MB': megabytesOf('om'),
  };
}

async function start({ node }: Subject): Promise<Figures> {
  const { ready, settled } = await node.restart('stop', NO_TIMED_BACKUP);
  return {
    'a start after a clean stop: read, MB': ready.readBytes / 1e6,
    'a start after a clean stop: until ready, s': ready.seconds,
    'a start after a clean stop: the busiest hard drive, s': ready.busyMs / 1000,
    'from then until its tasks have ended: main thread, s': settled.mainMs / 1000,
    'from then until its tasks have ended: the busiest hard drive, s': settled.busyMs / 1000,
    'from then until its tasks have ended: the longest pause, ms': settled.pauseMs,
  };
}

async function backup({ node }: Subject): Promise<Figures> {
  const { writtenBytes, mainMs, cpuMs, pauseMs } = await node.backUp();
  return {
    'one round of backups: written, MB': writtenBytes / 1e6,
    'one round of backups: main thread, s': mainMs / 1000,
    'one round of backups: CPU, s': cpuMs / 1000,
    'one round of backups: the longest pause, ms': pauseMs,
  };
}

async function crash({ node }: Subject): Promise<Figures> {
  await node.ensureBackup();
  const { ready } = await node.restart('kill');
  return {
    'a start after `kill -9`: read, MB': ready.readBytes / 1e6,
    'a start after `kill -9`: the busiest hard drive, s': ready.busyMs / 1000,
  };
}

async function idle({ node, seconds }: Subject): Promise<Figures> {
  await node.run();
  const { pauseMs } = await node.costWithPauseOf(() => sleep(1000 * seconds));
  const cost = await node.costOf(() => sleep(1000 * seconds));
  return {
    'idle: the longest pause of the main thread, ms': pauseMs,
    'idle: CPU, % of a core': cost.cpuMs / cost.seconds / 10,
    [`idle for ${seconds} s: written, MB`]: cost.writtenBytes / 1e6,
    [`idle for ${seconds} s: flushes`]: cost.flushes,
  };
}

async function memory({ node }: Subject): Promise<Figures> {
  await node.run();
  return {
    'memory: all processes without mapped files, MB': node.usage.memoryBytes / 1e6,
    'memory: live heap of the main thread, MB': (await node.ask('live-heap')) / 1e6,
  };
}

async function status({ node }: Subject): Promise<Figures> {
  await node.run();
  await using store = await node.machine.connect();
  const call = async (path: string, request: RequestInit) => {
    const reply = await fetch(`${node.machine.consoleUrl}/api/${path}`, request);
    assert.equal(reply.status, 200);
    return (await reply.json()) as { session?: string };
  };
  const body = JSON.stringify({ id: CREDENTIALS.accessKeyId, secret: CREDENTIALS.secretAccessKey });
  const json = { 'content-type': 'application/json' };
  const { session } = await call('session', { method: 'POST', headers: json, body });
  const page = (path: string) => () =>
    call(path, { headers: { authorization: `Bearer ${session}` } });
  return {
    '`status`: CPU, ms': await meanCpuMs(node, () => store.admin.status()),
    "the console's overview: CPU, ms": await meanCpuMs(node, page('store/status')),
    "the console's page of a bucket: CPU, ms": await meanCpuMs(
      node,
      page(`store/objects?bucket=${BUCKET}`),
    ),
  };
}

/** Its cost is linear, so a large store is checked only in part. */
async function fsck({ node, shape, seconds }: Subject): Promise<Figures> {
  await node.run();
  await using store = await node.machine.connect();
  const before = process.cpuUsage();
  const [enough, endMs] = [new AbortController(), Date.now() + 3000 * seconds];
  let checked = 0;
  const onProgress = (containers: number): void => {
    checked = containers * shape.sizes.length;
    if (Date.now() > endMs) enough.abort();
  };
  const { cpuMs, pauseMs } = await node.costWithPauseOf(async () => {
    const { signal } = enough;
    const report = await store.admin.fsck({ verify: false, signal, onProgress }).catch((error) => {
      if (!signal.aborted) throw error;
    });
    if (report === undefined) return;
    assert.deepEqual([report.blocks, report.problems], [objectsIn(shape), []]);
    checked = report.blocks;
  });
  const { user, system } = process.cpuUsage(before);
  return {
    '`fsck` without reading blocks, for each object: CPU of the node, ms': cpuMs / checked,
    '`fsck` without reading blocks, for each object: CPU of the client, ms':
      (user + system) / 1000 / checked,
    '`fsck` without reading blocks: the longest pause, ms': pauseMs,
  };
}

/** Hides the first half of the objects, within a limit, behind delete markers. */
async function markers({ node, shape }: Subject): Promise<Figures> {
  await node.run();
  const { s3 } = node.machine;
  await using store = await node.machine.connect();
  await store.updateBucket(BUCKET, { set: { versioning: 'enabled' } });
  const list = () => s3.send(new ListObjectsV2Command({ Bucket: BUCKET, MaxKeys: 10 }));
  const freshMs = await meanCpuMs(node, list);
  const keys = namesIn(shape)
    .sort()
    .slice(0, Math.min(MAX_MARKERS, objectsIn(shape) / 2))
    .map((Key) => ({ Key }));
  const added = await node.costOf(async () => {
    for (let at = 0; at < keys.length; at += DELETES_PER_REQUEST) {
      const Delete = { Quiet: true, Objects: keys.slice(at, at + DELETES_PER_REQUEST) };
      const { Errors = [] } = await s3.send(new DeleteObjectsCommand({ Bucket: BUCKET, Delete }));
      assert.deepEqual(Errors, []);
    }
  });
  return {
    'a listing of ten keys: CPU, ms': freshMs,
    'the same behind the delete markers, ms': await meanCpuMs(node, list),
    'adding a delete marker: CPU, ms': added.cpuMs / keys.length,
    'adding a delete marker: written, kB': added.writtenBytes / keys.length / 1000,
  };
}

/** Expires the last tenth of the objects, so that its end is that of the sweep. */
async function sweep({ node, shape }: Subject): Promise<Figures> {
  await node.run(FREQUENT_SWEEPS);
  const { machine } = node;
  const due = namesIn(shape).filter((name) => name.startsWith('9/')).length;
  const rule = { Status: 'Enabled', Filter: { Prefix: '9/' }, Expiration: { Days: 30 } } as const;
  const input = { Bucket: BUCKET, LifecycleConfiguration: { Rules: [rule] } };
  const { mainMs, pauseMs } = await node.costWithPauseOf(async () => {
    await machine.s3.send(new PutBucketLifecycleConfigurationCommand(input));
    await until(
      'a sweep',
      async () => (await machine.metric('om_lifecycle_versions_total')) >= due,
    );
  });
  await machine.s3.send(new DeleteBucketLifecycleCommand({ Bucket: BUCKET }));
  return {
    'a sweep that expires a tenth: main thread, s': mainMs / 1000,
    'a sweep that expires a tenth: the longest pause, ms': pauseMs,
  };
}

/** Watches a counter of bytes once it rises. Its rate counts until it has last risen. */
async function progressOf({ node, seconds }: Subject, metric: string) {
  const read = () => node.machine.metric(metric);
  await node.ask('begin-pauses');
  await until(`a rise of ${metric}`, async () => (await read()) > 0);
  let [mebibytes, rate] = [0, Number.NaN];
  const { seeks } = await node.costOf(async () => {
    const [first, startMs] = [await read(), performance.now()];
    while (performance.now() - startMs < 1000 * seconds) {
      await sleep(100 * seconds);
      const now = ((await read()) - first) / MIB;
      if (now > mebibytes) [mebibytes, rate] = [now, (1000 * now) / (performance.now() - startMs)];
    }
  });
  const pauseMs = await node.ask('longest-pause');
  return { rate, pauseMs, seeksPerGibibyte: (1024 * seeks) / mebibytes };
}

async function rebuild(subject: Subject): Promise<Figures> {
  const { node } = subject;
  // No bucket has a rule now, and the setting of the row before saves a start.
  await node.run(FREQUENT_SWEEPS);
  const drive = node.drives.at(-1)!;
  drive.pull();
  drive.format();
  drive.mount();
  const { rate, pauseMs, seeksPerGibibyte } = await progressOf(
    subject,
    'datanode_copied_bytes_total',
  );
  return {
    'rebuilding a drive, MiB/s': rate,
    'rebuilding a drive: seeks for each GiB': seeksPerGibibyte,
    'losing and rebuilding a drive: the longest pause, ms': pauseMs,
  };
}

async function scrub(subject: Subject): Promise<Figures> {
  const { node } = subject;
  await node.end('stop');
  await setVerifiedAt(node.machine.disks, Date.now() - 90 * DAY_MS);
  await node.machine.start(settingFlags(NO_TIMED_BACKUP));
  const { rate, pauseMs } = await progressOf(subject, 'datanode_scrubbed_bytes_total');
  await node.end('stop');
  await setVerifiedAt(node.machine.disks, Date.now());
  return { 'a scrub that is overdue, MiB/s': rate, 'a scrub: the longest pause, ms': pauseMs };
}

export const ROWS = {
  ...{ metadata, start, backup, crash, idle, memory, status, fsck },
  ...{ markers, scrub, sweep, rebuild },
};
