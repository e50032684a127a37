import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeEntry, parseEntry, requestHead } from '../typed/messages.js';
import { programOf } from '../typed/program.js';
import { loadDriver } from './driver.js';
import { testDrivers } from './drivers.test-support.js';
import { commonRules, FIRST_RULES, featuresOf, markRules, rulesOf } from './entry-rules.js';
import { defineSqliteMachine } from './index.js';
import { sessionWith, UNSUPPORTED } from './session.test-support.js';

const REVISED = { isRevised: true, refusesNul: false };
const SERIES = 'WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < ?)';
const TOO_MUCH = { code: 'KONTIKI_READ_LIMIT' };

const programWith = (driver: string, limits: object) =>
  programOf(defineSqliteMachine({ driver, limits, initial: () => 0, commands: {} }), '');

test('an entry carries the rules that all members can follow', () => {
  const [whole, cutting] = [{ cutsText: false }, { cutsText: true }];
  const codeOf = (driver) => ({ label: 'x', features: new Set(featuresOf(driver)) });
  const released = { label: 'x', features: new Set(['1:']) };
  for (const [own, peers, expected] of [
    [whole, [codeOf(whole), undefined], REVISED],
    [whole, [codeOf(cutting), codeOf(whole)], { isRevised: true, refusesNul: true }],
    [cutting, [], { isRevised: true, refusesNul: true }],
    [whole, [codeOf(cutting), released], { isRevised: false, refusesNul: false }],
  ]) {
    const entry = encodeEntry(requestHead(1, 'add'), 1, 0, { nextUint32: () => 7 });
    markRules(parseEntry(entry), commonRules(own, peers));
    assert.deepEqual(rulesOf(parseEntry(entry)), expected);
  }
});

testDrivers('a text with NUL comes back whole, or is refused', (driver) => {
  const session = sessionWith(driver, '');
  const read = () => session.begin('command').root.get('SELECT :a AS v', { a: 'a\0b' });
  if (!loadDriver(driver).cutsText) {
    assert.deepEqual(read(), { v: 'a\0b' });
    session.useRules({ isRevised: true, refusesNul: true }, 0);
  }
  assert.throws(read, { code: 'KONTIKI_UNSUPPORTED_VALUE', message: /"a" has the character U/ });
});

testDrivers('columns with equal names stay apart in arrays, and none is lost', (driver) => {
  const session = sessionWith(driver, '');
  const db = session.begin('command').root;
  const sql = "SELECT 1 AS id, x'01' AS b, 2 AS id";
  assert.deepEqual(db.values(sql), [[1, Buffer.of(1), 2]]);
  assert.throws(() => db.all(sql), { ...UNSUPPORTED, message: /"id".*db\.values/ });
  assert.throws(() => db.get(sql), UNSUPPORTED);
  assert.deepEqual(db.get("SELECT x'01' AS b, x'01' AS b"), { b: Buffer.of(1) });
  assert.deepEqual(Object.entries(db.get('SELECT 1 AS __proto__')), [['__proto__', 1]]);
  session.useRules(FIRST_RULES, 0);
  assert.equal(session.begin('command').root.get(sql).id, 2);
});

testDrivers("the clock of SQL gives the command's time", (driver) => {
  const session = sessionWith(
    driver,
    `CREATE TABLE t (a, b DEFAULT CURRENT_TIMESTAMP, c DEFAULT (unixepoch()),
       d DEFAULT (cast(round((julianday('now') - 2440587.5) * 86400000) AS integer)))`,
  );
  for (const [nowMs, text] of [
    [86_401_250, '1970-01-02 00:00:01'],
    [172_800_000, '1970-01-03 00:00:00'],
  ]) {
    session.useRules(REVISED, nowMs);
    const db = session.begin('command').root;
    assert.deepEqual(db.values('INSERT INTO t (a) VALUES (1) RETURNING b, c, d'), [
      [text, Math.floor(nowMs / 1000), nowMs],
    ]);
    assert.deepEqual(
      db.values("SELECT unixepoch('subsec'), strftime('%Y'), date('now', '+1 year'), CURRENT_TIME"),
      [[nowMs / 1000, '1970', `1971${text.slice(4, 10)}`, text.slice(11)]],
    );
  }
});

testDrivers('the time cannot get into an index, a generated column or a CHECK', (driver) => {
  for (const schema of [
    'CREATE TABLE t (a); CREATE INDEX i ON t ("date"(a))',
    'CREATE TABLE t (a DEFAULT (1), b AS (DATE(a)))',
    'CREATE TABLE t (a CHECK (date(a) IS NOT NULL))',
  ]) {
    const db = sessionWith(driver, schema).begin('command').root;
    assert.equal(db.run("INSERT INTO t (a) VALUES ('2000-01-01')"), 1);
    assert.throws(() => db.run("INSERT INTO t (a) VALUES ('now')"), UNSUPPORTED, schema);
  }
  const db = sessionWith(driver, "CREATE TABLE t AS SELECT 'now' a").begin('command').root;
  assert.throws(() => db.exec('CREATE INDEX i ON t (date(a))'), UNSUPPORTED);
  assert.throws(() => db.exec('CREATE INDEX i ON t (a || CURRENT_DATE)'), /non-deterministic/);
});

testDrivers('no command uses up the ids of a search table or of AUTOINCREMENT', (driver) => {
  const session = sessionWith(
    driver,
    `CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT); INSERT INTO t VALUES (NULL);
     CREATE VIRTUAL TABLE f USING fts5(a); CREATE VIRTUAL TABLE g USING fts5(a, content='')`,
  );
  for (const sql of [
    "INSERT INTO f (rowid, a) VALUES (9223372036854775807, 'x')",
    "INSERT INTO g (rowid, a) VALUES (9223372036854775807, 'x')",
    'UPDATE sqlite_sequence SET seq = 9223372036854775807',
    'UPDATE main."sqlite_sequence" SET seq = 1e19',
  ]) {
    const access = session.begin('command');
    assert.throws(() => access.root.run(sql), /must be below/, sql);
    assert.throws(access.prepare, /must be below/);
    access.end();
  }
  const db = session.begin('command').root;
  db.run('UPDATE sqlite_sequence SET seq = 41');
  assert.deepEqual(db.values('INSERT INTO t VALUES (NULL) RETURNING id'), [[42]]);
  assert.throws(
    () => db.exec('CREATE TRIGGER r AFTER INSERT ON t BEGIN DELETE FROM sqlite_sequence; END'),
    UNSUPPORTED,
  );
});

testDrivers('a result ends at its limit, although its statement has no end', (driver) => {
  const session = sessionWith(driver, 'CREATE TABLE t (a)');
  const program = programWith(driver, { rows: 10, bytes: 5000 });
  const endless = Number.MAX_SAFE_INTEGER;
  for (const kind of ['command', 'query']) {
    const read = (what: string, count: number) =>
      session.begin(kind, program).root.all(`${SERIES} SELECT ${what} FROM n`, count);
    assert.equal(read('i', 10).length, 10);
    assert.throws(() => read('i', endless), { ...TOO_MUCH, message: /10 rows/ });
    assert.throws(() => read('zeroblob(1000)', endless), { ...TOO_MUCH, message: /5000 bytes/ });
  }
  const pages = (db) => [1, 2].map(() => db.values(`${SERIES} SELECT i FROM n`, 6).length);
  assert.throws(() => pages(session.begin('query', program).root), TOO_MUCH);
  const access = session.begin('command', program);
  assert.deepEqual(pages(access.root), [6, 6]);
  const insert = `${SERIES} INSERT INTO t SELECT i FROM n RETURNING a`;
  assert.equal(access.root.run(insert, 11), 11);
  assert.throws(() => access.root.all(insert, 11), TOO_MUCH);
  assert.throws(access.prepare, TOO_MUCH);
  access.end();
  assert.deepEqual(session.begin('query').root.values('SELECT count(*) FROM t'), [[0]]);
});

testDrivers('a query ends at its deadline, between rows and between statements', (driver) => {
  const session = sessionWith(driver, '');
  const program = programWith(driver, { queryMs: 20 });
  const late = { code: 'KONTIKI_QUERY_TIMEOUT', message: /20 ms/ };
  const begin = () => session.begin('query', program).root;
  assert.throws(() => begin().run(`${SERIES} SELECT i FROM n`, Number.MAX_SAFE_INTEGER), late);
  assert.throws(() => {
    for (const db = begin(); ; ) db.get('SELECT 1');
  }, late);
  assert.equal(session.failure, undefined);
});

test('a bad limit is refused by name', () => {
  assert.throws(() => programWith('node:sqlite', { rows: 0 }), /limits\.rows must be/);
  assert.throws(() => programWith('node:sqlite', { row: 1 }), /"row"/);
});
