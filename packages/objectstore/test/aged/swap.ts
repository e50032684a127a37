/** The whole rebuild of a swapped drive, on the model of hard drives and with empty caches. */

import assert from 'node:assert/strict';
import { existsSync, readdirSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { BUCKET, settingFlags } from '../drives/machine.js';
import type { Drive } from '../drives/shared.js';
import { AgedNode, NO_TIMED_BACKUP } from './aged-node.js';
import { contentOf, inParallel, range, shapeOf } from './shape.js';
import type { Figures } from './table.js';

const MIB = 2 ** 20;
const OBJECTS_PER_SECOND = 200;
/** A quarter of the default, so that a small store has shard sets on different drives. */
const CONTAINER_BYTES = 256 * MIB;
const WAIT_MS = 480_000;

/** The blocks of a generated store share their bytes, so these are really written. */
export async function fill({ machine }: AgedNode, objects: number): Promise<void> {
  const shape = shapeOf(100, 1);
  const bodies = range(100).map((n) => contentOf(shape, n));
  await machine.start(settingFlags(NO_TIMED_BACKUP, `scm.containerBytes=${CONTAINER_BYTES}`));
  await using store = await machine.connect();
  await inParallel(objects, 8, (n) => store.put(BUCKET, `old/${n}`, bodies[(37 * n) % 100]!));
}

async function poll(isDone: () => boolean): Promise<void> {
  for (const endMs = Date.now() + WAIT_MS; !isDone(); await sleep(20)) {
    assert.ok(Date.now() < endMs, 'the rebuild has not ended');
  }
}

export async function measureSwap(node: AgedNode): Promise<Figures> {
  const { machine, drives } = node;
  for (const drive of drives) drive.setSpeed('fast');
  await node.restart('stop', NO_TIMED_BACKUP);
  await using store = await machine.connect();
  const { disks } = (await store.admin.status()).storage!.nodes[0]!;
  const { path, usedBytes } = disks.toSorted((a, b) => b.usedBytes - a.usedBytes)[0]!;
  const swapped = drives.find(({ folder }) => folder === path)!;
  for (const drive of drives) drive.setSpeed('slow');
  // Asking the node would cost its main thread more than the rebuild does.
  const has = (disk: string, id: string, name: RegExp): boolean => {
    const folder = `${disk}/containers/${id}`;
    return existsSync(folder) && readdirSync(folder).some((one) => name.test(one));
  };
  const ids = readdirSync(`${path}/containers`).filter((id) => has(path, id, /\.(pack|block)$/));
  // With more drives than the code has pieces, a shard may be rebuilt on another drive.
  const anyHas = (id: string, name: RegExp) => drives.some(({ folder }) => has(folder, id, name));
  // Otherwise the node would begin to rebuild on the other drives.
  machine.child.kill('SIGSTOP');
  for (const step of ['pull', 'format', 'mount'] as const) swapped[step]();
  machine.child.kill('SIGCONT');
  await poll(() => ids.some((id) => anyHas(id, /./)));
  const cost = await node.costOf(() => poll(() => ids.every((id) => anyHas(id, /^manifest$/))));
  await node.untilClean();
  assert.deepEqual((await store.admin.fsck({ verify: false })).problems, []);
  const mebibytes = usedBytes / MIB;
  return {
    'rebuilt, MiB': mebibytes,
    'by the clock, MiB/s': mebibytes / cost.seconds,
    'by the busy time of the busiest drive, MiB/s': (1000 * mebibytes) / cost.busyMs,
    'by the CPU time of the main thread, MiB/s': (1000 * mebibytes) / cost.mainMs,
    'seeks on all drives for each GiB': (1024 * cost.seeks) / mebibytes,
    'flushes on all drives for each GiB': (1024 * cost.flushes) / mebibytes,
    'bytes read for each byte rebuilt': cost.readBytes / MIB / mebibytes,
  };
}

export async function rebuildOfSwappedDrive(drives: readonly Drive[], seconds: number) {
  await using node = await AgedNode.on(drives);
  await fill(node, OBJECTS_PER_SECOND * seconds);
  return await measureSwap(node);
}
