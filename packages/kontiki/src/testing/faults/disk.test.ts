import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, beforeEach, test } from 'node:test';
import { eventually } from '../eventually.js';
import { bytes, text } from '../recording-state-machine.js';
import { CrashPoint } from './crash-point.js';
import { Disk } from './disk.js';
import type { MountedDisk } from './mounted-disk.js';

const folder = mkdtempSync(join(tmpdir(), 'kontiki-disk-'));
after(() => rmSync(folder, { recursive: true, force: true }));

let disk: Disk;
let fs: MountedDisk;
beforeEach(() => {
  disk = new Disk();
  fs = disk.mount();
});

const path = (name: string): string => join(folder, name);

async function put(name: string, ...texts: readonly string[]): Promise<void> {
  const file = await fs.open(path(name), 'w');
  try {
    let position = 0;
    for (const one of texts) {
      await file.writev([bytes(one)], position);
      position += one.length;
    }
    await file.datasync();
  } finally {
    await file.close();
  }
}

/** Whether a promise has settled once all pending work has run. */
async function isSettled(promise: Promise<unknown>): Promise<boolean> {
  let settled = false;
  const note = (): void => {
    settled = true;
  };
  promise.then(note, note);
  await new Promise((resolve) => setTimeout(resolve, 30));
  return settled;
}

test('a disk without faults works normally', async () => {
  await put('a', 'one', 'two');
  assert.equal(readFileSync(path('a'), 'utf8'), 'onetwo');
  await fs.rename(path('a'), path('b'));
  assert.deepEqual(await fs.stat(path('b')), { sizeBytes: 6, isDirectory: false });
  await fs.unlink(path('b'));
  assert.equal(await fs.exists(path('b')), false);
});

test('operations that match a filter fail with the given code', async () => {
  const failing = disk.fail({ operation: 'sync', path: 'bad' }, 'EROFS');
  await put('good', 'x');
  await assert.rejects(put('bad', 'x'), { code: 'EROFS' });
  failing.end();
  await put('bad', 'x');
  disk.fail({ operation: ['rename', 'unlink'], path: /bad$/ });
  await assert.rejects(fs.unlink(path('bad')), { code: 'EIO' });
  await fs.unlink(path('good'));
  disk.heal();
  disk.fail({ changesOnly: true });
  await fs.readFile(path('bad'));
  await assert.rejects(put('bad', 'y'), { code: 'EIO' });
});

test('a full disk writes what fits and then fails', async () => {
  const full = disk.fill(5);
  await assert.rejects(put('full', 'one', 'two'), { code: 'ENOSPC' });
  assert.equal(readFileSync(path('full'), 'utf8'), 'onetw');
  assert.equal(await fs.freeBytes(folder), 0);
  await assert.rejects(put('more', 'x'), { code: 'ENOSPC' });
  const file = await fs.open(path('more'), 'r+');
  await assert.rejects(file.allocate(100), { code: 'ENOSPC' });
  await file.close();
  full.end();
  await put('full', 'one', 'two');
  assert.ok((await fs.freeBytes(folder)) > 0);
});

test('held operations wait and others do not', async () => {
  const held = disk.hold({ operation: 'write', path: 'held' });
  const writing = put('held', 'x');
  await put('free', 'x');
  assert.equal(await isSettled(writing), false);
  held.end();
  await writing;
});

test('a delayed operation takes longer', async () => {
  disk.delay(30, { operation: 'sync' });
  const startMs = performance.now();
  await put('late', 'x');
  assert.ok(performance.now() - startMs >= 29);
});

test('an interceptor runs first, and is no longer awaited once removed', async () => {
  const seen: string[] = [];
  const never = disk.intercept({ operation: 'write' }, ({ operation, sizeBytes }) => {
    seen.push(`${operation} ${sizeBytes}`);
    return new Promise(() => undefined);
  });
  const writing = put('asked', 'four');
  await eventually('it is asked', () => seen.length > 0);
  assert.equal(await isSettled(writing), false);
  never.end();
  await writing;
  assert.deepEqual(seen, ['write 4']);
});

test('an abandoned disk fails pending and new operations', async () => {
  await put('kept', 'before');
  const file = await fs.open(path('kept'), 'r+');
  disk.hold({ operation: 'write' });
  const writing = file.writev([bytes('later!')], 0);
  fs.abandon();
  await assert.rejects(writing, { code: 'EIO' });
  disk.heal();
  await assert.rejects(fs.unlink(path('kept')), { code: 'EIO' });
  await assert.rejects(fs.readFile(path('kept')), { code: 'EIO' });
  await file.close();
  fs = disk.mount();
  assert.equal(text(await fs.readFile(path('kept'))), 'before');
});

test('a crash point allows the given number of changes', async () => {
  const counted = new CrashPoint(disk, { from: (one) => one.includes('step') });
  await put('other', 'x');
  await put('step', 'x');
  // Opened, written, synced.
  assert.deepEqual([counted.steps, counted.hasCrashed], [3, false]);
  counted.end();
  const crash = new CrashPoint(disk, { at: 3 });
  await assert.rejects(put('step', 'yy'), { code: 'EIO' });
  assert.equal(readFileSync(path('step'), 'utf8'), 'yy');
  assert.equal(crash.hasCrashed, true);
  await assert.rejects(put('step', 'z'), { code: 'EIO' });
  crash.end();
  await put('step', 'z');
});
