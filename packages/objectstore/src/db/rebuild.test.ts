import assert from 'node:assert/strict';
import { mkdirSync, writeFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { nodeOf } from './fake-group.test-support.js';
import { copyAt, roleFolder } from './folder.test-support.js';
import type { LogStart } from './log-start.js';
import { loggerInto } from './manual-runtime.test-support.js';
import { APPLIED } from './positions.js';
import { markCorrupt, rebuild, refuseIfMarked } from './rebuild.js';
import { corruption } from './records.js';

const cause = corruption('db', 'a bit has flipped');
const FROM_TEN: LogStart = { index: 10, isEmptied: false };

/** `applied` has the last entry of each other member, or nothing if it is down. `c` leads. */
function setUp(t: TestContext, applied: Record<string, number | undefined>) {
  const role = roleFolder(t);
  const steps: string[] = [];
  const log: string[] = [];
  const controller = new AbortController();
  const deps = {
    ...role,
    logger: loggerInto(log),
    signal: controller.signal,
    isLeader: async (address: string) => address === 'c:1',
    async startCopy(address: string) {
      const index = applied[address.charAt(0)];
      steps.push(address);
      if (index === undefined) throw new Error('it is down');
      return copyAt(index);
    },
  };
  const sources = Object.keys(applied).map(nodeOf);
  const beforeInstall = async () => void steps.push(role.names().join(' '));
  const run = (logStart = FROM_TEN) =>
    role.runtime.finish(rebuild(deps, { cause, sources, logStart, beforeInstall }));
  return { ...role, steps, log, controller, run };
}

test('a rebuild asks the leader first, and takes a copy that reaches its own log', async (t) => {
  const { directory, steps, log, names, open, run } = setUp(t, { b: undefined, c: 8, d: 9 });
  mkdirSync(directory);
  await run();
  assert.deepEqual(steps, ['c:1', 'b:1', 'd:1', 'db db.incoming']);
  assert.deepEqual([names(), (await open()).get(APPLIED, '')?.index], [['db', 'db.corrupt-1'], 9]);
  assert.match(log.join(), /rebuilt from d:1\. The corrupt one is kept as .*db\.corrupt-1/);
});

test('a database that is missing is rebuilt too, and nothing is said to be kept', async (t) => {
  const { log, names, run } = setUp(t, { c: 0 });
  await run({ index: 0, isEmptied: false });
  assert.deepEqual(names(), ['db']);
  assert.equal(log.at(-1), 'warn the database was rebuilt from c:1. Check the disk');
});

test('a rebuild gives up after a minute with its reasons, and changes nothing', async (t) => {
  const { directory, runtime, names, run } = setUp(t, { b: undefined, c: 8 });
  mkdirSync(directory);
  const reasons = /\(c:1: its state ends at entry 8, before the log .*; b:1: it is down\)/;
  await assert.rejects(run(), reasons);
  assert.deepEqual([names(), runtime.clock.nowMs()], [['db'], 60_080]);
});

test('a member whose log was emptied copies only the leader', async (t) => {
  const { steps, run } = setUp(t, { b: 99 });
  await assert.rejects(run({ index: 1, isEmptied: true }), /\(there is no leader\)/);
  assert.deepEqual(steps, []);
});

test('a rebuild that is stopped asks no further member', async (t) => {
  const { steps, controller, run } = setUp(t, { b: 9, c: undefined });
  controller.abort(new Error('the node stops'));
  await assert.rejects(run(), /the node stops/);
  assert.deepEqual(steps, ['c:1']);
});

test('a database is not rebuilt without other members, nor a fourth time', async (t) => {
  await assert.rejects(setUp(t, {}).run(), /No other member can supply a copy/);
  const { directory, names, run } = setUp(t, { c: 9 });
  for (const suffix of ['', '.corrupt-1', '.corrupt-3']) mkdirSync(directory + suffix);
  await run();
  assert.deepEqual(names(), ['db', 'db.corrupt-1', 'db.corrupt-2', 'db.corrupt-3']);
  await assert.rejects(run(), /It has been rebuilt 3 times already/);
});

test('a marked database is refused with the cause, if its mark has one', async (t) => {
  const { directory, storage } = roleFolder(t);
  const check = () => refuseIfMarked(storage.fileSystem, directory);
  mkdirSync(directory);
  await check();
  await markCorrupt(storage.fileSystem, directory, cause);
  await assert.rejects(check(), /is corrupt: a bit has flipped, says its file CORRUPT/);
  writeFileSync(`${directory}/CORRUPT`, '');
  await assert.rejects(check(), /is corrupt: it was marked, says its file CORRUPT/);
});
