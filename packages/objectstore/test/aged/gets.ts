/** What a scrub and a rebuild cost a client, on the model of hard drives. */

import assert from 'node:assert/strict';
import { setTimeout as sleep } from 'node:timers/promises';
import { GetObjectCommand } from '@aws-sdk/client-s3';
import { BUCKET, settingFlags } from '../drives/machine.js';
import type { Drive } from '../drives/shared.js';
import { AgedNode, NO_TIMED_BACKUP, until } from './aged-node.js';
import { contentOf, inParallel, range, shapeOf } from './shape.js';
import type { Figures } from './table.js';
import { driveCostOf } from './usage.js';

const MIB = 2 ** 20;
const FLAGS = settingFlags(NO_TIMED_BACKUP, `scm.containerBytes=${128 * MIB}`);
const PROBE_BYTES = 300_000;
/** Gets that follow each other at once would mostly fall into the pauses of the task. */
const MEAN_GAP_MS = 40;

/** The blocks of a generated store share their bytes, so these are really written. */
async function fill({ machine }: AgedNode, objects: number, probes: number): Promise<void> {
  const shape = shapeOf(100, 1);
  const bodies = range(100).map((n) => contentOf(shape, n));
  const probe = bodies.at(-1)!.subarray(0, PROBE_BYTES);
  await machine.start(FLAGS);
  await using store = await machine.connect();
  await inParallel(objects, 8, (n) => store.put(BUCKET, `old/${n}`, bodies[(37 * n) % 100]!));
  await inParallel(probes, 8, (n) => store.put(BUCKET, `probe/${n}`, probe));
}

async function medianGetMs({ machine }: AgedNode, probes: number): Promise<number> {
  const times: number[] = [];
  for (const n of range(probes).reverse()) {
    await sleep(2 * MEAN_GAP_MS * Math.random());
    const startMs = performance.now();
    const get = new GetObjectCommand({ Bucket: BUCKET, Key: `probe/${n}` });
    const { Body } = await machine.s3.send(get);
    assert.equal((await Body!.transformToByteArray()).length, PROBE_BYTES);
    times.push(performance.now() - startMs);
  }
  return times.sort((a, b) => a - b)[probes >> 1]!;
}

export async function getsBesideTasks(drives: readonly Drive[], seconds: number) {
  await using node = await AgedNode.on(drives);
  const { machine } = node;
  const probes = 6 * seconds;
  await fill(node, 300 * seconds, probes);
  const restart = async (): Promise<void> => {
    for (const drive of drives) drive.setSpeed('fast');
    await node.restart('stop', NO_TIMED_BACKUP);
    for (const drive of drives) drive.setSpeed('slow');
  };
  await restart();
  const plainMs = await medianGetMs(node, probes);
  const [alone, together]: [Figures, Figures] = [{}, {}];
  const measure = async (task: string, metric: string): Promise<void> => {
    const rateDuring = async (wait: () => Promise<unknown>): Promise<number> => {
      const [first, startMs] = [await machine.metric(metric), performance.now()];
      await wait();
      return (
        (1000 * ((await machine.metric(metric)) - first)) / MIB / (performance.now() - startMs)
      );
    };
    const [get, rate] = [`the median GET and ${task}, ms`, `${task} and the GETs, MiB/s`];
    await until(task, async () => (await machine.metric(metric)) > 0);
    alone[get] = plainMs;
    const cost = await driveCostOf(drives, async () => {
      alone[rate] = await rateDuring(() => sleep(400 * seconds));
    });
    alone[`${task}: use of the busiest drive, %`] = cost.busyMs / cost.seconds / 10;
    together[rate] = await rateDuring(async () => {
      together[get] = await medianGetMs(node, probes);
    });
  };
  await restart();
  await using store = await machine.connect();
  await store.admin.scrub();
  await measure('a scrub', 'datanode_scrubbed_bytes_total');
  await store.admin.cancelScrub();
  await restart();
  for (const step of ['pull', 'format', 'mount'] as const) drives.at(-1)![step]();
  await measure('a rebuild', 'datanode_copied_bytes_total');
  return [alone, together] as const;
}
