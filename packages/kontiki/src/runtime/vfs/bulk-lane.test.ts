import assert from 'node:assert/strict';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { BULK_BYTES, BulkLane, bulkLane } from './bulk-lane.js';
import { Descriptor } from './descriptor.js';
import { nonBlockingFileSystem } from './node-file-system.js';

test('bulk tasks leave one thread free, and start in order', () => {
  for (const [threads, slots] of [
    [4, 3],
    [1, 1],
  ] as const) {
    const lane = new BulkLane(threads);
    const started: number[] = [];
    for (let i = 0; i < 5; i++) lane.enter(() => started.push(i));
    assert.equal(started.length, slots);
    for (let i = 0; i < 5; i++) lane.leave();
    assert.deepEqual(started, [0, 1, 2, 3, 4]);
  }
});

test('a small write and its fsync overtake large ones, which finish before a close', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'kontiki-lane-'));
  t.after(() => rm(directory, { recursive: true }));
  const small = await Descriptor.open(join(directory, 'small'), 'w');
  const large = await Descriptor.open(join(directory, 'large'), 'w');
  const waiting: (() => void)[] = [];
  const enter = t.mock.method(bulkLane(), 'enter', (start: () => void) => waiting.push(start));
  const all = [large.write([new Uint8Array(BULK_BYTES)], 0), large.datasync(), large.close()];
  await small.write([new Uint8Array(100)], 0);
  await small.datasync();
  await small.close();
  assert.equal(waiting.length, 2);
  enter.mock.restore();
  for (const start of waiting) bulkLane().enter(start);
  await Promise.all(all);
});

test('a file whose disk may hang never waits in the lane', async (t) => {
  const directory = await mkdtemp(join(tmpdir(), 'kontiki-lane-'));
  t.after(() => rm(directory, { recursive: true }));
  const enter = t.mock.method(bulkLane(), 'enter');
  const fs = nonBlockingFileSystem();
  const bytes = new Uint8Array(4 * BULK_BYTES);
  const file = await fs.open(join(directory, 'large'), 'wx+');
  await file.writev([bytes], 0);
  await file.writeThrough?.([bytes], 0);
  await file.writeUncached?.([bytes], 0);
  await file.datasync();
  await file.read(bytes, 0);
  await file.close();
  assert.equal((await fs.readFile(join(directory, 'large'))).length, bytes.length);
  assert.equal(enter.mock.callCount(), 0);
});
