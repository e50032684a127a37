import assert from 'node:assert/strict';
import { test } from 'node:test';
import { checkStateMachine } from '../testing/index.js';
import { defineStateMachine } from '../typed/index.js';
import { loadDriver } from './driver.js';
import { testDrivers } from './drivers.test-support.js';
import { FIRST_RULES } from './entry-rules.js';
import { defineSqliteMachine } from './index.js';
import { openTables } from './own-tables.js';
import { sessionWith, UNSUPPORTED } from './session.test-support.js';
import { StoredReplies } from './stored-replies.js';

testDrivers('values come back as they were bound', (driver) => {
  const db = sessionWith(driver, 'CREATE TABLE t (a TEXT)').begin('command').root;
  for (const value of [
    null,
    0,
    -7,
    1.5,
    2n ** 62n,
    '',
    'ü😀',
    Buffer.alloc(0),
    Buffer.of(0, 255),
  ]) {
    assert.deepEqual(db.get('SELECT ? AS v', value), { v: value });
  }
  assert.deepEqual(db.all('INSERT INTO t VALUES (:a), (:b) RETURNING a', { a: 1, b: false }), [
    { a: '1' },
    { a: '0' },
  ]);
  assert.deepEqual(
    [
      db.run('UPDATE t SET a = 2'),
      db.run('CREATE TABLE u (b)'),
      db.run('DELETE FROM t RETURNING a'),
    ],
    [2, 0, 2],
  );
  assert.equal(db.get('INSERT INTO u VALUES (1)'), undefined);
  for (const values of [[], [1, 2], [undefined], [Number.NaN], [2n ** 63n], [new Date(0)], [[1]]]) {
    assert.throws(() => db.get('SELECT ?', ...values), { code: 'KONTIKI_UNSUPPORTED_VALUE' });
  }
});

testDrivers(
  'errors of statements have the same codes, and a command can go on after one',
  (driver) => {
    const session = sessionWith(
      driver,
      'CREATE TABLE t (id INTEGER PRIMARY KEY, a INT NOT NULL UNIQUE CHECK (a > ' +
        '0), b INT REFERENCES t) STRICT; INSERT INTO t VALUES (1, 1, 1)',
    );
    const db = session.begin('command').root;
    const rows = {
      PRIMARYKEY: [1, 2, 1],
      UNIQUE: [2, 1, 1],
      NOTNULL: [2, null, 1],
      CHECK: [2, 0, 1],
      FOREIGNKEY: [2, 2, 9],
      DATATYPE: [2, 'x', 1],
    };
    for (const [kind, row] of Object.entries(rows)) {
      const expected = { name: 'SqlError', sqliteCode: `SQLITE_CONSTRAINT_${kind}` };
      assert.throws(() => db.run('INSERT INTO t VALUES (?, ?, ?)', ...row), expected);
      assert.throws(() => db.get('INSERT INTO t VALUES (?, ?, ?) RETURNING id', ...row), expected);
    }
    assert.throws(() => db.get('SELEC 1'), { sqliteCode: 'SQLITE_ERROR' });
    assert.deepEqual([db.all('SELECT id FROM t'), session.failure], [[{ id: 1 }], undefined]);
  },
);

testDrivers('half of a surrogate pair is stored as U+FFFD', (driver) => {
  const db = sessionWith(driver, '').begin('command').root;
  assert.deepEqual(db.get("SELECT hex(? || '\ud83d') AS v", '\ude00'), { v: 'EFBFBDEFBFBD' });
});

testDrivers('an ignored row does not use up the ids of AUTOINCREMENT', (driver) => {
  const schema = 'CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT, a NOT NULL)';
  const db = sessionWith(driver, schema).begin('command').root;
  assert.throws(
    () => db.run("INSERT OR IGNORE INTO t VALUES ('9223372036854775807', NULL)"),
    /below/,
  );
  assert.equal(db.run('INSERT INTO t (a) VALUES (1)'), 1);
});

testDrivers('a trial leaves the schema as it was, and a query changes nothing', (driver) => {
  const session = sessionWith(driver, 'CREATE TABLE t (a); INSERT INTO t VALUES (1)');
  const alter = (db) => {
    db.get('SELECT * FROM t');
    db.exec('ALTER TABLE t ADD b DEFAULT 2');
    assert.deepEqual(db.get('SELECT * FROM t'), { a: 1, b: 2 });
  };
  session.change('migrate', [alter], { isTrial: true });
  const { root: db, end } = session.begin('query');
  assert.throws(() => db.run('WITH x AS (SELECT 1) DELETE FROM t'), UNSUPPORTED);
  assert.deepEqual(db.all('SELECT * FROM t'), [{ a: 1 }]);
  end();
  assert.throws(() => db.get('SELECT 1'), /only until/);
});

testDrivers('under the rules of 0.4.0 only a query may read the clock', (driver) => {
  const session = sessionWith(
    driver,
    "CREATE TABLE t (a, at DEFAULT (datetime('now'))); CREATE INDEX i ON t (date(a))",
  );
  session.useRules(FIRST_RULES, 0);
  const db = session.begin('command').root;
  assert.deepEqual(
    db.get("SELECT date(?, 'unixepoch') AS a, unixepoch('1970-01-02') AS b", 86_400),
    { a: '1970-01-02', b: 86_400 },
  );
  for (const sql of [
    'SELECT date()',
    'SELECT CURRENT_DATE',
    "SELECT strftime('%s')",
    "SELECT time(0, 'localtime')",
    'INSERT INTO t (a) VALUES (1)',
    "INSERT INTO t VALUES ('NOW', 1)",
  ]) {
    assert.throws(() => db.get(sql), UNSUPPORTED, sql);
  }
  assert.ok(session.begin('query').root.get("SELECT unixepoch('now') AS n, random()")!['n']! > 0);
});

testDrivers(
  'a full database is a failure of the member, even if the command catches it',
  (driver) => {
    const session = sessionWith(driver, 'CREATE TABLE t (a)');
    session.connection.exec('PRAGMA max_page_count = 10');
    const access = session.begin('command');
    assert.throws(() => access.root.run('INSERT INTO t VALUES (zeroblob(100000))'), /full/);
    assert.throws(access.prepare(), /full/);
  },
);

testDrivers(
  'replies are found for at least one period, in any order, and are then deleted',
  (driver) => {
    const connection = loadDriver(driver).open(':memory:');
    openTables(connection, '');
    let nowMs = 0;
    const reopen = () => new StoredReplies(connection, { nowMs: () => nowMs } as never, 1000);
    const [client, other] = [Buffer.alloc(16, 1), Buffer.alloc(16, 2)];
    const calls = [5, 2n ** 60n, -3, 4, 9];
    const replyOf = (i: number) => ({ logIndex: i, message: Buffer.alloc(i * 10_000, i) });
    let replies = reopen();
    for (const [i, call] of calls.entries()) {
      assert.equal(replies.find(client, call), undefined);
      replies.add(client, call, replyOf(i));
      assert.deepEqual(replies.find(client, call), replyOf(i));
    }
    for (const stepMs of [0, 999, 1]) {
      nowMs += stepMs;
      replies.beforeCommit();
      if (stepMs === 0) replies = reopen();
      assert.deepEqual(
        calls.map((call) => replies.find(client, call)),
        calls.map((_, i) => replyOf(i)),
      );
      assert.deepEqual([replies.find(client, 6), replies.find(other, 5)], [undefined, undefined]);
    }
    nowMs += 1000;
    replies.beforeCommit();
    assert.equal(connection.prepare('SELECT 1 FROM _kontiki_replies').get(), undefined);
  },
);

testDrivers(
  'checkStateMachine passes a good definition, and finds time zones and random values',
  async (driver) => {
    const check = (add) => {
      const initial = (db) => db.exec('CREATE TABLE t (a)');
      const queries = { count: (db) => db.get('SELECT count(*) FROM t') };
      const notes = defineSqliteMachine({ driver, initial, commands: { add }, queries });
      const transactions = () => Array.from({ length: 5 }, () => notes.encode('add'));
      return checkStateMachine(
        { create: notes.create, transactions, queries: [notes.encode('count')] },
        { runs: 1, transactions: 5 },
      );
    };
    assert.equal(
      (await check((db, _, { now }) => db.run('INSERT INTO t VALUES (?)', now))).hasSnapshots,
      true,
    );
    await assert.rejects(
      check((db) => db.run('INSERT INTO t VALUES (random())')),
      /context\.random/,
    );
    await check((db) => db.run("INSERT INTO t VALUES (julianday('now'))"));
    await assert.rejects(
      check((db) => db.run("INSERT INTO t VALUES (date(0, 'localtime'))")),
      /time zone/,
    );
    await assert.rejects(
      check((db) => db.run('INSERT INTO t VALUES (?)', Math.random())),
      /different digests/,
    );
  },
);

test('a wrong driver or predecessor is refused by name', () => {
  const spec = { initial: () => ({}), commands: {} };
  assert.throws(() => defineSqliteMachine({ ...spec, driver: Map }), /"driver" must be a name/);
  assert.throws(
    defineSqliteMachine({ ...spec, driver: 'no-such' }).create,
    /cannot load the SQLite driver no-such/,
  );
  const previous = defineStateMachine(spec);
  assert.throws(
    () => defineSqliteMachine({ ...spec, driver: 'node:sqlite', version: 2, previous }),
    /cannot move/,
  );
});

testDrivers(
  'no input makes a failure of the member: not the highest id, nor a bad text index',
  (driver) => {
    const session = sessionWith(
      driver,
      `CREATE TABLE a (id INTEGER PRIMARY KEY AUTOINCREMENT, b); ALTER TABLE a RENAME TO t;
    ALTER TABLE t DROP b; CREATE VIRTUAL TABLE f USING fts5(a, content='')`,
    );
    const db = session.begin('command').root;
    assert.throws(
      () => db.run('INSERT OR IGNORE INTO t VALUES (?), (NULL)', '9223372036854775807'),
      /must be below/,
    );
    assert.deepEqual(db.get('INSERT INTO t VALUES (NULL) RETURNING id'), { id: 1 });
    assert.throws(() => db.run('UPDATE t SET id = ?', 2n ** 63n - 1n), /must be below/);
    assert.throws(() => db.run("INSERT INTO f (f, rowid, a) VALUES ('delete', 1, 'x')"), {
      sqliteCode: 'SQLITE_CORRUPT_VTAB',
    });
    assert.equal(session.failure, undefined);
  },
);
