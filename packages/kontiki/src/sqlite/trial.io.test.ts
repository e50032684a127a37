import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { encodeEntry, parseEntry, requestHead } from '../typed/messages.js';
import { loadDriver } from './driver.js';
import { testDrivers } from './drivers.test-support.js';
import { FIRST_RULES, markRules, markWriteLimit, rulesOf, writeLimitsOf } from './entry-rules.js';
import { openTables } from './own-tables.js';
import { Pages } from './pages.js';
import { Session } from './session.js';
import { sessionWith } from './session.test-support.js';
import { parseSql } from './sql-text.js';
import { Trials } from './trial.js';
import { CommandRecord, isGrowth } from './trial-plan.js';
import { NO_WRITE_LIMITS } from './write-meter.js';

const [MIB, GIB] = [2 ** 20, 2 ** 30];
const FULL = { code: 'KONTIKI_DATABASE_FULL' };
const ADD = `WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?)
  INSERT INTO t SELECT zeroblob(100000) FROM n`;

test('an entry carries its limit beside its rules', () => {
  for (const [rules, bytes] of [
    [{ isRevised: true, refusesNul: true }, 4096],
    [{ isRevised: true, refusesNul: false }, 4096],
    [FIRST_RULES, Number.POSITIVE_INFINITY],
  ]) {
    const entry = parseEntry(encodeEntry(requestHead(1, 'add'), 1, 0, { nextUint32: () => 7 }));
    markRules(entry, rules);
    assert.equal(writeLimitsOf(entry).bytes, Number.POSITIVE_INFINITY);
    markWriteLimit(entry, 8000);
    assert.deepEqual([rulesOf(entry), writeLimitsOf(entry).bytes], [rules, bytes]);
  }
});

testDrivers('a command ends at the limit of its entry, also if it catches errors', (driver) => {
  const schema = `CREATE TABLE t (a); CREATE VIRTUAL TABLE f USING fts5(a); CREATE TABLE u (a);
    CREATE TRIGGER more AFTER INSERT ON u BEGIN INSERT INTO t VALUES (zeroblob(900)); END`;
  const session = sessionWith(driver, schema);
  const apply = (sql: string, count: number) =>
    session.observe({ ...NO_WRITE_LIMITS, bytes: 4096 }, () => {
      const access = session.begin('command');
      try {
        for (let i = 0; i < count; i++) {
          try {
            access.root.run(sql, 'x'.repeat(900));
          } catch {} // a careless command
        }
        access.prepare()();
        return session.meter.bytes;
      } finally {
        access.end();
      }
    });
  // Logs are replayed by later releases, so these numbers must never change.
  for (const [sql, bytes] of [
    ['INSERT INTO t VALUES (?)', 3696],
    ['INSERT INTO f VALUES (?)', 3632],
    ['INSERT INTO u VALUES (length(?))', 3792],
  ]) {
    assert.throws(() => apply(sql, 5), FULL, sql);
    assert.equal(apply(sql, 4), bytes, sql);
  }
  assert.throws(() => apply("UPDATE t SET a = ? || 'y'", 1), FULL);
  const counts = 'SELECT count(*), (SELECT count(*) FROM f), max(length(a)) FROM t';
  assert.deepEqual(session.begin('query').root.values(counts), [[8, 4, 900]]);
});

test('a statement is open-ended if no trigger sees its writes in time', () => {
  for (const [sql, expected] of [
    ['INSERT INTO t SELECT * FROM t, t', true],
    ['CREATE INDEX i ON t (a)', true],
    ['WITH n(i) AS (SELECT 1 UNION SELECT i + 1 FROM n) SELECT count(*) FROM n', true],
    ["INSERT INTO t VALUES ('SELECT')", false],
    ['DELETE FROM t WHERE a IN (SELECT a FROM t LIMIT 9)', false],
  ])
    assert.equal(parseSql(sql)[0]?.isOpenEnded, expected, sql);
});

test('only a busy command of plain statements goes untried, and only with ample room', () => {
  const [ample, tight] = [4, 3].map((gib) => ({ roomBytes: gib * GIB, databaseBytes: GIB }));
  const busy = () => {
    const record = new CommandRecord();
    assert.equal(record.kindAt(0, ample), 'alone');
    for (let i = 0; i < 10; i++) {
      assert.notEqual(record.kindAt(0, ample), 'untried');
      record.tried(0, 10, true);
    }
    return record;
  };
  const [plain, open, large, slow] = [busy(), busy(), busy(), busy()];
  open.sawOpenEnded();
  large.sawExcess();
  slow.sawBlocking(0, 1000);
  assert.deepEqual(
    [plain, open, large].map((record) => record.kindAt(0, ample)),
    ['untried', 'quick', 'alone'],
  );
  assert.deepEqual([plain.kindAt(0, tight), plain.kindAt(10_000, ample)], ['quick', 'quick']);
  assert.deepEqual([slow.kindAt(19_999, tight), slow.kindAt(20_000, tight)], ['alone', 'quick']);
});

test('the last space is kept for deletions', () => {
  const update = { grownBytes: 0, hasInserted: false, hasDeleted: false, hasThrown: false };
  assert.deepEqual([isGrowth(update, 5 * MIB), isGrowth(update, MIB)], [false, true]);
  assert.equal(isGrowth({ ...update, hasDeleted: true }, 0), false);
});

function trialsOf(driver: string, t: TestContext) {
  const folder = mkdtempSync(join(tmpdir(), 'kontiki-trial-'));
  t.after(() => rmSync(folder, { recursive: true, force: true }));
  const path = join(folder, 'state.sqlite');
  const session = new Session(loadDriver(driver), path);
  openTables(session.connection, path);
  session.change('initial', [(db) => db.exec('CREATE TABLE t (a); INSERT INTO t VALUES (1)')]);
  const trials = new Trials(session, new Pages(session.connection), path);
  const tryOut = (rows: number, growthBytes: number, then = (): unknown => undefined) =>
    trials.run({ limits: NO_WRITE_LIMITS, growthBytes, isSampled: false }, () => {
      const access = session.begin('command');
      try {
        access.root.run(ADD, rows);
        trials.noteSize();
      } finally {
        access.end();
      }
      then();
    });
  return { path, session, tryOut, other: loadDriver(driver).open(path) };
}

testDrivers(
  'a trial gives its space back, and takes no committed page with it',
  async (driver, t) => {
    const { path, session, tryOut, other } = trialsOf(driver, t);
    const logBytes = statSync(`${path}-wal`).size;
    assert.equal(Math.floor(tryOut(210, GIB).neededBytes / MIB), 40);
    assert.equal(tryOut(210, 19 * MIB).neededBytes, Number.POSITIVE_INFINITY);
    assert.deepEqual([statSync(`${path}-wal`).size, session.failure], [logBytes, undefined]);
    tryOut(1, GIB, () => {
      session.connection.exec('ROLLBACK');
      other.exec('INSERT INTO t VALUES (zeroblob(50000))');
    });
    const lengths = session.begin('query').root.values("SELECT length(a || '') FROM t");
    assert.deepEqual([lengths.length, statSync(`${path}-wal`).size > logBytes], [2, true]);
    other.close();
    session.close();
  },
);
