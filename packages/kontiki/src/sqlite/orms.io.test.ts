import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eq, relations, sql } from 'drizzle-orm';
import { drizzle } from 'drizzle-orm/durable-sqlite';
import { integer, sqliteTable, text } from 'drizzle-orm/sqlite-core';
import { Kysely, sql as raw, SqliteDialect } from 'kysely';
import { jsonCodec } from '../typed/codec.js';
import { defineSqliteMachine } from './define.js';
import { testDrivers } from './drivers.test-support.js';
import { drizzleAdapter, drizzleMigrations, kyselyAdapter, kyselyDatabase } from './index.js';
import { sessionWith } from './session.test-support.js';

/** drizzle-kit 0.31 has written these files. */
const FOLDER = new URL('./testdata/drizzle', import.meta.url);
const users = sqliteTable('users', {
  id: integer().primaryKey({ autoIncrement: true }),
  name: text(),
  created: integer({ mode: 'timestamp' }).default(sql`(unixepoch())`),
});
const orders = sqliteTable('orders', {
  id: integer().primaryKey(),
  name: text(),
  userId: integer('user_id'),
});
const ofOrders = relations(orders, ({ one }) => ({
  user: one(users, { fields: [orders.userId], references: [users.id] }),
}));
const ormOf = drizzleAdapter((client) => drizzle(client, { schema: { users, orders, ofOrders } }));

function shop(driver: string) {
  const session = sessionWith(driver, '');
  const fill = (db) => {
    ormOf(db).insert(users).values({ id: 7, name: 'buyer' }).run();
    ormOf(db).insert(orders).values({ id: 100, name: 'tea', userId: 7 }).run();
  };
  session.useRules({ isRevised: true, refusesNul: false }, 5000);
  session.change('initial', [drizzleMigrations(FOLDER, { through: '0000_tables' }), fill]);
  return session;
}

testDrivers('Drizzle reads joins, relations and raw SQL', (driver) => {
  const orm = ormOf(shop(driver).begin('query').root);
  const user = { id: 7, name: 'buyer', created: new Date(5000) };
  const order = { id: 100, name: 'tea', userId: 7 };
  assert.deepEqual(orm.select().from(orders).innerJoin(users, eq(users.id, orders.userId)).all(), [
    { orders: order, users: user },
  ]);
  assert.deepEqual(orm.query.orders.findFirst({ with: { user: true } }).sync(), { ...order, user });
  assert.equal(orm.select().from(users).where(eq(users.id, 8)).get(), undefined);
  assert.deepEqual(orm.get(sql`SELECT ${1} AS a`), { a: 1 });
  assert.deepEqual(orm.all(sql`SELECT name FROM users`), [{ name: 'buyer' }]);
});

testDrivers('a transaction of Drizzle undoes only its own part of a command', (driver) => {
  const orm = ormOf(shop(driver).begin('command').root);
  const add = (to, name: string) => to.insert(users).values({ name }).returning().get().name;
  orm.transaction((outer) => {
    assert.equal(add(outer, 'kept'), 'kept');
    assert.throws(() => outer.transaction((inner) => [add(inner, 'undone'), inner.rollback()]));
  });
  assert.throws(() => orm.transaction(async (one) => add(one, 'late')), /must be synchronous/);
  assert.deepEqual(orm.select({ name: users.name }).from(users).values(), [['buyer'], ['kept']]);
});

testDrivers("Drizzle's migration of a column keeps the rows that refer to its table", (driver) => {
  const session = shop(driver);
  const range = { after: '0000_tables', through: '0001_name_required' };
  session.change('migrate', [drizzleMigrations(FOLDER, range)]);
  const orm = ormOf(session.begin('command').root);
  assert.equal(orm.select().from(orders).all().length, 1);
  assert.throws(() => orm.insert(users).values({}).run(), /NOT NULL/);
});

test('a wrong folder or name of a migration is refused at once', () => {
  const through = '0000_tables';
  assert.throws(() => drizzleMigrations('/no/such', { through }), /cannot read .*_journal/);
  assert.throws(() => drizzleMigrations(FOLDER, { through: '0000_table' }), /0000_tables/);
  assert.throws(() => drizzleMigrations(FOLDER, { after: through, through }), /not come after/);
  assert.throws(() => drizzleMigrations(FOLDER), /name the last file .* through/);
  assert.throws(() => defineSqliteMachine({ driver: 'x', limit: {} }), /did you mean "limits"/);
});

test('a definition is refused if its migration repeats a file, or is missing', () => {
  const [after, through] = ['0000_tables', '0001_name_required'];
  const define = (more) => defineSqliteMachine({ driver: 'node:sqlite', commands: {}, ...more });
  const previous = define({ initial: drizzleMigrations(FOLDER, { through: after }) });
  const initial = drizzleMigrations(FOLDER, { through });
  const next = { version: 2, previous, initial };
  assert.throws(() => define({ ...next, migrate: initial }), /Add after: '0000_tables'/);
  assert.throws(() => define(next), /missing.* { after: '0000_tables', through: '0001_name_/);
  define({ ...next, migrate: drizzleMigrations(FOLDER, { after, through }) });
  define({ ...next, migrate: (db) => db.exec('SELECT 1') });
  define({ ...next, initial: drizzleMigrations(FOLDER, { through: after }) });
  define({ ...next, previous: define({ initial: () => {} }), migrate: initial });
});

testDrivers('errors name the file of a migration, and a statement that has not run', (driver) => {
  const session = shop(driver);
  const again = drizzleMigrations(FOLDER, { through: '0000_tables' });
  assert.throws(() => session.change('migrate', [again]), {
    sqliteCode: 'SQLITE_ERROR',
    message: /already exists. Correct 0000_tables.sql at: CREATE TABLE/,
  });
  const orm = ormOf(session.begin('command').root);
  for (const builder of [orm.insert(users).values({}), orm.query.users.findMany()])
    assert.throws(() => jsonCodec.encode(builder), /End Drizzle's with .run/);
});

testDrivers('Kysely builds what a command runs, and its own execute rejects', async (driver) => {
  const kysely = new Kysely({ dialect: new SqliteDialect({ database: kyselyDatabase }) });
  const db = kyselyAdapter(shop(driver).begin('command').root);
  assert.equal(db.run(kysely.insertInto('orders').values({ name: 'jam', user_id: 7 })), 1);
  const joined = kysely.selectFrom('orders').innerJoin('users', 'users.id', 'user_id');
  assert.deepEqual(db.all(joined.select(['orders.id', 'users.name']).orderBy('orders.id')), [
    { id: 100, name: 'buyer' },
    { id: 101, name: 'buyer' },
  ]);
  assert.throws(() => db.get(joined.selectAll()), /rename one with AS/);
  assert.deepEqual(db.get(raw`SELECT ${2} AS a`.compile(kysely)), { a: 2 });
  assert.throws(() => db.get(raw`SELECT 1`), /\.compile\(kysely\)/);
  await assert.rejects(joined.selectAll().execute(), /kyselyAdapter\(db\)/);
});
