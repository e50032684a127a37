import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { type RaftClient, RoutingTable } from '#src/index.js';
import { eventually } from '#src/testing/eventually.js';
import { MiniCluster } from '#src/testing/mini-cluster.js';
import { RecordingStateMachine } from '#src/testing/recording-state-machine.js';
import {
  type StreamCluster,
  StreamMachine,
  startStreamCluster,
  text,
} from './stream-machine.test-support.js';

const BYTE = new Uint8Array(1);
const GRACE = 'raft.netty.dataStream.server.channel.inactive.grace-period';
const FAILED = { code: 'RAFT_DATA_STREAM' };

/** The sinks are cleaned up, and the servers hold nothing of the stream. */
async function nothingLeft(t: StreamCluster, ids: readonly string[] = t.ids): Promise<void> {
  await t.called('cleanUp a', ids);
  for (const id of ids) {
    await eventually('it is forgotten', () => t.cluster.division(id).dataStreams?.size === 0);
    assert.equal(t.metric(id, 'open_streams'), 0);
    assert.equal(t.machine(id).calls.filter((call) => call === 'cleanUp a').length, 1);
  }
}

function chain(client: RaftClient, ids: readonly string[], more = {}) {
  return client.dataStream().stream('a', { routingTable: RoutingTable.chain(ids), ...more });
}

for (const call of ['write', 'sync', 'close']) {
  test(`a failed ${call} at the end of a chain is named, and all servers clean up`, async () => {
    await using t = await startStreamCluster();
    await using client = t.cluster.client();
    t.machine(t.ids[2]).failing = call;
    const expected = { ...FAILED, serverId: t.ids[2], message: new RegExp(`no ${call} a`) };
    await assert.rejects(chain(client, t.ids).end('data').close(), expected);
    await nothingLeft(t);
  });
}

test('a state machine can refuse a stream, and one without a stream API says so', async () => {
  await using t = await startStreamCluster();
  await using client = t.cluster.client();
  t.machine(t.ids[1]).failing = 'stream';
  await assert.rejects(chain(client, t.ids).close(), {
    serverId: t.ids[1],
    message: /no stream a/,
  });
  await nothingLeft(t, [t.ids[0]]);
  const stateMachine = () => new RecordingStateMachine();
  await using plain = await MiniCluster.start({ servers: 1, dataStreams: true, stateMachine });
  await using other = plain.client();
  await assert.rejects(other.dataStream().stream().close(), { ...FAILED, message: /no streamApi/ });
});

test('an abort, and the close of the client, have the servers clean up at once', async () => {
  for (const how of ['abort', 'close']) {
    await using t = await startStreamCluster({}, { rpc: 'grpc' });
    await using client = t.cluster.client();
    const controller = new AbortController();
    const output = chain(client, t.ids, { signal: controller.signal });
    await output.writePacket(BYTE);
    if (how === 'abort') controller.abort();
    else await client.close();
    await assert.rejects(output.close(), {
      code: how === 'abort' ? 'ABORT_ERR' : 'RAFT_ALREADY_CLOSED',
    });
    await nothingLeft(t);
  }
});

for (const [kind, begin] of [
  ['an upload', (client: RaftClient) => client.dataStream().stream('a', { commit: false }).close()],
  ['a read', (client: RaftClient) => client.dataStream().streamReadOnly('a').toArray()],
] as const) {
  test(`${kind} fails if its client closes at any step of its opening`, async () => {
    await using t = await startStreamCluster();
    await using earlier = t.cluster.client({ leaderId: t.ids[0] });
    // This loads the code, so that the opening takes only microtasks.
    await begin(earlier);
    for (let steps = 0; steps < 10; steps++) {
      const client = t.cluster.client({ leaderId: t.ids[0] });
      const close = async (): Promise<void> => {
        for (let step = 0; step < steps; step++) await undefined;
        await client.close();
      };
      const race = () =>
        Promise.all([assert.rejects(begin(client), { code: 'RAFT_ALREADY_CLOSED' }), close()]);
      // A stream opens in a later tick. Begun in a tick, it does so before any microtask runs.
      await new Promise((resolve) => process.nextTick(() => resolve(race())));
    }
  });
}

test('the stream of a client that died is cleaned up after the grace period', async () => {
  // A cut reaches data streams only in memory.
  await using t = await startStreamCluster({ [GRACE]: 20 }, { rpc: 'memory' });
  await using client = t.cluster.client();
  const output = chain(client, t.ids);
  await output.writePacket(BYTE);
  t.cluster.links.cut({ from: 'client' });
  await assert.rejects(output.writePacket(BYTE), { ...FAILED, serverId: t.ids[0] });
  await nothingLeft(t);
});

test('a successor that dies is named, and later fetches what it missed', async () => {
  await using t = await startStreamCluster({ [GRACE]: 20 }, { rpc: 'grpc' });
  await using client = t.cluster.client();
  const [a, b, c] = t.ids;
  const output = chain(client, t.ids);
  await output.writePacket(BYTE);
  await t.cluster.killServer(b);
  await assert.rejects(output.close(), { ...FAILED, serverId: b });
  await nothingLeft(t, [a, c]);
  await assert.rejects(chain(client, t.ids).close(), { serverId: b, message: /ECONNREFUSED/ });
  await chain(client, [a, c]).end('missed').close();
  await t.cluster.startServer(b);
  await t.cluster.waitForAgreement();
  assert.equal(text(t.machine(b).applied.get('a')), 'missed');
  assert.equal(t.metric(b, 'fetched_streams'), 1);
  assert.equal(text((await chain(client, t.ids).end('again').close())?.message), '5 bytes');
});

test('a successor that does not answer is named after the timeout', async () => {
  await using t = await startStreamCluster({ 'raft.client.data-stream.request.timeout': 1000 });
  await using client = t.cluster.client();
  t.machine(t.ids[1]).writes.close();
  const expected = {
    serverId: t.ids[1],
    message: /^timeout I\/O error.*no reply within 1000 ms/,
    wireMessage: /TimeoutIOException/,
  };
  await assert.rejects(chain(client, t.ids).writePacket(BYTE), expected);
  assert.equal(t.machine(t.ids[1]).calls.includes('cleanUp a'), false, 'not during a write');
  t.machine(t.ids[1]).writes.open();
  await nothingLeft(t);
});

for (const sync of [true, false]) {
  test(`members that missed a stream are no quorum for it, with data.sync=${sync}`, async () => {
    await using t = await startStreamCluster({ 'raft.server.log.statemachine.data.sync': sync });
    await using client = t.cluster.client();
    const [leader, b, c] = t.ids;
    const before = await t.cluster.waitForAgreement();
    t.machine(leader).reads.close();
    const done = chain(client, [leader]).end('data').close();
    // It is awaited below. Its rejection must not hide an assertion that fails before that.
    done.catch(() => undefined);
    await eventually('both ask for it', () => t.machine(leader).reads.passes >= 2);
    // Neither does a restart make the entry count.
    const stopped = t.machine(b);
    await t.cluster.restartServer(b);
    // It may have asked before the leader had linked the entry. Each attempt is cleaned up.
    assert.match(`${stopped.calls.join()},`, /^(stream a,cleanUp a,)+$/);
    await eventually('it asks again', () => t.machine(leader).reads.passes >= 3);
    assert.deepEqual(
      t.ids.map((id) => t.cluster.division(id).commitIndex),
      [before, before, before],
    );
    t.machine(leader).reads.open();
    await done;
    await t.cluster.waitForAgreement();
    assert.deepEqual(
      [b, c].map((id) => text(t.machine(id).applied.get('a'))),
      ['data', 'data'],
    );
  });
}

test('followers drop an entry whose only copy is lost, and elect a leader', async () => {
  await using t = await startStreamCluster({
    'raft.server.rpc.timeout.min': 500,
    'raft.server.rpc.timeout.max': 1000,
  });
  await using client = t.cluster.client();
  const [leader] = t.ids;
  const machine = t.machine(leader);
  machine.reads.close();
  const done = assert.rejects(chain(client, [leader]).end('data').close(), /does not have data/);
  await eventually('both ask for it', () => machine.reads.passes >= 2);
  const killed = t.cluster.killServer(leader);
  machine.reads.open();
  await Promise.all([killed, done]);
  assert.equal((await client.async().send('the group goes on')).success, true);
});

test('a member that cannot fetch is asked to link nothing, and stops when it refuses', async () => {
  const stateMachine = () => new StreamMachine({ servesFetches: false });
  await using t = await startStreamCluster({}, { stateMachine });
  await using client = t.cluster.client();
  await chain(client, t.ids.slice(0, 2)).end('data').close();
  await t.called('link undefined', [t.ids[2]]);
  await eventually('it fails', () => t.cluster.division(t.ids[2]).failure);
  assert.equal(t.machine(t.ids[2]).applied.size, 0);
});

test('a new leader that missed the stream refuses it, and the others clean up', async () => {
  await using t = await startStreamCluster();
  await using client = t.cluster.client();
  const [a, b, c] = t.ids;
  const held = t.cluster.links.hold({ from: 'client', kind: 'ordered' });
  const done = assert.rejects(chain(client, [a, b]).end('data').close(), {
    ...FAILED,
    message: new RegExp(`the leader ${c}@.* does not have data stream`),
  });
  await t.called('close a', [a, b]);
  await t.cluster.admin(a, { kind: 'transferLeadership', newLeader: c }, 30_000);
  held.end();
  await done;
  await nothingLeft(t, [a, b]);
  assert.equal((await client.async().send('the client goes on')).success, true);
});

test('a stream whose entry a new leader replaces is linked again, not fetched', async () => {
  await using t = await startStreamCluster({
    'raft.server.rpc.timeout.min': 500,
    'raft.server.rpc.timeout.max': 1000,
  });
  await using client = t.cluster.client();
  const [old] = t.ids;
  t.machine(old).starts.close();
  const done = chain(client, t.ids).end('data').close();
  await t.called('start a', [old]);
  t.cluster.isolate(old);
  t.machine(old).starts.open();
  assert.equal(text((await done)?.message), '4 bytes');
  t.cluster.rejoin(old);
  await t.cluster.waitForAgreement();
  assert.deepEqual(t.machine(old).calls.slice(-3), ['link a', 'unlink a', 'link a']);
  assert.equal(t.metric(old, 'fetched_streams'), 0);
  assert.equal(text(t.machine(old).applied.get('a')), 'data');
});

test('a stream that expires while its transaction starts is not logged', async () => {
  await using t = await startStreamCluster({ 'kontiki.datastream.server.link.timeout': 1000 });
  await using client = t.cluster.client();
  t.machine(t.ids[0]).starts.close();
  const done = assert.rejects(chain(client, t.ids).close(), /does not have data stream/);
  await t.called('cleanUp a');
  t.machine(t.ids[0]).starts.open();
  await done;
});

test('a pause or a close cleans up before the state machine hears of it', async () => {
  await using t = await startStreamCluster();
  await using client = t.cluster.client();
  const [, b, c] = t.ids;
  const output = chain(client, t.ids);
  await output.writePacket(BYTE);
  await t.cluster.division(c).pause();
  assert.equal(t.machine(c).calls.at(-1), 'cleanUp a');
  await assert.rejects(output.close(), { serverId: c, message: /paused or closed/ });
  await nothingLeft(t);
  await assert.rejects(chain(client, [c]).close(), /paused or closed/);
  await t.cluster.division(c).resume();
  const next = client.dataStream().stream('b');
  await next.writePacket(BYTE);
  const machine = t.machine(b);
  await t.cluster.stopServer(b);
  assert.equal(machine.calls.at(-1), 'cleanUp b');
  await assert.rejects(next.close(), { serverId: b });
});

test('streams beyond the limit are refused until one has ended', async () => {
  await using t = await startStreamCluster({ 'kontiki.datastream.server.streams.max': 1 });
  await using client = t.cluster.client();
  const first = client.dataStream().stream('a');
  await first.writePacket(BYTE);
  const [error] = await once(client.dataStream().stream('b'), 'error');
  assert.match(error.message, /1 data streams are open.*streams\.max/);
  await first.close();
  assert.equal((await client.dataStream().stream('c').close())?.success, true);
});
