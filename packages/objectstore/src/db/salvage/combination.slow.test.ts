/** LevelDB's real files get a bad sector at each position in turn. A plain map is the judge. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { nodeFileSystem } from 'kontiki';
import { encodeBackup } from '../backup-file.js';
import { type Files, filesOf } from '../engine/files.test-support.js';
import { levelEngine } from '../engine/level/level-engine.js';
import { numberKey } from '../keys.js';
import { encodeRecord } from '../records.js';
import { combine } from './combination.js';
import { salvageBackupFile } from './damaged-backup-file.js';
import { DamagedDatabase } from './damaged-database.js';
import { DamagedFiles } from './damaged-files.js';

const SECTOR = 512;
/** Two blocks of a table, since a sector may lie across their border. */
const MAX_ROWS_HIT = 60;
const keyOf = (n: number) => `k/${n % 7 === 0 ? 'ä' : 'a'}${`${n}`.padStart(4, '0')}`;
const noise = (text: string) => createHash('sha512').update(text).digest('base64').repeat(2);

/** A backup after two rounds of changes, and the database after two more. */
async function build() {
  const directory = mkdtempSync(join(tmpdir(), 'kontiki-salvage-'));
  const model = new Map<string, string>();
  const states: { files: Files; rows: Map<string, string> }[] = [];
  let flush = 0;
  for (const [round, step] of [1, 3, 5, 11].entries()) {
    const rows = await levelEngine[round === 0 ? 'create' : 'open'](directory, nodeFileSystem());
    for (let first = 0; first < 400; first += 40) {
      const batch = new Map<string, string | undefined>();
      for (let n = first; n < first + 40; n++) {
        const record = encodeRecord(keyOf(n), noise(`${round} ${n}`));
        const isLate = n % 20 === 0;
        if (n % step === 0 && (round > 1 || !isLate))
          batch.set(keyOf(n), round > 0 && n % 2 === 1 ? undefined : record);
      }
      for (const [key, record] of batch) record ? model.set(key, record) : model.delete(key);
      batch.set(`_flush/${numberKey(flush)}`, undefined);
      const marker = `_flush/${numberKey(++flush)}`;
      await rows.write(batch.set(marker, encodeRecord(marker, true)));
    }
    await rows.close();
    states.push({ files: filesOf(directory), rows: new Map(model) });
  }
  rmSync(directory, { recursive: true });
  return { backup: states[1], latest: states[3] };
}

const { backup, latest } = await build();
const failure = (code: string) => Object.assign(new Error(code), { code });

/** Files in memory. A read fails with `code` if it touches the sector `bad`. */
function filesIn(files: Files, bad?: { name: string; at: number; code: string }): DamagedFiles {
  const below = (path: string) =>
    [...files.keys()].filter((one) => `/${one}`.startsWith(`${path}/`));
  const bytesOf = (path: string) => files.get(path.slice(1)) ?? Promise.reject(failure('ENOENT'));
  return new DamagedFiles({
    exists: async (path) => below(path).length > 0,
    list: async (path) => below(path).map((one) => ({ name: one.slice(path.length) })),
    stat: async (path) => ({ sizeBytes: (await bytesOf(path)).length }),
    async open(path) {
      const bytes = await bytesOf(path);
      const read = async (buffer: Buffer, at: number) => {
        const isHit =
          path === `/${bad?.name}` && bad.at < at + buffer.length && bad.at + SECTOR > at;
        if (isHit) throw failure(bad.code);
        return bytes.copy(buffer, 0, Math.min(at, bytes.length));
      };
      return { read, async close() {} };
    },
  });
}

async function open(files: DamagedFiles): Promise<DamagedDatabase> {
  return (await DamagedDatabase.statesOf(await levelEngine.salvage('', files)))[0];
}

async function combined(same: DamagedDatabase[], others: DamagedDatabase[] = []) {
  const result = { rows: new Map<string, string>(), flaws: new Map<string, string>(), gaps: 0 };
  let last = '';
  for await (const { rows, flaws, gap } of combine({ same, others })) {
    for (const [key, record] of rows) {
      assert.ok(key > last);
      result.rows.set(key, record);
      last = key;
    }
    for (const [key, flaw] of flaws) result.flaws.set(key, flaw);
    if (gap !== undefined) result.gaps++;
  }
  return result;
}

function zeroed(files: Files, name: string, at: number): Files {
  const bytes = Buffer.from(files.get(name));
  return new Map(files).set(name, bytes.fill(0, at, Math.min(bytes.length, at + SECTOR)));
}

function* sectorsOf(files: Files, pattern = /./) {
  for (const [name, { length }] of files) {
    if (!pattern.test(name) || /LOG/.test(name)) continue;
    for (let at = 0; at < length; at += SECTOR) yield [name, at] as const;
  }
}

const exact = { rows: latest.rows, flaws: new Map(), gaps: 0 };

test('a bad sector costs only its rows that the backup lacks, and names them (O-137)', async () => {
  const earlier = await open(filesIn(backup.files));
  const seen = new Set<string>();
  for (const [name, at] of sectorsOf(latest.files)) {
    const what = `${name} at ${at}`;
    const files =
      (at / SECTOR) % 2 === 0
        ? filesIn(zeroed(latest.files, name, at))
        : filesIn(latest.files, { name, at, code: 'EIO' });
    const { rows, flaws, gaps } = await combined([await open(files)], [earlier]);
    assert.equal(gaps, 0, what);
    assert.ok(
      flaws.size <= (name.endsWith('.ldb') && !name.includes('/') ? MAX_ROWS_HIT : 12),
      what,
    );
    if (name.startsWith('witness') || !/\.(ldb|log)$/.test(name)) assert.equal(flaws.size, 0, what);
    for (const key of new Set([...latest.rows.keys(), ...rows.keys()])) {
      const flaw = flaws.get(key);
      if (flaw === undefined) assert.equal(rows.get(key), latest.rows.get(key), `${what}: ${key}`);
      else {
        assert.ok(latest.rows.has(key), `${what}: the deleted ${key} is back`);
        assert.notEqual(backup.rows.get(key), latest.rows.get(key), `${what}: ${key} was readable`);
        assert.equal(rows.has(key), flaw === 'outdated', what);
        seen.add(flaw);
      }
    }
  }
  assert.deepEqual([...seen].sort(), ['missing', 'outdated']);
});

test('two copies with bad sectors in different blocks of one table lose nothing', async () => {
  for (const [name, at] of sectorsOf(latest.files, /^\d+\.ldb$/)) {
    const other = at - 24 * SECTOR;
    if (other < 0) continue;
    const copies = [at, other].map((one) => open(filesIn(zeroed(latest.files, name, one))));
    assert.deepEqual(await combined(await Promise.all(copies)), exact, `${name} at ${at}`);
  }
});

test('a table that has lost its footer gives all its rows, also without a witness', async () => {
  const own = new Map([...latest.files].filter(([name]) => !name.startsWith('witness')));
  for (const [name, { length }] of own) {
    if (!name.endsWith('.ldb')) continue;
    const files = filesIn(zeroed(own, name, length - 60));
    assert.deepEqual(await combined([await open(files)]), exact, name);
    assert.deepEqual([...files.problems], [[`/${name}`, 'has lost the index of its blocks']]);
  }
});

test('a table without its index loses only its damaged block', async () => {
  const [name] = [...latest.files.keys()].filter((one) => one.endsWith('.ldb'));
  const files = zeroed(zeroed(latest.files, name, 9000), name, latest.files.get(name).length - 60);
  const { rows, flaws } = await combined([await open(filesIn(files))]);
  assert.ok(flaws.size > 0 && flaws.size <= MAX_ROWS_HIT, `${flaws.size}`);
  assert.deepEqual(rows, new Map([...latest.rows].filter(([key]) => !flaws.has(key))));
});

test('without a witness, a damaged block is a gap, and the rows outside it are right', async () => {
  const own = new Map([...latest.files].filter(([name]) => !name.startsWith('witness')));
  const [name] = [...own.keys()].filter((one) => one.endsWith('.ldb'));
  const { rows, flaws, gaps } = await combined([await open(filesIn(zeroed(own, name, 9000)))]);
  assert.ok(gaps > 0 && rows.size < latest.rows.size);
  assert.ok(rows.size >= latest.rows.size - MAX_ROWS_HIT);
  for (const [key, record] of rows) assert.ok(flaws.has(key) || latest.rows.get(key) === record);
});

test('a log that is cut short, or a file that is gone, is noticed', async () => {
  const twin = await open(filesIn(latest.files));
  for (const [name, bytes] of latest.files) {
    const without = new Map([...latest.files].filter(([other]) => other !== name));
    const cut = new Map(latest.files).set(name, bytes.subarray(0, bytes.length >> 1));
    for (const files of [without, cut]) {
      const database = await open(filesIn(files));
      assert.equal(database.flush, twin.flush, name);
      assert.deepEqual(await combined([database, twin]), exact, name);
    }
  }
});

test('a denied read is an error, and no loss', async () => {
  const [[name, at]] = sectorsOf(latest.files, /\.ldb$/);
  for (const code of ['EACCES', 'ETIMEDOUT']) {
    const files = filesIn(latest.files, { name, at, code });
    await assert.rejects(async () => combined([await open(files)]), { code });
  }
});

test('a damaged page of a backup file costs only that page', async () => {
  const rows = [...latest.rows].sort(([a], [b]) => (a < b ? -1 : 1));
  async function* pages() {
    for (const database of ['om', 'scm']) {
      for (let at = 0; at < rows.length; at += 50)
        yield { database, rows: rows.slice(at, at + 50) };
    }
  }
  const parts = [];
  for await (const part of encodeBackup({ createdMs: 0 }, pages())) parts.push(part);
  const files = zeroed(
    new Map([['file', Buffer.concat(parts)]]),
    'file',
    parts[0].length + parts[1].length + 100,
  );
  const read = async (name) =>
    combined(
      await DamagedDatabase.statesOf(await salvageBackupFile('/file', name, filesIn(files))),
    );
  const left = new Map(rows.toSpliced(50, 50));
  assert.deepEqual(await read('om'), { rows: left, flaws: new Map(), gaps: 1 });
  assert.deepEqual(await read('scm'), exact);
});
