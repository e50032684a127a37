/** Clients, servers and mixed groups with `raft.rpc.type = NETTY`. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, describe, it } from 'node:test';
import type { LabClient } from './clients.js';
import type { MemberKind } from './members.js';
import { MixedCluster } from './mixed-cluster.js';
import { recordsOf, Writer } from './writer.js';

const NETTY = { 'raft.rpc.type': 'NETTY' };

const PURGING = {
  'raft.server.log.segment.size.max': '4KB',
  'raft.server.log.preallocated.size': '4KB',
  'raft.server.log.purge.upto.snapshot.index': 'true',
  'raft.server.log.purge.gap': '1',
  'raft.server.log.appender.snapshot.chunk.size.max': '1KB',
};

for (const [clientKind, serverKind] of [
  ['kontiki', 'java'],
  ['java', 'kontiki'],
  ['java-3.2.1', 'kontiki'],
] as const) {
  describe(`${clientKind} client, ${serverKind} server`, () => {
    let cluster: MixedCluster;
    let client: LabClient;
    before(async () => {
      cluster = await MixedCluster.start({ kinds: [serverKind], properties: NETTY });
      await cluster.waitForLeader();
      client = await cluster.client(clientKind, 'm0', { attempts: 2 });
    });
    after(() => cluster.close());

    it('pipelined writes are applied in order', async () => {
      const expected = Array.from({ length: 100 }, (_, i) => `w${i}`);
      assert.equal((await client.sendMany('w', 100)).length, 100);
      assert.deepEqual((await cluster.waitForAgreement()).records, expected);
    });

    it('blocking writes, reads, stale reads and watches', async () => {
      const { index, text } = await client.call('ioSend', { text: 'INCREMENT' });
      for (const op of ['read', 'ioRead', 'readAfterWrite']) {
        assert.equal((await client.call(op, { text: 'GET' })).text, text);
      }
      const stale = await client.call('staleRead', { text: 'GET', index, server: 'm0' });
      assert.equal(stale.text, text);
      assert.ok((await client.call('ioWatch', { index, level: 'ALL_COMMITTED' })).index >= index);
    });

    it('groups, snapshots and elections are administered', async () => {
      const [server, group] = ['m0', randomUUID()];
      await client.call('groupAdd', { server, group, peers: cluster.peersText([server]) });
      assert.ok((await client.groupList(server)).includes(group));
      await client.call('groupRemove', { server, group });
      assert.deepEqual(await client.groupList(server), [cluster.group.groupId.uuid]);
      assert.equal((await client.groupInfo(server)).role, 'LEADER');
      assert.ok((await client.call('snapshot', { server })).index >= 0);
      for (const op of ['pauseElection', 'resumeElection']) {
        assert.equal((await client.call(op, { server })).success, true);
      }
      const peers = cluster.peersText([server]);
      assert.equal((await client.call('setConfiguration', { peers })).success, true);
    });

    it('exceptions keep their class and message', async () => {
      await assert.rejects(client.call('ioSend', { text: 'FAIL' }), /StateMachineException/);
      const missing = client.call('groupRemove', { server: 'm0', group: randomUUID() });
      await assert.rejects(missing, /GroupMismatchException: m0: Group .* not found/);
      const group = cluster.group.groupId.uuid;
      const twice = client.call('groupAdd', {
        server: 'm0',
        group,
        peers: cluster.peersText(['m0']),
      });
      await assert.rejects(twice, /AlreadyExistsException/);
    });
  });
}

/** Kills the leader of this kind, and brings it back with a snapshot from the other kind. */
async function replaceLeader(
  cluster: MixedCluster,
  kind: MemberKind,
  admin: LabClient,
  writers: Readonly<Record<'k' | 'j', Writer>>,
): Promise<void> {
  const progress = () => Promise.all([writers.k.progress(), writers.j.progress()]);
  const old = await cluster.waitForLeaderOf(kind);
  await progress();
  // Ratis' Netty client deadlocks if it submits a request while the connection of another breaks,
  // also when all servers are Ratis. Kontiki's client keeps its batches in flight.
  await writers.j.singlyDuring(() => cluster.member(old).kill());
  await progress();
  const leader = await cluster.waitForLeaderOf(kind === 'java' ? 'kontiki' : 'java');
  const behind = (await cluster.member(leader).info()).lastIndex;
  // Enough to fill several segments, so that the purge takes entries that `old` lacks.
  while ((await cluster.member(leader).info()).applied < behind + 300) await progress();
  const { index } = await admin.call('snapshot', { server: leader });
  await progress();
  await cluster.member(old).start();
  await cluster.waitFor(`the snapshot at ${index} on ${old}`, (infos) => {
    const info = infos.get(old);
    return (info !== undefined && info.snapshot >= index && info.applied > index) || undefined;
  });
}

describe('a group of java-3.2.1, kontiki', () => {
  it('each kind leads; under Ratis, a read at the follower is refused', async () => {
    await using cluster = await MixedCluster.start({
      kinds: ['java-3.2.1', 'kontiki'],
      favoured: 'kontiki',
      properties: NETTY,
    });
    const client = await cluster.client('kontiki');
    for (const kind of ['kontiki', 'java-3.2.1'] as const) {
      await cluster.waitForLeaderOf(kind);
      await client.sendMany(kind, 10);
    }
    assert.equal((await cluster.waitForAgreement()).records.length, 20);
    const once = await cluster.client('kontiki', 'm1', { attempts: 1 });
    const read = once.call('ioRead', { text: 'GET', server: 'm1' });
    await assert.rejects(read, /a Ratis leader gives no read index over Netty/);
  });
});

describe('a group of java, kontiki, kontiki', () => {
  it('each kind of leader is killed and gets a snapshot back; no write is lost', async () => {
    await using cluster = await MixedCluster.start({
      kinds: ['java', 'kontiki', 'kontiki'],
      favoured: 'java',
      ownProcesses: true,
      properties: { ...NETTY, ...PURGING },
    });
    await cluster.waitForLeaderOf('java');
    const options = { transfers: true };
    const writers = {
      k: new Writer(await cluster.client('kontiki'), 'k', options),
      j: new Writer(await cluster.client('java'), 'j', options),
    };
    const admin = await cluster.client('kontiki');
    try {
      for (const kind of ['java', 'kontiki'] as const) {
        await replaceLeader(cluster, kind, admin, writers);
      }
    } finally {
      for (const writer of Object.values(writers)) await writer.stop();
    }
    const { records } = await cluster.waitForAgreement();
    for (const [name, writer] of Object.entries(writers))
      assert.deepEqual(writer.check(recordsOf(records, name)), []);
  });
});
