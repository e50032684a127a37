import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseSql } from './sql-text.js';

test('statements end at semicolons, but not in strings, comments or triggers', () => {
  const trigger =
    'CREATE TRIGGER t AFTER INSERT ON a BEGIN SELECT CASE 1 WHEN 1 THEN 2 END; DELETE FROM b; END';
  const sql = `\uFEFFSELECT 'a;''b', "c;" /* ; */ -- ;\r\n;;${trigger};VALUES (1) ; -- end`;
  assert.deepEqual(
    parseSql(sql).map(({ effect }) => effect),
    ['none', 'schema', 'none'],
  );
  assert.equal(parseSql(sql)[1]?.text, trigger);
});

test('lines that end with CR alone are not taken for one comment', () => {
  assert.throws(() => parseSql('-- a\r\rCREATE TABLE a (b);\r'), /CR alone/);
});

test('parameters are numbered as SQLite does', () => {
  assert.deepEqual(parseSql("SELECT ?, ?3, ?, ?1, '?', a$b")[0]?.parameters, [0, 2, 3, 0]);
  assert.deepEqual(parseSql('SELECT :a, @b, $c, :a')[0]?.parameters, ['a', 'b', 'c', 'a']);
});

test('what could end a transaction, or outlive it on one member alone, is refused', () => {
  for (const sql of [
    'commit',
    '/**/ END',
    'SELECT 1; begin',
    'PRAGMA foreign_keys = OFF',
    'EXPLAIN PRAGMA foreign_keys = OFF',
    "ATTACH 'x' AS y",
    'INSERT OR /* */ ROLLBACK INTO a VALUES (1)',
    'CREATE TABLE a (b UNIQUE ON CONFLICT ROLLBACK)',
    "CREATE TRIGGER t AFTER INSERT ON a BEGIN SELECT RAISE(ROLLBACK, 'no'); END",
    'CREATE TABLE a (b REFERENCES c DEFERRABLE INITIALLY DEFERRED)',
    'CREATE TEMP TABLE a (b)',
    'CREATE TABLE IF NOT EXISTS "temp".a (b)',
    'DELETE FROM [_kontiki_state]',
    'DELETE FROM a WHERE (b) ORDER BY (c) LIMIT 1',
    "SELECT soundex('a')",
    "UPDATE main.'_kontiki_state' SET version = 9",
  ])
    assert.throws(() => parseSql(sql), { code: 'KONTIKI_UNSUPPORTED_SQL' }, sql);
});

test('the clock and random values are found, and names that look like them are not', () => {
  const differs = (sql: string) =>
    parseSql(sql).some((one) => (one.nondeterminism ?? one.clockKeyword) !== undefined);
  for (const sql of [
    'SELECT Random ( )',
    'SELECT "random"()',
    'SELECT hex(randomblob(4))',
    'CREATE TABLE a (b DEFAULT CURRENT_TIMESTAMP)',
    'SELECT last_insert_rowid()',
    'SELECT * FROM pragma_page_count',
  ])
    assert.ok(differs(sql), sql);
  for (const sql of [
    'SELECT \'random()\', random, "current_time"',
    'CREATE TABLE changes (temp, rollback, pragma_x)',
    'CREATE TABLE temp (a)',
    'DELETE FROM a WHERE b IN (SELECT max(b) FROM a LIMIT (1))',
    'CREATE TRIGGER t AFTER DELETE ON a BEGIN INSERT INTO b SELECT * FROM a LIMIT 1; END',
    'CREATE INDEX i ON changes (a)',
    "SELECT * FROM pragma_table_info('a')",
  ])
    assert.ok(!differs(sql), sql);
});
