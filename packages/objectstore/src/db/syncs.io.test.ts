/** The simulator replaces the native database, so its fsyncs are checked on real system calls. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  skipWithoutStrace as skip,
  traceProgram,
  UnsyncedFiles,
} from './system-calls.test-support.js';

const urlOf = (path: string): string => JSON.stringify(import.meta.resolve(path));

const PROGRAM = `
  const { nodeRuntime } = await import(${urlOf('kontiki')});
  const { Database } = await import(${urlOf('./database.js')});
  const { installCopy } = await import(${JSON.stringify(import.meta.resolve('kontiki/internal'))});
  const { receiveCopy } = await import(${urlOf('./copy.js')});
  const { storageOf } = await import(${urlOf('./storage.js')});
  const { ClassicLevel } = await import(${urlOf('classic-level')});
  const [directory, storage] = [folder + '/db', storageOf()];
  const format = { name: 'test', version: 1 };
  const open = () => Database.open({ directory, format, storage, runtime: nodeRuntime() });

  const database = await open();
  step('opened');
  // Enough for LevelDB to begin another log.
  for (let index = 0; index < 12; index++) {
    database.write((tx) => tx.put({ prefix: 'r/' }, 'key' + index, 'x'.repeat(500_000)));
    await database.flush();
    step('flushed');
  }
  const records = database.records();
  await receiveCopy(storage, directory, () => records.next(100));
  await database.close();
  await installCopy(storage.fileSystem, directory);
  step('installed');

  // As after a process that died between a write and its fsync.
  const level = new ClassicLevel(directory);
  await level.del('r/key0');
  await level.close();
  await (await open()).close();
`;

test('whatever the database reports or builds on is durable by then', { skip }, async (t) => {
  const calls = await traceProgram(t, PROGRAM);
  const unsynced = new UnsyncedFiles(/(\.log|\/OFFSET|\/witness|\/db)$/);
  /** A log that LevelDB began as it opened needs no name until something is written to it. */
  const written = new Set<string>();
  const atRisk = (): string[] =>
    unsynced.all.filter((one) => !one.includes('.log') || written.has(one.split(' ')[0]!));
  for (const call of calls) {
    const { kind, path } = call;
    if (kind === 'step') assert.deepEqual(atRisk(), [], `when it has ${path}`);
    if (kind === 'rename' && /\.(new|incoming)$/.test(path)) {
      const inside = atRisk().filter((one) => one.startsWith(`${path}/`));
      assert.deepEqual(inside, [], `when ${path} gets its name`);
    }
    if (kind === 'write' && /witness\/\d+\.log$/.test(path)) {
      const rows = atRisk().filter((one) => !one.includes('/witness/'));
      assert.deepEqual(rows, [], 'when the witness is written');
    }
    if (kind === 'create') written.delete(path);
    if (kind === 'write') written.add(path);
    unsynced.follow(call);
  }
  const steps = calls.filter(({ kind }) => kind === 'step').map(({ path }) => path);
  assert.deepEqual(steps, ['opened', ...Array(12).fill('flushed'), 'installed']);
  const [from, to] = ['opened', 'installed'].map((step) => calls.findIndex((c) => c.path === step));
  const logs = calls.slice(from, to).filter(({ path }) => /^\.\/db\/\d+\.log$/.test(path));
  assert.equal(new Set(logs.map(({ path }) => path)).size, 2);
});
