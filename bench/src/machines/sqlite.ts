import { defineSqliteMachine } from 'kontiki/sqlite';

export const DRIVER = process.env['KONTIKI_BETTER_SQLITE'] ?? 'node:sqlite';
export const FILLER_BYTES = 1000;

/** The program of `typed.ts` in SQLite, and a table that makes the state large. */
export default defineSqliteMachine({
  driver: DRIVER,
  initial: (db) =>
    db.exec(`
      CREATE TABLE items (key INTEGER PRIMARY KEY, value TEXT, writes INTEGER);
      CREATE TABLE filler (key INTEGER PRIMARY KEY, value BLOB)`),
  commands: {
    put: (db, { key, value }: { key: number; value: string }) =>
      db.run(
        'INSERT INTO items VALUES (?, ?, 1) ON CONFLICT DO UPDATE SET value = ' +
          'excluded.value, writes = writes + 1',
        key,
        value,
      ),
    fill: (db, rows: number) =>
      db.run(
        `WITH RECURSIVE n(i) AS (VALUES (1) UNION ALL SELECT i + 1 FROM n WHERE i < ?)
         INSERT INTO filler (value) SELECT zeroblob(${FILLER_BYTES}) FROM n`,
        rows,
      ),
    touch: (db, { key, value }: { key: number; value: string }) =>
      db.run('UPDATE filler SET value = ? WHERE key = ?', value, key),
  },
  queries: { writes: (db) => db.get('SELECT total(writes) AS n FROM items')?.['n'] },
});
