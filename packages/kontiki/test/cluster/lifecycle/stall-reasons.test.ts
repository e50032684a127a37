import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes } from '#src/testing/recording-state-machine.js';
import { TestStateMachine } from '#src/testing/test-state-machine.js';

async function start(hasData: boolean) {
  const machine = new TestStateMachine({ data: hasData });
  const options = { 'kontiki.server.stall.timeout': 300 };
  const cluster = await MiniCluster.start({ servers: 1, stateMachine: () => machine, options });
  return { machine, cluster, [Symbol.asyncDispose]: () => cluster[Symbol.asyncDispose]() };
}

for (const method of ['dataApi.write', 'dataApi.flush'] as const) {
  test(`a member that waits for ${method} names that method`, async () => {
    await using run = await start(true);
    await run.cluster.write(bytes('a'));
    const division = await run.cluster.waitForLeader();
    run.machine.hold(method);
    const written = run.cluster.write(bytes('b'));
    const reason = await eventually('a stall', () => division.stall).finally(() =>
      run.machine.release(),
    );
    await written;
    assert.equal(reason.replace(/\d+$/, 'N'), `its disk or ${method} does not store entry N`);
  });
}

test('a member without state machine data names only its disk', async () => {
  await using run = await start(false);
  await run.cluster.write(bytes('a'));
  const division = await run.cluster.waitForLeader();
  const hung = run.cluster.disk('n0').hold({ changesOnly: true });
  const written = run.cluster.write(bytes('b'));
  const reason = await eventually('a stall', () => division.stall).finally(() => hung.end());
  await written;
  assert.match(reason, /^its disk does not store entry \d+$/);
});
