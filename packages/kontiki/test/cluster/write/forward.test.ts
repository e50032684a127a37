import assert from 'node:assert/strict';
import { test } from 'node:test';
import { clientRequestToWire } from '#src/proto/convert/index.js';
import { encodeClientRequest } from '#src/proto/wire/index.js';
import { ResourceUnavailableException } from '#src/protocol/exceptions.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { bytes, RecordingStateMachine, text } from '#src/testing/recording-state-machine.js';
import { TestStateMachine } from '#src/testing/test-state-machine.js';

test('a forwarded write that is retried at the next leader is applied once', async () => {
  await using cluster = await MiniCluster.start({
    stateMachine: () => new RecordingStateMachine(),
  });
  const inner = encodeClientRequest(clientRequestToWire(cluster.request(bytes('a'))));
  const request = cluster.request(inner, {}, { kind: 'forward' });
  const leader = await cluster.waitForLeader();
  const first = await leader.submitClientRequest(request);
  assert.equal(text(first.message), '1');
  await cluster.stopServer(cluster.idOf(leader));
  const next = await cluster.waitForLeader();
  const again = await next.submitClientRequest(request);
  assert.equal(again.callId, request.callId);
  assert.equal(again.logIndex, first.logIndex);
  assert.equal(text(again.message), '1');
  assert.deepEqual((next.stateMachine as RecordingStateMachine).applied, ['a']);
});

for (const [what, withPlain] of [
  ['two forwards of one write', false],
  ['a write and a forward of it', true],
] as const) {
  test(`${what} that arrive together are applied once, each has its reply`, async () => {
    const machine = new TestStateMachine({ data: true });
    await using cluster = await MiniCluster.start({ servers: 1, stateMachine: () => machine });
    const leader = await cluster.waitForLeader();
    const plain = cluster.request(bytes('a'));
    const inner = encodeClientRequest(clientRequestToWire(plain));
    const forward = () => cluster.request(inner, {}, { kind: 'forward' });
    machine.gate('startTransaction').close();
    const requests = [withPlain ? plain : forward(), forward(), forward()];
    const replies = requests.map((one) => leader.submitClientRequest(one));
    machine.gate('startTransaction').open();
    for (const [i, reply] of (await Promise.all(replies)).entries()) {
      assert.equal(reply.callId, requests[i]?.callId);
      assert.equal(text(reply.message), '1');
    }
    // The log holds the call id of the inner request, so a retry of that one gets the reply too.
    const again = await leader.submitClientRequest(plain);
    assert.equal(text(again.message), '1');
    assert.deepEqual(machine.applied, ['a']);
  });
}

test('a refused forward can be retried under either of its ids', async () => {
  const machine = new TestStateMachine({ data: true });
  await using cluster = await MiniCluster.start({
    servers: 1,
    stateMachine: () => machine,
    options: { 'raft.server.write.element-limit': 1 },
  });
  const leader = await cluster.waitForLeader();
  machine.gate('applyTransaction').close();
  const first = leader.submitClientRequest(cluster.request(bytes('first')));
  const plain = cluster.request(bytes('a'));
  const inner = encodeClientRequest(clientRequestToWire(plain));
  const outer = cluster.request(inner, {}, { kind: 'forward' });
  for (const one of [outer, plain, outer]) {
    await assert.rejects(leader.submitClientRequest(one), ResourceUnavailableException);
  }
  machine.gate('applyTransaction').open();
  await first;
  const done = await leader.submitClientRequest(plain);
  const forwarded = await leader.submitClientRequest(outer);
  assert.equal(forwarded.logIndex, done.logIndex);
  assert.deepEqual(machine.applied, ['first', 'a']);
});
