import { deepEqual, equal, ok, rejects } from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { test } from 'node:test';
import { SeededRandom } from 'kontiki/testing';
import {
  allRows,
  sorted,
  testReads,
  testSnapshots,
} from '../db/engine/conformance.test-support.js';
import { temporaryFolder } from '../drive/late-mount.test-support.js';
import { mirrorIn } from './mirror.test-support.js';
import { dropOutvoted } from './reconcile.js';
import { blankStamp, encodeStamp } from './roster.js';
import { digestsOf } from './verification.js';

async function databaseIn(folder: string, how = 'create', count = 3) {
  const bed = await mirrorIn(folder, count);
  const { fileSystem, engine, root } = bed.mirror;
  await fileSystem.mkdir(`${root}/om/db`, { recursive: true });
  const rows = await engine[how](`${root}/om/db`);
  const closeRows = rows.close.bind(rows);
  rows.close = () => closeRows().then(() => bed.mirror.close());
  return { ...bed, rows, [Symbol.asyncDispose]: rows.close };
}

const engine = {
  create: async (folder) => (await databaseIn(folder, 'create', 2)).rows,
  open: async (folder) => (await databaseIn(folder, 'open', 2)).rows,
};
testReads('mirror', engine);
testSnapshots('mirror', engine);

/** Makes one change to a folder and to its model, in which each file is open. */
async function changeFile(fs, folder, model, random) {
  const [name, other] = random.shuffle([...'abcd']);
  const entry = model.get(name);
  const [kind] = random.shuffle(['write', 'write', 'truncate', 'rename', 'unlink']);
  if (entry === undefined) {
    await rejects(fs.readFile(`${folder}/${name}`), { code: 'ENOENT' });
    model.set(name, { file: await fs.open(`${folder}/${name}`, 'w+'), text: '' });
  } else if (kind === 'write') {
    const [at, text] = [random.below(entry.text.length + 1), `${random.below(1e6)}`];
    await entry.file.writev([Buffer.from(text)], at);
    entry.text = entry.text.slice(0, at) + text + entry.text.slice(at + text.length);
    equal(Buffer.from(await fs.readFile(`${folder}/${name}`)).toString(), entry.text);
  } else if (kind === 'truncate') {
    entry.text = entry.text.slice(0, entry.text.length >> 1);
    await entry.file.truncate(entry.text.length);
  } else {
    await fs[kind](`${folder}/${name}`, `${folder}/${other}`);
    await model.get(kind === 'rename' ? other : name)?.file.close();
    model.delete(name);
    if (kind === 'rename') model.set(other, entry);
  }
}

test('each copy agrees with a plain model while drives fail at any step, and return', async () => {
  using folder = temporaryFolder();
  await using bed = await databaseIn(folder.path);
  const { fileSystem: fs, root, copies, places } = bed.mirror;
  const [random, files, records] = [new SeededRandom(1), new Map(), new Map()];
  await fs.mkdir(`${root}/s3`, { recursive: false });
  let copied = 0;
  for (let round = 0; round < 12; round++) {
    const failing = random.shuffle([...bed.disks]).slice(0, 1 + random.below(2));
    for (const disk of failing) bed.fuses.set(disk, random.below(20));
    for (let step = 0; step < 8; step++) {
      await changeFile(fs, `${root}/s3`, files, random);
      const key = `t/${random.below(20)}`;
      if (random.below(3) === 0) records.delete(key);
      else records.set(key, `${round} ${step}`);
      await bed.rows.write(new Map([[key, records.get(key)]]));
    }
    bed.fuses.clear();
    await bed.rows.settled();
    for (const place of places.all.filter((one) => !copies.members.includes(one))) {
      await bed.copyTo(place);
      copied++;
    }
    for (const { path } of places.all) {
      const read = (name) => [name, readFileSync(`${path}/s3/${name}`, 'utf8')];
      const expected = [...files].map(([name, { text }]) => [name, text]);
      deepEqual(new Map(readdirSync(`${path}/s3`).map(read)), new Map(expected));
      deepEqual(await allRows(bed.instances.get(`${path}/om/db`)), sorted(records));
    }
  }
  for (const { file } of files.values()) await file.close();
  ok(copied >= 6, `only ${copied} copies have failed`);
});

test('a copy with other rows is dropped, but only in favour of a majority', async () => {
  using folder = temporaryFolder();
  await using bed = await databaseIn(folder.path);
  const { copies } = bed.mirror;
  const [first, ...others] = copies.members;
  let writes = 0;
  const write = () => bed.rows.write(new Map([[`t/${writes++}`, 'a']]));
  const compare = async () => {
    const [, digests] = await Promise.all([write(), digestsOf(bed.rows, write)]);
    return [dropOutvoted(copies, '/om/db', digests), copies.members.map(({ path }) => path)];
  };
  const change = ({ path }) => bed.instances.get(`${path}/om/db`).write(new Map([['t/0', 'b']]));
  const paths = others.map(({ path }) => path);
  deepEqual(await compare(), [true, [first.path, ...paths]]);
  await change(first);
  deepEqual(await compare(), [true, paths]);
  await change(others[0]);
  deepEqual(await compare(), [false, paths]);
});

test('a start makes the files of all copies equal (O-86)', async () => {
  using folder = temporaryFolder();
  const { rows, disks } = await databaseIn(folder.path);
  await rows.close();
  const paths = disks.map((disk) => `${disk}/metadata/om/last`);
  writeFileSync(paths[1], 'written');
  await (await databaseIn(folder.path, 'open')).rows.close();
  for (const path of paths) equal(readFileSync(path, 'utf8'), 'written');
});

test('a master key is replaced only by that of more copies', async () => {
  using folder = temporaryFolder();
  const { rows, disks } = await databaseIn(folder.path);
  await rows.close();
  const paths = disks.map((disk) => `${disk}/metadata/master.key`);
  const afterStart = async (keys: string) => {
    for (const [n, path] of paths.entries()) writeFileSync(path, keys[n]);
    await (await databaseIn(folder.path, 'open')).rows.close();
    return paths.map((path) => readFileSync(path, 'utf8')).join('');
  };
  deepEqual([await afterStart('xaa'), await afterStart('abc')], ['aaa', 'abc']);
});

test('a drive that has missed the founding of its node founds no second one (O-87a)', async () => {
  using folder = temporaryFolder();
  const stampBlank = (n: number): void => {
    mkdirSync(`${folder.path}/${n}/metadata`, { recursive: true });
    const stamp = encodeStamp({ ...blankStamp('node'), placeId: `early ${n}` });
    writeFileSync(`${folder.path}/${n}/metadata/mirror.json`, stamp);
  };
  stampBlank(0);
  const startWithout = async (...failed) => (await mirrorIn(folder.path, 3, failed)).mirror.close();
  await rejects(startWithout(1, 2), /cannot use the directory .*EIO/);
  // Those two may have been the only drives that the first start could write to.
  await rejects(startWithout(2), /cannot use the directory .*EIO/);
  stampBlank(1);
  await startWithout(2);
});
