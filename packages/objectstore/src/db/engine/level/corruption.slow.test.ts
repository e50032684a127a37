import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { appendFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { allRows, setUp, sorted, writeRounds } from '../conformance.test-support.js';
import { filesOf, flipped, restore } from '../files.test-support.js';
import { levelEngine } from './level-engine.js';

const STEP = process.env['KONTIKI_TEST_LONG'] === '1' ? 3 : 61;
const FLIPS = fileURLToPath(new URL('flips.test-support.js', import.meta.url));

/** Returns the number of flips that a read noticed. The next start must explain an abort. */
async function flipBits(t: TestContext, mode: 'read' | 'compact'): Promise<number> {
  const { rows, folder, directory, open } = await setUp(t, levelEngine);
  await (await writeRounds(rows, open)).rows.close();
  const copy = join(folder, 'copy');
  const results: string[] = [];
  for (;;) {
    const args = [FLIPS, directory, copy, mode, `${STEP}`, `${results.length}`];
    const run = spawnSync(process.execPath, args, { encoding: 'utf8', cwd: folder });
    results.push(...run.stdout.split('\n').slice(0, -1));
    if (run.signal === null) {
      assert.equal(run.status, 0, run.stderr);
      break;
    }
    await assert.rejects(open(copy), { reason: 'Corrupt' });
    results.push('aborted');
  }
  const count = (result: string): number => results.filter((one) => one === result).length;
  t.diagnostic([...new Set(results)].map((result) => `${count(result)} ${result}`).join(', '));
  return count('noticed');
}

test('a bit that flips in a table of an open database gives no wrong result', async (t) => {
  assert.ok((await flipBits(t, 'read')) >= 20);
});

test('a compaction does not make a flipped bit pass for valid rows', async (t) => {
  assert.ok((await flipBits(t, 'compact')) >= 5);
});

test('after a crash at any byte of a write, the database has all of it or nothing', async (t) => {
  const { rows, directory, open } = await setUp(t, levelEngine);
  await rows.write(new Map([['t/a', 'old']]));
  const before = filesOf(directory);
  const batch = new Map(['t/a', 't/b'].map((key) => [key, 'new'.repeat(20_000)]));
  await rows.write(batch);
  const after = filesOf(directory);
  await rows.close();
  const [log, witnessLog] = [...after.keys()].filter((name) => name.endsWith('.log'));
  for (const [name, others, expected] of [
    [log!, before, [['t/a', 'old']]],
    [witnessLog!, after, [...batch]],
  ] as const) {
    const [start, whole] = [before.get(name)!.length, after.get(name)!];
    for (const at of [start, start + 3, start + 9, (start + whole.length) >> 1, whole.length - 1]) {
      const zeros = Buffer.from(whole).fill(0, at);
      for (const torn of [whole.subarray(0, at), zeros, flipped(whole, at)]) {
        restore(directory, new Map(others).set(name, torn));
        for (const _start of [1, 2]) {
          const opened = await open();
          assert.deepEqual(await allRows(opened), expected, `${name} at ${at}`);
          await opened.close();
        }
      }
    }
  }
});

test('a log that ends in zeros is whole', async (t) => {
  const { rows: first, directory, open } = await setUp(t, levelEngine);
  const { rows, model } = await writeRounds(first, open);
  await rows.close();
  rmSync(join(directory, 'witness'), { recursive: true });
  const log = [...filesOf(directory).keys()].find((name) => name.endsWith('.log'))!;
  appendFileSync(join(directory, log), Buffer.alloc(100));
  assert.deepEqual(await allRows(await open()), sorted(model));
});

test('a database that is open is refused as in use', async (t) => {
  const { open } = await setUp(t, levelEngine);
  await assert.rejects(open(), { reason: 'Unavailable', message: /another process uses/ });
});
