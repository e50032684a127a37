/** `testdata/without-witness.json` has the files of a database that commit b2b68f0e wrote. */
import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { ClassicLevel } from 'classic-level';
import { nodeFileSystem, nodeRuntime } from 'kontiki';
import { machineFileSystem } from '../../../rpc/file-system.js';
import { Database } from '../../database.js';
import { encodeRecord } from '../../records.js';
import { table } from '../../types.js';
import { type Files, filesOf, flipped, restore, variantsOf } from '../files.test-support.js';
import { levelEngine } from './level-engine.js';
import { readLog } from './log-file.js';

const ROWS = table<unknown>('r');
const LOG = '000009.log';
const fixture = readFileSync(new URL('testdata/without-witness.json', import.meta.url), 'utf8');
const RELEASED: Files = new Map(
  Object.entries<string>(JSON.parse(fixture)).map(([name, text]) => [
    name,
    Buffer.from(text, 'base64'),
  ]),
);

/** Round 1 wrote 600 rows, round 2 each second and round 3 each thirtieth, or deleted them. */
const EXPECTED = Array.from({ length: 600 }, (_, i) => i)
  .filter((i) => i >= 10 && i % 14 !== 0)
  .map((i) => [
    `photo-\xc3\xa9-${`${i}`.padStart(3, '0')}`,
    { i, round: i % 30 === 0 ? 3 : 2 - (i % 2) },
  ]);

function setUp(t: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-migration-'));
  t.after(() => rmSync(folder, { recursive: true }));
  const directory = join(folder, 'db');
  restore(directory, RELEASED);
  const readAll = async (fileSystem = nodeFileSystem()) => {
    const database = await Database.open({
      directory,
      format: { name: 'test', version: 1 },
      storage: { engine: levelEngine, fileSystem },
      runtime: nodeRuntime(),
      onFailure: assert.ifError,
    });
    const rows = await database.read((reader) => reader.scan(ROWS).take(1000));
    for (const [key, row] of rows) assert.deepEqual(await database.load(ROWS, key), row);
    await database.close();
    return rows;
  };
  return { directory, readAll };
}

test('a database without a witness opens whole, also after a crash at each step', async (t) => {
  const { directory, readAll } = setUp(t);
  const crashes: Files[] = [];
  const watched = new Proxy(machineFileSystem(), {
    get: (target, name: 'open') => (path: string, more: string) => {
      if (!/^(exists|list|readFile)$/.test(name)) crashes.push(filesOf(directory));
      return target[name](path, more);
    },
  });
  assert.deepEqual(await readAll(watched), EXPECTED);
  assert.ok(filesOf(directory).has('witness/CURRENT'));
  assert.ok(crashes.some((files) => files.has('witness.new/OFFSET')));
  for (const files of crashes) {
    restore(directory, files);
    assert.deepEqual(await readAll(), EXPECTED);
    assert.ok(![...filesOf(directory).keys()].some((name) => name.startsWith('witness.new')));
  }
});

test('a corrupt database without a witness is refused untouched', async (t) => {
  const { directory, readAll } = setUp(t);
  const log = RELEASED.get(LOG)!;
  const lastHeader = log.length - 7 - readLog(log).records.at(-1)!.length;
  const isInLastHeader = (at: number) => at >= lastHeader && at < lastHeader + 7;
  const logFlips = [...log.keys()].map((at) => new Map(RELEASED).set(LOG, flipped(log, at)));
  for (const files of logFlips.filter((_, at) => at % 29 === 0 || isInLastHeader(at))) {
    restore(directory, files);
    await assert.rejects(readAll(), { reason: 'Corrupt' });
  }
  for (const { what, files } of variantsOf(RELEASED)) {
    // Without a witness, nothing tells a truncated log from one whose last write never finished.
    if (what.startsWith(`${LOG} is truncated`)) continue;
    restore(directory, files);
    await readAll().then(
      (rows) => assert.deepEqual(rows, EXPECTED, what),
      (error) => assert.deepEqual([error.reason, filesOf(directory)], ['Corrupt', files], what),
    );
  }
});

test('a wrong record that passes the checksums of its file gets no witness', async (t) => {
  const { directory, readAll } = setUp(t);
  const level = new ClassicLevel(directory);
  await level.put('s/key', encodeRecord('s/kez', 1));
  await level.close();
  await assert.rejects(readAll(), { reason: 'Corrupt', message: /a record fails its checksum/ });
});

for (const starts of [1, 3]) {
  test(`the writes of ${starts} starts of a release without witnesses are kept`, async (t) => {
    const { directory, readAll } = setUp(t);
    await readAll();
    const added = Array.from({ length: starts }, (_, index) => [`z${index}`, index]);
    for (const [key, row] of added) {
      const level = new ClassicLevel(directory);
      await level.put(`r/${key}`, encodeRecord(`r/${key}`, row));
      await level.close();
    }
    assert.deepEqual(await readAll(), [...EXPECTED, ...added]);
    assert.deepEqual(await readAll(), [...EXPECTED, ...added]);
  });
}

test('a migration closes every file that it opens', async (t) => {
  const { readAll } = setUp(t);
  const fileSystem = nodeFileSystem();
  const open = fileSystem.open.bind(fileSystem);
  const unclosed: string[] = [];
  t.mock.method(fileSystem, 'open', async (path: string, mode: never) => {
    const file = await open(path, mode);
    const close = file.close.bind(file);
    unclosed.push(path);
    file.close = () => close().then(() => void unclosed.splice(unclosed.indexOf(path), 1));
    return file;
  });
  await readAll(fileSystem);
  assert.deepEqual(unclosed, []);
});
