import assert from 'node:assert/strict';
import { loadDriver } from './driver.js';
import { testDrivers } from './drivers.test-support.js';
import { Session } from './session.js';

const WIDE = Array.from({ length: 250 }, (_, i) => `c${i}`);
const SCHEMA = `
  CREATE TABLE t (id INTEGER PRIMARY KEY, a TEXT COLLATE NOCASE UNIQUE, b);
  CREATE TABLE child (parent REFERENCES t ON DELETE CASCADE, n REAL);
  CREATE TABLE "odd ""one" (k TEXT PRIMARY KEY, v) WITHOUT ROWID;
  CREATE TABLE wide (${WIDE});
  INSERT INTO t VALUES (1, 'x', 1), (2, 'y', 2);
  INSERT INTO wide DEFAULT VALUES`;

/** The hash of the last of these commands, of which each is SQL or a function. */
function hashOf(driver: string, ...commands: (string | ((db) => unknown))[]): number {
  const session = new Session(loadDriver(driver), ':memory:');
  for (const command of [SCHEMA, ...commands]) {
    session.changes.during(() => {
      const access = session.begin('command');
      try {
        if (typeof command === 'string') access.root.exec(command);
        else command(access.root);
        access.prepare()();
      } catch (error) {
        if (error.message !== 'undo') throw error;
      } finally {
        access.end();
      }
    });
  }
  session.close();
  return session.changes.sum;
}

testDrivers('each other change has another hash', (driver) => {
  const changes = [
    'SELECT 1',
    ...['1', '1.5', "'1'", "x'31'", 'NULL', '9007199254740993', '9007199254740992'].map(
      (value) => `INSERT INTO t VALUES (3, 'z', ${value})`,
    ),
    "INSERT INTO t VALUES (4, 'z', 1)",
    "UPDATE t SET a = 'x' WHERE id = 1",
    "UPDATE t SET a = 'X' WHERE id = 1",
    'UPDATE t SET a = NULL WHERE id = 1',
    'UPDATE t SET id = 7 WHERE id = 1',
    'UPDATE t SET b = 5 WHERE id = 1',
    'UPDATE t SET b = 5 WHERE id = 2',
    'UPDATE t SET b = zeroblob(500) WHERE id = 2',
    'DELETE FROM t WHERE id = 1',
    'DELETE FROM t',
    ...['a', 'b'].map((last) => `UPDATE t SET b = '${'x'.repeat(200)}${last}'`),
    `INSERT INTO "odd ""one" VALUES ('k', 1)`,
    `INSERT INTO "odd ""one" VALUES ('l', 1)`,
    ...['c0', 'c150', 'c249'].map((column) => `UPDATE wide SET ${column} = 1`),
  ];
  assert.equal(new Set(changes.map((sql) => hashOf(driver, sql))).size, changes.length);
});

testDrivers('the hash has the rows that a foreign key deletes', (driver) => {
  const deletion = 'DELETE FROM t WHERE id = 1';
  const withChild = hashOf(driver, 'INSERT INTO child VALUES (1, 0)', deletion);
  assert.notEqual(withChild, hashOf(driver, deletion));
});

testDrivers('the hash depends neither on the SQL, nor on a statement that has failed', (driver) => {
  const expected = hashOf(driver, 'UPDATE t SET b = 5');
  const inTurn = 'UPDATE t SET b = 5, a = a WHERE id = 2; UPDATE t SET b = 2 + 3 WHERE id = 1';
  assert.equal(hashOf(driver, inTurn), expected);
  const afterFailure = (db) => {
    assert.throws(() => db.run("UPDATE t SET a = 'same'"), /UNIQUE/);
    db.run('UPDATE t SET b = 5');
  };
  assert.equal(hashOf(driver, afterFailure), expected);
});

testDrivers('rows are hashed after a change of the schema, and after its rollback', (driver) => {
  const dropped = (value: number) =>
    `ALTER TABLE t DROP b; ALTER TABLE t ADD c; UPDATE t SET c = ${value}`;
  assert.notEqual(hashOf(driver, dropped(1)), hashOf(driver, dropped(2)));
  const undone = (db) => {
    db.exec(dropped(1));
    throw new Error('undo');
  };
  const update = 'UPDATE t SET b = 5';
  assert.equal(hashOf(driver, undone, update), hashOf(driver, update));
});

testDrivers('the hash stays as it is, since releases and drivers compare it', (driver) => {
  const sql =
    "INSERT INTO t VALUES (3, 'ü', x'00'); UPDATE t SET b = 0.1; DELETE FROM t WHERE id = 1";
  assert.equal(hashOf(driver, sql), -1321820776);
});
