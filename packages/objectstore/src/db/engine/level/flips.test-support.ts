/**
 * Flips bits in tables that LevelDB has open. LevelDB aborts the process on some of them, so this
 * is a program: `node flips.test-support.js GOOD DIRECTORY MODE STEP FIRST`. It prints the result
 * of each flip from number FIRST on, and fails on a wrong result.
 */
import assert from 'node:assert/strict';
import { writeFileSync, writeSync } from 'node:fs';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { nodeFileSystem } from 'kontiki';
import { isCorrupt } from '../../records.js';
import { allRows, ROUND_KEYS, rowOf } from '../conformance.test-support.js';
import { filesOf, flipped, restore } from '../files.test-support.js';
import type { StoredRows } from '../types.js';
import { levelEngine } from './level-engine.js';

const [source, directory, mode, step, first] = process.argv.slice(2) as [
  string,
  string,
  ...string[],
];
const open = () => levelEngine.open(directory, nodeFileSystem());
const good = filesOf(source);
restore(directory, good);
const intact = await open();
const expected = await allRows(intact);
const model = new Map(expected);
await intact.close();

async function readAll(rows: StoredRows, what: string): Promise<string> {
  const reads = await Promise.allSettled([
    ...ROUND_KEYS.map(async (key) => assert.equal(await rowOf(rows, key), model.get(key), what)),
    allRows(rows).then((found) => assert.deepEqual(found, expected, what)),
  ]);
  await rows.close();
  const errors = reads.flatMap((read) => (read.status === 'rejected' ? [read.reason] : []));
  for (const error of errors) if (!isCorrupt(error)) throw error;
  return errors.length > 0 ? 'noticed' : 'harmless';
}

async function flip(name: string, at: number): Promise<string> {
  const what = `${name} is flipped at ${at}`;
  restore(directory, good);
  const opened = mode === 'read' ? await open() : undefined;
  writeFileSync(join(directory, name), flipped(good.get(name)!, at), { flag: 'r+' });
  if (opened !== undefined) return await readAll(opened, what);
  const level = new ClassicLevel(join(directory, name, '..'));
  await level.compactRange('', '\xff');
  await level.close();
  const rows = await open().catch((error) => assert.ok(isCorrupt(error), error));
  return rows === undefined ? 'refused' : await readAll(rows, what);
}

const flips = [...good]
  .filter(([name]) => name.endsWith('.ldb'))
  .flatMap(([name, bytes]) => [...bytes.keys()].map((at) => [name, at] as const))
  .filter(([, at]) => at % Number(step) === 0);
for (const [name, at] of flips.slice(Number(first))) writeSync(1, `${await flip(name, at)}\n`);
