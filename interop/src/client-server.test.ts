import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { after, before, describe, it } from 'node:test';
import type { LabClient } from './clients.js';
import { runKontikiHere } from './java-tool.js';
import type { MemberKind } from './members.js';
import { MixedCluster } from './mixed-cluster.js';
import { PeerCallError } from './peer-error.js';
import type { PeerArguments } from './peer-process.js';

interface Way {
  readonly client: MemberKind;
  readonly servers: MemberKind;
  readonly tls: boolean;
  readonly separatePorts?: boolean;
}

const WAYS: readonly Way[] = [
  { client: 'java', servers: 'kontiki', tls: false },
  { client: 'java', servers: 'kontiki', tls: true, separatePorts: true },
  { client: 'kontiki', servers: 'java', tls: false },
  { client: 'kontiki', servers: 'java', tls: true, separatePorts: true },
  { client: 'java-3.2.1', servers: 'kontiki', tls: true },
  { client: 'kontiki', servers: 'java-3.2.1', tls: false, separatePorts: true },
];

async function failureOf(call: Promise<unknown>): Promise<PeerCallError> {
  try {
    await call;
  } catch (error) {
    assert.ok(error instanceof PeerCallError, String(error));
    return error;
  }
  assert.fail('the call succeeded');
}

for (const way of WAYS) {
  const ports = way.separatePorts === true ? 'own client and admin ports' : 'one port';
  const security = `${way.tls ? 'mutual TLS' : 'plain text'}, ${ports}`;
  describe(`${way.client} client, ${way.servers} servers, ${security}`, () => {
    let cluster: MixedCluster;
    let client: LabClient;
    let leader: string;
    let follower: string;

    before(async () => {
      cluster = await MixedCluster.start({
        kinds: [way.servers, way.servers, way.servers],
        leader: 'm0',
        tls: way.tls,
        separatePorts: way.separatePorts ?? false,
      });
      leader = await cluster.waitForLeader();
      follower = cluster.running.find((id) => id !== leader) ?? '';
      client = await cluster.client(way.client);
    });

    after(() => cluster.close());

    it('ordered writes are applied in order', async () => {
      const answers = await client.sendMany('w', 200);
      assert.deepEqual(
        answers,
        Array.from({ length: 200 }, (_, i) => String(i + 1)),
      );
    });

    it('blocking writes and ordered writes count together', async () => {
      assert.equal((await client.call('ioSend', { text: 'INCREMENT' })).text, '1');
      const reply = await client.call('send', { text: 'INCREMENT' });
      assert.equal(reply.text, '2');
      assert.equal(reply.server, leader);
      assert.ok(reply.index > 200);
      assert.deepEqual(
        reply.commits.map(({ id }) => id).sort(),
        cluster.running.slice().sort(),
        'commit infos of all servers',
      );
    });

    for (const level of ['MAJORITY', 'ALL', 'MAJORITY_COMMITTED', 'ALL_COMMITTED']) {
      // A leader of Ratis 3.3.0 fails these writes; same-answers.test.ts shows it.
      const skip = way.servers === 'java' && level !== 'MAJORITY';
      it(`a write waits for ${level}`, { skip }, async () => {
        const reply = await client.call('send', { text: `level ${level}`, level });
        assert.ok(reply.success);
      });
    }

    for (const op of [
      'read',
      'readAfterWrite',
      'readNonLinearizable',
      'readUnordered',
      'ioRead',
      'ioReadAfterWrite',
      'ioReadNonLinearizable',
    ]) {
      it(`${op} sees what was written`, async () => {
        const expected = (await client.call('send', { text: 'INCREMENT' })).text;
        assert.equal((await client.call(op, { text: 'GET' })).text, expected);
      });
    }

    for (const op of ['read', 'readUnordered', 'ioRead']) {
      it(`${op} at a follower sees what was written (ReadIndex)`, async () => {
        const expected = (await client.call('send', { text: 'INCREMENT' })).text;
        const reply = await client.call(op, { text: 'GET', server: follower });
        assert.equal(reply.text, expected);
        assert.equal(reply.server, follower);
      });
    }

    for (const op of ['staleRead', 'ioStaleRead']) {
      it(`${op} at a follower sees what it asks for`, async () => {
        const { index, text } = await client.call('send', { text: 'INCREMENT' });
        await client.call('watch', { index, level: 'ALL_COMMITTED' });
        // A Ratis server checks only its commit index, not its applied index.
        await cluster.waitForAgreement();
        const reply = await client.call(op, { text: 'GET', index, server: follower });
        assert.equal(reply.text, text);
      });

      it(`${op} fails when the server has not come so far`, async () => {
        const failure = await failureOf(
          client.call(op, { text: 'GET', index: 1_000_000, server: follower }),
        );
        assert.equal(failure.type, 'StateMachineException');
        assert.match(failure.message, /StaleReadException/);
      });
    }

    for (const op of ['watch', 'ioWatch']) {
      it(`${op} tells when a write has come to all`, async () => {
        const { index } = await client.call('send', { text: 'INCREMENT' });
        for (const level of ['MAJORITY', 'ALL', 'MAJORITY_COMMITTED', 'ALL_COMMITTED']) {
          const reply = await client.call(op, { index, level });
          assert.ok(reply.index >= index, `${level}: ${reply.index} < ${index}`);
        }
      });
    }

    it('a message goes in parts and is applied as one', async () => {
      const whole = 'part,'.repeat(40);
      assert.ok((await client.call('stream', { text: whole, pieceBytes: 16 })).success);
      const list = (await client.call('read', { text: 'LIST' })).text ?? '';
      assert.equal(list.split('\n').at(-1), whole);
    });

    it('state machine data reaches all servers', async () => {
      const data = 'd'.repeat(20_000);
      const { index } = await client.call('send', { text: `DATA:${data}` });
      assert.ok((await client.call('watch', { index, level: 'ALL_COMMITTED' })).success);
      const list = (await client.call('read', { text: 'LIST', server: follower })).text ?? '';
      assert.equal(list.split('\n').at(-1), `DATA:${data}`);
    });

    for (const op of ['send', 'ioSend']) {
      it(`${op}: a failure when applied comes as StateMachineException`, async () => {
        const failure = await failureOf(client.call(op, { text: 'FAIL' }));
        assert.equal(failure.type, 'StateMachineException');
        assert.match(failure.message, /IllegalStateException.*failed when applied/);
      });

      it(`${op}: a refusal before the log comes as StateMachineException`, async () => {
        const failure = await failureOf(client.call(op, { text: 'REJECT' }));
        assert.equal(failure.type, 'StateMachineException');
        assert.match(failure.message, /IllegalArgumentException.*rejected before the log/);
      });
    }

    for (const op of ['read', 'ioRead']) {
      it(`${op}: a failing query comes as StateMachineException`, async () => {
        const failure = await failureOf(client.call(op, { text: 'WHAT' }));
        assert.equal(failure.type, 'StateMachineException');
        assert.match(failure.message, /unknown query WHAT/);
      });
    }

    it('a client that first asks a follower finds the leader', async () => {
      const other = await cluster.client(way.client, follower);
      assert.equal((await other.call('send', { text: 'from elsewhere' })).server, leader);
      assert.equal((await other.call('ioSend', { text: 'from elsewhere' })).server, leader);
    });

    it('groups are listed and described', async () => {
      assert.deepEqual(await client.groupList(follower), [cluster.group.groupId.uuid]);
      const atLeader = await client.groupInfo(leader);
      assert.equal(atLeader.role, 'LEADER');
      assert.equal(atLeader.self, leader);
      assert.ok(atLeader.healthy);
      assert.equal(atLeader.peers.length, 3);
      assert.deepEqual(
        atLeader.followers.map(({ id }) => id).sort(),
        cluster.running.filter((id) => id !== leader).sort(),
      );
      assert.ok(atLeader.committed > 0 && atLeader.lastEntry >= atLeader.committed);
      const atFollower = await client.groupInfo(follower);
      assert.equal(atFollower.role, 'FOLLOWER');
      assert.equal(atFollower.leader, leader);
    });

    it('groups are added and removed', async () => {
      const group = randomUUID();
      const args = { server: follower, group, peers: cluster.peersText([follower]) };
      assert.ok((await client.call('groupAdd', args)).success);
      const own = cluster.group.groupId.uuid;
      assert.deepEqual([...(await client.groupList(follower))].sort(), [group, own].sort());
      assert.equal((await failureOf(client.call('groupAdd', args))).type, 'AlreadyExistsException');
      assert.ok((await client.call('groupRemove', args)).success);
      assert.deepEqual(await client.groupList(follower), [own]);
      const again = await failureOf(client.call('groupRemove', args));
      assert.equal(again.type, 'GroupMismatchException');
    });

    it('members are added, compared and set', async () => {
      const all = cluster.peersText(cluster.running);
      const change = (args: PeerArguments) => client.call('setConfiguration', args);
      // Added members are merged with the existing ones: all stay, and the leader gets a priority.
      const preferred = cluster.peersText([leader], leader);
      assert.ok((await change({ mode: 'ADD', peers: preferred })).success);
      assert.equal((await client.groupInfo(leader)).peers.length, 3);
      const mode = 'COMPARE_AND_SET';
      const failure = await failureOf(change({ mode, peers: all, currentPeers: preferred }));
      assert.equal(failure.type, 'SetConfigurationException');
      assert.ok((await change({ mode, peers: all, currentPeers: all })).success);
      assert.ok((await change({ peers: all })).success);
    });

    it('elections are paused and resumed', async () => {
      for (const op of ['pauseElection', 'resumeElection']) {
        assert.ok((await client.call(op, { server: follower })).success);
      }
    });

    it('a snapshot is taken on demand', async () => {
      const reply = await client.call('snapshot', { server: follower });
      assert.ok(reply.index > 0);
    });

    if (way.client === 'kontiki') {
      it('`kontiki sh` describes and lists groups, and has a snapshot taken', async () => {
        const addresses = [...cluster.peers.values()].map(({ address, adminAddress }) =>
          adminAddress === '' ? address : adminAddress,
        );
        const shell = async (...args: string[]) => {
          const where = ['-peers', addresses.join(','), ...cluster.clientTlsOptions];
          const { exitCode, output, errors } = await runKontikiHere(['sh', ...args, ...where]);
          assert.equal(exitCode, 0, output + errors);
          return output;
        };
        const { uuid } = cluster.group.groupId;
        const info = await shell('group', 'info');
        assert.ok(info.startsWith(`group id: ${uuid}\nleader info: ${leader}(`), info);
        assert.match(await shell('group', 'list', '-peerId', follower), /is in 1 groups/);
        const taken = await shell('snapshot', 'create', '-peerId', follower);
        assert.ok(taken.startsWith(`Successful take snapshot on peerId ${follower}, `), taken);
      });
    }

    it('writes go on when the leader is killed, and all servers agree', async () => {
      const before = (await cluster.waitForAgreement()).records.length;
      const writes = client.sendMany('k', 300);
      await cluster.member(leader).kill();
      assert.equal((await writes).length, 300);
      assert.ok((await client.call('ioSend', { text: 'after' })).success);
      await cluster.member(leader).start();
      const { records } = await cluster.waitForAgreement();
      assert.deepEqual(
        records.slice(before),
        [...Array.from({ length: 300 }, (_, i) => `k${i}`), 'after'],
        'each write once and in order',
      );
    });
  });
}
