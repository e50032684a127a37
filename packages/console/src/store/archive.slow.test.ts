/** Info-ZIP's `unzip` is the judge. */
import assert from 'node:assert/strict';
import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { zipOf } from './archive.js';

const skip = spawnSync('unzip', ['-v']).status !== 0 && 'there is no unzip';
async function* text() {
  yield await Buffer.from('data');
}
const entry = (name, read = text) => ({
  key: `top/${name}`,
  modifiedMs: Date.now(),
  content: { size: name.endsWith('/') ? 0 : 4, read },
});

test('an archive has more than 65,535 entries, and names what it leaves out', {
  skip,
}, async (t) => {
  const folder = await mkdtemp(`${tmpdir()}/kontiki-zip-`);
  t.after(() => rm(folder, { recursive: true }));
  const unsafe = ['../up', '/root', 'a/./b', 'a//b', 'a/..', '.. /x', 'C:x', 'a\\b'];
  const names = ['ü/..a', ...unsafe, ...Array.from({ length: 65_535 }, (_, n) => `${n}/`)];
  await writeFile(
    `${folder}/a.zip`,
    zipOf([...names.map((one) => entry(one)), { key: 'top/secret', problem: 'denied' }], 'top/'),
  );
  const unzip = (flag, ...more) => `${execFileSync('unzip', [flag, `${folder}/a.zip`, ...more])}`;
  assert.match(unzip('-tq') + unzip('-Zt'), /No errors.*\n65537 files/);
  assert.equal(unzip('-p', '*..a'), 'data');
  assert.deepEqual(unzip('-p', 'KONTIKI-LEFT-OUT.txt').match(/^".*"/gm).map(JSON.parse), [
    ...unsafe,
    'secret',
  ]);
});

test('a failed read fails the archive, and a reader who leaves ends the read', async () => {
  let ends = 0;
  async function* failing() {
    try {
      for (let n = 0; n < 50; n++) yield await Buffer.alloc(65_536);
      throw new Error('lost');
    } finally {
      ends++;
    }
  }
  await assert.rejects(buffer(zipOf([entry('a', failing)], 'top/')), /lost/);
  for await (const _ of zipOf([entry('a', failing)], 'top/')) break;
  assert.equal(ends, 2);
});

test('a name that is a file and a folder is reported once', async () => {
  const entries = ['w', 'wx/a', 'x', 'x.txt', 'x/a', 'x/b'].map((name) => entry(name));
  assert.deepEqual(`${await buffer(zipOf(entries, 'top/'))}`.match(/"\w+" is in here/g), [
    '"x" is in here',
  ]);
});

test('large archives share their memory and give it back, and a small one needs none', async () => {
  const entries = (count: number) => Array.from({ length: count }, (_, n) => entry(`file-${n}`));
  const memory = { freeBytes: 1_000_000 };
  await buffer(zipOf(entries(1000), 'top/', memory));
  await assert.rejects(buffer(zipOf(entries(5000), 'top/', memory)), /Other large archives/);
  assert.equal(memory.freeBytes, 1_000_000);
  await buffer(zipOf(entries(100), 'top/', { freeBytes: 0 }));
});
