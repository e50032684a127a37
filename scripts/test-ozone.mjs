/**
 * Runs Apache Ozone's Java clients against the object store, one test file after the other. Each
 * file downloads what it needs from Maven Central.
 *
 *   node scripts/test-ozone.mjs [FILE_FILTER ...]
 *
 * Without a JDK or Maven it says so and passes, unless CI is set.
 */
import { spawnSync } from 'node:child_process';
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import '../test/big-machine.cjs';
import { REPOSITORY } from './lib/files.mjs';
import { passedList } from './lib/passed-list.mjs';

const FOLDER = join(REPOSITORY, 'interop', 'dist', 'ozone');

const missing = ['javac', 'mvn'].find((tool) => spawnSync('which', [tool]).status !== 0);
if (missing !== undefined) {
  const isCi = (process.env.CI ?? '') !== '';
  console.log(`test-ozone: ${isCi ? 'cannot run' : 'skipped'}, ${missing} was not found`);
  process.exit(isCi ? 1 : 0);
}
const all = readdirSync(FOLDER).filter((name) => name.endsWith('.test.js'));
const filters = process.argv.slice(2);
const unknown = filters.find((part) => !all.some((name) => name.includes(part)));
if (unknown !== undefined) {
  const names = all.map((name) => name.replace('.test.js', '')).join(', ');
  console.error(`test-ozone: no test file matches ${unknown}; there are ${names}`);
  process.exit(1);
}
const [passed, failed] = [passedList(), []];
for (const name of all) {
  const isSelected = filters.length === 0 || filters.some((part) => name.includes(part));
  if (!isSelected || passed.has(name)) continue;
  const args = ['--enable-source-maps', '--test', '--test-reporter=spec', join(FOLDER, name)];
  if (spawnSync(process.execPath, args, { stdio: 'inherit' }).status === 0) passed.add(name);
  else failed.push(name);
}
if (failed.length > 0) {
  console.error(`test-ozone: failed: npm run test:ozone -- ${failed.join(' ')}`);
  process.exitCode = 1;
}
