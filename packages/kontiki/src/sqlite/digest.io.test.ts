import assert from 'node:assert/strict';
import { type DigestMethod, digestOf } from './digest.js';
import { loadDriver } from './driver.js';
import { testDrivers } from './drivers.test-support.js';

const SCHEMA = `CREATE TABLE t (id INTEGER PRIMARY KEY AUTOINCREMENT, a TEXT CHECK (a <> 'x'));
  CREATE TABLE u (k PRIMARY KEY, v) WITHOUT ROWID; CREATE INDEX i ON t (a);
  CREATE VIRTUAL TABLE f USING fts5(a); CREATE VIRTUAL TABLE g USING fts5(a, content='');
  CREATE VIRTUAL TABLE h USING fts4(a, content=''); CREATE VIRTUAL TABLE r USING rtree(id, x, y);
  INSERT INTO t (a) VALUES ('one'); INSERT INTO u VALUES (x'00', 1.5)`;

function digestAfter(driver: string, sql: string, method: DigestMethod = 'sqlite-2'): string {
  const connection = loadDriver(driver).open(':memory:');
  connection.exec(sql);
  const digest = digestOf(connection, method, 0);
  connection.close();
  return digest;
}

testDrivers('the first method gives the digest that 0.4.0 gives', (driver) => {
  const released = 'sqlite-1:CDbvrIEIP5vIPeyPsrOua1IWsX6MQo2Mpo1MZJbOFGI=';
  assert.equal(digestAfter(driver, SCHEMA, 'sqlite-1'), released);
});

testDrivers('other definitions, and other rows of virtual tables, change the digest', (driver) => {
  const variants = [
    SCHEMA,
    SCHEMA.replace("<> 'x'", "<> 'X'"),
    SCHEMA.replace('INDEX i', 'UNIQUE INDEX i'),
    ...['1', '2'].flatMap((n) =>
      [
        `INSERT INTO f VALUES ('day ${n}')`,
        `INSERT INTO g VALUES ('day ${n}')`,
        `INSERT INTO r VALUES (1, 0, ${n})`,
        `INSERT INTO t (a) VALUES ('a' || char(0) || ${n})`,
        `CREATE TRIGGER x AFTER INSERT ON t BEGIN SELECT ${n}; END`,
      ].map((sql) => `${SCHEMA}; ${sql}`),
    ),
  ];
  assert.equal(new Set(variants.map((sql) => digestAfter(driver, sql))).size, variants.length);
});

testDrivers('layout, quotes and the ends of transactions do not change the digest', (driver) => {
  const writes = ['f', 'g'].flatMap((table) =>
    [1, 2, 3].map((n) => `INSERT INTO ${table} (rowid, a) VALUES (${n}, 'word ${n}');`),
  );
  const other = SCHEMA.replace('INDEX i ON t (a)', 'index "i" /* by name */\n  on [t](`A`)');
  assert.equal(
    digestAfter(driver, `${SCHEMA}; ${writes.join('')}`),
    digestAfter(driver, `${other}; BEGIN; ${writes.reverse().join('')} COMMIT`),
  );
});
