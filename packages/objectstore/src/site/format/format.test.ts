import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { residentTablesOf } from '../../db/types.js';
import { CARRIED_PREFIXES, LOCAL_PREFIXES } from '../../om/site/carried.js';
import * as siteTables from '../../om/state/site-tables.js';
import { unavailable } from '../targets/target.js';
import { Copy } from './copy.js';
import { FileTable } from './file-table.js';
import {
  HISTORY,
  memoryCopy,
  numbersOf,
  point,
  runtime,
  writePoint,
} from './memory-copy.test-support.js';
import { FileIds, idIn, parsePoint, seriesTimeOf } from './names.js';
import { chainOf, choosePoint, keptPoints } from './points.js';

test('every table of the OM is either carried or local (O-200)', () => {
  const listing = readFileSync(new URL('../../../api/stored-fields.txt', import.meta.url), 'utf8');
  const stored = new Set(
    [...listing.matchAll(/^\d+ om ([a-z]+) /gm)].map(([, name]) => `${name}/`),
  );
  const own = Object.values(siteTables).flatMap((one) =>
    typeof one === 'object' ? one.prefix : [],
  );
  assert.deepEqual([...stored].sort(), [...CARRIED_PREFIXES, ...LOCAL_PREFIXES, ...own].sort());
  assert.equal(residentTablesOf(siteTables).length, 5);
});

test('a file that is changed, cut, swapped or renamed does not open (O-208)', async () => {
  const { copy, files } = memoryCopy();
  const plain = Buffer.from(runtime.random.bytes(3 * 65_536));
  await copy.writeBytes('packs/s/0', plain, {});
  const sealed = files.get('packs/s/0')!;
  const size = sealed.length / 3;
  const read = (pack = 's/0', start = 70_000, end = 140_000) => copy.readPack({ pack, start, end });
  assert.deepEqual(await read(), plain.subarray(70_000, 140_000));
  const flipped = Buffer.from(sealed);
  flipped[100_000]! ^= 1;
  const swapped = Buffer.concat([0, 2, 1].map((at) => sealed.subarray(at * size, (at + 1) * size)));
  const cuts = [0, size + 5, 2 * size, 3 * size - 1].map((length) => sealed.subarray(0, length));
  for (const bytes of [flipped, swapped, ...cuts]) {
    files.set('packs/s/0', bytes);
    await assert.rejects(read(), /packs\/s\/0 of the copy is corrupt/);
  }
  files.set('packs/s/1', sealed);
  await assert.rejects(read('s/1'), /is corrupt/);
  await assert.rejects(read('s/2'), /is missing/);
  await copy.writeJson('rows/s/3', JSON.stringify(plain.toString('base64')), {});
  files.set('rows/s/3', files.get('rows/s/3')!.subarray(0, size));
  await assert.rejects(copy.readJson('rows/s/3'), /is corrupt/);
});

test('a reader stops before a copy, a level or a table of a later release (O-209)', async () => {
  const { copy, files, connection } = memoryCopy();
  for (const more of [{ version: 2 }, { level: 99 }, { tables: ['k/', 'novel/'] }]) {
    const reading = copy.readPoint(await writePoint(copy, 1, [], more));
    await assert.rejects(reading, {
      reason: 'UnsupportedFormat',
      message: /Upgrade this side first/,
    });
  }
  files.set('format', Buffer.from('kontiki-objectstore site 2\nanything'));
  await assert.rejects(Copy.open(connection), { reason: 'UnsupportedFormat' });
  files.set('format', Buffer.from('something else'));
  await assert.rejects(Copy.open(connection), /is not that of a copy/);
});

test('one of the two format files opens a copy, and the other is written again', async () => {
  const { copy, files, connection } = memoryCopy();
  await copy.writeFormat({});
  await copy.repairFormat({});
  const whole = files.get('format');
  for (const damage of [
    () => files.delete('format'),
    () => files.set('format', Buffer.from('?')),
  ]) {
    damage();
    await (await Copy.open(connection)).repairFormat({});
    assert.deepEqual(files.get('format'), whole);
  }
  files.clear();
  await assert.rejects(copy.repairFormat({}), /there is no copy/);
  files.set(`histories/${HISTORY}`, Buffer.alloc(1));
  await assert.rejects(Copy.open(connection), /has lost its files format and format-spare/);
});

test('a point stays for the time after its successor, with those that it builds on (O-204)', () => {
  const points = [
    point(1, 0),
    point(2, 1),
    point(3, 0),
    point(4, 2),
    point(5, 3),
    point(6, 5, 500),
  ];
  const kept = (nowMs: number, endedMs?: number) =>
    numbersOf(keptPoints({ name: HISTORY, points, endedMs }, 100, nowMs));
  assert.deepEqual(kept(150), [1, 2, 3, 4, 5, 6]);
  assert.deepEqual(kept(151), [3, 5, 6]);
  assert.deepEqual(kept(1e9), [3, 5, 6]);
  assert.deepEqual([kept(800, 700), kept(801, 700)], [[3, 5, 6], []]);
  assert.deepEqual(numbersOf(chainOf(points, points[3]!)), [1, 2, 4]);
  assert.deepEqual(numbersOf(chainOf(points, points[5]!, 3)), [5, 6]);
  assert.throws(() => chainOf(points.slice(1), points[3]!), /0000000001 of the copy is missing/);
});

test('a time selects the last point up to it, in the latest history that has one', async () => {
  const { copy, files } = memoryCopy();
  const later = '0002-0123456789ab';
  const points = [point(1, 0), point(2, 1), point(3, 2, 60), point(1, 0, 50, later)];
  const names = [HISTORY, later, '0003-0123456789ab', 'junk'].map((one) => `histories/${one}`);
  for (const name of [...names, `${points[0]!.file}.part`]) files.set(name, Buffer.alloc(0));
  for (const { file } of points) await copy.writeJson(file, '{}', {});
  const chosen = async (choice: object) =>
    points.findIndex(
      (
        (file) => (one) =>
          one.file === file
      )((await choosePoint(copy, choice))?.point.file),
    );
  const choices = [{}, { atMs: 49 }, { atMs: 10 }, { atMs: 9 }, { history: HISTORY }];
  assert.deepEqual(await Promise.all(choices.map(chosen)), [3, 1, 0, -1, 2]);
  assert.deepEqual(parsePoint(points[2]!.file), points[2]);
});

test('no file gets a time before the last base, and a list of files is short', () => {
  let nowMs = 5000;
  const ids = new FileIds(runtime.random, () => nowMs, 0);
  const old = ids.take();
  assert.equal(ids.restart(), 5000);
  nowMs = 1000;
  const taken = Array.from({ length: 5000 }, () => ids.take());
  assert.deepEqual([ids.isFresh(old), ids.isFresh(taken[0]!)], [false, true]);
  assert.ok(taken.every((id) => seriesTimeOf(id) === 5000 && idIn(`packs/${id}`) === id));
  const table = new FileTable();
  for (const id of taken.toSpliced(7, 1)) table.add(id);
  assert.deepEqual(
    table.toList().map(([, ...runs]) => runs),
    [
      [0, 7, 8, 4088],
      [0, 904],
    ],
  );
  assert.deepEqual([...new FileTable().addAll(table.toList()).ids()], taken.toSpliced(7, 1));
});

test('a patient reader outlasts an outage, and says when it begins and ends', async () => {
  const { copy, connection } = memoryCopy();
  await copy.writeJson('rows/a', '1', {});
  const { get } = connection.target;
  let failures = 0;
  connection.target.get = async (...args) => {
    if (failures-- > 0) throw unavailable('the line is down', 'Wait');
    return await get(...args);
  };
  const reports: unknown[] = [];
  failures = 4;
  await assert.rejects(copy.readJson('rows/a'), /line is down/);
  assert.equal(await copy.patient((error) => reports.push(error?.reason)).readJson('rows/a'), 1);
  assert.deepEqual(reports, ['Unavailable', undefined]);
});
