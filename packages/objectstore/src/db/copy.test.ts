import assert from 'node:assert/strict';
import { mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { installCopy, recoverCopy } from 'kontiki/internal';
import { CopySource, receiveCopy } from './copy.js';
import { copyAt, roleFolder } from './folder.test-support.js';
import { APPLIED } from './positions.js';
import { encodeRecord } from './records.js';

const EXPIRED = /the database copy has expired/;

test('a copy is received over an earlier one, and replaces the database', async (t) => {
  const { storage, directory, open, names } = roleFolder(t);
  await (await open()).close();
  await receiveCopy(storage, directory, copyAt(3));
  assert.deepEqual(await receiveCopy(storage, directory, copyAt(7)), { term: 1, index: 7 });
  await installCopy(storage.fileSystem, directory);
  assert.deepEqual([names(), (await open()).get(APPLIED, '')?.index], [['db'], 7]);
});

test('a copy with a corrupt row is refused', async (t) => {
  const { storage, directory } = roleFolder(t);
  const nextPage = async () => [['a', encodeRecord('b', 1)] as const];
  await assert.rejects(receiveCopy(storage, directory, nextPage), { reason: 'Corrupt' });
});

test('after a crash at each step of an installation, one whole database is left', async (t) => {
  for (const [found, survivor] of [
    [['db', 'db.incoming'], 'db'],
    [['db.replaced', 'db.incoming'], 'db.replaced'],
    [['db.replaced', 'db'], 'db'],
  ] as const) {
    const { storage, folder, directory, names } = roleFolder(t);
    for (const name of found) mkdirSync(join(folder, name, `was ${name}`), { recursive: true });
    await recoverCopy(storage.fileSystem, directory);
    assert.deepEqual([names(), readdirSync(directory)], [['db'], [`was ${survivor}`]]);
  }
});

test('a member serves four copies at once, and each ends with its last page', async (t) => {
  const { runtime, open } = roleFolder(t);
  const database = await open();
  const source = new CopySource(runtime);
  await source.start('a', database);
  await assert.rejects(source.start('a', database), /copies are running already/);
  for (const id of 'bcd') await source.start(id, database);
  await assert.rejects(source.start('e', database), /4 database copies are running already/);
  assert.deepEqual([(await source.next('a')).length, await source.next('a')], [2, []]);
  await assert.rejects(source.next('a'), EXPIRED);
  await source.start('e', database);
  await source.close();
  assert.equal(runtime.scheduled.size, 0);
});

test('a copy expires 30 seconds after its last use', async (t) => {
  const { runtime, open } = roleFolder(t);
  const database = await open();
  const source = new CopySource(runtime);
  for (const id of 'ab') await source.start(id, database);
  await runtime.advance(29_999);
  await source.next('a');
  await runtime.advance(1);
  await assert.rejects(source.next('b'), EXPIRED);
  assert.deepEqual(await source.next('a'), []);
});
