import { deepEqual, equal, rejects } from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { storageOf } from '../../db/storage.js';
import { mirrored } from './new-copy.test-support.js';

const batchOf = (key: string) => new Map([[key, 'value']]);

async function withDatabase(t: TestContext) {
  const bed = await mirrored();
  const { fileSystem, engine, copies } = bed.mirror;
  await fileSystem.mkdir(`${bed.directory}/om/db`, { recursive: true });
  const rows = await engine.create(`${bed.directory}/om/db`, fileSystem);
  t.after(() => rows.close().then(bed[Symbol.asyncDispose]));
  return {
    ...{ rows, copies, place: bed.place },
    /** Runs `task` when the files are copied, and changes of files still wait. */
    copyWith(task: () => Promise<void>) {
      t.mock.method(copies.members[0]!, 'check', task, { times: 1 });
      return bed.copyTo(bed.place);
    },
    async readCopy(key: string) {
      await rows.close();
      const copy = await storageOf().engine.open(`${bed.place.path}/om/db`, bed.place.fs);
      const [value] = await copy.snapshot().getMany([key]);
      await copy.close();
      return value;
    },
  };
}

test('a flush does not wait for the files of a new copy, and reaches that copy', async (t) => {
  const { rows, copyWith, readCopy } = await withDatabase(t);
  await copyWith(() => rows.write(batchOf('key')));
  equal(await readCopy('key'), 'value');
});

test('a flush that is due while a new copy is admitted reaches that copy (O-81)', async (t) => {
  const { rows, copies, copyWith, readCopy } = await withDatabase(t);
  let written: Promise<void> | undefined;
  copies.holders.add({
    attach() {
      written = rows.write(batchOf('key'));
      return new Promise((resolve) => setImmediate(resolve));
    },
    detach() {},
  });
  await copyWith(async () => undefined);
  await written;
  equal(await readCopy('key'), 'value');
});

test('a new copy that has missed the last flush of a closed database is refused', async (t) => {
  const { rows, copies, place, copyWith } = await withDatabase(t);
  const { members } = copies;
  const copied = copyWith(async () => {
    t.mock.method(place.drive, 'run', () => Promise.reject(new Error('EIO')), { times: 1 });
    await rows.write(batchOf('key'));
    await rows.close();
  });
  await rejects(copied, /was not copied to its end/);
  deepEqual(copies.members, members);
});

test('the latest snapshot is read from a new copy when the old one is gone', async (t) => {
  const { rows, copies, place, copyWith } = await withDatabase(t);
  await rows.write(batchOf('key'));
  const snapshot = rows.snapshot();
  await copyWith(async () => undefined);
  for (const old of copies.members) if (old !== place) await copies.retire(old);
  deepEqual([copies.members.length, await snapshot.getMany(['key'])], [1, ['value']]);
});

test('a new copy that lacks a row of its source is refused (O-86d)', async (t) => {
  const { rows, copies, place, copyWith } = await withDatabase(t);
  await rows.write(new Map([...batchOf('kept'), ...batchOf('lost')]));
  const open = place.engine.open.bind(place.engine);
  t.mock.method(place.engine, 'open', async (...args) => {
    const target = await open(...args);
    const write = target.write.bind(target);
    target.write = (batch) => write(new Map([...batch].slice(0, 1)));
    return target;
  });
  await rejects(
    copyWith(async () => undefined),
    /om\/db has other rows than its source/,
  );
  equal(copies.members.length, 1);
});

test('a new copy whose file differs from its source is refused (O-86d)', async (t) => {
  const { copies, place, copyWith } = await withDatabase(t);
  await place.lock({ async checkFolder() {} });
  await place.write({ ...copies.stamp, placeId: 'voter' });
  copies.witnesses.add(place);
  const { fs } = place;
  const sync = fs.syncDirectory;
  t.mock.method(fs, 'syncDirectory', (path) => {
    if (path === `${place.path}/om`) writeFileSync(`${place.path}/node.json`, 'spoiled');
    return sync(path);
  });
  await rejects(
    copyWith(async () => undefined),
    /node\.json differs from its source/,
  );
  equal(copies.members.length, 1);
});
