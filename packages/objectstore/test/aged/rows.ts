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
import { BUCKET, settingFlags } from '../drives/machine.js';
import { type AgedNode, NO_TIMED_BACKUP, until } from './aged-node.js';
import { lonePut } from './puts.js';
import { inParallel, namesIn, objectsIn, type Shape, sum } from './shape.js';
import { copiesOf, setVerifiedAt } from './stored-rows.js';
import type { Figures } from './table.js';

const MIB = 2 ** 20;
const LISTINGS = 40;
const DELETES_PER_REQUEST = 1000;
const FREQUENT_SWEEPS = 'om.lifecycleIntervalMs=3000';

interface Subject {
  readonly node: AgedNode;
  readonly shape: Shape;
  /** How long a state that lasts is watched. */
  readonly seconds: number;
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
    'from then until `status` is clean: main thread, s': settled.mainMs / 1000,
    'from then until `status` is clean: seeks': settled.seeks,
  };
}

async function backup({ node }: Subject): Promise<Figures> {
  const { writtenBytes, mainMs, cpuMs } = await node.backUp();
  return {
    'one round of backups: written, MB': writtenBytes / 1e6,
    'one round of backups: main thread, s': mainMs / 1000,
    'one round of backups: CPU, s': cpuMs / 1000,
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

async function fsck({ node, shape }: Subject): Promise<Figures> {
  await node.run();
  await using store = await node.machine.connect();
  const before = process.cpuUsage();
  const { cpuMs } = await node.costOf(async () => {
    const { blocks, problems } = await store.admin.fsck({ verify: false });
    assert.deepEqual({ blocks, problems }, { blocks: objectsIn(shape), problems: [] });
  });
  const { user, system } = process.cpuUsage(before);
  return {
    '`fsck` without reading blocks: CPU of the node, s': cpuMs / 1000,
    '`fsck` without reading blocks: CPU of the client, s': (user + system) / 1e6,
  };
}

async function trickle({ node, seconds }: Subject): Promise<Figures> {
  await node.run();
  return await lonePut(node.machine.s3, node.drives, seconds);
}

/** Hides the first half of the objects behind delete markers. */
async function markers({ node, shape }: Subject): Promise<Figures> {
  await node.run();
  const { s3 } = node.machine;
  await using store = await node.machine.connect();
  await store.updateBucket(BUCKET, { set: { versioning: 'enabled' } });
  const list = () => s3.send(new ListObjectsV2Command({ Bucket: BUCKET, MaxKeys: 10 }));
  const listingMs = async (): Promise<number> => {
    await inParallel(LISTINGS, 1, list);
    return (await node.costOf(() => inParallel(LISTINGS, 1, list))).cpuMs / LISTINGS;
  };
  const freshMs = await listingMs();
  const keys = namesIn(shape).flatMap((Key) => (Key < '5' ? { Key } : []));
  const added = await node.costOf(async () => {
    for (let at = 0; at < keys.length; at += DELETES_PER_REQUEST) {
      const Delete = { Quiet: true, Objects: keys.slice(at, at + DELETES_PER_REQUEST) };
      const { Errors = [] } = await s3.send(new DeleteObjectsCommand({ Bucket: BUCKET, Delete }));
      assert.deepEqual(Errors, []);
    }
  });
  return {
    'a listing of ten keys: CPU, ms': freshMs,
    'the same behind delete markers for half of the objects, ms': await listingMs(),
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
  return { rate, seeksPerGibibyte: (1024 * seeks) / mebibytes };
}

async function rebuild(subject: Subject): Promise<Figures> {
  const { node } = subject;
  // No bucket has a rule now, and the setting of the row before saves a start.
  await node.run(FREQUENT_SWEEPS);
  const drive = node.drives.at(-1)!;
  drive.pull();
  drive.format();
  drive.mount();
  const { rate, seeksPerGibibyte } = await progressOf(subject, 'datanode_copied_bytes_total');
  return {
    'rebuilding a drive, MiB/s': rate,
    'rebuilding a drive: seeks for each GiB': seeksPerGibibyte,
  };
}

async function scrub(subject: Subject): Promise<Figures> {
  const { node } = subject;
  await node.end('stop');
  await setVerifiedAt(node.machine.disks, Date.now() - 90 * DAY_MS);
  await node.machine.start(settingFlags(NO_TIMED_BACKUP));
  const { rate } = await progressOf(subject, 'datanode_scrubbed_bytes_total');
  await node.end('stop');
  await setVerifiedAt(node.machine.disks, Date.now());
  return { 'a scrub that is overdue, MiB/s': rate };
}

export const ROWS = {
  ...{ metadata, start, backup, crash, idle, memory, fsck },
  ...{ trickle, markers, scrub, sweep, rebuild },
};
