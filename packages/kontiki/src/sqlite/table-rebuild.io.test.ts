import assert from 'node:assert/strict';
import { programOf } from '../typed/program.js';
import { loadDriver } from './driver.js';
import { testDrivers } from './drivers.test-support.js';
import { FIRST_RULES } from './entry-rules.js';
import { defineSqliteMachine } from './index.js';
import { schemaGapsOf } from './schema-gaps.js';
import { sessionWith, UNSUPPORTED } from './session.test-support.js';

const SCHEMA = `
  CREATE TABLE "the ""users""" (id INTEGER PRIMARY KEY, name TEXT);
  CREATE TABLE orders (id INTEGER PRIMARY KEY, user REFERENCES "THE ""USERS""" ON DELETE CASCADE);
  CREATE TABLE notes (user REFERENCES "the ""users""" ON DELETE SET NULL);
  INSERT INTO "the ""users""" VALUES (1, 'a'), (2, 'b');
  INSERT INTO orders VALUES (1, 1), (2, 2); INSERT INTO notes VALUES (1)`;
const USERS = '"the ""users"""';
const rebuild = (filter = '') => `
  CREATE TABLE next (id INTEGER PRIMARY KEY, name TEXT NOT NULL);
  INSERT INTO next SELECT * FROM ${USERS} ${filter};
  DROP TABLE main.${USERS} /* the old one */; ALTER TABLE next RENAME TO ${USERS};`;
const rowsOf = (session) =>
  session.begin('query').root.values('SELECT (SELECT count(*) FROM orders), user FROM notes')[0];
const migrate = (session, sql: string, options?) =>
  session.change('migrate', [(db) => db.exec(sql)], options);

testDrivers('each usual way to rebuild a table keeps the rows that refer to it', (driver) => {
  for (const sql of [
    rebuild(),
    `PRAGMA foreign_keys=OFF;--> statement-breakpoint\n${rebuild()} PRAGMA foreign_keys=ON;`,
    `PRAGMA foreign_keys = 0; BEGIN TRANSACTION; ${rebuild()} PRAGMA foreign_key_check; COMMIT;`,
    `PRAGMA defer_foreign_keys=ON; ${rebuild()} PRAGMA defer_foreign_keys=OFF;`,
    `PRAGMA foreign_keys=OFF; PRAGMA legacy_alter_table=ON; ALTER TABLE ${USERS} RENAME TO old;
     CREATE TABLE ${USERS} (id INTEGER PRIMARY KEY, name TEXT NOT NULL);
     INSERT INTO ${USERS} SELECT * FROM old; DROP TABLE old`,
  ]) {
    const session = sessionWith(driver, SCHEMA);
    migrate(session, sql);
    assert.deepEqual(rowsOf(session), [2, 1], sql);
    const db = session.begin('command').root;
    assert.throws(() => db.run(`INSERT INTO ${USERS} VALUES (3, NULL)`), /NOT NULL/);
    assert.throws(() => db.run('PRAGMA foreign_keys=OFF'), UNSUPPORTED);
    db.run(`DELETE FROM ${USERS} WHERE id = 1`);
    assert.deepEqual(rowsOf(session), [1, null], sql);
  }
});

testDrivers('a rebuilt table does not reuse the ids of deleted rows', (driver) => {
  const create = (name: string) => `CREATE TABLE ${name} (id INTEGER PRIMARY KEY AUTOINCREMENT);`;
  const rebuilt = `${create('n')} INSERT INTO n SELECT * FROM t; DROP TABLE t;
    ALTER TABLE n RENAME TO T;`;
  for (const [sql, id] of [
    [rebuilt, 4],
    [`DELETE FROM t; ${rebuilt}`, 4],
    [`ALTER TABLE t RENAME TO o; ${create('t')} INSERT INTO t SELECT * FROM o; DROP TABLE o`, 4],
    [`${rebuilt} UPDATE sqlite_sequence SET seq = 0`, 2],
    [`DROP TABLE t; ${create('t')}`, 1],
  ]) {
    const filled = 'INSERT INTO t VALUES (1), (3); DELETE FROM t WHERE id = 3';
    const session = sessionWith(driver, create('t') + filled);
    migrate(session, sql);
    const added = session.begin('command').root.get('INSERT INTO t DEFAULT VALUES RETURNING id');
    assert.deepEqual(added, { id }, sql);
  }
});

testDrivers('what "initial" has and a database lacks is named', (driver) => {
  const full = `CREATE TABLE p (id INTEGER PRIMARY KEY); CREATE VIRTUAL TABLE f USING fts5(a);
    CREATE TABLE t (a NOT NULL DEFAULT 1 REFERENCES p ON DELETE CASCADE, b UNIQUE);
    CREATE INDEX i ON t (a, b); CREATE VIEW v AS SELECT 1`;
  const spec = { driver, initial: (db) => db.exec(full), commands: {} };
  const gapsOf = (schema: string) =>
    schemaGapsOf(
      sessionWith(driver, schema).connection,
      loadDriver(driver),
      programOf(defineSqliteMachine(spec), ''),
    );
  const equal = `${full.replace(' UNIQUE', '')}; CREATE UNIQUE INDEX other ON t (B)`;
  assert.deepEqual(gapsOf(equal), { columns: undefined, definitions: undefined });
  const { columns, definitions } = gapsOf(
    `${full.split('\n')[0]} CREATE TABLE t (a REFERENCES p, b)`,
  );
  assert.equal(columns, undefined);
  assert.equal(
    definitions,
    'the database lacks DEFAULT 1 on t.a, NOT NULL on t.a, a foreign key from t.a to p with ON ' +
      'DELETE CASCADE, a unique index on t(b), an index on t(a,b), the view v, ' +
      'which "initial" creates',
  );
});

testDrivers('a migration that catches errors keeps the rows too', (driver) => {
  const session = sessionWith(driver, SCHEMA);
  const careless = (db) => {
    try {
      db.exec(rebuild());
    } catch {
      // The migration continues, as if the table had been rebuilt before.
    }
  };
  session.change('migrate', [careless]);
  assert.deepEqual(rowsOf(session), [2, 1]);
  assert.throws(() => session.begin('command').root.run(`UPDATE ${USERS} SET name = NULL`));
});

testDrivers('a migration that breaks a foreign key is refused, and changes nothing', (driver) => {
  const session = sessionWith(driver, SCHEMA);
  assert.throws(() => migrate(session, rebuild('WHERE id = 1')), /a row of orders refers to/);
  assert.throws(() => migrate(session, `DROP TABLE ${USERS}`), /refers to the "users", which was/);
  assert.deepEqual(rowsOf(session), [2, 1]);
});

testDrivers('a migration that rebuilds nothing has the actions of foreign keys', (driver) => {
  const session = sessionWith(driver, SCHEMA);
  migrate(session, `DELETE FROM ${USERS} WHERE id = 1`);
  assert.deepEqual(rowsOf(session), [1, null]);
});

testDrivers(
  'beside 0.4.0 a rebuild is refused, and its own entries replay as they ran',
  (driver) => {
    const session = sessionWith(driver, SCHEMA);
    session.useRules(FIRST_RULES, 0);
    for (const sql of [rebuild(), `PRAGMA foreign_keys=OFF; ${rebuild()}`])
      assert.throws(() => migrate(session, sql, { isTrial: true }), /until all members run/);
    migrate(session, rebuild());
    assert.deepEqual(rowsOf(session), [0, null]);
  },
);
