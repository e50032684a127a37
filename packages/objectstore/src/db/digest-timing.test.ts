import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Scheduler } from '../common/scheduler.js';
import { DigestComparison, type DigestReply } from './digest-comparison.js';
import { DOWN, nodeOf } from './fake-group.test-support.js';
import { loggerInto, ManualRuntime } from './manual-runtime.test-support.js';
import { isReplicated } from './state-digest.js';

const INTERVAL_MS = 60_000;
const OTHER: DigestReply = { state: 'done', digest: 'another' };

/** Stands for a database with this many rows, which has applied the entry 5. */
function databaseOf(rowCount: number) {
  const reader = {
    scan() {
      const left = Array.from({ length: rowCount }, (_, n) => [`r/${n}`, n]);
      return { take: async (limit: number) => left.splice(0, limit) };
    },
  };
  return {
    reads: 0,
    isCondemned: false,
    get: () => ({ index: 5 }),
    read(body: (given: unknown) => unknown) {
      this.reads++;
      return body(reader);
    },
    condemn() {
      this.isCondemned = true;
    },
  };
}

/** The member `a` among these voters. One without a reply is down. */
function memberOf(voters: string, rowCount = 1) {
  const runtime = new ManualRuntime();
  const database = databaseOf(rowCount);
  const log: string[] = [];
  const group = {
    voters,
    isOpen: true,
    appliedIndex: 5,
    replies: {} as Record<string, DigestReply>,
    asked: [] as number[],
  };
  const comparison = new DigestComparison({
    task: new Scheduler(runtime).task('digest'),
    nodeId: 'a',
    intervalMs: INTERVAL_MS,
    runtime,
    logger: loggerInto(log),
    state: () =>
      group.isOpen ? ({ database, appliedIndex: group.appliedIndex } as never) : undefined,
    voters: () => [...group.voters].map(nodeOf),
    async ask({ id }, index) {
      group.asked.push(index);
      return group.replies[id] ?? Promise.reject(DOWN);
    },
  });
  return { runtime, database, log, group, comparison };
}

test('a digest pauses for 20 ms after each 256 rows', async () => {
  const timeFor = async (rowCount: number) => {
    const { runtime, comparison } = memberOf('ab', rowCount);
    comparison.reply(5);
    await runtime.advance(0);
    while (comparison.reply(5).state === 'pending') await runtime.advance(1);
    return runtime.clock.nowMs();
  };
  assert.deepEqual(await Promise.all([255, 256, 600].map(timeFor)), [0, 20, 40]);
  assert.deepEqual(['k/1', '_applied/'].map(isReplicated), [true, false]);
});

test('no digest is taken alone, without a database, during another, or after a close', async () => {
  const { runtime, database, group, comparison } = memberOf('a', 300);
  let interval = 0;
  const readsAfterCommand = () => {
    comparison.beforeCommand(6, INTERVAL_MS * interval++);
    return database.reads;
  };
  comparison.dispute = 'from the time with other members';
  assert.deepEqual(
    [readsAfterCommand(), readsAfterCommand(), comparison.dispute],
    [0, 0, undefined],
  );
  Object.assign(group, { voters: 'ab', isOpen: false });
  assert.deepEqual([readsAfterCommand(), comparison.reply(5)], [0, { state: 'none' }]);
  group.isOpen = true;
  assert.deepEqual([readsAfterCommand(), readsAfterCommand()], [1, 1]);
  await runtime.advance(20);
  assert.equal(readsAfterCommand(), 2);
  await comparison.close();
  comparison.start();
  assert.deepEqual([readsAfterCommand(), comparison.reply(5)], [2, { state: 'none' }]);
  assert.equal(runtime.scheduled.size, 0);
});

test('a member takes a digest of its own after a whole interval without commands', async () => {
  const { runtime, database, group, comparison } = memberOf('ab');
  const readsAfterInterval = () => runtime.advance(INTERVAL_MS).then(() => database.reads);
  group.replies['b'] = { state: 'none' };
  group.appliedIndex = -1;
  comparison.start();
  assert.equal(await readsAfterInterval(), 0);
  group.appliedIndex = 0;
  comparison.beforeCommand(0, 0);
  assert.deepEqual([await readsAfterInterval(), await readsAfterInterval()], [0, 1]);
  assert.deepEqual(group.asked, [0]);
  await comparison.close();
  assert.equal(runtime.scheduled.size, 0);
});

test('a difference is reported after ten seconds, and decided when a member returns', async () => {
  const { runtime, database, log, group, comparison } = memberOf('abc');
  group.replies['b'] = OTHER;
  await runtime.advance(1000);
  comparison.reply(5);
  await runtime.advance(9999);
  assert.equal(comparison.dispute, undefined);
  await runtime.advance(20_000);
  assert.equal(log.filter((line) => /^error .* on b:1 differ at entry 5/.test(line)).length, 1);
  assert.equal(database.isCondemned, false);
  group.replies['c'] = OTHER;
  await runtime.advance(5000);
  assert.deepEqual([database.isCondemned, comparison.dispute], [true, undefined]);
  assert.equal(runtime.scheduled.size, 0);
});

test('the digest of a listener is no vote', async () => {
  const { runtime, log, group, comparison } = memberOf('bcd');
  comparison.reply(5);
  await runtime.advance(0);
  Object.assign(group.replies, { b: comparison.reply(5), c: OTHER, d: { state: 'none' } });
  await runtime.advance(100);
  assert.equal(log[0], 'debug the digest at entry 5 is disputed');
});

test('a member that is down is asked for eight digests, and none is judged', async () => {
  const { runtime, log, group, comparison } = memberOf('ab');
  for (let index = 5; index < 14; index++) {
    group.appliedIndex = index;
    comparison.reply(index);
    await runtime.advance(0);
  }
  await runtime.advance(20_000);
  group.asked = [];
  await runtime.advance(5000);
  assert.deepEqual([group.asked, log], [[6, 7, 8, 9, 10, 11, 12, 13], []]);
  await comparison.close();
});

test('large databases leave intervals out, and still have some in common (O-146)', async () => {
  const intervalsOf = async (steps: number, isBusy: boolean) => {
    const { runtime, database, group, comparison } = memberOf('ab', 256 * steps);
    group.replies['b'] = { state: 'none' };
    comparison.start();
    const intervals = [];
    for (let interval = 0; interval <= 8; interval++) {
      const { reads } = database;
      if (isBusy) comparison.beforeCommand(6 + interval, interval * INTERVAL_MS);
      await runtime.advance(INTERVAL_MS);
      if (database.reads > reads) intervals.push(interval);
    }
    return intervals;
  };
  assert.deepEqual(await intervalsOf(300, true), [1, 2, 4, 6, 8]);
  assert.deepEqual(await intervalsOf(301, true), [1, 4, 8]);
  assert.deepEqual(await intervalsOf(301, false), [0, 4, 8]);
});
