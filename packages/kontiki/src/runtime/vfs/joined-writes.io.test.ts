import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { BULK_BYTES, bulkLane, JOINED_BYTES_MAX } from './bulk-lane.js';
import { Descriptor } from './descriptor.js';
import { temporaryFolder } from './temporary-folder.test-support.js';

/** An empty file, and a lane that starts no task until `release` is called. */
async function behindFullLane(t: TestContext, flags = 'r+') {
  const path = join(await temporaryFolder(t), 'file');
  await writeFile(path, '');
  const file = await Descriptor.open(path, flags);
  const tasks: (() => void)[] = [];
  const enter = t.mock.method(bulkLane(), 'enter', (start: () => void) => tasks.push(start));
  const release = () => {
    enter.mock.restore();
    for (const start of tasks.splice(0)) bulkLane().enter(start);
  };
  t.after(async () => {
    release();
    await file.close();
  });
  return { file, path, tasks, release };
}

const blocks = (count: number, bytes = BULK_BYTES) =>
  Array.from({ length: count }, () => randomBytes(bytes));

async function assertContent(path: string, parts: Uint8Array[]) {
  assert.ok((await readFile(path)).equals(Buffer.concat(parts)), 'the file has other bytes');
}

test('adjacent writes that wait in the lane become one task, which a close awaits', async (t) => {
  const { file, path, tasks, release } = await behindFullLane(t);
  const parts = blocks(3);
  const lists = parts.map((part) => [part.subarray(0, 7), part.subarray(7)]);
  const writes = lists.map((list, at) => file.write(list, at * BULK_BYTES));
  const closed = file.close();
  assert.equal(tasks.length, 1);
  assert.equal(lists[0]?.length, 2, "the caller's list was changed");
  release();
  await closed;
  await assertContent(path, parts);
  await Promise.all(writes);
});

test('a write after a gap, or before the waiting one, keeps its own position', async (t) => {
  const { file, path, tasks, release } = await behindFullLane(t);
  const [a, b, c] = blocks(3) as [Buffer, Buffer, Buffer];
  const writes = [
    file.write([b], BULK_BYTES),
    file.write([a], 0),
    file.write([c], 2 * BULK_BYTES + 1),
  ];
  assert.equal(tasks.length, 3);
  release();
  await Promise.all(writes);
  await assertContent(path, [a, b, new Uint8Array(1), c]);
});

test('a write does not join one that has started', async (t) => {
  const { file, path, release } = await behindFullLane(t);
  const [a, b, c] = blocks(3) as [Buffer, Buffer, Buffer];
  const first = file.write([a], 0);
  release();
  await Promise.all([first, file.write([b], BULK_BYTES)]);
  await file.write([c], 2 * BULK_BYTES);
  await assertContent(path, [a, b, c]);
});

test('a small write does not join a waiting one, and so finishes first', async (t) => {
  const { file, path, release } = await behindFullLane(t);
  const [large, small] = [randomBytes(BULK_BYTES), randomBytes(100)];
  const waiting = file.write([large], 0);
  const overtaking = file.write([small], BULK_BYTES);
  assert.notEqual(overtaking, waiting);
  await overtaking;
  await assertContent(path, [new Uint8Array(BULK_BYTES), small]);
  release();
  await waiting;
  await assertContent(path, [large, small]);
});

test('a joined write has a size limit', async (t) => {
  const { file, path, tasks, release } = await behindFullLane(t);
  const bytes = JOINED_BYTES_MAX / 2;
  const parts = blocks(5, bytes);
  const writes = parts.map((part, at) => file.write([part], at * bytes));
  assert.equal(tasks.length, 3);
  release();
  await Promise.all(writes);
  await assertContent(path, parts);
});

test('each of the joined writes gets the error of their task', async (t) => {
  const { file, tasks, release } = await behindFullLane(t, 'r');
  const writes = blocks(2).map((part, at) => file.write([part], at * BULK_BYTES));
  assert.equal(tasks.length, 1);
  release();
  await Promise.all(writes.map((write) => assert.rejects(write, { syscall: 'write' })));
});
