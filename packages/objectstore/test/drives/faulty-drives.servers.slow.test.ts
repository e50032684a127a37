import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { PutObjectCommand } from '@aws-sdk/client-s3';
import { eventually } from 'kontiki/testing';
import { BUCKET, Machine, settingFlags } from './machine.js';
import { failedDisks, Objects, WAIT_MS } from './objects.js';
import { DriveBed, whyNoDrives } from './shared.js';

const skip = whyNoDrives();

/** Runs a program for each file below the folders, and returns its sorted lines. */
const forEachFile = (folders: readonly string[], ...command: string[]): string[] =>
  `${execFileSync('find', [...folders, '-type', 'f', '-exec', ...command])}`.split('\n').sort();

test('a node changes no drive that is mounted after its start', { skip }, async () => {
  using bed = new DriveBed();
  const drives = bed.addMany(4);
  await using machine = await Machine.on(drives.map(({ folder }) => folder));
  const objects = new Objects(machine);
  // The next start has no note of these mounts, as in a new container. It would otherwise wait.
  await machine.start([], { XDG_STATE_HOME: drives[0]!.mountPoint });
  await objects.add();
  await machine.stop();
  const digests = () => forEachFile(machine.disks, 'sha1sum', '{}', '+');
  const before = digests();
  for (const drive of drives) drive.unmount();
  await machine.start();
  // This is a new store below the mount points. Its uploads may fail once those are covered.
  const uploads: Promise<unknown>[] = [];
  const { child, s3 } = machine;
  for (const drive of drives.toReversed()) {
    drive.mount();
    const input = { Bucket: BUCKET, Key: 'late', Body: Buffer.alloc(3_000_000) };
    uploads.push(Promise.allSettled([s3.send(new PutObjectCommand(input))]));
    await Promise.race([uploads.at(-1), sleep(1000)]);
  }
  const isNoticed = (disk: string) =>
    machine.log.some((line) => line.includes(`${disk} is not used`));
  const hasReacted = () => child.exitCode !== null || isNoticed(drives[0]!.folder);
  await eventually("the node's reaction", hasReacted, WAIT_MS);
  await machine.kill();
  await Promise.all(uploads);
  assert.deepEqual(digests(), before);
  await machine.start();
  await objects.verify();
  await objects.add();
});

test('a gateway thread goes on with the other drives while one hangs', { skip }, async () => {
  using bed = new DriveBed();
  const drives = bed.addMany(4);
  await using machine = await Machine.on(drives.map(({ folder }) => folder));
  const objects = new Objects(machine);
  const addMany = () => Promise.all(Array.from({ length: 8 }, () => objects.add()));
  await machine.start(settingFlags('s3.minThreads=1', 's3.threads=1'));
  await addMany();
  const hung = drives[1]!;
  // Its blocks leave the page cache, so that reads reach the device.
  const evict = ['dd', 'if={}', 'iflag=nocache', 'count=0', 'status=none', ';'];
  forEachFile([`${hung.folder}/containers`], ...evict);
  hung.hang();
  try {
    await Promise.all([objects.verify(), addMany()]);
    await eventually('the report', async () => (await failedDisks(machine)).length > 0, WAIT_MS);
    await addMany();
    await objects.verify();
    assert.deepEqual(await failedDisks(machine), [hung.folder]);
  } finally {
    // Until then, the node's process cannot end.
    hung.pull();
  }
});
