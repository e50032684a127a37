import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { type TestContext, test } from 'node:test';
import { NULL_LOGGER } from 'kontiki';
import { installCopy } from 'kontiki/internal';
import { problemOf } from '../model/errors.js';
import { receiveCopy } from './copy.js';
import { type LoggedCommand, RESULTS } from './executor.js';
import { copyAt, roleFolder } from './folder.test-support.js';
import { levelOf, RELEASE_LEVEL } from './levels.js';
import { APPLIED } from './positions.js';
import { DatabaseStateMachine } from './state-machine.js';

const PERIOD_MS = 10 * 60_000;
const BUG = new TypeError('a bug');
const commands = {
  index: { parse: () => ({}), apply: (_tx: unknown, _args: unknown, { index }: never) => index },
  fail: { parse: () => ({}), apply: () => Promise.reject(BUG) },
};

/** `start` gives a machine on one folder. A rebuild or the leader supplies a copy at entry 20. */
function setUp(t: TestContext) {
  const role = roleFolder(t);
  const { folder, directory, storage } = role;
  const steps: string[] = [];
  const start = async (logStart = 0) => {
    const machine = new DatabaseStateMachine({
      ...role,
      definition: { name: 'om', formatVersion: 1, queries: {}, commands },
      logger: NULL_LOGGER,
      startCopy: async () => copyAt(20),
      async rebuild(cause) {
        steps.push(problemOf(cause).replace(/.* is corrupt: /, ''));
        await receiveCopy(storage, directory, copyAt(20));
        await installCopy(storage.fileSystem, directory);
      },
      beforeCommand: (index, timeMs) => void steps.push(`${index} at ${timeMs}`),
      onLeadership: (isLeader) => void steps.push(isLeader ? 'leads' : 'follows'),
    });
    if (logStart > 0) writeFileSync(`${folder}/log_inprogress_${logStart}`, '');
    const raft = { currentDirectory: folder, readConfiguration: async () => undefined };
    await machine.initialize(undefined as never, raft as never);
    return machine;
  };
  return { ...role, steps, start };
}

/** Applies the next entry, by default a command whose result is its index. */
async function apply(machine: DatabaseStateMachine, change: Partial<LoggedCommand> = {}) {
  const index = machine.lastAppliedTermIndex.index + 1;
  const logged = { version: 1, requestId: `${index}`, timeMs: 0, method: 'index', ...change };
  const { entry } = machine.submitted.add(logged as LoggedCommand);
  const context = {
    logEntry: { term: 1, index },
    logData: entry,
    clientRequest: { message: entry },
  };
  machine.startTransaction(context as never);
  machine.applyTransactionSerial(context as never);
  await machine.applyTransaction(context as never);
  return machine.submitted.find(entry).reply.result;
}

test('a snapshot is durable with the position of its last entry, command or not', async (t) => {
  const { start, steps, open } = setUp(t);
  const machine = await start();
  assert.deepEqual([await machine.takeSnapshot(), machine.getLatestSnapshot()], [-1, undefined]);
  machine.notifyTermIndexUpdated(1, 0);
  assert.equal(await machine.takeSnapshot(() => void steps.push('captured')), 0);
  assert.deepEqual(steps, ['captured']);
  assert.deepEqual(machine.getLatestSnapshot()?.termIndex, { term: 1, index: 0 });
  assert.deepEqual((await open()).get(APPLIED, ''), { term: 1, index: 0 });
});

test('an outcome is found in its period and the next, and is then discarded', async (t) => {
  const machine = await setUp(t).start();
  const retry = (requestId: string, timeMs: number) => apply(machine, { requestId, timeMs });
  const stored = async () => {
    await machine.takeSnapshot();
    const rows = await machine.database.read((reader) => reader.scan(RESULTS).take(9));
    return rows.map(([key]) => key.slice(-1)).join('');
  };
  await retry('a', 0);
  await retry('b', PERIOD_MS - 1);
  await retry('c', PERIOD_MS);
  assert.deepEqual([await retry('b', PERIOD_MS), await stored()], [1, 'abbc']);
  await retry('d', 2 * PERIOD_MS);
  assert.deepEqual([await retry('a', 2 * PERIOD_MS), await stored()], [5, 'bcad']);
});

test('the stored level is the highest of any applied entry', async (t) => {
  const { start, steps } = setUp(t);
  const machine = await start();
  const levels: number[] = [];
  for (const version of [1, 2, 1]) {
    await apply(machine, { version, timeMs: 7 });
    levels.push(levelOf(machine.database));
  }
  assert.deepEqual(levels, [1, 2, 2]);
  assert.deepEqual(steps, ['0 at 7', '1 at 7', '2 at 7']);
});

test('a member that cannot apply an entry reports that once, and serves nothing', async (t) => {
  const unknown = { reason: 'UnsupportedFormat' };
  for (const [change, error] of [
    [{ version: 0 }, unknown],
    [{ version: RELEASE_LEVEL + 1 }, unknown],
    [{ version: '2' }, unknown],
    [{ method: 'toString' }, unknown],
    [{ method: 'fail' }, BUG],
  ] as const) {
    const { start, failures } = setUp(t);
    const machine = await start();
    await assert.rejects(apply(machine, change as never), error);
    await assert.rejects(apply(machine), error);
    await assert.rejects(machine.takeSnapshot(), error);
    assert.throws(() => machine.query(), error);
    assert.throws(() => machine.upToDate(), error);
    assert.deepEqual([machine.state, failures.length], [undefined, 1]);
  }
});

test('a start rebuilds a database that is marked, or older than its log', async (t) => {
  for (const [logStart, isMarked, index, ...causes] of [
    [2, false, 1],
    [3, false, 20, 'it is older than its Raft log, which starts at 3'],
    [0, true, 20, 'it was marked, says its file CORRUPT'],
  ] as const) {
    const { start, steps, directory, storage } = setUp(t);
    await receiveCopy(storage, directory, copyAt(1));
    await installCopy(storage.fileSystem, directory);
    if (isMarked) writeFileSync(`${directory}/CORRUPT`, '');
    assert.deepEqual([(await start(logStart)).state?.appliedIndex, steps], [index, causes]);
  }
  const { start, steps } = setUp(t);
  await start(1);
  assert.deepEqual(steps, ['it is missing, and the start of its Raft log has been purged']);
});

test('a database of another format is refused, and not rebuilt', async (t) => {
  const { start, open } = setUp(t);
  await (await open({ format: { name: 'om', version: 9 } })).close();
  await assert.rejects(start(), { reason: 'UnsupportedFormat' });
});

test("a follower installs the leader's copy only if that is ahead of its own state", async (t) => {
  const machine = await setUp(t).start();
  const following = { followerInfo: { leader: { peer: { address: 'b:1' } } } };
  const isReplaced = async (role: object) => {
    const { database } = machine;
    await machine.notifyInstallSnapshotFromLeader(role as never);
    await machine.reinitialize();
    return machine.database !== database;
  };
  assert.deepEqual([await isReplaced({}), await isReplaced(following)], [false, true]);
  assert.deepEqual([await isReplaced(following), machine.state?.appliedIndex], [false, 20]);
  await machine.close();
  assert.throws(() => machine.database, /is being opened or replaced/);
});

test('only a command that this member submitted is logged', async (t) => {
  const machine = await setUp(t).start();
  const own = machine.submitted.add({} as LoggedCommand).entry;
  const refusals = [{ message: own }, { message: Buffer.from(own) }, undefined].map((request) => {
    const context = { clientRequest: request, exception: undefined };
    machine.startTransaction(context as never);
    return context.exception !== undefined;
  });
  assert.deepEqual(refusals, [false, true, true]);
});

test('the service hears of its leadership, and of a failed log or database', async (t) => {
  const { start, steps, failures } = setUp(t);
  const machine = await start();
  machine.notifyLeaderReady();
  machine.notifyNotLeader();
  machine.notifyLogFailed(BUG);
  machine.database.condemn('it is outvoted');
  assert.deepEqual(steps, ['leads', 'follows']);
  assert.match(failures.join(), /^TypeError: a bug,.* is corrupt: it is outvoted/);
});
