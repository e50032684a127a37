import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { DOWN, FakeGroup, UNKNOWN_CALL } from './fake-group.test-support.js';
import { RELEASE_LEVEL } from './levels.js';

/** Runs the leadership while `body` does. */
async function whileLeading({ leader }: FakeGroup, body: () => Promise<void>): Promise<void> {
  const ended = assert.rejects(
    leader.run(() => new Promise((_, reject) => once(leader.signal, 'abort').then(reject))),
  );
  await body();
  leader.end();
  await ended;
}

test('the level rises when every member knows it, and never falls', async () => {
  const group = new FakeGroup('ab', 'c');
  const levelWith = async (reply: FakeGroup['replies'][string]) => {
    group.replies['c'] = reply;
    await group.leader.probes.probeAll();
    return group.leader.level;
  };
  group.storedLevel = 1;
  assert.deepEqual([await levelWith(DOWN), await levelWith(UNKNOWN_CALL)], [1, 1]);
  assert.deepEqual([await levelWith({ level: 2 }), await levelWith(UNKNOWN_CALL)], [2, 2]);
  assert.equal(await levelWith({ level: RELEASE_LEVEL + 1 }), RELEASE_LEVEL);
  assert.equal(new FakeGroup('ab').leader.level, 2);
});

test('a leader is ready when all members have answered, or else after 300 ms', async () => {
  for (const [delayMs, readyMs] of [
    [100, 100],
    [2000, 300],
  ] as const) {
    const group = new FakeGroup('ab');
    group.delaysMs['b'] = delayMs;
    await whileLeading(group, async () => {
      await group.runtime.advance(readyMs - 1);
      assert.equal(group.leader.isReady, false);
      await group.runtime.advance(1);
      assert.equal(group.leader.isReady, true);
    });
    assert.equal(group.runtime.scheduled.size, delayMs > readyMs ? 1 : 0);
  }
});

test('a leadership that has ended starts no work', async () => {
  for (const probed of ['', 'b']) {
    const group = new FakeGroup('ab');
    if (probed === '') group.leader.end();
    const running = group.leader.run(() => assert.fail('it must not lead'));
    group.leader.end();
    await assert.rejects(running, /the leadership has ended/);
    assert.equal(group.probed, probed);
  }
});

test("a leadership fails with its service's work, and otherwise outlasts that work", async () => {
  const failing = new FakeGroup('a').leader.run(() => Promise.reject(DOWN));
  await assert.rejects(failing, DOWN);
  const { leader, runtime } = new FakeGroup('a');
  const work = () => new Promise<void>((resolve) => runtime.timers.schedule(500, resolve));
  const running = leader.run(work);
  await runtime.advance(0);
  leader.end();
  const endedAtMs = assert.rejects(running, /has ended/).then(runtime.clock.nowMs);
  assert.equal(await runtime.finish(endedAtMs), 500);
});

test('probes come each second, but the first 20 faster while the level is low', async () => {
  for (const [storedLevel, probes] of [
    [RELEASE_LEVEL, 1 + 3],
    [1, 1 + 20 + 1],
  ] as const) {
    const group = new FakeGroup('ab');
    group.storedLevel = storedLevel;
    group.replies['b'] = DOWN;
    await whileLeading(group, () => group.runtime.advance(3000));
    assert.equal(group.probed.length, probes);
  }
});

test('a promotion that fails is tried again, and is a warning unless it may pass', async () => {
  const group = new FakeGroup('a', 'bc');
  await whileLeading(group, async () => {
    for (const refusal of [DOWN, new Error('a bug'), undefined]) {
      group.refusal = refusal;
      await group.runtime.advance(1000);
    }
  });
  assert.deepEqual(group.log, [
    'debug a listener was not promoted: it is down',
    'warn a listener was not promoted: a bug',
    'info the voters of the OM are now a:1, b:1, c:1',
  ]);
});
