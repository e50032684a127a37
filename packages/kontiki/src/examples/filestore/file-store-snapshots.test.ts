/** The file store's data files across truncations, restarts and snapshots. */
import assert from 'node:assert/strict';
import { cp, mkdir, readdir, rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { Driver } from './file-store-driver.test-support.js';
import { encodeDelete, encodeWrite } from './messages.js';

const encoder = new TextEncoder();

function append(driver: Driver, path: string, offset: number, text: string): Promise<number> {
  return driver.append(encodeWrite(path, offset, encoder.encode(text)));
}

function applyAll(driver: Driver, from = 0): void {
  for (let index = from; index < driver.log.length; index++) driver.apply(index);
}

test('data that arrives before older writes are replayed is kept', async (t) => {
  const driver = await Driver.start(t);
  await driver.write('a', 0, 'one');
  assert.equal(await driver.machine.takeSnapshot(), 0);
  await append(driver, 'a', 3, 'two');
  await driver.restart();
  await append(driver, 'a', 6, 'six');
  applyAll(driver, 1);
  assert.equal(await driver.read('a', 0, 9), 'onetwosix');
});

test('a truncation after a restart keeps the data of earlier entries', async (t) => {
  const driver = await Driver.start(t);
  await driver.write('a', 0, 'one');
  assert.equal(await driver.machine.takeSnapshot(), 0);
  await append(driver, 'a', 3, 'two');
  await driver.restart();
  const cut = await append(driver, 'a', 6, 'lost');
  await driver.truncate(cut);
  await append(driver, 'a', 6, 'six');
  applyAll(driver, 1);
  assert.equal(await driver.read('a', 0, 9), 'onetwosix');
});

test('after a restart, data that could belong to either version overwrites neither', async (t) => {
  const driver = await Driver.start(t);
  await append(driver, 'a', 0, 'four');
  await append(driver, 'a', 0, 'x');
  await driver.restart();
  // It belongs to the second version, as the log will show.
  await append(driver, 'a', 1, 'yz');
  assert.equal(await driver.dataAt(0), 'four');
  assert.equal(await driver.dataAt(2), 'yz');
  await driver.restart();
  assert.equal(await driver.dataAt(0), 'four');
  driver.apply(0);
  assert.equal(await driver.read('a', 0, 4), 'four');
  applyAll(driver, 1);
  assert.equal(await driver.read('a', 0, 3), 'xyz');
  await driver.write('a', 3, '!');
  await driver.machine.close();
  assert.deepEqual(await driver.files(), ['a@1']);
});

test('after a restart, data at the offset of a lost write is found', async (t) => {
  const driver = await Driver.start(t);
  await append(driver, 'a', 0, 'one');
  await append(driver, 'a', 3, 'lost');
  await append(driver, 'a', 0, 'lost, too');
  await driver.restart(1);
  await append(driver, 'a', 3, 'two');
  await append(driver, 'a', 6, 'six');
  applyAll(driver);
  assert.equal(await driver.read('a', 0, 9), 'onetwosix');
  await driver.restart();
  applyAll(driver);
  assert.equal(await driver.read('a', 0, 9), 'onetwosix');
});

test('the files of a snapshot stay on disk until the next one', async (t) => {
  const driver = await Driver.start(t);
  await driver.write('a', 0, 'one');
  await driver.write('b', 0, 'two');
  await driver.machine.takeSnapshot();
  driver.apply(await driver.append(encodeDelete('a')));
  await driver.write('b', 0, 'new');
  await driver.machine.pause();
  await driver.machine.reinitialize();
  assert.deepEqual((await driver.files()).sort(), ['a@0', 'b@1', 'b@3']);
  assert.equal(await driver.read('a', 0, 3), 'one');
  applyAll(driver, 2);
  await assert.rejects(driver.read('a', 0, 3), /not found/);
  assert.equal(await driver.read('b', 0, 3), 'new');
  await driver.machine.takeSnapshot();
  assert.deepEqual(await driver.files(), ['b@3']);
});

/** Installs the snapshot of one server on another, as a server does. */
async function install(from: Driver, to: Driver, t: TestContext): Promise<void> {
  const received = `${to.folder}-received`;
  t.after(() => rm(received, { recursive: true, force: true }));
  await mkdir(received);
  for (const { path } of from.machine.getLatestSnapshot()?.files ?? []) {
    const name = path.slice(from.folder.length + 1);
    await cp(path, join(received, name));
    if (name.includes('@')) await writeFile(join(received, `${name}.md5`), 'a digest');
  }
  // The storage root of these tests is the state machine's directory, too.
  const aside = join(to.folder, 'files.aside');
  await to.machine.pause();
  await rename(aside, `${to.folder}-aside`);
  await rm(to.folder, { recursive: true });
  await rename(received, to.folder);
  await rename(`${to.folder}-aside`, aside);
}

for (const restarts of [false, true]) {
  const how = restarts ? ', after a kill in the middle' : '';
  test(`installing a snapshot keeps the data of later entries${how}`, async (t) => {
    const [leader, follower] = [await Driver.start(t), await Driver.start(t)];
    for (const driver of [leader, follower]) {
      await driver.write('a', 0, 'one');
      await driver.write('gone', 0, 'x', true);
      await append(driver, 'a', 3, 'two');
      await driver.append(encodeDelete('gone'));
    }
    applyAll(leader, 2);
    assert.equal(await leader.machine.takeSnapshot(), 3);
    // The follower has applied fewer entries, but its log is longer.
    await append(follower, 'a', 6, 'six');
    await append(follower, 'b', 0, 'new');
    await install(leader, follower, t);
    if (restarts) await follower.restart();
    else await follower.machine.reinitialize();
    assert.equal(follower.machine.lastAppliedTermIndex.index, 3);
    assert.equal(await follower.read('a', 0, 6), 'onetwo');
    applyAll(follower, 4);
    assert.equal(await follower.read('a', 0, 9), 'onetwosix');
    assert.equal(await follower.read('b', 0, 3), 'new');
    assert.deepEqual((await follower.files()).sort(), ['a@0', 'b@5']);
    assert.equal((await readdir(follower.folder)).includes('files.aside'), false);
  });
}
