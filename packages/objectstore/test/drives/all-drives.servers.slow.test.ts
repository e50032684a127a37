/** What hits all drives at once ends no process. */

import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { mkdirSync, readdirSync } from 'node:fs';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { eventually } from 'kontiki/testing';
import { COMMAND_PATH } from '#src/testing/index.js';
import { BUCKET, Machine, settingFlags } from './machine.js';
import { failedDisks, Objects, WAIT_MS } from './objects.js';
import { DriveBed, whyNoDrives } from './shared.js';

const skip = whyNoDrives();
const FLAGS = settingFlags('scm.minFreeBytes=1000000', 'datanode.diskTimeoutMs=4000');

const until = (machine: Machine, reply: RegExp) =>
  eventually(`${reply}`, async () => reply.test(`${await machine.probe('readyz')}`), WAIT_MS);

async function started(bed: DriveBed, count: number) {
  const drives = bed.addMany(count, { sizeBytes: 2 ** 28, inodes: 4096 });
  const machine = await Machine.on(drives.map(({ folder }) => folder));
  const objects = new Objects(machine);
  await machine.start(FLAGS);
  await objects.add();
  return { drives, machine, objects, [Symbol.asyncDispose]: () => machine[Symbol.asyncDispose]() };
}

test('a node starts, reads and deletes on drives that others have filled', { skip }, async () => {
  using bed = new DriveBed();
  await using node = await started(bed, 2);
  const { drives, machine, objects } = node;
  const hasBallast = ({ folder }) => readdirSync(`${folder}/metadata/kontiki.ballast`).length > 62;
  await eventually('the ballast', () => drives.every(hasBallast), WAIT_MS);
  await machine.kill();
  for (const drive of drives) {
    drive.fill(2 ** 20);
    drive.fillInodes();
  }
  await machine.start(FLAGS);
  await objects.verify();
  await using store = await machine.connect();
  await assert.rejects(store.put(BUCKET, 'key', 'text'), /too little space is left/);
  await assert.rejects(store.put(BUCKET, 'empty', ''), /too little space is left/);
  await objects.deleteAll();

  await machine.kill();
  for (const drive of drives) drive.fill();
  const starting = machine.start(FLAGS);
  await until(machine, /^503 .*no space/i);
  for (const drive of drives) drive.free();
  await starting;
  // A startup between the freeing of the two drives has dropped a copy, which uploads wait for.
  await using restarted = await machine.connect();
  const hasSpace = async () =>
    (await restarted.admin.status()).findings.every(({ code }) => code !== 'ClusterFull');
  await eventually('space for both copies', hasSpace, WAIT_MS);
  await objects.add();
  await objects.verify();
});

test('a node waits for drives that all pause or vanish, and is not ready', { skip }, async () => {
  using bed = new DriveBed();
  await using node = await started(bed, 4);
  const { drives, machine, objects } = node;
  for (const drive of drives) drive.hang();
  const adding = objects.add();
  await until(machine, /^503 .*do not answer/).finally(() => {
    for (const drive of drives) drive.resume();
  });
  await adding;
  await until(machine, /^200/);

  for (const drive of drives) drive.pull();
  await until(machine, /^503 the node waits: too many drives/);
  assert.equal(await machine.probe('livez'), '200 ok\n');
  for (const drive of drives) drive.mount();
  await until(machine, /^200/);
  await objects.add();
  await objects.verify();
  await machine.stop();
});

test('a folder in an empty mount point does not replace its drive', { skip }, async () => {
  using bed = new DriveBed();
  await using node = await started(bed, 2);
  const { drives, machine, objects } = node;
  const [first, second] = drives;
  first.pull();
  mkdirSync(first.folder);
  await objects.add();
  await machine.stop();
  await machine.start(FLAGS);
  assert.deepEqual(await failedDisks(machine), [first.folder]);
  assert.deepEqual(readdirSync(first.folder), []);

  second.pull();
  await until(machine, /^503 the node waits: too many drives/);
  const args = [COMMAND_PATH, 'declare-lost', '--disk', second.folder];
  await assert.rejects(promisify(execFile)(process.execPath, args), /mount the drives/);
  assert.deepEqual(readdirSync(second.mountPoint), []);
  for (const drive of drives) drive.mount();
  await until(machine, /^200/);
  await objects.verify();
});
