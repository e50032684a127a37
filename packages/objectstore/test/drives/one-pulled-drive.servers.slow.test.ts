import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually } from 'kontiki/testing';
import { Machine } from './machine.js';
import { failedDisks, Objects, WAIT_MS } from './objects.js';
import { DriveBed, whyNoDrives } from './shared.js';

const skip = whyNoDrives();

test('a node serves and restarts after one of its four drives is pulled', { skip }, async () => {
  using bed = new DriveBed();
  const drives = bed.addMany(4);
  await using machine = await Machine.on(drives.map(({ folder }) => folder));
  const objects = new Objects(machine);
  await machine.start();
  await objects.add();
  drives[0]!.pull();
  await objects.verify();
  await objects.add();
  await eventually('the report', async () => (await failedDisks(machine)).length > 0, WAIT_MS);
  assert.deepEqual(await failedDisks(machine), [drives[0]!.folder]);
  await machine.kill();
  await machine.start();
  await objects.add();
  await objects.verify();
});
